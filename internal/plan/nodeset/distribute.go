package nodeset

import (
	"math"
	"slices"
)

// distributor places the pods on a set of nodes. It reuses its memory, because one search tests about a thousand sets.
type distributor struct {
	*Problem
	level  Level
	effort int
	// orders has the orders of the groups in which the pods have to fit. Each order starts with empty nodes.
	orders [][]int
	bins   []bin
	// inZone has the counters of each zone.
	inZone [][]int32
	// reached is the Result.Level of the last distribution.
	reached Level
	// requests are those of each group, and amounts those of each type. Most of a search's time goes into rate, which reads them.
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

func newDistributor(p *Problem, level Level, effort int) distributor {
	d := distributor{Problem: p, level: level, effort: effort, requests: make([][]request, len(p.Groups)), amounts: make([][]amount, len(p.Types))}
	for i := range p.Groups {
		for r, needed := range p.Groups[i].Request {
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

// bin is a node while pods are distributed.
type bin struct {
	Node
	zone   int
	size   []amount
	free   []int64
	counts []int32
	// emptiness is the result of emptinessFor for the current group.
	emptiness float64
}

// opener returns the type of a further node for a pod of the group, or false if there is none.
type opener func(*PodGroup) (int, bool)

func noFurtherNode(*PodGroup) (int, bool) { return 0, false }

// distribute puts each pod on the emptiest node that admits it. That keeps room on many nodes, which later pods with anti-affinity need. It reports
// whether all pods have a node.
func (d *distributor) distribute(types []int, open opener) bool {
	for _, order := range d.orders {
		d.reset(types)
		for _, i := range order {
			if !d.distributeGroup(i, open) {
				return false
			}
		}
		if len(d.bins) > len(types) {
			break // the caller distributes the pods again, with the further nodes
		}
	}
	return true
}

func (d *distributor) distributeGroup(index int, open opener) bool {
	group := &d.Groups[index]
	d.effort -= len(d.bins)
	d.rate(d.bins, index)
	for left := group.Pods; left > 0; left-- {
		d.effort -= len(d.bins)
		if d.effort <= 0 {
			return false
		}
		at := d.choose(group)
		for at < 0 {
			next, found := open(group)
			if !found {
				return false
			}
			d.add(next)
			d.rate(d.bins[len(d.bins)-1:], index)
			at = d.choose(group)
		}
		d.put(&d.bins[at], index)
		if left > 1 {
			d.rate(d.bins[at:at+1], index)
		}
	}
	return true
}

// choose returns the index of the emptiest of the nodes that meet most caps; -1 if none admits the pod.
func (d *distributor) choose(group *PodGroup) int {
	best := -1
	level := d.level
	emptiness := 0.0
	for i := range d.bins {
		b := &d.bins[i]
		if b.emptiness == 0 || (level == All && b.emptiness <= emptiness) {
			continue
		}
		if met := d.levelAt(group, b.zone, b.counts); met > level || (met == level && b.emptiness > emptiness) {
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

// levelAt returns the highest level up to which the caps admit a pod to a node. The result is below Required if a required cap refuses the pod.
// onNode is nil for an empty node.
func (d *distributor) levelAt(group *PodGroup, zone int, onNode []int32) Level {
	level := All
	for i := range group.Caps {
		c := &group.Caps[i]
		zoneFull := c.InZone != nil && d.inZone[zone][c.Counter] >= c.InZone[zone]
		nodeFull := c.InZone == nil && onNode != nil && onNode[c.Counter] >= c.OnNode
		if zoneFull || nodeFull {
			level = min(level, c.Level-1)
		}
	}
	return level
}

// rate sets the emptiness of nodes for a group.
func (d *distributor) rate(bins []bin, index int) {
	accepts := d.Groups[index].Accepts
	requests := d.requests[index]
	for i := range bins {
		b := &bins[i]
		b.emptiness = 0
		if accepts[b.Type] {
			b.emptiness = b.emptinessFor(requests, d.IgnoresPlans)
		}
	}
}

// emptinessFor returns how attractive a node is for a pod; 0 if the pod does not fit. Usually that is how many such pods fit. If the scheduler
// ignores plans, it follows kube-scheduler's score: 1 plus the fraction of the node that would stay free.
func (b *bin) emptinessFor(requests []request, ignoresPlans bool) float64 {
	least := math.MaxFloat64
	for _, r := range requests {
		left := b.free[r.resource] - r.amount
		size := b.size[r.resource]
		if left < size.spare && (left < 0 || len(b.Groups) > 0) {
			return 0
		}
		unit := size.room
		if !ignoresPlans {
			unit = float64(r.amount)
		}
		if float64(left) < least*unit {
			least = float64(left) / unit
		}
	}
	return 1 + least
}

func (d *distributor) put(b *bin, index int) {
	group := &d.Groups[index]
	for r, request := range group.Request {
		b.free[r] -= request
	}
	for _, counter := range group.Counters {
		b.counts[counter]++
		d.inZone[b.zone][counter]++
	}
	b.Groups = append(b.Groups, index)
}

func (d *distributor) reset(types []int) {
	d.bins = d.bins[:0]
	d.reached = All
	for _, counts := range d.inZone {
		clear(counts)
	}
	for _, t := range types {
		d.add(t)
	}
}

func (d *distributor) add(t int) {
	d.bins = slices.Grow(d.bins, 1)[:len(d.bins)+1]
	b := &d.bins[len(d.bins)-1]
	b.Node = Node{Type: t, Groups: b.Groups[:0]}
	b.size = d.amounts[t]
	b.zone = d.Types[t].Zone
	b.free = append(b.free[:0], d.Types[t].Room...)
	b.counts = append(b.counts[:0], make([]int32, d.Counters)...)
}

// result returns the nodes that got pods in the last distribution.
func (d *distributor) result() *Result {
	r := &Result{Level: d.reached}
	for i := range d.bins {
		if b := &d.bins[i]; len(b.Groups) > 0 {
			r.Nodes = append(r.Nodes, Node{Type: b.Type, Groups: slices.Clone(b.Groups)})
			r.Cost += d.Types[b.Type].Cost
		}
	}
	return r
}
