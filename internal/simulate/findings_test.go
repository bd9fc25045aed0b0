package simulate

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"testing"
)

// finding is something that has gone wrong in a simulated cluster.
type finding struct{ kind, text string }

func (f finding) String() string { return f.kind + ": " + f.text }

// severity says when a finding fails a test of random clusters.
type severity int

const (
	// harm fails on any seed.
	harm severity = iota
	// waste fails in too many clusters. Which seeds have it depends on choices that are equally good.
	waste
	// minor findings are in many clusters. They count as shares of all pods or nodes.
	minor
)

// severities has all kinds but the violations of safety rules. A kind that is not listed is harm.
var severities = map[string]severity{
	podWaits:         harm,
	neverSettles:     harm,
	pauseCosts:       harm,
	trialsCost:       harm,
	drainAbandoned:   waste,
	launchInVain:     waste,
	moveUseless:      waste,
	savingMissed:     waste,
	schedulersChoice: waste,
	nodeEmpty:        waste,
	podSlow:          minor,
	nodeUnused:       minor,
}

var violationKind = regexp.MustCompile(`^[1-6]-[a-z]+$`)

func (f finding) severity() severity { return severities[f.kind] }

func checkKinds(kinds []string) error {
	for _, kind := range kinds {
		if _, listed := severities[kind]; !listed && !violationKind.MatchString(kind) {
			return fmt.Errorf("%q must be like 3-placeless, or one of %v", kind, slices.Sorted(maps.Keys(severities)))
		}
	}
	return nil
}

func hasKind(findings []finding, kind string) bool {
	return slices.ContainsFunc(findings, func(f finding) bool { return f.kind == kind })
}

func hasSeverity(findings []finding, s severity) bool {
	return slices.ContainsFunc(findings, func(f finding) bool { return f.severity() == s })
}

// harmIn returns the harm that the figures of any simulation show.
func harmIn(result *Result) (findings []finding) {
	if result.NodesKilled > 0 {
		findings = append(findings, finding{"1-killed", fmt.Sprintf("%d nodes were terminated with their pods", result.NodesKilled)})
	}
	if result.ExcessEvictions > 0 {
		findings = append(findings, finding{"2-excess", fmt.Sprintf("%d evictions were less careful than a rollout", result.ExcessEvictions)})
	}
	return findings
}

// together returns a watch that calls those of several checks.
func together(watches ...watch) (all watch) {
	for _, w := range watches {
		all.step = both(all.step, w.step)
		all.evicted = both(all.evicted, w.evicted)
		all.bound = both(all.bound, w.bound)
	}
	return all
}

func both[T any](first, second func(T)) func(T) {
	return func(value T) {
		if first != nil {
			first(value)
		}
		if second != nil {
			second(value)
		}
	}
}

func TestKilledNodesExcessEvictionsAndLongWaitsAreHarm(t *testing.T) {
	findings := harmIn(&Result{Figures: Figures{NodesKilled: 1, ExcessEvictions: 1}})
	if len(findings) != 2 {
		t.Fatalf("found %v, want a killed node and an excess eviction", findings)
	}
	for _, f := range append(findings, finding{kind: podWaits}, finding{kind: "a new kind"}) {
		if f.severity() != harm {
			t.Errorf("%s is no harm", f.kind)
		}
	}
}
