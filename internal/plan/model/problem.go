package model

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// Problem is the input of one plan, prepared for planning. Planning does not change it.
type Problem struct {
	Space *ResourceSpace
	// NodePrice is added to the cost of each node.
	NodePrice float64
	// CorePrice is the price of a cheap core. Defaults are multiples of it.
	CorePrice float64
	// IgnoresPlans, PreferenceShare and Growth are those of plan.Cluster.
	IgnoresPlans    bool
	PreferenceShare float64
	Growth          map[string]float64
	limits          []Limit
	// RestingNeeds are set only if there is Growth.
	RestingNeeds []RestingNeed
	// later is a cache of laterOn.
	later map[classInTier]laterPods
	// AllPools are the pools, sorted by name. Pools are the shortlist of them, followed by its copies with the labels that pods choose.
	AllPools, Pools []*Pool
	Tiers           int
	// SameStock lists the other pools whose stock a node of a pool takes, too. All numbers are values of Pool.Index.
	SameStock map[int][]int
	// families is a cache of Relatives.
	families  map[family][]*Pool
	LimitUses *LimitUses
	Machines  []Node // the Active ones first, then those on their way, each sorted by ID
	static    []Node
	// Replaced are machines that are no hosts, but whose pods still run.
	Replaced []Machine
	// Drained is how many nodes that are going have no pods any more.
	Drained int
	Demands []*Demand // in the order in which they are served
	Units   []*Unit
	ByID    map[string]*Demand
	// Zones are numbered, so that counting nodes by zone is fast.
	Zones []string
	// Geographic has the topology keys of the offerings' domains, such as the zone and the rack, and those of their Choices.
	Geographic map[string]bool
	// Ruled: a need has a required rule between pods, other than a host port.
	Ruled bool
	// IgnoresExpected: Expected DaemonSets take no room.
	IgnoresExpected bool
}

// NewProblem returns a problem without pools. The caller adds these, calls AddDemands and ListPools, adds the machines, and calls Finish.
func NewProblem(space *ResourceSpace, limits []Limit) *Problem {
	return &Problem{Space: space, limits: limits, LimitUses: newLimitUses(limits), families: map[family][]*Pool{}, later: map[classInTier]laterPods{}}
}

// AddDemands adds the needs with their rules. largest is the most that any node has of each resource. tried reports whether the scheduler has
// had a node for pods of a need.
func (p *Problem) AddDemands(needs []podneeds.Need, largest Vector, tried func(need string) bool) {
	p.ByID = make(map[string]*Demand, len(needs))
	for i := range needs {
		if n := &needs[i]; p.ByID[n.ID] == nil {
			p.ByID[n.ID] = newDemand(n, p.Space, largest)
		}
	}
	dissolveGroups(p.ByID, tried)
	p.Units = newUnits(p.ByID)
	for _, u := range p.Units {
		for _, d := range u.Demands {
			d.Index = len(p.Demands)
			p.Demands = append(p.Demands, d)
		}
	}
	setRules(p.Demands)
	p.Ruled = slices.ContainsFunc(p.Demands, (*Demand).HasRules)
}

// ListPools gives the pools their shapes, and selects those that searches examine. It returns the source of shapes for the machines.
func (p *Problem) ListPools(daemons []podneeds.Daemon, offerings int, capacityOf func(*capacity.Offering) Vector) *Shapes {
	shapes := newShapes(p.Space, p.Demands, daemons, offerings)
	p.setShapes(shapes, capacityOf)
	setMenus(p, shapes)
	p.Pools = shortlist(p.AllPools)
	p.Pools = append(p.Pools, chosenPools(p.Pools, p.Demands)...)
	return shapes
}

// Finish sets what the demands need to know about all shapes.
func (p *Problem) Finish(shapes *Shapes) {
	shapes.compareClasses(p.Demands)
	// Expected DaemonSets make no need impossible, or a user who may create DaemonSets could keep all others from getting nodes.
	p.IgnoresExpected = slices.ContainsFunc(p.Demands, p.excludedByExpected)
	if p.IgnoresExpected {
		shapes.ignoreExpected()
	}
	for _, d := range p.Demands {
		d.onlyProvenDaemons = len(d.Avoids)+len(d.within) > 0 && !slices.ContainsFunc(p.Pools, func(pl *Pool) bool {
			return pl.Shape.AcceptsPods(d) && FitCount(pl.Shape.Room, d) > 0 && !pl.Shape.repels(d)
		})
	}
	p.setAllPrices()
}

// ZoneOf returns the number of the zone of nodes with these labels. Nodes without a zone share one number.
func (p *Problem) ZoneOf(labels ...map[string]string) int {
	zone, _ := lookUp(labels, corev1.LabelTopologyZone)
	if !slices.Contains(p.Zones, zone) {
		p.Zones = append(p.Zones, zone)
	}
	return slices.Index(p.Zones, zone)
}

// excludedByExpected reports whether pods of d fit on no offering only because of Expected DaemonSets.
func (p *Problem) excludedByExpected(d *Demand) (excluded bool) {
	for _, pl := range p.Pools {
		if sh := pl.Shape; sh.AcceptsPods(d) {
			if FitCount(sh.Room, d) > 0 {
				return false
			}
			excluded = excluded || FitCount(sh.certain, d) > 0
		}
	}
	return excluded
}

// setAllPrices sets the prices of all demands. A pod is worth more on a node of a higher rank, as it does not move to a lower one.
func (p *Problem) setAllPrices() {
	footprints := make([]rankedFootprint, 0, len(p.Demands))
	for _, d := range p.Demands {
		if !d.Ranked() {
			footprints = append(footprints, rankedFootprint{Footprint: &d.Footprint, demand: d})
			continue
		}
		for _, rank := range d.ranks {
			d.byRank = append(d.byRank, rankedFootprint{Footprint: &Footprint{Request: d.Request}, demand: d, rank: rank})
		}
		footprints = append(footprints, d.byRank...)
	}
	for tier := p.Tiers - 1; tier >= 0; tier-- {
		p.setPrices(tier, footprints)
	}
	for _, d := range p.Demands {
		for i, f := range d.byRank {
			if i > 0 && f.price == 0 { // no pool has such a rank
				d.byRank = d.byRank[:i]
				break
			}
			d.Footprint = *f.Footprint
		}
	}
}

// setPrices sets the least cost of a pod of each demand: that of a node divided by the pods that fit on it.
// It has to be called for higher tiers first. The token price of a prepaid pool counts only while the pool has stock.
func (p *Problem) setPrices(tier int, footprints []rankedFootprint) {
	pools := slices.DeleteFunc(slices.Clone(p.Pools), func(pl *Pool) bool {
		return pl.Tier != tier || pl.Occupied != nil || (pl.Prepaid && (pl.Available == 0 || !p.MayLaunch(pl, 1)))
	})
	for rest := pools; len(rest) > 0; {
		// The domains of an offering mostly have the same room, and are examined together.
		cost := rest[0].Price + p.NodePrice
		room := rest[0].Shape.Room
		n := 1
		for n < len(rest) && rest[n].Price == rest[0].Price && slices.Equal(rest[n].Shape.Room, room) {
			n++
		}
		for _, f := range footprints {
			d := f.demand
			// Most offerings are too dear for one of the resources, which shows without slow divisions.
			if f.price > 0 && slices.ContainsFunc(d.Dims, func(r int) bool { return cost*float64(d.Request[r]) > f.price*float64(room[r])*(1+mathutil.Tiny) }) {
				continue
			}
			usable := func(pl *Pool) bool {
				taken, _ := pl.Shape.portUsers(d)
				return !taken && pl.Shape.Match(d) >= d.leastMatchOf(f.rank)
			}
			fitting := FitCount(room, d)
			if fitting == 0 {
				continue
			}
			alone := cost / float64(min(fitting, d.mostOnNode()))
			shared := cost / float64(fitting)
			switch {
			case f.price > 0 && alone >= f.price && shared >= f.shared, !slices.ContainsFunc(rest[:n], usable):
			case f.price == 0:
				f.price = alone
				f.shared = shared
			default:
				f.price = min(f.price, alone)
				f.shared = min(f.shared, shared)
			}
		}
		rest = rest[n:]
	}
	for _, f := range footprints {
		f.prices = slices.Insert(f.prices, 0, f.price)
	}
}
