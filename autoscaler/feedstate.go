package autoscaler

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/capacity/wire"
)

// maxFailedShown bounds the failed machines in a feed, the latest first, as an offering may fail for hours.
const maxFailedShown = 100

// Feed returns the feed of a cluster; the sender sets session, sequence and time. The only information about other clusters
// in it is the remaining stock, which is rounded by plan.Coarse.
func (e *Engine) Feed(now time.Time, clusterID string) *fleetpb.FeedState {
	return e.feedWith(now, clusterID, e.stock())
}

// feedWith is Feed with a given stock, which is the same for all clusters.
func (e *Engine) feedWith(now time.Time, clusterID string, stock []capacity.Offering) *fleetpb.FeedState {
	out := &fleetpb.FeedState{ClusterId: clusterID}
	c := e.clusters[clusterID]
	if c == nil {
		e.offeringRows(now, newCluster(clusterID), stock, out)
		return out
	}
	out.Survey = c.needsStanding
	shapeOf := e.offeringRows(now, c, stock, out)
	e.machineRows(c, out, shapeOf)
	for _, r := range c.Reclaims {
		draining, free := c.candidates(r, now)
		row := &fleetpb.Reclaim{Id: r.ID, Reason: r.Reason, Count: int32(len(draining)), Below: r.Below,
			Cause: string(cmp.Or(r.set.Cause, capacity.RemovalSurplus)), Targets: wire.StandingToProto(r.set.Targets)}
		switch m := c.machines[r.Machine]; {
		case m != nil && m.Interrupted:
			row.Cause, row.Forced = string(capacity.RemovalInterrupted), r.Below != nil
		case m != nil:
			row.Cause = string(capacity.RemovalReplaced)
		case r.Below != nil:
			row.Cause = string(capacity.RemovalPreempted)
		}
		for _, m := range draining {
			row.Candidates = append(row.Candidates, m.ID)
		}
		if r.Want > 0 {
			row.Count += min(r.Want, int32(len(free)))
			for _, m := range free {
				row.Candidates = append(row.Candidates, m.ID)
			}
		}
		if row.Count > 0 {
			out.Reclaims = append(out.Reclaims, row)
		}
	}
	for _, v := range c.verdicts {
		out.Verdicts = append(out.Verdicts, &fleetpb.Verdict{NeedId: v.NeedID, State: string(v.State), Met: v.Met,
			InFlight: v.InFlight, Short: v.Short, Reason: v.Reason, NearestOffering: v.Nearest})
	}
	return out
}

// offeringRows adds the offerings with a shape for each, and returns the indexes of the shapes by offering.
func (e *Engine) offeringRows(now time.Time, c *cluster, stock []capacity.Offering, out *fleetpb.FeedState) map[string]int32 {
	shapeOf := make(map[string]int32, len(stock))
	expected, closed := e.expected(c), c.closed(now)
	others := len(e.foreign) > 0 || len(e.clusters) > 1 || len(e.clusters) == 1 && e.clusters[c.id] == nil
	for i, o := range stock {
		index := int32(len(out.Shapes))
		shapeOf[o.Name] = index
		allocatable := o.Allocatable
		if less := expected[o.Name]; less != nil {
			allocatable = less
		}
		out.Shapes = append(out.Shapes, shape(o.Labels, allocatable, o.Taints))
		var available, total int64
		for j, d := range o.Domains {
			if !slices.Contains(closed[o.Name], d.Name) {
				available += int64(d.Available)
			}
			total += int64(e.offerings[i].Domains[j].Available)
		}
		if others {
			available = plan.Coarse(available)
		}
		row := &fleetpb.Offering{
			Name: o.Name, Shape: index, AvailableCount: int32(min(available, math.MaxInt32)), Cost: o.Cost,
			SupportsAtomicProvisioning: o.Atomic,
			Availability:               availability(e.offerings[i].Availability, available, total),
			Requirements:               requirements(e.offerings[i].InstanceType, o.Domains),
		}
		if o.ProvisioningTime > 0 {
			row.EstimatedProvisioningTime = durationpb.New(o.ProvisioningTime)
		}
		out.Offerings = append(out.Offerings, row)
	}
	return shapeOf
}

// availability lowers the provider's hint if little stock is left: at most Low for a tenth, and at most Medium for a quarter.
func availability(hint string, available, total int64) string {
	levels := []string{string(fleetv1alpha1.AvailabilityNone), string(fleetv1alpha1.AvailabilityLow),
		string(fleetv1alpha1.AvailabilityMedium), string(fleetv1alpha1.AvailabilityHigh)}
	limit := 3
	switch {
	case available == 0:
		limit = 0
	case available*10 <= total:
		limit = 1
	case available*4 <= total:
		limit = 2
	}
	at := slices.Index(levels, hint)
	if at < 0 {
		at = 3
	}
	return levels[min(at, limit)]
}

// requirements returns the requirements that nodes of an offering meet: the instance type, and the values of the domains' labels.
func requirements(instanceType string, domains []capacity.Domain) []*fleetpb.NodeSelectorRequirement {
	values := map[string]map[string]bool{}
	if instanceType != "" {
		values[corev1.LabelInstanceTypeStable] = map[string]bool{instanceType: true}
	}
	for _, d := range domains {
		for key, value := range d.Labels {
			if values[key] == nil {
				values[key] = map[string]bool{}
			}
			values[key][value] = true
		}
	}
	var out []*fleetpb.NodeSelectorRequirement
	for _, key := range slices.Sorted(maps.Keys(values)) {
		out = append(out, &fleetpb.NodeSelectorRequirement{Key: key, Operator: string(corev1.NodeSelectorOpIn),
			Values: slices.Sorted(maps.Keys(values[key]))})
	}
	return out
}

func shape(labels map[string]string, allocatable capacity.Resources, taints []corev1.Taint) *fleetpb.NodeShape {
	return &fleetpb.NodeShape{Labels: labels, Resources: allocatable.Strings(), Taints: wire.TaintsToProto(taints)}
}

// phases of an UpcomingMachine by state. Machines in other states are not listed.
var phases = map[MachineState]fleetv1alpha1.UpcomingNodePhase{
	Requested:  fleetv1alpha1.UpcomingNodeProvisioning,
	Launched:   fleetv1alpha1.UpcomingNodeLaunched,
	Registered: fleetv1alpha1.UpcomingNodeRegistered,
	Failed:     fleetv1alpha1.UpcomingNodeFailed,
}

// machineRows adds the machines on their way, and those that have failed recently.
func (e *Engine) machineRows(c *cluster, out *fleetpb.FeedState, shapeOf map[string]int32) {
	var failed []*machine
	for _, m := range c.sorted() {
		if m.State == Terminating {
			out.Terminating = append(out.Terminating, m.ID)
		} else if m.State == Failed {
			failed = append(failed, m)
		} else if _, shown := phases[m.State]; shown {
			e.machineRow(m, out, shapeOf)
		}
	}
	slices.SortStableFunc(failed, func(a, b *machine) int {
		return cmp.Or(b.Since.Compare(a.Since), cmp.Compare(a.ID, b.ID))
	})
	for _, m := range failed[:min(len(failed), maxFailedShown)] {
		e.machineRow(m, out, shapeOf)
	}
}

func (e *Engine) machineRow(m *machine, out *fleetpb.FeedState, shapeOf map[string]int32) {
	index, found := shapeOf[m.Offering]
	if !found {
		// The offering does not exist any more. Its first machine defines the shape.
		index = int32(len(out.Shapes))
		shapeOf[m.Offering] = index
		out.Shapes = append(out.Shapes, shape(nil, m.Allocatable, m.Taints))
	}
	row := &fleetpb.UpcomingMachine{Id: m.ID, Shape: index, Labels: map[string]string{}, Phase: string(phases[m.State]),
		NodeName: m.NodeName, ProviderId: m.ProviderID, Message: m.Message, Plan: m.Allotment.Pods}
	for key, value := range m.Labels {
		if out.Shapes[index].Labels[key] != value {
			row.Labels[key] = value
		}
	}
	if !m.RequestedAt.IsZero() {
		row.ProvisioningStartTime = timestamppb.New(m.RequestedAt)
		if o := e.offering(m.Offering); o != nil && o.ProvisioningTime > 0 {
			row.EstimatedReadyTime = timestamppb.New(m.RequestedAt.Add(o.ProvisioningTime))
		}
	}
	out.Machines = append(out.Machines, row)
}
