package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"time"

	"google.golang.org/protobuf/proto"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/bench/scale/internal/load"
	"github.com/drover-sh/drover/bench/scale/internal/subject/files"
)

const (
	// planLimit is the CPU time after which a measurement of plans is given up.
	planLimit = 30 * time.Second
	// searchTime is the virtual time that a search for savings has. The periodic plan comes after it.
	searchTime = 9 * time.Minute
)

// sizeCases are in the order of scenarios.
var sizeCases = []string{"first plan", "growth by 20%", "search for savings"}

// size measures the engine's passes in virtual time, for a cluster and for a tenth of it. The two versions run at the same time.
func (b *bench) size(ctx context.Context) (*table, error) {
	small, large := b.nodes/10, b.nodes
	t := newTable("CPU time of the engine and the planner:", "case", "version", fmt.Sprint(small, " nodes"), fmt.Sprint(large, " nodes"), "ratio",
		"passes", "longest pass", "launches")
	smallOnes, err := scenarios(load.OfNodes(small))
	if err != nil {
		return t, err
	}
	largeOnes, err := scenarios(load.OfNodes(large))
	if err != nil {
		return t, err
	}
	for i, name := range sizeCases {
		ofSmall, err := b.planOnBothSides(ctx, smallOnes[i])
		if err != nil {
			return t, err
		}
		ofLarge, err := b.planOnBothSides(ctx, largeOnes[i])
		if err != nil {
			return t, err
		}
		for j, version := range b.sides() {
			s, l := ofSmall[j], ofLarge[j]
			details := []string{"", "", ""}
			if !l.GivenUp {
				details = []string{fmt.Sprint(l.Passes), duration(l.Longest), fmt.Sprint(l.Launches)}
			}
			t.add(append([]string{name, version.name, planTime(s), planTime(l), ratio(l.CPU.Seconds(), s.CPU.Seconds())}, details...)...)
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

// scenarios returns one for each of sizeCases.
func scenarios(size load.Size) ([]files.Scenario, error) {
	cluster := load.Running(size)
	steady, growing := cluster.Script(load.PodStarts), cluster.Script(load.ServicesGrow)
	scripts := []*load.Script{load.Empty(size).Script(load.ServicesStart), growing, steady}
	// The first search comes with the first plan. A saving pays only if the cluster has been as it is for long.
	timings := []files.Step{{For: time.Second}, {After: 10 * time.Second, For: time.Second}, {After: 24 * time.Hour, For: searchTime}}
	var all []files.Scenario
	for i, script := range scripts {
		replay := script.Replay(clusterID(0))
		before, err := proto.Marshal(replay.RollUp())
		if err != nil {
			return nil, err
		}
		replay.Advance()
		measured := timings[i]
		measured.RollUp, err = proto.Marshal(replay.RollUp())
		if err != nil {
			return nil, err
		}
		all = append(all, files.Scenario{Offerings: load.Offerings(), Record: script.Record(clusterID(0)), Limit: planLimit,
			// The default rate of launches would cut the large plans short. Nobody drains nodes here.
			Policy: configv1alpha1.PolicyConfig{Limits: []configv1alpha1.Limit{{LaunchesPerMinute: 1_000_000}}, DisableReclaim: true},
			WarmUp: []files.Step{{RollUp: before, For: 5 * time.Second}}, Measured: measured})
	}
	return all, nil
}

func (b *bench) planOnBothSides(ctx context.Context, scenario files.Scenario) ([]files.Plans, error) {
	file, err := os.CreateTemp("", "drover-scale-*.json")
	if err != nil {
		return nil, err
	}
	defer func() { _ = os.Remove(file.Name()) }()
	defer file.Close()
	if err := json.NewEncoder(file).Encode(scenario); err != nil {
		return nil, err
	}
	return together(
		func() (files.Plans, error) { return plan(ctx, b.release, file.Name()) },
		func() (files.Plans, error) { return plan(ctx, b.today, file.Name()) })
}

func plan(ctx context.Context, version side, file string) (plans files.Plans, err error) {
	ctx, cancel := context.WithTimeout(ctx, 4*planLimit) // the warm-up has no limit of its own
	defer cancel()
	cmd := exec.CommandContext(ctx, version.program, "plan", file)
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=100", "GOMEMLIMIT=off")
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return plans, fmt.Errorf("planning (%s): %w", version.name, err)
	}
	err = json.Unmarshal(out, &plans)
	return plans, err
}
