package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/pricing"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// preparation translates the input of Make to the problem of the model.
type preparation struct {
	*model.Problem
	in *Cluster
}

// prepare returns the problem for some of the cluster's needs. machines is the result of modelMachines.
func prepare(offerings []capacity.Offering, in *Cluster, machines []model.Machine, needs []podneeds.Need) preparation {
	p := preparation{Problem: model.NewProblem(newResourceSpace(offerings, in), limitsOf(in)), in: in}
	p.CorePrice = corePrice(offerings)
	p.NodePrice = nodePrice(p.CorePrice, in)
	p.IgnoresPlans = in.IgnoresPlans
	p.PreferenceShare = in.PreferenceShare
	p.Growth = in.Growth
	largest := p.addPools(offerings)
	p.AddNeeds(needs, largest, in.hasTried)
	shapes := p.ListPools(in.Daemons, len(offerings), p.capacityOf)
	p.addMachines(machines, shapes)
	p.Finish(shapes)
	p.AddStatic(in.StaticRoom)
	return p
}

func limitsOf(in *Cluster) []model.Limit {
	limits := make([]model.Limit, len(in.Limits))
	for i := range in.Limits {
		l := &in.Limits[i]
		// A limit for one offering is for nodes of one size.
		limits[i] = model.Limit{Left: l.Left, OfNodes: l.Unit == UnitMachines && l.Offering == "", UsedBy: l.usedBy}
	}
	return limits
}

// hasTried reports whether the scheduler has had a node for pods of a need.
func (c *Cluster) hasTried(need string) bool {
	isForNeed := func(backoff SchedulingBackoff) bool { return backoff.Need == need }
	hadRoom := func(m Machine) bool { return m.Settled && m.Assignment.Pods[need] > 0 }
	return slices.ContainsFunc(c.SchedulingBackoffs, isForNeed) || slices.ContainsFunc(c.Machines, hadRoom)
}

var machineStates = map[MachineState]model.MachineState{MachineActive: model.StateActive, MachineInFlight: model.StateInFlight,
	MachineReclaiming: model.StateReclaiming}

// modelMachines translates machines for the model, each with its running pods.
func (c *Cluster) modelMachines(machines []Machine) []model.Machine {
	out := make([]model.Machine, len(machines))
	for i := range machines {
		m := &machines[i]
		running, surveyed := c.PodsByNode[m.ID]
		out[i] = model.Machine{
			Index: i, ID: m.ID, Group: m.Group, PoolName: model.PoolName{OfferingName: m.Offering,
				Domain: m.Domain}, Labels: m.Labels, State: machineStates[m.State],
			Settled: m.Settled, Reused: m.Reused, Unschedulable: m.Unschedulable, ReclaimRefused: m.ReclaimRefused, NoMerge: m.NoMerge,
			Planned: m.Assignment.Pods, Running: running, RunningToPlan: running, RunningKnown: surveyed, Replicas: c.Replicas[m.ID],
		}
	}
	return out
}

// countDrained counts the nodes that are being removed, and have no pods. PodsByNode also has the machines that are being replaced or terminated.
func (c *Cluster) countDrained(machines []model.Machine) (drained int) {
	for _, pods := range c.PodsByNode {
		if len(pods) == 0 {
			drained++
		}
	}
	for i := range machines {
		m := &machines[i]
		if m.RunningKnown && len(m.Running) == 0 && m.State != model.StateReclaiming {
			drained--
		}
	}
	return drained
}

func (p preparation) addMachines(machines []model.Machine, shapes *model.Shapes) {
	p.Replaced = p.in.modelMachines(p.in.Replaced)
	p.Drained = p.in.countDrained(machines)
	p.Machines = make([]model.NodeSpec, len(machines))
	for i := range p.Machines {
		p.Machines[i].Machine = &machines[i]
	}
	slices.SortStableFunc(p.Machines, func(a, b model.NodeSpec) int {
		return cmp.Or(cmp.Compare(a.State(), b.State()), cmp.Compare(a.Machine.ID, b.Machine.ID))
	})
	var labels []map[string]string
	name := map[string]string{}
	for i := range p.Machines {
		n := &p.Machines[i]
		m := &p.in.Machines[n.Machine.Index]
		capacity := model.Vector(nil)
		n.Pool = p.PoolByName(n.PoolName())
		n.Zone = p.ZoneOf(m.Labels)
		labels = labels[:0]
		n.Cost = p.costOf(m, n.Pool)
		n.Prepaid = pricing.IsToken(m.Cost, m.Allocatable)
		if pool := n.Pool; pool != nil {
			n.Tier = pool.MachineTier
			n.Prepaid = pool.Prepaid
			capacity = pool.Shape.Capacity
			labels = p.in.withoutUnconfirmed(pool.AppendMachineLabels(labels, m.Labels))
		}
		labels = append(labels, m.Labels)
		if m.Labels[model.HostnameKey] == "" {
			name[model.HostnameKey] = m.ID
			labels = append(labels, name)
		}
		if len(m.Allocatable) > 0 || n.Pool == nil {
			capacity = p.Space.Capacity(m.Allocatable)
		}
		n.Shape = shapes.Of(m.Taints, capacity, labels...)
	}
}

// costOf returns the cost of a machine. If neither the machine nor its pool has a price, the cost is estimated from its cores.
func (p preparation) costOf(m *Machine, pool *model.Pool) float64 {
	switch {
	case pool == nil:
		return mathutil.Price(cmp.Or(m.Cost, p.CorePrice*model.CoresOf(m.Allocatable))) + p.NodePrice
	case pool.Offering.Spot || pool.Price != mathutil.Price(pool.Offering.Cost):
		return pool.Price + p.NodePrice // Machine.Cost may be an earlier price, or the price in another domain
	}
	return max(mathutil.Price(m.Cost), pool.Price+p.NodePrice)
}

// nodePrice returns the cost of a node besides its offering's price; by default corePrice. It covers the
// kubelet, DaemonSets, addresses, image pulls, and the load on the scheduler and the API server.
func nodePrice(core float64, in *Cluster) float64 {
	if in.NodeCost != nil {
		return mathutil.Price(*in.NodeCost)
	}
	return core
}

// corePrice returns the lowest price of one core, but at least two thirds of the lower quartile: the shared cores of a burstable type cost a
// tenth of others. Defaults are multiples of it, so that they hold in any currency. Prepaid offerings do not count.
func corePrice(offerings []capacity.Offering) float64 {
	var prices []float64
	for i := range offerings {
		if o := &offerings[i]; model.CoresOf(o.Allocatable) >= 1 && !pricing.IsToken(o.Cost, o.Allocatable) {
			prices = append(prices, mathutil.Price(o.Cost)/model.CoresOf(o.Allocatable))
		}
	}
	if len(prices) == 0 {
		return 0
	}
	slices.Sort(prices)
	return max(prices[0], prices[(len(prices)-1)/4]*2/3)
}

func newResourceSpace(offerings []capacity.Offering, in *Cluster) *model.ResourceSpace {
	exists := map[corev1.ResourceName]bool{}
	for i := range offerings {
		for name := range offerings[i].Allocatable {
			exists[name] = true
		}
	}
	for _, allocatable := range in.Allocatable {
		for name := range allocatable {
			exists[name] = true
		}
	}
	for i := range in.Machines {
		if i > 0 && maputil.Same(in.Machines[i].Allocatable, in.Machines[i-1].Allocatable) {
			continue
		}
		for name := range in.Machines[i].Allocatable {
			exists[name] = true
		}
	}
	var requested []corev1.ResourceName
	for i := range in.Needs {
		for name, v := range in.Needs[i].Profile.Resources {
			if v > 0 && name != corev1.ResourcePods && !slices.Contains(requested, name) && exists[name] {
				requested = append(requested, name)
			}
		}
	}
	slices.Sort(requested)
	return model.SpaceOf(requested)
}
