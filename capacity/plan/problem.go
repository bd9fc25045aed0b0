package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// problem is the input of one plan, prepared for planning. Planning does not change it.
type problem struct {
	in    *Cluster
	space *resourceSpace
	// nodePrice is added to the cost of each node.
	nodePrice float64
	// evictionPrice is that of an ordinary pod.
	evictionPrice float64
	pools         []*pool // sorted by name
	// offered has the pools by name, without those of occupied machines.
	offered  map[poolName]*pool
	machines []node    // the Active ones first, then those on their way, each sorted by ID
	demands  []*demand // in the order in which they are served
	units    []*unit
	byID     map[string]*demand
	// zones are numbered, so that counting nodes by zone is fast.
	zones []string
	// geographic has the topology keys of the offerings' domains, such as the zone and the rack.
	geographic map[string]bool
	// ruled: a demand has a required rule between pods, other than a host port.
	ruled bool
}

func newProblem(offerings []capacity.Offering, in *Cluster) *problem {
	p := &problem{in: in, space: newResourceSpace(offerings, in), nodePrice: nodePrice(offerings, in), byID: make(map[string]*demand, len(in.Needs))}
	p.evictionPrice = evictionPrice(offerings, in.Review)
	largest := p.addPools(offerings)
	for i := range in.Needs {
		if n := &in.Needs[i]; p.byID[n.ID] == nil {
			p.byID[n.ID] = newDemand(n, p.space, largest)
		}
	}
	dissolveGroups(p.byID, in)
	p.units = newUnits(p.byID)
	for _, u := range p.units {
		for _, d := range u.demands {
			d.index = len(p.demands)
			p.demands = append(p.demands, d)
		}
	}
	setRules(p.demands)
	p.ruled = slices.ContainsFunc(p.demands, func(d *demand) bool {
		return d.spreadHard() || len(d.Profile.Joins)+len(d.Profile.Avoids)+len(d.Sets) > 0
	})
	shapes := newShapes(p.space, p.demands, in.Daemons, len(p.pools))
	for _, pl := range p.pools {
		pl.shape = shapes.of(pl.offering.Taints, pl.capacity, pl.labels...)
	}
	p.addMachines(shapes)
	// Expected DaemonSets make no need impossible, or a user who may create DaemonSets could keep all others from getting nodes.
	if slices.ContainsFunc(p.demands, p.excludedByExpected) {
		for _, sh := range shapes.known {
			sh.room = sh.certain
		}
	}
	for _, d := range p.demands {
		d.onlyProvenDaemons = len(d.avoids)+len(d.within) > 0 && !slices.ContainsFunc(p.pools, func(pl *pool) bool {
			return pl.shape.acceptsPods(d) && fitCount(pl.shape.room, d) > 0 && !pl.shape.repels(d)
		})
	}
	p.setPrices()
	return p
}

// nodePrice returns the cost of a node besides its offering's price; by default the lowest price of one core. It covers the
// kubelet, DaemonSets, addresses, image pulls, and the load on the scheduler and the API server.
func nodePrice(offerings []capacity.Offering, in *Cluster) float64 {
	if in.NodeCost != nil {
		return price(*in.NodeCost)
	}
	return corePrice(offerings)
}

// corePrice returns the lowest price of one core. Defaults are multiples of it, so that they hold in any currency.
func corePrice(offerings []capacity.Offering) (core float64) {
	for i := range offerings {
		if cores := float64(offerings[i].Allocatable[corev1.ResourceCPU]) / 1000; cores >= 1 {
			if c := price(offerings[i].Cost) / cores; core == 0 || c < core {
				core = c
			}
		}
	}
	return core
}

// zoneOf returns the number of the zone of nodes with these labels. Nodes without a zone share one number.
func (p *problem) zoneOf(labels ...map[string]string) int {
	zone, _ := lookUp(labels, corev1.LabelTopologyZone)
	if !slices.Contains(p.zones, zone) {
		p.zones = append(p.zones, zone)
	}
	return slices.Index(p.zones, zone)
}

func (p *problem) addMachines(shapes *shapes) {
	p.machines = make([]node, len(p.in.Machines))
	for i := range p.machines {
		p.machines[i].machine = &p.in.Machines[i]
	}
	states := []MachineState{MachineActive, MachineInFlight, MachineReclaiming}
	slices.SortStableFunc(p.machines, func(a, b node) int {
		return cmp.Or(cmp.Compare(slices.Index(states, a.state()), slices.Index(states, b.state())), cmp.Compare(a.machine.ID, b.machine.ID))
	})
	var labels []map[string]string
	name := map[string]string{}
	for i := range p.machines {
		n := &p.machines[i]
		m, capacity := n.machine, vector(nil)
		n.pool, n.zone, n.cost, labels = p.offered[n.at()], p.zoneOf(m.Labels), price(m.Cost), labels[:0]
		if n.pool != nil {
			n.cost, capacity, labels = max(n.cost, n.pool.cost), n.pool.capacity, append(labels, n.pool.labels...)
		}
		if labels = append(labels, m.Labels); m.Labels[hostnameKey] == "" {
			name[hostnameKey] = m.ID
			labels = append(labels, name)
		}
		if len(m.Allocatable) > 0 || n.pool == nil {
			capacity = p.space.capacity(m.Allocatable)
		}
		n.shape = shapes.of(m.Taints, capacity, labels...)
	}
}

// excludedByExpected reports whether pods of d fit on no offering only because of Expected DaemonSets.
func (p *problem) excludedByExpected(d *demand) (excluded bool) {
	for _, pl := range p.pools {
		if sh := pl.shape; sh.acceptsPods(d) {
			if fitCount(sh.room, d) > 0 {
				return false
			}
			excluded = excluded || fitCount(sh.certain, d) > 0
		}
	}
	return excluded
}

// setPrices sets the least cost of a pod of each demand: that of a node divided by the pods that fit on it.
func (p *problem) setPrices() {
	for rest := p.pools; len(rest) > 0; {
		// The domains of an offering mostly have the same room, and are examined together.
		cost, room, n := rest[0].cost, rest[0].shape.room, 1
		for n < len(rest) && rest[n].cost == cost && slices.Equal(rest[n].shape.room, room) {
			n++
		}
		for _, d := range p.demands {
			// Most offerings are too dear for one of the resources, which shows without slow divisions.
			if d.price > 0 && slices.ContainsFunc(d.dims, func(r int) bool { return cost*float64(d.request[r]) > d.price*float64(room[r])*(1+tiny) }) {
				continue
			}
			usable := func(pl *pool) bool {
				taken, _ := pl.shape.portUsers(d)
				return !taken && pl.shape.acceptsPods(d)
			}
			if pods := float64(d.perNode(room)); pods > 0 && (d.price == 0 || cost/pods < d.price) && slices.ContainsFunc(rest[:n], usable) {
				d.price = cost / pods
			}
		}
		rest = rest[n:]
	}
}

// priceFor returns the cost for comparing a node with others for the same pods. If some of the pods prefer the node, the cost is reduced by
// what the preference may cost and a little more, so that the preference decides between nodes of equal cost.
func (p *problem) priceFor(cost float64, sh *shape, loads ...load) float64 {
	if slices.ContainsFunc(loads, func(l load) bool { return sh.match(l.demand) == preferred }) {
		return (p.nodePrice + (cost-p.nodePrice)/(1+p.in.PreferenceShare)) * (1 - 1e-6)
	}
	return cost
}
