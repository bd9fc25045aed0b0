package plan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// problem is the input of one plan, prepared for planning. Planning does not change it.
type problem struct {
	space *resourceSpace
	// nodePrice is added to the cost of each node.
	nodePrice float64
	// ignoresPlans and preferenceShare are those of plan.Cluster.
	ignoresPlans    bool
	preferenceShare float64
	limits          []limit
	// all are the pools, sorted by name. pools are the shortlist of them, followed by its copies with the labels that pods choose.
	all, pools []*pool
	tiers      int
	// families is a cache of relatives.
	families  map[family][]*pool
	limitUses *limitUses
	machines  []node // the Active ones first, then those on their way, each sorted by ID
	// replaced are machines that are no hosts, but whose pods still run.
	replaced []machine
	// drained is how many nodes that are going have no pods any more.
	drained int
	demands []*demand // in the order in which they are served
	units   []*unit
	byID    map[string]*demand
	// zones are numbered, so that counting nodes by zone is fast.
	zones []string
	// geographic has the topology keys of the offerings' domains, such as the zone and the rack, and those of their Choices.
	geographic map[string]bool
	// ruled: a demand has a required rule between pods, other than a host port.
	ruled bool
}

// newProblem returns a problem without pools. The caller adds these, calls addDemands and listPools, adds the machines, and calls finish.
func newProblem(space *resourceSpace, limits []limit) *problem {
	return &problem{space: space, limits: limits, limitUses: newLimitUses(limits), families: map[family][]*pool{}}
}

// addDemands adds the needs with their rules. largest is the most that any node has of each resource. tried reports whether the scheduler has
// had a node for pods of a need.
func (p *problem) addDemands(needs []capacity.Need, largest vector, tried func(need string) bool) {
	p.byID = make(map[string]*demand, len(needs))
	for i := range needs {
		if n := &needs[i]; p.byID[n.ID] == nil {
			p.byID[n.ID] = newDemand(n, p.space, largest)
		}
	}
	dissolveGroups(p.byID, tried)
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
}

// listPools gives the pools their shapes, and selects those that searches examine. It returns the source of shapes for the machines.
func (p *problem) listPools(daemons []capacity.Daemon, offerings int, capacityOf func(*capacity.Offering) vector) *shapes {
	shapes := newShapes(p.space, p.demands, daemons, offerings)
	p.setShapes(shapes, capacityOf)
	setMenus(p, shapes)
	p.pools = shortlist(p.all)
	p.pools = append(p.pools, chosenPools(p.pools, p.demands)...)
	return shapes
}

// finish sets what the demands need to know about all shapes.
func (p *problem) finish(shapes *shapes) {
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
}

// zoneOf returns the number of the zone of nodes with these labels. Nodes without a zone share one number.
func (p *problem) zoneOf(labels ...map[string]string) int {
	zone, _ := lookUp(labels, corev1.LabelTopologyZone)
	if !slices.Contains(p.zones, zone) {
		p.zones = append(p.zones, zone)
	}
	return slices.Index(p.zones, zone)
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
		return pl.tier != tier || pl.occupied != nil || pl.prepaid && (pl.available == 0 || !p.mayLaunch(pl, 1))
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
		return (p.nodePrice + (cost-p.nodePrice)/(1+p.preferenceShare)) * (1 - 1e-6)
	}
	return cost
}
