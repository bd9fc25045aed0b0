package packers

import (
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/nodeset"
)

// addCaps translates the rules by host name, and the preferences of pods to be spread.
func (b *batch) addCaps() {
	spreads := b.currentSpreads()
	affordable := (1 + b.PreferenceShare) * b.withoutNodePrice(b.nodes)
	caps := map[*model.Need][]nodeset.Cap{}
	forSpot := b.spotCaps()
	services := b.ServicesWithin(b.nodes)
	for i, group := range b.groups {
		need := group.Need
		if _, known := caps[need]; !known {
			caps[need] = append(b.ruleCaps(need), forSpot[need]...)
			if services[need] > 0 {
				caps[need] = append(caps[need], b.serviceCap(need, services[need]))
			}
			if spread := spreads[need]; spread != nil {
				caps[need] = append(caps[need], b.spreadCaps(need, spread, affordable)...)
			}
		}
		b.input.Groups[i].Caps = caps[need]
		for _, c := range caps[need] {
			if c.Level != nodeset.Required {
				b.preferredLevels = model.AppendUnique(b.preferredLevels, c.Level)
			}
		}
	}
	slices.Sort(b.preferredLevels)
	counters := map[*model.Need][]int{}
	for i, s := range b.counters {
		for need := range s.Needs {
			counters[need] = append(counters[need], i)
		}
	}
	for i, group := range b.groups {
		b.input.Groups[i].Counters = counters[group.Need]
	}
	b.input.Counters = len(b.counters)
}

func (b *batch) counterOf(s *model.PodSet) int {
	if !slices.Contains(b.counters, s) {
		b.counters = append(b.counters, s)
	}
	return slices.Index(b.counters, s)
}

// ruleCaps returns the hard rules by host name. A spread allows maxSkew pods on a node, which is right whatever other nodes there are.
func (b *batch) ruleCaps(need *model.Need) (caps []nodeset.Cap) {
	for _, r := range need.AntiAffinities {
		if r.Key == model.HostnameKey {
			caps = append(caps, nodeset.Cap{Counter: b.counterOf(r.PodSet), OnNode: 1})
		}
	}
	if s := need.HostnameSpread; s != nil {
		caps = append(caps, nodeset.Cap{Counter: b.counterOf(s.PodSet), OnNode: s.MaxSkew})
	}
	return caps
}

// spotCaps translates model.SpotLimits, if running pods may get spot nodes. A cap holds for the nodes of other types, too.
func (b *batch) spotCaps() map[*model.Need][]nodeset.Cap {
	if b.nodes[0].IsNew() || !slices.ContainsFunc(b.types, func(pool *model.Pool) bool { return pool.Offering.Spot }) {
		return nil
	}
	limits := b.SpotLimits()
	caps := map[*model.Need][]nodeset.Cap{}
	all := &model.PodSet{Needs: map[*model.Need]bool{}}
	for _, group := range b.groups {
		if need := group.Need; !all.Needs[need] {
			all.Needs[need] = true
			own := &model.PodSet{Needs: map[*model.Need]bool{need: true}}
			caps[need] = []nodeset.Cap{{Counter: b.counterOf(all), OnNode: limits.All}, {Counter: b.counterOf(own), OnNode: limits.Of[need.Index]}}
		}
	}
	return caps
}

// serviceCap returns the cap with which a number of services that share a need can each have two nodes.
func (b *batch) serviceCap(need *model.Need, services int32) nodeset.Cap {
	pods := int32(0)
	for _, node := range b.nodes {
		pods += node.PodsOf(need)
	}
	own := &model.PodSet{Needs: map[*model.Need]bool{need: true}}
	return nodeset.Cap{Counter: b.counterOf(own), OnNode: max(1, pods-services)}
}

// currentSpread says where the pods of a need have places.
type currentSpread struct {
	// pods and nodes count those of the batch.
	pods, nodes int32
	// zones are those of all its places, and otherZones those of the places outside of the batch.
	zones, otherZones []int
}

// currentSpreads returns the spread of each of the batch's needs that asks to be spread, and has several pods.
func (b *batch) currentSpreads() map[*model.Need]*currentSpread {
	all := map[*model.Need]*currentSpread{}
	for _, group := range b.groups {
		if need := group.Need; need.SpreadRules.Nodes && b.StateOf(need).Placed > 1 {
			all[need] = &currentSpread{}
		}
	}
	inBatch := map[*model.Node]bool{}
	for _, node := range b.nodes {
		inBatch[node] = true
	}
	b.Spend(len(b.Nodes))
	for need, spread := range all {
		for node, pods := range b.PlacesOf(need) {
			spread.zones = model.AppendUnique(spread.zones, node.Zone)
			if inBatch[node] {
				spread.pods += pods
				spread.nodes++
			} else {
				spread.otherZones = model.AppendUnique(spread.otherZones, node.Zone)
			}
			if len(spread.otherZones) > 1 {
				break // it needs no caps
			}
		}
	}
	return all
}

// spreadCaps returns the caps that give a need a second node and a second zone. A cap is required if the need has that spread already. Otherwise it
// is optional, and added only if the smallest nodes for it cost no more than affordable.
func (b *batch) spreadCaps(need *model.Need, spread *currentSpread, affordable float64) (caps []nodeset.Cap) {
	own := &model.PodSet{Needs: map[*model.Need]bool{need: true}}
	add := func(c nodeset.Cap) {
		c.Counter = b.counterOf(own)
		caps = append(caps, c)
	}
	prices := b.leastPrices(need)
	secondNode := b.levelFor(slices.Min(prices))
	secondZone := secondNode + 1
	switch {
	case len(spread.otherZones) > 0: // it has a node outside of the batch
	case spread.nodes > 1:
		add(nodeset.Cap{OnNode: spread.pods - 1})
	case mathutil.CompareCosts(2*slices.Min(prices), affordable) <= 0:
		add(nodeset.Cap{OnNode: spread.pods - 1, Level: secondNode})
	}
	switch {
	case len(spread.otherZones) > 1 || need.TiedToDomain: // the search cannot take away its second zone
	case len(spread.zones) > 1:
		add(nodeset.Cap{InZone: spread.mostInZone(len(prices))})
	case spread.asksForSecondZone(need, prices, affordable):
		add(nodeset.Cap{InZone: spread.mostInZone(len(prices)), Level: secondZone})
	}
	return caps
}

// mostExpensiveClass is the highest class of prices. Each class costs twice as much as the one before.
const mostExpensiveClass = 4

// levelFor returns the level of an optional cap for a second node that costs at least a price. The next level is left for a second zone. The caps
// that need expensive nodes are relaxed first, so that they do not keep other workloads on one node.
func (b *batch) levelFor(price float64) nodeset.Level {
	class := 0
	for len(b.types) > 0 && class < mostExpensiveClass && price >= math.Ldexp(b.types[0].Cost-b.NodePrice, class+1) {
		class++
	}
	return nodeset.Level(1 + 2*class)
}

// asksForSecondZone reports whether a need in one zone gets an optional cap for a second zone. A need with only hard rules by host name gets none if
// the other zones are more expensive.
func (spread *currentSpread) asksForSecondZone(need *model.Need, prices []float64, affordable float64) bool {
	here := prices[spread.zones[0]]
	elsewhere := math.Inf(1)
	for zone, price := range prices {
		if zone != spread.zones[0] {
			elsewhere = min(elsewhere, price)
		}
	}
	if len(need.SoftSpreadKeys) == 0 && mathutil.CompareCosts(elsewhere, here) > 0 {
		return false
	}
	if len(spread.otherZones) > 0 {
		here = 0
	}
	return mathutil.CompareCosts(here+elsewhere, affordable) <= 0
}

// mostInZone returns how many of the batch's pods each zone may get without having all pods of the need.
func (spread *currentSpread) mostInZone(zones int) []int32 {
	most := make([]int32, zones)
	for zone := range most {
		most[zone] = spread.pods
		if len(spread.otherZones) == 0 || spread.otherZones[0] == zone {
			most[zone]--
		}
	}
	return most
}

// leastPrices returns the price of the cheapest node for a pod of the need in each zone; infinity if there is none.
func (b *batch) leastPrices(need *model.Need) []float64 {
	prices := slices.Repeat([]float64{math.Inf(1)}, len(b.Zones))
	for i := range b.groups {
		if b.groups[i].Need != need {
			continue
		}
		for j, pool := range b.types {
			if b.input.Groups[i].Accepts[j] {
				prices[pool.Zone] = min(prices[pool.Zone], pool.Cost-b.NodePrice)
			}
		}
	}
	return prices
}
