package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/drover-sh/drover/bench/scale/internal/load"
)

// small measures a hundred times as many clusters as fleet, of 15 services without rules. One roll-up in ten has a change.
func (b *bench) small(ctx context.Context) (*table, error) {
	const periods = 2
	size := load.OfNodes(0)
	size.Services = 15
	size.Replicas = 10
	size.HardRules = false
	changes := append(slices.Repeat([]load.Change{load.None}, cycle-1), load.PodStarts)
	l := fleetLoad{script: load.Running(size).Script(slices.Repeat(changes, 2)...), clusters: 100 * b.clusters, perConnection: 100, joining: 64}
	t := newTable(fmt.Sprintf("Clusters of %d nodes and %d pods, each with a roll-up every %s:", len(l.script.Machines), l.script.Pods, b.period),
		"clusters that send, of all", "roll-ups per second", "to acknowledgement: p50, p99", "cores: autoscaler, benchmark", "peak resident memory", "backlog")
	f, err := b.startFleet(ctx, b.today, l, calmLimit)
	if err != nil {
		return t, err
	}
	defer f.stop()
	r, err := f.measure(len(f.managers), periods)
	if err != nil {
		return t, err
	}
	t.add(fmt.Sprint(len(f.managers), " of ", l.clusters), fmt.Sprintf("%.0f", float64(len(r.acknowledgements))/r.length.Seconds()),
		percentiles(r.acknowledgements), r.cores(), mebibytes(f.peakMemory()), r.backlog(b.period))
	return t, nil
}
