package model

import (
	"slices"
	"strings"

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
	// IgnoresPlans, PreferenceShare and Growth are copied from plan.Cluster.
	IgnoresPlans    bool
	PreferenceShare float64
	Growth          map[string]float64
	limits          []Limit
	// UnchangedNeeds are set only if there is Growth.
	UnchangedNeeds []UnchangedNeed
	// growthByClass is a cache of growthOn.
	growthByClass map[classInTier]expectedGrowth
	// AllPools has all pools, sorted by name. Shortlist has those that searches examine, followed by their copies with the labels that pods choose.
	AllPools, Shortlist []*Pool
	Tiers               int
	// SameStock lists the other pools whose stock a node of a pool takes, too. All numbers are values of Pool.Index.
	SameStock map[int][]int
	// families is a cache of InterchangeablePools.
	families  map[family][]*Pool
	LimitUses *LimitUses
	Machines  []NodeSpec // the Active ones first, then the starting ones, each sorted by ID
	static    []NodeSpec
	// Replaced are machines that are not among the nodes of the plan, but whose pods still run.
	Replaced []Machine
	// Drained is the number of nodes that are being removed, and have no pods any more.
	Drained int
	Needs   []*Need // in the order in which they are placed
	Units   []*Unit
	// ByID and SortedByID have the same needs as Needs: as a map, and sorted by ID.
	ByID       map[string]*Need
	SortedByID []*Need
	// Zones are numbered, so that counting nodes by zone is fast.
	Zones []string
	// TopologyKeys has the keys of the offerings' domains, such as the zone and the rack, and the keys of their Choices.
	TopologyKeys map[string]bool
	// HasRules is true if any need has a required rule between pods, other than a host port.
	HasRules bool
	// IgnoresExpected is true if Expected DaemonSets take no room.
	IgnoresExpected bool
}

// NewProblem returns a problem without pools. The caller adds these, calls AddNeeds and ListPools, adds the machines, and calls Finish.
func NewProblem(space *ResourceSpace, limits []Limit) *Problem {
	return &Problem{Space: space, limits: limits, LimitUses: newLimitUses(limits), families: map[family][]*Pool{},
		growthByClass: map[classInTier]expectedGrowth{}}
}

// AddNeeds adds the needs with their rules. largest is the most that any node has of each resource. tried reports whether the scheduler has
// had a node for pods of a need.
func (p *Problem) AddNeeds(needs []podneeds.Need, largest Vector, tried func(need string) bool) {
	p.ByID = make(map[string]*Need, len(needs))
	p.SortedByID = make([]*Need, 0, len(needs))
	for i := range needs {
		if n := &needs[i]; p.ByID[n.ID] == nil {
			need := newNeed(n, p.Space, largest)
			p.ByID[n.ID] = need
			p.SortedByID = append(p.SortedByID, need)
		}
	}
	slices.SortFunc(p.SortedByID, func(a, b *Need) int { return strings.Compare(a.ID, b.ID) }) // a roll-up has nearly this order
	dissolveGroups(p.SortedByID, tried)
	p.Units = newUnits(p.SortedByID)
	p.Needs = make([]*Need, 0, len(p.SortedByID))
	for _, unit := range p.Units {
		for _, need := range unit.Needs {
			need.Index = len(p.Needs)
			p.Needs = append(p.Needs, need)
		}
	}
	setRules(p.Needs)
	p.HasRules = slices.ContainsFunc(p.Needs, (*Need).AffectedByRules)
}

// ListPools gives the pools their shapes, and selects those that searches examine. It returns the source of shapes for the machines.
func (p *Problem) ListPools(daemons []podneeds.Daemon, offerings int, capacityOf func(*capacity.Offering) Vector) *Shapes {
	shapes := newShapes(p.Space, p.Needs, daemons, offerings)
	p.setShapes(shapes, capacityOf)
	setLabelOptions(p, shapes)
	p.Shortlist = shortlist(p.AllPools)
	p.Shortlist = append(p.Shortlist, chosenPools(p.Shortlist, p.Needs)...)
	return shapes
}

// Finish sets the fields of the needs that depend on all shapes.
func (p *Problem) Finish(shapes *Shapes) {
	shapes.compareClasses(p.Needs)
	// Expected DaemonSets must not make a need unschedulable. Otherwise a user who may create DaemonSets could keep all others from getting nodes.
	p.IgnoresExpected = slices.ContainsFunc(p.Needs, p.excludedByExpected)
	if p.IgnoresExpected {
		shapes.ignoreExpected()
	}
	for _, need := range p.Needs {
		canRunPods := func(pool *Pool) bool {
			return pool.Shape.AcceptsPods(need) && Fits(pool.Shape.Room, need) && !pool.Shape.conflictsWithDaemons(need)
		}
		mayConflict := len(need.AntiAffinities)+len(need.memberOf) > 0
		need.onlyProvenDaemons = mayConflict && !slices.ContainsFunc(p.Shortlist, canRunPods)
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

// excludedByExpected reports whether pods of the need fit on no offering only because of Expected DaemonSets.
func (p *Problem) excludedByExpected(need *Need) (excluded bool) {
	for _, pool := range p.Shortlist {
		if shape := pool.Shape; shape.AcceptsPods(need) {
			if Fits(shape.Room, need) {
				return false
			}
			excluded = excluded || Fits(shape.certain, need)
		}
	}
	return excluded
}

// setAllPrices sets the minimum costs of the pods of all needs. A pod's minimum cost is higher on a node of a higher rank, because the pod does not
// move to a lower one.
func (p *Problem) setAllPrices() {
	footprints := make([]rankedFootprint, 0, len(p.Needs))
	for _, need := range p.Needs {
		if !need.HasRanks() {
			footprints = append(footprints, rankedFootprint{Footprint: &need.Footprint, need: need})
			continue
		}
		for _, rank := range need.ranks {
			need.byRank = append(need.byRank, rankedFootprint{Footprint: &Footprint{Request: need.Request, ordinary: need.ordinary}, need: need, rank: rank})
		}
		footprints = append(footprints, need.byRank...)
	}
	for tier := p.Tiers - 1; tier >= 0; tier-- {
		p.setPrices(tier, footprints)
	}
	for _, need := range p.Needs {
		for i, f := range need.byRank {
			if i > 0 && f.minCost == 0 { // no pool has such a rank
				need.byRank = need.byRank[:i]
				break
			}
			need.Footprint = *f.Footprint
		}
	}
}

// setPrices sets the minimum cost of a pod of each need in a tier: the cost of a node divided by the pods that fit on it. It has to be called for
// higher tiers first. The token price of a prepaid pool counts only while the pool has stock.
func (p *Problem) setPrices(tier int, footprints []rankedFootprint) {
	pools := slices.DeleteFunc(slices.Clone(p.Shortlist), func(pool *Pool) bool {
		isUsedUp := pool.Prepaid && (pool.Available == 0 || !p.MayLaunch(pool, 1))
		return pool.Tier != tier || pool.Occupied != nil || isUsedUp
	})
	for len(pools) > 0 {
		// The domains of an offering mostly have the same price and room, and are examined together.
		equal := 1
		for equal < len(pools) && pools[equal].Price == pools[0].Price && slices.Equal(pools[equal].Shape.Room, pools[0].Shape.Room) {
			equal++
		}
		lowerMinCosts(footprints, pools[:equal], pools[0].Price+p.NodePrice)
		pools = pools[equal:]
	}
	for _, f := range footprints {
		f.minCostByTier = slices.Insert(f.minCostByTier, 0, f.minCost)
	}
}

// lowerMinCosts lowers the minimum costs of the pods that are cheaper on a node of one of the pools. All these nodes have the same room and cost.
func lowerMinCosts(footprints []rankedFootprint, pools []*Pool, cost float64) {
	room := pools[0].Shape.Room
	for _, f := range footprints {
		need := f.need
		// Most offerings are too expensive for one of the resources. This test shows that without slow divisions.
		costsMore := func(r int) bool { return cost*float64(need.Request[r]) > f.minCost*float64(room[r])*(1+mathutil.Tiny) }
		if f.minCost > 0 && slices.ContainsFunc(need.RequestedIndexes, costsMore) {
			continue
		}
		fitting := FitCount(room, need)
		if fitting == 0 {
			continue
		}
		alone := cost / float64(min(fitting, need.maxPodsPerNode()))
		shared := cost / float64(fitting)
		if f.minCost > 0 && alone >= f.minCost && shared >= f.minSharedCost {
			continue
		}
		usable := func(pool *Pool) bool {
			taken, _ := pool.Shape.portUsers(need)
			return !taken && pool.Shape.Match(need) >= need.leastMatchOf(f.rank)
		}
		if !slices.ContainsFunc(pools, usable) {
			continue
		}
		if f.minCost == 0 {
			f.minCost = alone
			f.minSharedCost = shared
		} else {
			f.minCost = min(f.minCost, alone)
			f.minSharedCost = min(f.minSharedCost, shared)
		}
	}
}
