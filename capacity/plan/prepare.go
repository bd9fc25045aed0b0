package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// preparation translates the input of Make to the problem of the model.
type preparation struct {
	*problem
	in *Cluster
	// core is the corePrice of the offerings.
	core float64
}

func prepare(offerings []capacity.Offering, in *Cluster) preparation {
	p := preparation{problem: newProblem(newResourceSpace(offerings, in), limitsOf(in)), in: in, core: corePrice(offerings)}
	p.nodePrice = nodePrice(p.core, in)
	p.ignoresPlans = in.IgnoresPlans
	p.preferenceShare = in.PreferenceShare
	largest := p.addPools(offerings)
	p.addDemands(in.Needs, largest, in.hasTried)
	shapes := p.listPools(in.Daemons, len(offerings), p.capacityOf)
	p.addMachines(shapes)
	p.finish(shapes)
	return p
}

func limitsOf(in *Cluster) []limit {
	limits := make([]limit, len(in.Limits))
	for i := range in.Limits {
		l := &in.Limits[i]
		// A limit for one offering is for nodes of one size.
		limits[i] = limit{left: l.Left, ofNodes: l.Unit == UnitMachines && l.Offering == "", usedBy: l.usedBy}
	}
	return limits
}

// hasTried reports whether the scheduler has had a node for pods of a need.
func (c *Cluster) hasTried(need string) bool {
	return slices.ContainsFunc(c.Setbacks, func(b Setback) bool { return b.Need == need }) ||
		slices.ContainsFunc(c.Machines, func(m Machine) bool { return m.Settled && m.Allotment.Pods[need] > 0 })
}

var machineStates = map[MachineState]machineState{MachineActive: stateActive, MachineInFlight: stateInFlight, MachineReclaiming: stateReclaiming}

// translate returns the machines with their parts of the survey.
func (c *Cluster) translate(machines []Machine) []machine {
	out := make([]machine, len(machines))
	for i := range machines {
		m := &machines[i]
		running, surveyed := c.Standing[m.ID]
		out[i] = machine{
			index: i, id: m.ID, group: m.Group, at: poolName{m.Offering, m.Domain}, labels: m.Labels, state: machineStates[m.State],
			settled: m.Settled, reused: m.Reused, unschedulable: m.Unschedulable, reclaimRefused: m.ReclaimRefused,
			planned: m.Allotment.Pods, running: running, surveyed: surveyed,
		}
	}
	return out
}

// countDrained counts the nodes without pods that are going. The survey also has the machines that are being replaced or terminated.
func (c *Cluster) countDrained(machines []machine) (drained int) {
	for _, pods := range c.Standing {
		if len(pods) == 0 {
			drained++
		}
	}
	for i := range machines {
		if m := &machines[i]; m.surveyed && len(m.running) == 0 && m.state != stateReclaiming {
			drained--
		}
	}
	return drained
}

func (p preparation) addMachines(shapes *shapes) {
	machines := p.in.translate(p.in.Machines)
	p.replaced = p.in.translate(p.in.Replaced)
	p.drained = p.in.countDrained(machines)
	p.machines = make([]node, len(machines))
	for i := range p.machines {
		p.machines[i].machine = &machines[i]
	}
	slices.SortStableFunc(p.machines, func(a, b node) int {
		return cmp.Or(cmp.Compare(a.state(), b.state()), cmp.Compare(a.machine.id, b.machine.id))
	})
	var labels []map[string]string
	name := map[string]string{}
	for i := range p.machines {
		n := &p.machines[i]
		m, capacity := &p.in.Machines[n.machine.index], vector(nil)
		n.pool, n.zone, labels = p.offered(n.at()), p.zoneOf(m.Labels), labels[:0]
		n.cost, n.prepaid = p.costOf(m, n.pool), isPrepaid(m.Cost, m.Allocatable)
		if pl := n.pool; pl != nil {
			n.tier, n.prepaid, capacity = pl.machineTier, pl.prepaid, pl.shape.capacity
			labels = pl.menu.without(pl.appendLabels(labels), m.Labels)
		}
		labels = append(labels, m.Labels)
		if m.Labels[hostnameKey] == "" {
			name[hostnameKey] = m.ID
			labels = append(labels, name)
		}
		if len(m.Allocatable) > 0 || n.pool == nil {
			capacity = p.space.capacity(m.Allocatable)
		}
		n.shape = shapes.of(m.Taints, capacity, labels...)
	}
}

// costOf returns the cost of a machine. If neither it nor a pool has a price, it is estimated from that of a core.
func (p preparation) costOf(m *Machine, pl *pool) float64 {
	switch {
	case pl == nil:
		return price(cmp.Or(m.Cost, p.core*coresOf(m.Allocatable))) + p.nodePrice
	case pl.offering.Spot || pl.price != price(pl.offering.Cost):
		return pl.price + p.nodePrice // Machine.Cost may be an earlier price, or that of another domain
	}
	return max(price(m.Cost), pl.price+p.nodePrice)
}

// nodePrice returns the cost of a node besides its offering's price; by default corePrice. It covers the
// kubelet, DaemonSets, addresses, image pulls, and the load on the scheduler and the API server.
func nodePrice(core float64, in *Cluster) float64 {
	if in.NodeCost != nil {
		return price(*in.NodeCost)
	}
	return core
}

// corePrice returns the lowest price of one core, but at least two thirds of the lower quartile: the shared cores of a burstable type cost a
// tenth of others. Defaults are multiples of it, so that they hold in any currency. Prepaid offerings do not count.
func corePrice(offerings []capacity.Offering) float64 {
	var prices []float64
	for i := range offerings {
		if o := &offerings[i]; coresOf(o.Allocatable) >= 1 && !isPrepaid(o.Cost, o.Allocatable) {
			prices = append(prices, price(o.Cost)/coresOf(o.Allocatable))
		}
	}
	if len(prices) == 0 {
		return 0
	}
	slices.Sort(prices)
	return max(prices[0], prices[(len(prices)-1)/4]*2/3)
}

func newResourceSpace(offerings []capacity.Offering, in *Cluster) *resourceSpace {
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
		for name := range in.Machines[i].Allocatable {
			exists[name] = true
		}
	}
	requested := map[corev1.ResourceName]bool{}
	for i := range in.Needs {
		for name, v := range in.Needs[i].Profile.Resources {
			if v > 0 && exists[name] && name != corev1.ResourcePods {
				requested[name] = true
			}
		}
	}
	return spaceOf(sorted(requested))
}
