// Package simulate runs the autoscaler's engine and planner against simulated clusters in virtual time, to find out which
// machines Drover would launch. Hours take seconds.
//
// A simulated cluster places pods with kube-scheduler's own plugins, not with the planner's rules, and drains nodes with the manager's
// code. The scenario defines how long machines take to launch, to register and to become usable.
//
// The same scenario always has the same result. So no code here reads the wall clock, starts a goroutine, or acts in the order of a map.
//
// Start reading at Run.
package simulate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
)

// heartbeat is how often a cluster repeats its roll-up in a scenario without faults.
const heartbeat = time.Minute

// simulation connects the parts of a run.
type simulation struct {
	agenda   *agenda
	runner   *runner
	cloud    *cloud
	clusters map[string]*cluster
	// err is the first error of a task. It ends the run.
	err error
}

// watch has the functions that a run calls: the options of its caller, and those with which tests observe it. All are optional.
type watch struct {
	Options
	// evicted is called before the pod leaves its node, and bound once it has one.
	evicted, bound func(*pod)
	// step is called after the tasks of each moment.
	step func(*simulation)
}

// Run simulates a scenario.
func Run(ctx context.Context, scenario *Scenario) (*Result, error) {
	return RunWithOptions(ctx, scenario, Options{})
}

// RunWithOptions is Run with options.
func RunWithOptions(ctx context.Context, scenario *Scenario, options Options) (*Result, error) {
	return runWith(ctx, scenario, watch{Options: options})
}

func runWith(ctx context.Context, scenario *Scenario, watch watch) (*Result, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if watch.Peer != nil {
		if err := checkForPeer(scenario); err != nil {
			return nil, err
		}
	}
	s := &simulation{agenda: newAgenda(), clusters: map[string]*cluster{}}
	last := time.Duration(0)
	for i := range scenario.Events {
		e := &scenario.Events[i]
		last = max(last, e.At.Duration)
		s.agenda.after(e.At.Duration, func() { s.err = cmp.Or(s.err, s.happen(ctx, e)) })
	}
	ledger := newLedger(s.agenda, epoch.Add((last+scenario.Until.Duration)/2))
	ledger.keepHistory(scenario.Until.Duration)
	var err error
	if s.cloud, err = newCloud(scenario, s.agenda, ledger, s.clusters); err != nil {
		return nil, err
	}
	s.runner = newRunner(scenario.Policy, s.agenda, s.cloud, s.clusters)
	if s.cloud.scheduleEnds() || slices.ContainsFunc(scenario.Events, func(e Event) bool { return e.Fault != nil }) {
		s.runner.expectFaults()
	}
	turn := s.runner.turn
	for i, in := range scenario.Clusters {
		c, err := newCluster(ctx, in, scenario.Seed+uint64(i), s.agenda, ledger.open(in.ID))
		if err != nil {
			return nil, fmt.Errorf("clusters[%d]: %w", i, err)
		}
		s.clusters[in.ID] = c
		startAsking(c, s.cloud)
		c.watch = watch
		if watch.Peer != nil {
			turn = newPeer(ctx, s, c, watch.Peer).turn
			continue
		}
		c.react = func() { s.err = cmp.Or(s.err, s.react(ctx, c)) }
		s.runner.links[in.ID] = &link{c: c, runner: s.runner}
		s.agenda.every(s.runner.heartbeat, s.runner.links[in.ID].beat)
	}
	if watch.Peer == nil {
		if err := s.runner.restart(ctx); err != nil {
			return nil, err
		}
	}
	for end := epoch.Add(scenario.Until.Duration); ; {
		s.agenda.advance(turn(end))
		if watch.Progress != nil {
			watch.Progress(s.agenda.now.Sub(epoch))
		}
		if s.agenda.now.Equal(end) {
			return ledger.result(s.clusters, s.runner.timeline), nil
		}
		s.agenda.runDue()
		if err := cmp.Or(s.err, ctx.Err()); err != nil {
			return nil, err
		}
		if watch.Trace != nil {
			for _, c := range scenario.Clusters {
				watch.Trace(s.agenda.now.Sub(epoch), c.ID, s.clusters[c.ID].probedPods())
			}
		}
		if watch.step != nil {
			watch.step(s)
		}
	}
}

// react runs each controller of a cluster once, and passes the manager's messages to the autoscaler.
func (s *simulation) react(ctx context.Context, c *cluster) error {
	if !c.faults.has(managerDown) {
		c.manager.step()
	}
	if err := c.reconcile(ctx); err != nil {
		return fmt.Errorf("cluster %s: %w", c.ID, err)
	}
	if err := s.runner.links[c.ID].send(); err != nil {
		return fmt.Errorf("cluster %s: %w", c.ID, err)
	}
	return nil
}

func (s *simulation) happen(ctx context.Context, e *Event) error {
	c := s.clusters[e.Cluster]
	switch {
	case e.Create != nil:
		c.workloads.create(*e.Create)
	case e.Scale != nil:
		c.workloads.scale(e.Scale.Name, e.Scale.Replicas)
	case e.Rollout != nil:
		c.workloads.rollOut(e.Rollout.Name)
	case e.Delete != nil:
		c.workloads.delete(e.Delete.Name)
	case e.Apply != nil:
		return c.apply(*e.Apply)
	case e.Interrupt != nil:
		s.cloud.interrupt(c, e.Interrupt)
	case e.StallScheduler != nil:
		c.stallScheduler(e.StallScheduler.Duration)
	case e.Fault != nil:
		return s.fail(ctx, c, e.Fault)
	case e.Restart != "":
		return s.runner.restart(ctx)
	default:
		s.cloud.sell(e)
		s.runner.engine.SetOfferings(s.agenda.now, s.cloud.offerings)
	}
	return nil
}
