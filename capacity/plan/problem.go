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
	// all are the pools, sorted by name. pools are the shortlist of them, followed by its copies with the labels that pods choose.
	all, pools []*pool
	tiers      int
	// families is a cache of relatives.
	families  map[family][]*pool
	limitUses *limitUses
	machines  []node    // the Active ones first, then those on their way, each sorted by ID
	demands   []*demand // in the order in which they are served
	units     []*unit
	byID      map[string]*demand
	// zones are numbered, so that counting nodes by zone is fast.
	zones []string
	// geographic has the topology keys of the offerings' domains, such as the zone and the rack, and those of their Choices.
	geographic map[string]bool
	// ruled: a demand has a required rule between pods, other than a host port.
	ruled bool
}

func newProblem(offerings []capacity.Offering, in *Cluster) *problem {
	p := &problem{in: in, space: newResourceSpace(offerings, in), families: map[family][]*pool{}, byID: make(map[string]*demand, len(in.Needs))}
	core := corePrice(offerings)
	p.nodePrice, p.evictionPrice = nodePrice(core, in), evictionPrice(core, in.Review)
	p.limitUses = newLimitUses(in.Limits)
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
	shapes := newShapes(p.space, p.demands, in.Daemons, len(offerings))
	p.setShapes(shapes)
	setMenus(p, shapes)
	p.pools = shortlist(p.all)
	p.pools = append(p.pools, chosenPools(p.pools, p.demands)...)
	p.addMachines(shapes, core)
	for _, d := range p.demands {
		shapes.dropIdlePreferences(d)
	}
	// Expected DaemonSets make no need impossible, or a user who may create DaemonSets could keep all others from getting nodes.
	if slices.ContainsFunc(p.demands, p.excludedByExpected) {
		shapes.ignoreExpected()
	}
	for _, d := range p.demands {
		d.onlyProvenDaemons = len(d.avoids)+len(d.within) > 0 && !slices.ContainsFunc(p.pools, func(pl *pool) bool {
			return pl.shape.acceptsPods(d) && fitCount(pl.shape.room, d) > 0 && !pl.shape.repels(d)
		})
	}
	for tier := p.tiers - 1; tier >= 0; tier-- {
		p.setPrices(tier)
	}
	return p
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

// zoneOf returns the number of the zone of nodes with these labels. Nodes without a zone share one number.
func (p *problem) zoneOf(labels ...map[string]string) int {
	zone, _ := lookUp(labels, corev1.LabelTopologyZone)
	if !slices.Contains(p.zones, zone) {
		p.zones = append(p.zones, zone)
	}
	return slices.Index(p.zones, zone)
}

func (p *problem) addMachines(shapes *shapes, core float64) {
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
		n.pool, n.zone, labels = p.offered(n.at()), p.zoneOf(m.Labels), labels[:0]
		n.cost, n.prepaid = p.costOf(m, n.pool, core), isPrepaid(m.Cost, m.Allocatable)
		if pl := n.pool; pl != nil {
			n.tier, n.prepaid, capacity = pl.machineTier, pl.prepaid, pl.shape.capacity
			labels = pl.menu.without(pl.appendLabels(labels), m.Labels)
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

// costOf returns the cost of a machine. If neither it nor a pool has a price, it is estimated from that of a core.
func (p *problem) costOf(m *Machine, pl *pool, core float64) float64 {
	switch {
	case pl == nil:
		return price(cmp.Or(m.Cost, core*coresOf(m.Allocatable))) + p.nodePrice
	case pl.offering.Spot || pl.price != price(pl.offering.Cost):
		return pl.price + p.nodePrice // Machine.Cost may be an earlier price, or that of another domain
	}
	return max(price(m.Cost), pl.price+p.nodePrice)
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
// It has to be called for higher tiers first. The token price of a prepaid pool counts only while the pool has stock.
func (p *problem) setPrices(tier int) {
	pools := slices.DeleteFunc(slices.Clone(p.pools), func(pl *pool) bool {
		return pl.tier != tier || pl.occupied != nil || pl.prepaid && (pl.available == 0 || !mayLaunch(p.in, pl, 1))
	})
	for rest := pools; len(rest) > 0; {
		// The domains of an offering mostly have the same room, and are examined together.
		cost, room, n := rest[0].price+p.nodePrice, rest[0].shape.room, 1
		for n < len(rest) && rest[n].price == rest[0].price && slices.Equal(rest[n].shape.room, room) {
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
			if pods := float64(min(fitCount(room, d), d.mostOnNode())); pods > 0 && (d.price == 0 || cost/pods < d.price) && slices.ContainsFunc(rest[:n], usable) {
				d.price = cost / pods
				d.vacant = d.price - cost/float64(fitCount(room, d))
			}
		}
		rest = rest[n:]
	}
	for _, d := range p.demands {
		d.prices = slices.Insert(d.prices, 0, d.price)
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
