package main

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

// newNode is the Node of a launched machine.
type newNode struct {
	machine             string
	allocatable, labels map[string]string
	// forPod: it was launched for the pending pod.
	forPod bool
}

// subscribe follows the feed until the server ends.
func (m *manager) subscribe() {
	ctx := m.server.ctx
	m.server.background.Go(func() {
		backoff := newBackoff()
		for ctx.Err() == nil {
			if m.receive(ctx) {
				backoff = newBackoff()
			}
			sleep(ctx, backoff.Step())
		}
	})
}

// receive reads one subscription to its end, and reports whether it had a message.
func (m *manager) receive(ctx context.Context) (received bool) {
	since := time.Now()
	stream, err := delta.Subscribe(ctx, m.feed, m.cluster)
	if err != nil {
		return false
	}
	for {
		state, err := stream.Recv()
		if err != nil {
			return received
		}
		received = true
		m.observe(state, since)
	}
}

func (m *manager) observe(state *fleetpb.FeedState, subscribed time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := &m.history
	if len(state.Verdicts) > 0 {
		h.plannedFeedSince = subscribed
	}
	if n := consolidations(state); n > 0 && h.consolidated == 0 {
		h.consolidatedAt = time.Now()
		h.consolidated = n
	}
	for _, machine := range state.Machines {
		if machine.Phase != string(fleetv1alpha1.UpcomingNodeLaunched) || m.seen[machine.Id] {
			continue
		}
		m.seen[machine.Id] = true
		shape := state.Shapes[machine.Shape]
		node := newNode{machine: machine.Id, allocatable: shape.Resources, labels: labels.Merge(shape.Labels, machine.Labels)}
		node.labels[corev1.LabelHostname] = machine.Id
		node.forPod = h.waits() && machine.Plan[m.largeNeed] > 0
		if node.forPod {
			h.pods[len(h.pods)-1].machine = machine.Id
		}
		m.booting = append(m.booting, node)
	}
}

// consolidations returns how many machines a feed reclaims for a consolidation.
func consolidations(state *fleetpb.FeedState) (n int32) {
	for _, reclaim := range state.Reclaims {
		if reclaim.Cause == string(capacity.RemovalConsolidated) {
			n += reclaim.Count
		}
	}
	return n
}

// boot reports the Nodes of launched machines, and adds them to the next roll-ups.
func (m *manager) boot(ctx context.Context) {
	m.mu.Lock()
	nodes := m.booting
	m.booting = nil
	m.mu.Unlock()
	if len(nodes) == 0 {
		return
	}
	registered := &fleetpb.MachineReport{ClusterId: m.cluster}
	ready := &fleetpb.MachineReport{ClusterId: m.cluster}
	for _, n := range nodes {
		registered.Machines = append(registered.Machines, &fleetpb.MachineObservation{Id: n.machine, NodeName: n.machine, State: rollups.ObservedRegistered})
		ready.Machines = append(ready.Machines, &fleetpb.MachineObservation{Id: n.machine, NodeName: n.machine, State: rollups.ObservedReady,
			Allocatable: n.allocatable, Labels: n.labels})
		m.replay.AddNode(n.machine, n.forPod)
	}
	for _, report := range []*fleetpb.MachineReport{registered, ready} {
		_ = m.retry(ctx, func(ctx context.Context) error { // a failure is in the history
			_, err := m.feed.ReportMachines(ctx, report)
			return err
		})
	}
}
