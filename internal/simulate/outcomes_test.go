package simulate

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/autoscaler/engine"
)

// Launches in vain are to be expected here. The observer checks that they slow down.
var outcomes = property{name: "outcomes", generate: randomObstinateCluster, judge: judgeSafety, wastePercent: 2, vainPercent: 100}

// TestOutcomesAreChecked is TestDroverDoesNoHarm with a Kubernetes that does not cooperate.
func TestOutcomesAreChecked(t *testing.T) {
	t.Parallel()
	outcomes.check(t, faultyClusters/2)
}

// rejectedPrefix begins the names of the workloads that no node takes.
const rejectedPrefix = "rejected"

func randomObstinateCluster(seed uint64) string {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 11))} //nolint:gosec // the clusters have to be reproducible
	for range 1 + g.IntN(3) {
		kind := pick(g.Rand, uncooperative...)
		second := g.IntN(65 * 60)
		if kind == volumesLate && g.chance(70) { // most volumes are created at the start
			second = 0
		}
		g.line("- {at: %ds, cluster: c, fault: {kind: %s, for: %s}}", second, kind, pick(g.Rand, "4m", "15m", "25m"))
		if kind == nodesOpened && g.chance(50) {
			g.line("- {at: %ds, fault: {kind: %s, for: 15m}}", max(second-300, 0), pick(g.Rand, stateUnwritable, providerFails))
		}
	}
	for i := range pick(g.Rand, 0, 0, 0, 8) {
		g.line("- {at: %dm, cluster: c, create: {name: %s%d, template: {metadata: {labels: {class: %[2]s}}, spec: {%[4]s}}}}",
			g.IntN(10), rejectedPrefix, i, containersOf(2100+100*i))
		g.line("- {at: %dm, cluster: c, delete: {name: %s%d}}", faultyMinutes, rejectedPrefix, i)
	}
	const behaviour = "nodes: [{offering: '', "
	return strings.Replace(randomFaultyCluster(seed), behaviour, behaviour+"rejects: {class: "+rejectedPrefix+"}, ", 1) + g.String()
}

// outcomeLog is the observer's state for the checks of outcomes. harmIn finds the nodes that were terminated with their pods.
type outcomeLog struct {
	// lost has the first eviction of each workload whose successor cannot become Ready, under this manager.
	lost    map[*workload]move
	manager *manager
	// movedAt has the last eviction of each workload while successors worked.
	movedAt map[*workload]time.Time
	// trials has the trials of this autoscaler that have got no pod, and unused those of them that were drained. A machine can be drained
	// several times, if the provider fails to terminate it.
	engine *engine.Engine
	unused sets.Set[string]
	trials sets.Set[string]
	// triedAt is when each rejected workload last got trials, if the budget was used up by then.
	triedAt map[string]time.Time
	// missed has the zones that have been down. Their pools are tried during a pause.
	missed []string
	// read is the length of the timeline at the last step.
	read int
}

func (o *observer) checkOutcomes(s *simulation) {
	l := &o.outcomes
	if l.manager != o.c.manager || (len(l.lost) > 0 && !o.successorsFail()) {
		l.manager = o.c.manager
		l.lost = map[*workload]move{}
	}
	if l.engine != s.runner.engine {
		l.engine = s.runner.engine
		l.unused = sets.New[string]()
		l.trials = sets.New[string]()
		l.triedAt = map[string]time.Time{}
	}
	for _, f := range o.cloud.faults {
		if f.Kind == zoneDown && !slices.Contains(l.missed, f.Zone) {
			l.missed = append(l.missed, f.Zone)
		}
	}
	for _, d := range s.runner.timeline[l.read:] {
		o.checkLaunch(d)
	}
	l.read = len(s.runner.timeline)
	for _, p := range o.c.waiting {
		if n := p.chosen; n != nil && n.drained && isDraining(n) && o.byChoice(n) {
			o.find("1-chosen", "%s is drained while pod %s waits there for its volume", n.Name, p.Name)
		}
	}
}

func (o *observer) successorsFail() bool {
	return o.c.faults.has(podsRefused) || o.c.faults.has(podsCrash)
}

// checkLoss is for an eviction. If the workload has just got successors, its budget sets the pace.
func (o *observer) checkLoss(p *pod) {
	if !o.successorsFail() {
		o.outcomes.movedAt[p.workload] = o.c.now()
		return
	}
	if p.phase != ready || !getsSuccessor(p) || p.workload.Kind == kindJob {
		return
	}
	w := p.workload
	first := o.outcomes.lost[w]
	succeeded := slices.ContainsFunc(w.pods, func(other *pod) bool { return other.phase == ready && first.pod != nil && first.succeededBy(other) })
	if first.replicas != w.Replicas || succeeded { // the workload is whole again
		first = move{pod: p, at: o.c.now(), replicas: w.Replicas}
		o.outcomes.lost[w] = first
	}
	pacedByBudget := first.at.Sub(o.outcomes.movedAt[w]) < 15*time.Minute
	if !pacedByBudget && o.since(first.at) > noticeWithin+o.c.Pods.Start.Duration+o.c.Pods.Stop.Duration {
		o.find("2-unreplaced", "pod %s is evicted, although the one of %s ago has no successor", p.Name, o.since(first.at))
	}
}

var rejectedTrial = regexp.MustCompile(`a trial with (` + rejectedPrefix + `\d+)`)

// checkLaunch finds a round of trials that follows another one without a pause, although the budget is used up.
func (o *observer) checkLaunch(d Decision) {
	const (
		budget        = 32
		shortestRound = 30 * time.Second
		pause         = 10 * time.Minute
	)
	l := &o.outcomes
	machine, _, _ := strings.Cut(d.What, ": ")
	if d.Why == "drained" && l.trials.Has(machine) {
		l.unused.Insert(machine)
	}
	// A trial has no outcome if its machine has to go, so it may be repeated.
	isCutShort := l.trials.Has(machine) && (strings.HasPrefix(d.Why, "it is replaced") || d.Why == "the provider will end it")
	if o.since(o.troubledAt) < noticeWithin || isCutShort {
		clear(l.triedAt)
	}
	for _, match := range rejectedTrial.FindAllStringSubmatch(d.Why, -1) {
		l.trials.Insert(machine)
		if slices.ContainsFunc(l.missed, func(zone string) bool { return strings.HasSuffix(d.Why, " in "+zone) }) {
			continue
		}
		if gap := o.since(l.triedAt[match[1]]); gap > shortestRound && gap < pause {
			o.find("5-unused", "%s gets trials again after %s, although %d got no pod", match[1], gap, l.unused.Len())
		}
		if l.unused.Len() >= budget {
			l.triedAt[match[1]] = o.c.now()
		}
	}
}
