package packers

import (
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/nodeset"
)

// addCaps translates the rules by host name, and the wish of pods to be apart.
func (b *batch) addCaps() {
	footprints := b.footprints()
	affordable := (1 + b.PreferenceShare) * b.withoutNodePrice(b.hosts)
	caps := map[*model.Demand][]nodeset.Cap{}
	forSpot := b.spotCaps()
	services := b.ServicesWithin(b.hosts)
	for i, l := range b.lots {
		d := l.Demand
		if _, known := caps[d]; !known {
			caps[d] = append(b.ruleCaps(d), forSpot[d]...)
			if services[d] > 0 {
				caps[d] = append(caps[d], b.serviceCap(d, services[d]))
			}
			if f := footprints[d]; f != nil {
				caps[d] = append(caps[d], b.widthCaps(d, f, affordable)...)
			}
		}
		b.input.Lots[i].Caps = caps[d]
		for _, c := range caps[d] {
			if c.Level != nodeset.Required {
				b.wishes = model.Including(b.wishes, c.Level)
			}
		}
	}
	slices.Sort(b.wishes)
	counters := map[*model.Demand][]int{}
	for i, s := range b.counters {
		for d := range s.Demands {
			counters[d] = append(counters[d], i)
		}
	}
	for i, l := range b.lots {
		b.input.Lots[i].Counters = counters[l.Demand]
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
func (b *batch) ruleCaps(d *model.Demand) (caps []nodeset.Cap) {
	for _, r := range d.Avoids {
		if r.Key == model.HostnameKey {
			caps = append(caps, nodeset.Cap{Counter: b.counterOf(r.PodSet), OnNode: 1})
		}
	}
	if s := d.HostSpread; s != nil {
		caps = append(caps, nodeset.Cap{Counter: b.counterOf(s.PodSet), OnNode: s.MaxSkew})
	}
	return caps
}

// spotCaps translates model.SpotLimits, if running pods may get spot nodes. A cap holds for the nodes of other types, too.
func (b *batch) spotCaps() map[*model.Demand][]nodeset.Cap {
	if b.hosts[0].Added() || !slices.ContainsFunc(b.types, func(pl *model.Pool) bool { return pl.Offering.Spot }) {
		return nil
	}
	limits := b.SpotLimits()
	caps := map[*model.Demand][]nodeset.Cap{}
	all := &model.PodSet{Demands: map[*model.Demand]bool{}}
	for _, l := range b.lots {
		if d := l.Demand; !all.Demands[d] {
			all.Demands[d] = true
			own := &model.PodSet{Demands: map[*model.Demand]bool{d: true}}
			caps[d] = []nodeset.Cap{{Counter: b.counterOf(all), OnNode: limits.All}, {Counter: b.counterOf(own), OnNode: limits.Of[d.Index]}}
		}
	}
	return caps
}

// serviceCap returns the cap with which a number of services that share a demand can each have two nodes.
func (b *batch) serviceCap(d *model.Demand, services int32) nodeset.Cap {
	pods := int32(0)
	for _, h := range b.hosts {
		pods += h.PodsOf(d)
	}
	own := &model.PodSet{Demands: map[*model.Demand]bool{d: true}}
	return nodeset.Cap{Counter: b.counterOf(own), OnNode: max(1, pods-services)}
}

// footprint is where the pods of a demand have places.
type footprint struct {
	// pods and hosts count those of the batch.
	pods, hosts int32
	// zones are those of all its places, and otherZones those of the places outside of the batch.
	zones, otherZones []int
}

// footprints returns those of the batch's demands that ask to be apart, and have several pods.
func (b *batch) footprints() map[*model.Demand]*footprint {
	all := map[*model.Demand]*footprint{}
	for _, l := range b.lots {
		if d := l.Demand; d.SpreadRules.Nodes && b.TallyOf(d).Placed > 1 {
			all[d] = &footprint{}
		}
	}
	inBatch := map[*model.Host]bool{}
	for _, h := range b.hosts {
		inBatch[h] = true
	}
	b.Spend(len(b.Hosts))
	for d, f := range all {
		for h, pods := range b.PlacesOf(d) {
			f.zones = model.Including(f.zones, h.Zone)
			if inBatch[h] {
				f.pods += pods
				f.hosts++
			} else {
				f.otherZones = model.Including(f.otherZones, h.Zone)
			}
			if len(f.otherZones) > 1 {
				break // it needs no caps
			}
		}
	}
	return all
}

// widthCaps returns the caps for a second node and a second zone. A demand keeps what it has. It asks for more only if the smallest nodes for
// that are affordable.
func (b *batch) widthCaps(d *model.Demand, f *footprint, affordable float64) (caps []nodeset.Cap) {
	own := &model.PodSet{Demands: map[*model.Demand]bool{d: true}}
	add := func(c nodeset.Cap) {
		c.Counter = b.counterOf(own)
		caps = append(caps, c)
	}
	prices := b.leastPrices(d)
	secondNode := b.levelFor(slices.Min(prices))
	secondZone := secondNode + 1
	switch {
	case len(f.otherZones) > 0: // it has a node outside of the batch
	case f.hosts > 1:
		add(nodeset.Cap{OnNode: f.pods - 1})
	case mathutil.CompareCosts(2*slices.Min(prices), affordable) <= 0:
		add(nodeset.Cap{OnNode: f.pods - 1, Level: secondNode})
	}
	switch {
	case len(f.otherZones) > 1 || d.TiedToDomain: // the search cannot take its second zone
	case len(f.zones) > 1:
		add(nodeset.Cap{InZone: f.mostInZone(len(prices))})
	case f.asksForSecondZone(d, prices, affordable):
		add(nodeset.Cap{InZone: f.mostInZone(len(prices)), Level: secondZone})
	}
	return caps
}

// dearestClass is the last of the classes of prices, each of which is twice as dear as the one before.
const dearestClass = 4

// levelFor returns the level of a wish for a second node that costs at least a price. The next level is free for a second zone. The wishes
// for dear nodes are given up first, so that they do not keep other workloads on one node.
func (b *batch) levelFor(price float64) nodeset.Level {
	class := 0
	for len(b.types) > 0 && class < dearestClass && price >= math.Ldexp(b.types[0].Cost-b.NodePrice, class+1) {
		class++
	}
	return nodeset.Level(1 + 2*class)
}

// asksForSecondZone is for a demand with one zone. With only hard rules by host name, it takes none that is dearer.
func (f *footprint) asksForSecondZone(d *model.Demand, prices []float64, affordable float64) bool {
	here := prices[f.zones[0]]
	elsewhere := math.Inf(1)
	for zone, price := range prices {
		if zone != f.zones[0] {
			elsewhere = min(elsewhere, price)
		}
	}
	if len(d.Soft) == 0 && mathutil.CompareCosts(elsewhere, here) > 0 {
		return false
	}
	if len(f.otherZones) > 0 {
		here = 0
	}
	return mathutil.CompareCosts(here+elsewhere, affordable) <= 0
}

// mostInZone returns how many of the batch's pods each zone may get without having all pods of the demand.
func (f *footprint) mostInZone(zones int) []int32 {
	most := make([]int32, zones)
	for zone := range most {
		most[zone] = f.pods
		if len(f.otherZones) == 0 || f.otherZones[0] == zone {
			most[zone]--
		}
	}
	return most
}

// leastPrices returns the price of the cheapest node for a pod of d in each zone; infinity if there is none.
func (b *batch) leastPrices(d *model.Demand) []float64 {
	prices := slices.Repeat([]float64{math.Inf(1)}, len(b.Zones))
	for i := range b.lots {
		if b.lots[i].Demand != d {
			continue
		}
		for j, pl := range b.types {
			if b.input.Lots[i].Accepts[j] {
				prices[pl.Zone] = min(prices[pl.Zone], pl.Cost-b.NodePrice)
			}
		}
	}
	return prices
}
