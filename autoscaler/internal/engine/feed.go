package engine

import (
	"maps"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/capacity/wire"
)

// maxFailedShown bounds the failed machines in a feed, the latest first, as an offering may fail for hours.
const maxFailedShown = 100

// Feed returns the feed of a cluster; the sender sets session, sequence and time. The only information about other clusters
// in it is the remaining stock, which is rounded by plan.Coarse. The cluster's own reservations are added to that.
func (e *Engine) Feed(now time.Time, clusterID string) *fleetpb.FeedState {
	c := e.clusters[clusterID]
	if c == nil {
		c = newCluster(e.shared, clusterID, now)
	}
	out := &fleetpb.FeedState{ClusterId: clusterID, Survey: c.demand.survey, Staying: c.stays.rows()}
	f := feed{c.scope, out, c.reservations.usable(), map[string]int32{}}
	f.addOfferings(c.machines.expectedSizes(), c.machines.backoffs.closed(now), e.sharesStock(clusterID))
	f.addMachines(c.machines.sorted())
	for _, r := range c.reclaims.all {
		draining, free := c.reclaims.candidates(now, r)
		row := &fleetpb.Reclaim{Id: r.ID, Reason: r.Reason, Count: int32(len(draining)), Below: r.below(), Cause: string(r.Cause), Forced: r.Forced,
			Targets: wire.StandingToProto(r.targets), SavingPerHour: r.saving}
		if r.Want > 0 {
			row.Count += min(r.Want, int32(len(free)))
			draining = append(draining, free...)
		}
		for _, m := range draining {
			row.Candidates = append(row.Candidates, m.ID)
		}
		if row.Count > 0 {
			out.Reclaims = append(out.Reclaims, row)
		}
	}
	for _, r := range c.retiring.all {
		out.Retiring = append(out.Retiring, &fleetpb.RetiringMachine{Id: r.Machine, SavingPerHour: r.Saving, EvictionPrice: r.Price})
	}
	for _, v := range c.verdicts.all {
		out.Verdicts = append(out.Verdicts, &fleetpb.Verdict{NeedId: v.NeedID, State: string(v.State), Met: v.Met,
			InFlight: v.InFlight, Short: v.Short, Reason: v.Reason, NearestOffering: v.Nearest})
	}
	return out
}

// feed builds the rows of a feed that refer to shapes.
type feed struct {
	*scope
	out *fleetpb.FeedState
	// reserved are the machines that only this cluster can launch, by offering and domain.
	reserved map[string]map[string]int32
	// shapeOf has the indexes of the shapes by offering.
	shapeOf map[string]int32
}

// addShape adds the shape of an offering, and returns its index.
func (f feed) addShape(offering string, labels map[string]string, allocatable capacity.Resources, taints []corev1.Taint) int32 {
	f.shapeOf[offering] = int32(len(f.out.Shapes))
	f.out.Shapes = append(f.out.Shapes, &fleetpb.NodeShape{Labels: labels, Resources: allocatable.Strings(), Taints: wire.TaintsToProto(taints)})
	return f.shapeOf[offering]
}

func (f feed) addOfferings(expected map[string]capacity.Resources, closed map[string][]string, coarse bool) {
	for i, o := range f.stock.remaining() {
		if !mayUse(&f.stock.offerings[i], f.id) {
			continue
		}
		allocatable := o.Allocatable
		if less := expected[o.Name]; less != nil {
			allocatable = less
		}
		index := f.addShape(o.Name, o.Labels, allocatable, o.Taints)
		var available, reserved int64
		for _, d := range o.Domains {
			if !slices.Contains(closed[o.Name], d.Name) {
				available += int64(d.Available)
				reserved += int64(f.reserved[o.Name][d.Name])
			}
		}
		if coarse {
			available = plan.Coarse(available)
		}
		row := &fleetpb.Offering{
			Name: o.Name, Shape: index, AvailableCount: int32(min(available+reserved, math.MaxInt32)), Cost: o.Cost,
			SupportsAtomicProvisioning: o.Atomic,
			Availability:               string(availability(&f.stock.offerings[i], available+reserved)),
			Stock:                      string(stockOf(&f.stock.offerings[i], available, coarse)),
			Requirements:               requirements(f.stock.offerings[i].InstanceType, o.Domains),
		}
		if o.ProvisioningTime > 0 {
			row.EstimatedProvisioningTime = durationpb.New(o.ProvisioningTime)
		}
		f.out.Offerings = append(f.out.Offerings, row)
	}
}

// availability returns the confidence in the number of available machines. It is the provider's, but never High for an unknown stock.
func availability(o *provider.Offering, available int64) fleetv1alpha1.Availability {
	switch hint := fleetv1alpha1.Availability(o.Availability); {
	case available == 0:
		return fleetv1alpha1.AvailabilityNone
	case hint == fleetv1alpha1.AvailabilityNone, hint == fleetv1alpha1.AvailabilityLow, hint == fleetv1alpha1.AvailabilityMedium:
		return hint
	case o.StockUnknown:
		return fleetv1alpha1.AvailabilityMedium
	}
	return fleetv1alpha1.AvailabilityHigh
}

// stockOf returns what the number that a feed shows means. It does not depend on the exact number, which would reveal that.
func stockOf(o *provider.Offering, shown int64, coarse bool) fleetv1alpha1.Stock {
	switch {
	case o.StockUnknown:
		return fleetv1alpha1.StockUnknown
	case coarse && plan.Coarse(shown+1) == shown:
		return fleetv1alpha1.StockRounded
	}
	return fleetv1alpha1.StockExact
}

// requirements returns the requirements that nodes of an offering meet: the instance type, and the values of the domains' labels.
func requirements(instanceType string, domains []capacity.Domain) []*fleetpb.NodeSelectorRequirement {
	values := map[string][]string{}
	if instanceType != "" {
		values[corev1.LabelInstanceTypeStable] = []string{instanceType}
	}
	for _, d := range domains {
		for key, value := range d.Labels {
			values[key] = append(values[key], value)
		}
	}
	var out []*fleetpb.NodeSelectorRequirement
	for _, key := range slices.Sorted(maps.Keys(values)) {
		out = append(out, &fleetpb.NodeSelectorRequirement{Key: key, Operator: string(corev1.NodeSelectorOpIn),
			Values: sets.List(sets.New(values[key]...))})
	}
	return out
}

// phases of an UpcomingMachine by state. Machines in other states are not listed.
var phases = map[MachineState]fleetv1alpha1.UpcomingNodePhase{
	Requested:  fleetv1alpha1.UpcomingNodeProvisioning,
	Launched:   fleetv1alpha1.UpcomingNodeLaunched,
	Registered: fleetv1alpha1.UpcomingNodeRegistered,
	Failed:     fleetv1alpha1.UpcomingNodeFailed,
}

// addMachines adds the machines on their way, and those that have failed recently.
func (f feed) addMachines(machines []*machine) {
	var failed []*machine
	for _, m := range machines {
		if m.State == Terminating {
			f.out.Terminating = append(f.out.Terminating, m.ID)
		} else if m.State == Failed {
			failed = append(failed, m)
		} else if _, shown := phases[m.State]; shown {
			f.addMachine(m)
		}
	}
	slices.SortStableFunc(failed, func(a, b *machine) int { return b.Since.Compare(a.Since) })
	for _, m := range failed[:min(len(failed), maxFailedShown)] {
		f.addMachine(m)
	}
}

func (f feed) addMachine(m *machine) {
	index, found := f.shapeOf[m.Offering]
	if !found { // the offering does not exist any more, so its first machine defines the shape
		index = f.addShape(m.Offering, nil, m.Allocatable, m.Taints)
	}
	row := &fleetpb.UpcomingMachine{Id: m.ID, Shape: index, Labels: map[string]string{}, Phase: string(phases[m.State]),
		NodeName: m.NodeName, ProviderId: m.ProviderID, Message: m.Message, Plan: m.Allotment.Pods}
	for key, value := range m.Labels {
		if f.out.Shapes[index].Labels[key] != value {
			row.Labels[key] = value
		}
	}
	if !m.RequestedAt.IsZero() {
		row.ProvisioningStartTime = timestamppb.New(m.RequestedAt)
		if o := f.offering(m.Offering); o != nil && o.ProvisioningTime > 0 {
			row.EstimatedReadyTime = timestamppb.New(m.RequestedAt.Add(o.ProvisioningTime))
		}
	}
	f.out.Machines = append(f.out.Machines, row)
}
