package nodeset

import (
	"math"
	"slices"
)

// dealer places the pods on a set of nodes. It reuses its memory, as a search deals a thousand times.
type dealer struct {
	*Problem
	level  Level
	effort int
	// orders are those in which the lots are dealt, each from the start.
	orders [][]int
	bins   []bin
	// inZone has the counters of each zone.
	inZone [][]int32
	// reached is Result.Level of the last deal.
	reached Level
}

// bin is a node during a deal.
type bin struct {
	Node
	zone   int
	free   []int64
	counts []int32
	// emptiness is that for the current lot.
	emptiness float64
}

// opener returns the type of a further node for a pod of the lot, or false if there is none.
type opener func(*Lot) (int, bool)

func noFurtherNode(*Lot) (int, bool) { return 0, false }

// deal puts each pod on the emptiest node that admits it. That keeps room on many nodes, which later pods with anti-affinity need. It reports
// whether all pods have a node.
func (d *dealer) deal(types []int, open opener) bool {
	for _, order := range d.orders {
		d.reset(types)
		for _, i := range order {
			if !d.dealLot(i, open) {
				return false
			}
		}
		if len(d.bins) > len(types) {
			break // the caller deals again, with the further nodes
		}
	}
	return true
}

func (d *dealer) dealLot(index int, open opener) bool {
	lot := &d.Lots[index]
	d.effort -= len(d.bins)
	for i := range d.bins {
		d.rate(&d.bins[i], lot)
	}
	for range lot.Pods {
		d.effort -= len(d.bins)
		if d.effort <= 0 {
			return false
		}
		b := d.choose(lot)
		for b == nil {
			next, found := open(lot)
			if !found {
				return false
			}
			d.rate(d.add(next), lot)
			b = d.choose(lot)
		}
		d.put(b, index)
		d.rate(b, lot)
	}
	return true
}

// choose returns the emptiest of the nodes that meet most caps; nil if none admits the pod.
func (d *dealer) choose(lot *Lot) (best *bin) {
	level := d.level
	emptiness := 0.0
	for i := range d.bins {
		b := &d.bins[i]
		if b.emptiness == 0 || (level == All && b.emptiness <= emptiness) {
			continue
		}
		if met := d.levelAt(lot, b.zone, b.counts); met > level || (met == level && b.emptiness > emptiness) {
			best = b
			level = met
			emptiness = b.emptiness
		}
	}
	if best != nil {
		d.reached = min(d.reached, level)
	}
	return best
}

// levelAt returns the highest level up to which the caps admit a pod to a node. It is below Required if one of these does not. onNode is nil
// for an empty node.
func (d *dealer) levelAt(lot *Lot, zone int, onNode []int32) Level {
	level := All
	for i := range lot.Caps {
		c := &lot.Caps[i]
		zoneFull := c.InZone != nil && d.inZone[zone][c.Counter] >= c.InZone[zone]
		nodeFull := c.InZone == nil && onNode != nil && onNode[c.Counter] >= c.OnNode
		if zoneFull || nodeFull {
			level = min(level, c.Level-1)
		}
	}
	return level
}

// rate sets a node's emptiness: how many of the lot's pods it has room for, or, as kube-scheduler sees it, 1 and the part that would stay free.
// It is 0 if no pod fits.
func (d *dealer) rate(b *bin, lot *Lot) {
	b.emptiness = 0
	if !lot.Accepts[b.Type] {
		return
	}
	least := math.MaxFloat64
	for r, request := range lot.Request {
		if request == 0 {
			continue
		}
		left := float64(b.free[r] - request)
		room := float64(d.Types[b.Type].Room[r])
		if left < 0 || (len(b.Lots) > 0 && left < d.Spare*room && left < math.Floor(d.Spare*room)) {
			return
		}
		unit := float64(request)
		if d.Unguided {
			unit = room
		}
		if left < least*unit {
			least = left / unit
		}
	}
	b.emptiness = 1 + least
}

func (d *dealer) put(b *bin, index int) {
	lot := &d.Lots[index]
	for r, request := range lot.Request {
		b.free[r] -= request
	}
	for _, counter := range lot.Counters {
		b.counts[counter]++
		d.inZone[b.zone][counter]++
	}
	b.Lots = append(b.Lots, index)
}

func (d *dealer) reset(types []int) {
	d.bins = d.bins[:0]
	d.reached = All
	for _, counts := range d.inZone {
		clear(counts)
	}
	for _, t := range types {
		d.add(t)
	}
}

func (d *dealer) add(t int) *bin {
	d.bins = slices.Grow(d.bins, 1)[:len(d.bins)+1]
	b := &d.bins[len(d.bins)-1]
	b.Node = Node{Type: t, Lots: b.Lots[:0]}
	b.zone = d.Types[t].Zone
	b.free = append(b.free[:0], d.Types[t].Room...)
	b.counts = append(b.counts[:0], make([]int32, d.Counters)...)
	return b
}

// result returns the nodes that got pods in the last deal.
func (d *dealer) result() *Result {
	r := &Result{Level: d.reached}
	for i := range d.bins {
		if b := &d.bins[i]; len(b.Lots) > 0 {
			r.Nodes = append(r.Nodes, Node{Type: b.Type, Lots: slices.Clone(b.Lots)})
			r.Cost += d.Types[b.Type].Cost
		}
	}
	return r
}
