// Package timeline computes when pods find room if all running pods last as long as they may. The admission check and the dispatcher show
// that time to a waiting workload, and lend its idle machines until then. The package does no I/O, and takes no capacity: package ledger does.
//
// A workload is shown a start only while it has reserved or collects its machines: a time that later jobs can break is of no use for planning.
// Jobs usually end before their limits, so a gang might have started sooner without lending. The check guesses where earlier workloads will run.
// If one gets another rack, a later one may start after its time. The dispatcher's times are too late for nodes that jobs share.
//
// Start reading at Timeline.Earliest, then at Estimate.
package timeline

import (
	"fmt"
	"slices"
	"sort"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// Never is the end of pods without a time limit.
var Never = time.Date(9999, time.January, 1, 0, 0, 0, 0, time.UTC)

// Node is a node over time.
type Node struct {
	// States are sorted by time. Each has at least the room of the one before.
	States []State
	// Empty is the node without the pods that a collecting workload would wait for; nil: the last state.
	Empty *fit.Node
	// Launch is how long pods may have to wait for the node after its room is free, as its machine may have returned to the stock.
	Launch time.Duration
}

// State is the free room of a node from some time on.
type State struct {
	From time.Time
	Node fit.Node
}

// Pool is a number of equal machines that can be launched from some time on.
type Pool struct {
	State
	Machines int32
	Launch   time.Duration
}

// Slot is when and where pods find room.
type Slot struct {
	// Free is when the room is free, and Start when the pods run there at the latest.
	Free, Start time.Time
	places      []place
}

// Nodes returns the names of the nodes with the room.
func (s Slot) Nodes() (names []string) {
	for _, p := range s.places {
		names = append(names, p.node.States[0].Node.Name)
	}
	return names
}

// place is the room of some pods on a node.
type place struct {
	node        *node
	pod         *fit.Pod
	pods        int32
	from, until time.Time
}

func (p *place) runsAt(at time.Time) bool { return !p.from.After(at) && p.until.After(at) }

type node struct {
	Node
	ofStock bool
	// blockedUntil is until when it is kept for an earlier workload.
	blockedUntil time.Time
	taken        []place
}

// pool is a Pool whose machines become nodes when pods could use them.
type pool struct {
	Pool
	blockedUntil time.Time
	nodes        int32
}

// Timeline has the nodes, and what the workloads before the next one take of them. It is for one pass.
type Timeline struct {
	now   time.Time
	nodes []*node
	pools []*pool
	// steps have yet to be carried out. Most passes never ask for a time.
	steps []func()
	// work counts the looks at nodes. A copy costs copyWork.
	work int
	// suited has an entry for each node, by nodefit.KindOf.
	suited map[string][]suited
	// times and states are the buffers of changes and place.
	times  []time.Time
	states []fit.Node
}

// maxWork bounds the time of a pass to a fraction of a second, besides that for one workload.
const maxWork, copyWork = 1_000_000, 16

// horizon is the latest that a slot is looked for. A workload keeps its nodes from others until then.
const horizon = 7 * 24 * time.Hour

// New returns a timeline, which calls read when it is first needed.
func New(now time.Time, read func() ([]Node, []Pool)) *Timeline {
	t := &Timeline{now: now, suited: map[string][]suited{}}
	t.steps = append(t.steps, func() {
		nodes, pools := read()
		for _, n := range nodes {
			t.nodes = append(t.nodes, &node{Node: n})
		}
		for _, p := range pools {
			t.pools = append(t.pools, &pool{Pool: p})
		}
	})
	return t
}

// Exhausted reports whether the timeline has done its share of work for a pass. It then finds no more slots.
func (t *Timeline) Exhausted() bool { return t.work > maxWork }

// Stock says whether a search may use the pools.
type Stock bool

// The values of Stock.
const (
	OnlyNodes Stock = false
	WithStock Stock = true
)

// Earliest returns the first time at which all pods have room, after the workloads that were booked before. It takes nothing, and
// looks at most a week ahead.
func (t *Timeline) Earliest(sets []nodefit.PodSet, stock Stock) (slot Slot, found bool) {
	for ; len(t.steps) > 0 && !t.Exhausted(); t.steps = t.steps[1:] {
		t.steps[0]()
	}
	if t.Exhausted() {
		return Slot{}, false
	}
	nodes := t.usable(sets, stock)
	times := t.changes(nodes)
	var open []candidate
	fitsAt := func(i int) bool {
		open = slices.DeleteFunc(append(open[:0], nodes...), func(n candidate) bool { return n.blockedUntil.After(times[i]) })
		earlier, fits := t.place(sets, open, times[i])
		if fits {
			slot = earlier
		}
		return fits
	}
	// Room only grows over time: a booking begins when its nodes open. Early times are cheap to try, as few nodes have room then.
	// So the search tries ranges of times that double in length, and then bisects the first range in which the pods fit.
	for first, last := 0, 0; first < len(times); first, last = last+1, min(2*last+1, len(times)-1) {
		if fitsAt(last) {
			sort.Search(last-first, func(i int) bool { return fitsAt(first + i) })
			return slot, true
		}
	}
	return Slot{}, false
}

// HasEnds reports whether the last Earliest has seen a pod with a time limit on a node that suits the pods.
func (t *Timeline) HasEnds(sets []nodefit.PodSet) bool {
	t.work += len(t.nodes)
	for i, s := range t.suitedFor(sets) {
		if s.whenEmpty && len(t.nodes[i].States) > 1 {
			return true
		}
	}
	return false
}

// Book gives a slot to pods that run for some time. Later workloads get none of the nodes that suit them before that, as these are collected.
func (t *Timeline) Book(sets []nodefit.PodSet, slot Slot, until time.Time) {
	t.steps = append(t.steps, func() {
		t.block(sets, slot.Free)
		take(slot, until)
	})
}

// Block is Book for pods whose slot is unknown.
func (t *Timeline) Block(sets []nodefit.PodSet) {
	t.steps = append(t.steps, func() { t.block(sets, Never) })
}

// Occupy gives room to pods that have got it already, also on nodes that are collected.
func (t *Timeline) Occupy(sets []nodefit.PodSet, until time.Time) {
	t.steps = append(t.steps, func() {
		if slot, found := t.place(sets, t.usable(sets, WithStock), t.now); found {
			take(slot, until)
		} else {
			t.block(sets, Never) // it is not known which pods they replace
		}
	})
}

func take(slot Slot, until time.Time) {
	for _, p := range slot.places {
		p.from = slot.Free
		p.until = until
		p.node.taken = append(p.node.taken, p)
	}
}

func (t *Timeline) block(sets []nodefit.PodSet, until time.Time) {
	t.work += len(t.nodes)
	for i, s := range t.suitedFor(sets) {
		if n := t.nodes[i]; s.whenEmpty && until.After(n.blockedUntil) {
			n.blockedUntil = until
		}
	}
	for _, p := range t.pools {
		if until.After(p.blockedUntil) && nodefit.Suits(&p.Node, sets) {
			p.blockedUntil = until
		}
	}
}

// candidate is a node that has room for one of the pods from some time on, unless it is booked.
type candidate struct {
	*node
	from time.Time
}

// usable returns the nodes that ever have room for one of the pods.
func (t *Timeline) usable(sets []nodefit.PodSet, stock Stock) (nodes []candidate) {
	for _, p := range t.pools {
		if stock == WithStock && nodefit.Suits(&p.Node, sets) {
			t.open(p, sets)
		}
	}
	for i, s := range t.suitedFor(sets) {
		n := t.nodes[i]
		t.work += len(n.States)
		if s.firstState < len(n.States) && (stock == WithStock || !n.ofStock) {
			nodes = append(nodes, candidate{node: n, from: n.States[s.firstState].From})
		}
	}
	return nodes
}

// open adds as many machines of a pool to the nodes as the pods could use.
func (t *Timeline) open(p *pool, sets []nodefit.PodSet) {
	for _, set := range sets {
		for range min(set.Count, p.Machines-p.nodes) {
			state := p.State
			state.Node.Name = fmt.Sprint("stock-", len(t.nodes))
			state.Node.Labels = labels.Merge(state.Node.Labels, labels.Set{corev1.LabelHostname: state.Node.Name})
			t.nodes = append(t.nodes, &node{Node: Node{States: []State{state}, Launch: p.Launch}, ofStock: true, blockedUntil: p.blockedUntil})
			p.nodes++
		}
	}
}

// changes returns now, and the later times at which one of the nodes gets more room.
func (t *Timeline) changes(nodes []candidate) []time.Time {
	times := append(t.times[:0], t.now)
	add := func(at time.Time) {
		if at.After(t.now) && at.Sub(t.now) <= horizon {
			times = append(times, at)
		}
	}
	for _, n := range nodes {
		add(n.blockedUntil)
		for i := range n.States {
			add(n.States[i].From)
		}
		for _, p := range n.taken {
			add(p.until)
		}
	}
	t.times = times
	slices.SortFunc(times, time.Time.Compare)
	return slices.CompactFunc(times, time.Time.Equal)
}

// place puts the pods on the nodes as they are at a time.
func (t *Timeline) place(sets []nodefit.PodSet, nodes []candidate, at time.Time) (Slot, bool) {
	states := t.states[:0]
	var existing []*node
	least := leastOf(sets)
	for _, n := range nodes {
		if n.from.After(at) {
			continue
		}
		t.work += copyWork
		next := sort.Search(len(n.States), func(i int) bool { return n.States[i].From.After(at) })
		if state := &n.States[next-1].Node; !n.isFull(state, at, least) {
			states = append(states, *state)
			existing = append(existing, n.node)
		}
	}
	t.states = states
	copies := fit.Together(states)
	of := make(map[*fit.Node]*node, len(copies))
	for i, n := range existing {
		of[copies[i]] = n
		for _, p := range n.taken {
			if p.runsAt(at) {
				copies[i].Take(p.pod, p.pods)
			}
		}
	}
	placement := nodefit.Of(copies).Place(sets)
	if !placement.Complete() {
		return Slot{}, false
	}
	slot := Slot{Free: at, Start: at}
	for _, share := range nodefit.Shares([]nodefit.Placement{placement}) {
		n := of[share.Node]
		slot.places = append(slot.places, place{node: n, pod: share.Pod, pods: share.Pods})
		if ready := at.Add(n.Launch); ready.After(slot.Start) {
			slot.Start = ready
		}
	}
	return slot, true
}
