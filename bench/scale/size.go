package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"time"

	"google.golang.org/protobuf/proto"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/bench/scale/internal/load"
	"github.com/drover-sh/drover/bench/scale/internal/subject/files"
)

// searchPause is longer than the time between two steps of a search for savings, and shorter than that between two periodic plans.
const searchPause = 4 * time.Minute

// planLimit is the CPU time after which a measurement of plans is given up.
const planLimit = 90 * time.Second

// sizeCase is a scenario with a name.
type sizeCase struct {
	name     string
	scenario files.Scenario
}

// size measures the engine's passes in virtual time, for a cluster and for a tenth of it. The two versions run at the same time.
func (b *bench) size(ctx context.Context) (*table, error) {
	small := b.nodes / 10
	large := b.nodes
	t := newTable("CPU time of the engine and the planner:", "case", "version", fmt.Sprint(small, " nodes"), fmt.Sprint(large, " nodes"), "ratio",
		"longest pass", "launches", "searching plans", "found a saving")
	smallCases, smallErr := sizeCases(load.OfNodes(small))
	largeCases, largeErr := sizeCases(load.OfNodes(large))
	if err := errors.Join(smallErr, largeErr); err != nil {
		return t, err
	}
	for i, c := range largeCases {
		ofSmall, err := b.planOnBothSides(ctx, smallCases[i].scenario)
		if err != nil {
			return t, err
		}
		ofLarge, err := b.planOnBothSides(ctx, c.scenario)
		if err != nil {
			return t, err
		}
		for j, version := range b.sides() {
			s := ofSmall[j]
			l := ofLarge[j]
			details := []string{"", "", "", ""}
			if !l.GivenUp {
				details = []string{duration(l.Longest), fmt.Sprint(l.Launches), fmt.Sprint(l.Searches), fmt.Sprint(l.Wasteful)}
			}
			t.add(append([]string{c.name, version.name, planTime(s), planTime(l), ratio(l.CPU.Seconds(), s.CPU.Seconds())}, details...)...)
		}
	}
	return t, nil
}

func planTime(p files.Plans) string {
	if p.GivenUp {
		return "over " + duration(planLimit)
	}
	return duration(p.CPU)
}

func sizeCases(size load.Size) ([]sizeCase, error) {
	starting, startErr := growth(load.Empty(size).Script(load.ServicesStart))
	script := load.Running(size).Script(load.ServicesGrow)
	growing, growErr := growth(script)
	searching, searchErr := search(script)
	return []sizeCase{
		{name: "first plan", scenario: starting},
		{name: "growth by 20%", scenario: growing},
		{name: "search for savings", scenario: searching},
	}, errors.Join(startErr, growErr, searchErr)
}

// growth measures the plan for the first change of a script.
func growth(script *load.Script) (files.Scenario, error) {
	replay := script.Replay(clusterID(0))
	before, beforeErr := proto.Marshal(replay.RollUp())
	replay.Advance()
	after, afterErr := proto.Marshal(replay.RollUp())
	s := newScenario(script)
	s.WarmUp = []files.Step{{RollUp: before, Quiet: 5 * time.Second}}
	s.Measured = files.Step{RollUp: after, After: 5 * time.Second, Quiet: time.Second / 2}
	return s, errors.Join(beforeErr, afterErr)
}

// search measures all steps of a search at the start of a script. The engine is a day old, so savings are expected to last that long.
// There is no warm-up, as that would begin the search.
func search(script *load.Script) (files.Scenario, error) {
	rollUp, err := proto.Marshal(script.Replay(clusterID(0)).RollUp())
	s := newScenario(script)
	s.Measured = files.Step{RollUp: rollUp, After: 24 * time.Hour, Quiet: searchPause}
	return s, err
}

func newScenario(script *load.Script) files.Scenario {
	// The default rate of launches would cut the large plans short. The benchmark drains no nodes.
	policy := configv1alpha1.PolicyConfig{Limits: []configv1alpha1.Limit{{LaunchesPerMinute: 1_000_000}}, DisableReclaim: true}
	return files.Scenario{Policy: policy, Offerings: load.Offerings(), Record: script.Record(clusterID(0))}
}

func (b *bench) planOnBothSides(ctx context.Context, scenario files.Scenario) ([]files.Plans, error) {
	return together(
		func() (files.Plans, error) { return b.release.plan(ctx, scenario) },
		func() (files.Plans, error) { return b.today.plan(ctx, scenario) })
}

func (s side) plan(ctx context.Context, scenario files.Scenario) (plans files.Plans, err error) {
	scenario.Limit = planLimit
	in, err := json.Marshal(scenario)
	if err != nil {
		return plans, err
	}
	ctx, cancel := context.WithTimeout(ctx, calmLimit+2*planLimit) // the warm-up has no limit of its own
	defer cancel()
	cmd := exec.CommandContext(ctx, s.program, "plan", "/dev/stdin")
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=100", "GOMEMLIMIT=off")
	cmd.Stdin = bytes.NewReader(in)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return plans, fmt.Errorf("planning (%s): %w", s.name, err)
	}
	err = json.Unmarshal(out, &plans)
	return plans, err
}
