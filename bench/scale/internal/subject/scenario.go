package main

import (
	"encoding/json"
	"fmt"
	"runtime"
	"syscall"
	"time"

	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/bench/scale/internal/subject/files"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/autoscaler/server"
	"github.com/drover-sh/drover/internal/plan"
)

// player runs an engine in virtual time.
type player struct {
	engine *engine.Engine
	now    time.Time
	// plans are those of the current step.
	plans files.Plans
}

func play(scenario *files.Scenario) (files.Plans, error) {
	p, err := newPlayer(scenario)
	if err != nil {
		return files.Plans{}, err
	}
	for _, step := range scenario.WarmUp {
		rollUp, err := decode(step.RollUp)
		if err != nil {
			return files.Plans{}, err
		}
		p.run(step, rollUp)
	}
	rollUp, err := decode(scenario.Measured.RollUp)
	if err != nil {
		return files.Plans{}, err
	}
	runtime.GC()
	limit := cpuTime() + scenario.Limit
	done := make(chan files.Plans, 1)
	go func() { done <- p.run(scenario.Measured, rollUp) }() // a plan cannot be cancelled: it ends with the process
	for cpuTime() < limit {
		select {
		case plans := <-done:
			return plans, nil
		case <-time.After(100 * time.Millisecond):
		}
	}
	return files.Plans{GivenUp: true}, nil
}

func newPlayer(scenario *files.Scenario) (*player, error) {
	offerings, err := files.Offerings(scenario.Offerings)
	if err != nil {
		return nil, err
	}
	p := &player{now: time.Now()}
	p.engine = engine.New(scope.PolicyFrom(scenario.Policy), p.plan, server.RandomID)
	p.engine.SetOfferings(p.now, offerings)
	if len(scenario.Record) == 0 {
		return p, nil
	}
	record := &checkpoint.Record{}
	if err := json.Unmarshal(scenario.Record, record); err != nil {
		return nil, fmt.Errorf("decoding the record: %w", err)
	}
	p.engine.Restore(p.now, engine.Saved{Records: []*checkpoint.Record{record}})
	return p, nil
}

func decode(data []byte) (*rollups.RollUp, error) {
	message := &fleetpb.ClusterCapacityNeeds{}
	if err := proto.Unmarshal(data, message); err != nil {
		return nil, fmt.Errorf("decoding a roll-up: %w", err)
	}
	return rollups.RollUpFromProto(message)
}

// run delivers a roll-up, and makes the passes that are due until the engine is quiet.
func (p *player) run(step files.Step, rollUp *rollups.RollUp) files.Plans {
	p.now = p.now.Add(step.After)
	_ = p.engine.Accept(p.now, rollUp) // a scenario has one sender, and its roll-ups are in order
	p.engine.SkipMachineList(p.now, rollUp.Cluster)
	p.plans = files.Plans{}
	launched := map[string]bool{}
	for due := p.engine.PassDue(); !due.IsZero() && due.Sub(p.now) < step.Quiet; due = p.engine.PassDue() {
		p.now = p.now.Add(max(due.Sub(p.now), time.Millisecond))
		p.engine.Seen(p.now, rollUp.Cluster, rollUp.Sequence)
		before := cpuTime()
		p.engine.Pass(p.now)
		took := cpuTime() - before
		p.plans.CPU += took
		p.plans.Longest = max(p.plans.Longest, took)
		p.finishWork(launched)
	}
	p.plans.Launches = len(launched)
	return p.plans
}

// plan is the engine's planner. It notes the searches for savings. It hides their results, as a search stops at its first saving
// until the pods may move.
func (p *player) plan(offerings []capacity.Offering, clusters []*plan.Cluster) []plan.Plan {
	plans := plan.Fleet(offerings, clusters)
	for i := range plans {
		if plans[i].Searched {
			p.plans.Searches++
		}
		p.plans.Wasteful = p.plans.Wasteful || plans[i].FoundSavings
		plans[i].FoundSavings = false
	}
	return plans
}

// finishWork tells the engine that its work is done, and adds the IDs of new machines to launched.
func (p *player) finishWork(launched map[string]bool) {
	all, _ := p.engine.Ready(p.now)
	for _, work := range all {
		for _, call := range work.Calls {
			if !call.Launch {
				continue
			}
			for _, request := range call.Requests {
				launched[request.ID] = true
			}
		}
		p.engine.Done(p.now, work, nil)
	}
	p.engine.Notes()
}

// cpuTime returns that of the process, so it includes the garbage collector.
func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
