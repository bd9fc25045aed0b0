package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/bench/scale/internal/load"
)

const (
	// leadIn is how many periods with changes come before a measurement, so that it has their timers instead of those of its own last ones.
	leadIn = 2
	// measuredPeriods cover one search for savings, and two lists of the machines.
	measuredPeriods = 6
	// calmLimit is how long the first plans of one cluster may take.
	calmLimit = 45 * time.Second
)

// changeCost is the cost of one pod, or of one period if nothing changes.
type changeCost struct {
	usage
	heap, peak float64
	// busy: the autoscaler still worked on its first plans when the changes began.
	busy bool
}

// change measures one cluster that sends a roll-up in each period. Each case has an autoscaler of its own, and all run at the same time.
func (b *bench) change(ctx context.Context) (*table, error) {
	changes := leadIn + b.periods + 2 // the changes may begin a period early
	cluster := load.Running(load.OfNodes(b.nodes))
	cases := []struct {
		name   string
		script *load.Script
	}{
		{name: "no change, for each period", script: cluster.Script()},
		{name: "a pod starts", script: cluster.Script(slices.Repeat([]load.Change{load.PodStarts}, changes)...)},
		{name: "a pod gets a new node", script: cluster.Script(slices.Repeat([]load.Change{load.PodWaits, load.PodGetsNode}, changes/2)...)},
	}
	first := cases[0].script
	t := newTable(fmt.Sprintf("One cluster of %d nodes and %d pods:", len(first.Machines), first.Pods), "case", "figure", "release", "today", "ratio")
	var jobs []func() (changeCost, error)
	for _, c := range cases {
		for _, version := range b.sides() {
			jobs = append(jobs, func() (changeCost, error) { return b.measureChanges(ctx, version, c.script) })
		}
	}
	costs, err := together(jobs...)
	if err != nil {
		return t, err
	}
	for i, c := range cases {
		release := costs[2*i]
		today := costs[2*i+1]
		add := func(figure string, format func(float64) string, release, today float64) {
			t.add(c.name, figure, format(release), format(today), ratio(release, today))
		}
		add("CPU time", seconds, release.cpu, today.cpu)
		if idle := costs[:2]; i == 1 {
			add("CPU time beyond that of no change", seconds, release.cpu-idle[0].cpu, today.cpu-idle[1].cpu)
		}
		add("roll-ups and reports", decimalBytes, release.received, today.received)
		add("feed", decimalBytes, release.sent, today.sent)
		add("stored", decimalBytes, release.stored, today.stored)
		add("live heap", mebibytes, release.heap, today.heap)
		add("peak resident memory", mebibytes, release.peak, today.peak)
		if release.busy || today.busy {
			t.add(c.name, "includes work from its start", fmt.Sprint(release.busy), fmt.Sprint(today.busy), "")
		}
	}
	return t, nil
}

func (b *bench) measureChanges(ctx context.Context, version side, script *load.Script) (changeCost, error) {
	m, err := b.startCluster(ctx, version, configv1alpha1.PolicyConfig{}, script)
	if err != nil {
		return changeCost{}, err
	}
	s := m.server
	defer s.stop()
	if err := m.send(s.ctx); err != nil {
		return changeCost{}, fmt.Errorf("%s: sending the first roll-up: %w", version.name, err)
	}
	first := time.Now()
	m.start(first)
	cost := changeCost{busy: !s.awaitCalm(calmLimit, 0.05)}

	m.setMode(changing)
	start := m.nextAfter(first).Add(leadIn*b.period - b.period/20) // just before a roll-up
	measured := window{start: start, end: start.Add(time.Duration(b.periods) * b.period)}
	sleep(s.ctx, time.Until(start))
	used, usageErr := s.usageDuring(time.Until(measured.end))
	heap, heapErr := s.heap()
	if err := errors.Join(usageErr, heapErr); err != nil {
		return changeCost{}, fmt.Errorf("%s: %w", version.name, err)
	}

	n := float64(b.periods)
	m.with(func(h *history) {
		if len(h.changes) > 0 {
			n = float64(max(1, measured.count(h.changes)))
		}
	})
	cost.usage = usage{cpu: used.cpu / n, received: used.received / n, sent: used.sent / n, stored: used.stored / n}
	cost.heap = heap
	cost.peak = s.peakMemory()
	return cost, nil
}

// startCluster starts an autoscaler with one cluster, whose manager has subscribed. The caller has to stop its server.
func (b *bench) startCluster(ctx context.Context, version side, policy configv1alpha1.PolicyConfig, script *load.Script) (*manager, error) {
	s, err := startServer(ctx, version, policy, script, []string{clusterID(0)})
	if err != nil {
		return nil, err
	}
	conn, err := s.dial()
	if err != nil {
		s.stop()
		return nil, err
	}
	m := newManager(s, conn, clusterID(0), script, b.period)
	m.subscribe()
	return m, nil
}
