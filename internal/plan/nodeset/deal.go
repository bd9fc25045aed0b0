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
	// requests are those of each lot, and amounts those of each type. Most of a search's time goes into rate, which reads them.
	requests [][]request
	amounts  [][]amount
}

// request is what a pod needs of a resource. It is not 0.
type request struct {
	resource int
	amount   int64
}

// amount is what a node has of a resource.
type amount struct {
	room float64
	// spare stays free on a node with several pods.
	spare int64
}

func newDealer(p *Problem, level Level, effort int) dealer {
	d := dealer{Problem: p, level: level, effort: effort, requests: make([][]request, len(p.Lots)), amounts: make([][]amount, len(p.Types))}
	for i := range p.Lots {
		for r, needed := range p.Lots[i].Request {
			if needed != 0 {
				d.requests[i] = append(d.requests[i], request{resource: r, amount: needed})
			}
		}
	}
	for i := range p.Types {
		d.amounts[i] = make([]amount, len(p.Types[i].Room))
		for r, room := range p.Types[i].Room {
			d.amounts[i][r] = amount{room: float64(room), spare: max(0, int64(p.Spare*float64(room)))}
		}
	}
	return d
}

// bin is a node during a deal.
type bin struct {
	Node
	zone   int
	size   []amount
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
	d.rate(d.bins, index)
	for left := lot.Pods; left > 0; left-- {
		d.effort -= len(d.bins)
		if d.effort <= 0 {
			return false
		}
		at := d.choose(lot)
		for at < 0 {
			next, found := open(lot)
			if !found {
				return false
			}
			d.add(next)
			d.rate(d.bins[len(d.bins)-1:], index)
			at = d.choose(lot)
		}
		d.put(&d.bins[at], index)
		if left > 1 {
			d.rate(d.bins[at:at+1], index)
		}
	}
	return true
}

// choose returns the index of the emptiest of the nodes that meet most caps; -1 if none admits the pod.
func (d *dealer) choose(lot *Lot) int {
	best := -1
	level := d.level
	emptiness := 0.0
	for i := range d.bins {
		b := &d.bins[i]
		if b.emptiness == 0 || (level == All && b.emptiness <= emptiness) {
			continue
		}
		if met := d.levelAt(lot, b.zone, b.counts); met > level || (met == level && b.emptiness > emptiness) {
			best = i
			level = met
			emptiness = b.emptiness
		}
	}
	if best >= 0 {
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

// rate sets the emptiness of nodes for a lot.
func (d *dealer) rate(bins []bin, index int) {
	accepts := d.Lots[index].Accepts
	requests := d.requests[index]
	for i := range bins {
		b := &bins[i]
		b.emptiness = 0
		if accepts[b.Type] {
			b.emptiness = b.emptinessFor(requests, d.Unguided)
		}
	}
}

// emptinessFor returns for how many pods a node has room, or, as kube-scheduler sees it, 1 and the part that would stay free. It is 0 if no pod fits.
func (b *bin) emptinessFor(requests []request, unguided bool) float64 {
	least := math.MaxFloat64
	for _, r := range requests {
		left := b.free[r.resource] - r.amount
		size := b.size[r.resource]
		if left < size.spare && (left < 0 || len(b.Lots) > 0) {
			return 0
		}
		unit := size.room
		if !unguided {
			unit = float64(r.amount)
		}
		if float64(left) < least*unit {
			least = float64(left) / unit
		}
	}
	return 1 + least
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

func (d *dealer) add(t int) {
	d.bins = slices.Grow(d.bins, 1)[:len(d.bins)+1]
	b := &d.bins[len(d.bins)-1]
	b.Node = Node{Type: t, Lots: b.Lots[:0]}
	b.size = d.amounts[t]
	b.zone = d.Types[t].Zone
	b.free = append(b.free[:0], d.Types[t].Room...)
	b.counts = append(b.counts[:0], make([]int32, d.Counters)...)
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
