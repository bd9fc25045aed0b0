package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/bench/scale/internal/load"
)

const (
	// largeLimit is how long a cluster waits for its launch and its consolidation.
	largeLimit = 2 * time.Minute
	// podDelay is the time from the first roll-up to the pending pod. The first plan, and then the search for savings, begin with that roll-up.
	podDelay = 2 * time.Second
)

// eagerPolicy lets a consolidation begin within largeLimit. With the default price of evictions, a saving pays only hours after the start
// of the autoscaler.
var eagerPolicy = configv1alpha1.PolicyConfig{EvictionPrice: new(0.0), ConsolidationDelay: &metav1.Duration{Duration: 5 * time.Second},
	SettleTime: &metav1.Duration{Duration: 15 * time.Second}}

// outcome is what a large cluster has got. The times count from its first roll-up, except launch, which counts from the pending pod.
type outcome struct {
	acknowledged, watched       time.Duration
	launched                    bool
	launch, consolidationBegins time.Duration
	consolidated                int32
	peak                        float64
}

// large checks a cluster with many pods, and a wasteful one. In each, a pod needs a launch. The two versions run at the same time.
func (b *bench) large(ctx context.Context) (*table, error) {
	t := newTable("A pod needs a launch in a large cluster:", "cluster", "version", "first roll-up", "from the pod to its launch",
		"first reclaims for consolidation", "peak resident memory")
	crowded := load.OfNodes(b.nodes)
	wasteful := load.OfNodes(b.nodes)
	crowded.Replicas = 84
	crowded.RequestFactor = 0.6
	wasteful.Fill = 0.7
	var errs []error
	for _, c := range []struct {
		name         string
		size         load.Size
		consolidates bool
	}{{name: "full", size: crowded, consolidates: false}, {name: "30% empty", size: wasteful, consolidates: true}} {
		later := slices.Repeat([]load.Change{load.PodStarts}, int(largeLimit/b.period))
		script := load.Running(c.size).Script(slices.Concat([]load.Change{load.PodWaits, load.PodGetsNode}, later)...)
		name := fmt.Sprintf("%d pods on %d nodes, %s", script.Pods, len(script.Machines), c.name)
		outcomes, err := b.watchBothSides(ctx, script, c.consolidates)
		if err != nil {
			return t, err
		}
		for i, version := range b.sides() {
			t.add(append([]string{name, version.name}, outcomes[i].cells(c.consolidates)...)...)
		}
		if today := outcomes[1]; !today.launched || (c.consolidates && today.consolidated == 0) {
			errs = append(errs, fmt.Errorf("the cluster with %s lacks its launch or its consolidation", name))
		}
	}
	return t, errors.Join(errs...)
}

func (b *bench) watchBothSides(ctx context.Context, script *load.Script, consolidates bool) ([]outcome, error) {
	return together(
		func() (outcome, error) { return b.watch(ctx, b.release, script, consolidates) },
		func() (outcome, error) { return b.watch(ctx, b.today, script, consolidates) })
}

// watch plays the script until the cluster has what it waits for, or for at most largeLimit.
func (b *bench) watch(ctx context.Context, version side, script *load.Script, consolidates bool) (outcome, error) {
	patience, giveUp := context.WithTimeout(ctx, largeLimit)
	defer giveUp()
	policy := configv1alpha1.PolicyConfig{}
	if consolidates {
		policy = eagerPolicy
	}
	m, err := b.startCluster(ctx, version, policy, script)
	if err != nil {
		return outcome{}, err
	}
	s := m.server
	defer s.stop()
	start := time.Now()
	if err := m.send(patience); err != nil {
		return outcome{}, fmt.Errorf("%s: sending the first roll-up: %w", version.name, errors.Join(err, s.err()))
	}
	o := outcome{acknowledged: time.Since(start)}
	m.setMode(changing)
	m.start(time.Now().Add(podDelay))
	await(patience, largeLimit, func() bool {
		return s.err() != nil || m.holds(func(h *history) bool { return len(h.pods) > 0 && !h.waits() && (h.consolidated > 0 || !consolidates) })
	})
	launches, err := s.launches()
	m.with(func(h *history) {
		if took, _ := h.launchTimes(window{start: start, end: time.Now()}, launches); len(took) > 0 {
			o.launched = true
			o.launch = took[0]
		}
		o.consolidated = h.consolidated
		o.consolidationBegins = h.consolidatedAt.Sub(start)
	})
	o.peak = s.peakMemory()
	o.watched = time.Since(start)
	return o, errors.Join(err, s.err())
}

func (o outcome) cells(consolidates bool) []string {
	none := "none in " + duration(o.watched)
	launch := none
	consolidation := ""
	if o.launched {
		launch = duration(o.launch)
	}
	switch {
	case o.consolidated > 0:
		consolidation = fmt.Sprintf("%d machines after %s", o.consolidated, duration(o.consolidationBegins))
	case consolidates:
		consolidation = none
	}
	return []string{"acknowledged in " + duration(o.acknowledged), launch, consolidation, mebibytes(o.peak)}
}
