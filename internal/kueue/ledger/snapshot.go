package ledger

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/kueue/inflight"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// Kind says why capacity is held.
type Kind int

// The kinds of a Hold.
const (
	// Waiting: the workload keeps what it has while it waits for more.
	Waiting Kind = iota
	// Moving: the workload has no quota for a moment, and Kueue is about to give it some.
	Moving
	// Launching: nodes are launched for the workload, or are booked for it by name. No priority takes its room.
	Launching
	// Promised: the workload has passed the check, and some of its pods have no node.
	Promised
)

// Hold is capacity that later workloads of a pass do not get.
type Hold struct {
	Kind Kind
	// Priority is that of the pods. Pods with a higher one would preempt them, so the room is not held from those.
	Priority int32
	// Room are placements in the rooms of a View, after nodefit.Return.
	Room []nodefit.Placement
	// Stock is what the workload needs beyond its Promise.
	Stock Stock
	// Opened are nodes of the stock with the room that the pods leave on them, by hint. Later workloads may share them.
	Opened map[string][]*fit.Node
	// Until is when the workload needs the Ready room and the stock. It lends them until then; zero: not at all.
	Until time.Time
}

// Closure closes whole nodes and hints for a workload that needs more than is free. Otherwise small pods would fill every gap before it is
// large enough.
type Closure struct {
	// Queue is the ClusterQueue to whose workloads they are closed; empty: to all.
	Queue string
	// Priority is that of the pods. Pods with a higher one may still preempt on the nodes.
	Priority     int32
	Nodes, Hints []string
	// Until is as in a Hold. The first closure of a node or hint decides, as later workloads do not get it sooner.
	Until time.Time
}

// Nodes are the nodes of a pass, with their free room.
type Nodes struct {
	Ready []*fit.Node
	// Launched are on their way for waiting workloads, and Upcoming for any other pods. A node may be in both.
	Launched, Upcoming []*fit.Node
	// Vacated returns copies of the Ready nodes without the terminating pods and the victims; none if there is no such pod.
	// It may be nil.
	Vacated func(Victims) []*fit.Node
	// Lags has the hints with a position. The launches of which it is unsure are in doubt.
	Lags map[string]*inflight.Lag
}

// Snapshot is the capacity that is taken at one point of a pass.
type Snapshot struct {
	*taken
	// ends is when the pods that see it are gone; zero: it is not known.
	ends time.Time
}

// taken is the part of a Snapshot that is the same for all pods.
type taken struct {
	ledger *Ledger
	now    time.Time

	ready, launched, upcoming *pool
	// shared are the nodes that are not Ready yet and on which a hold of a kind has pods. hintOf has the hints of those from the stock.
	shared map[Kind]*pool
	hintOf map[*fit.Node]string
	// future are all nodes that are not Ready yet.
	future sets.Set[*fit.Node]
	// vacated has the results of vacate with the holds applied.
	vacated map[Victims]*pool
	vacate  func(Victims) []*fit.Node

	holds []Hold
	stock map[Kind]Stock // the sums of the holds

	// loans are by Ready node, and lentStock are the holds that lend stock. loanEnds has the times until which anything is lent, sorted.
	loans     map[*fit.Node]*loan
	lentStock []Hold
	loanEnds  []time.Time

	closedNodes map[inQueue]closed
	// closedHints has the Until of each closure.
	closedHints map[inQueue]time.Time
	contested   sets.Set[string]

	lags         map[string]*inflight.Lag
	lastLaunches map[string]Stock
	doubted      map[string]int64
	settled      time.Time
}

// closed is the highest priority for which a node is closed, and the Until of its closure.
type closed struct {
	priority int32
	until    time.Time
}

// inQueue is the name of a node or hint with the Queue of a Closure.
type inQueue struct{ queue, name string }

// Begin starts a pass. The snapshot changes the free room of the nodes.
func (l *Ledger) Begin(nodes Nodes, now time.Time) *Snapshot {
	s := &Snapshot{taken: &taken{
		ledger: l, now: now, lags: nodes.Lags, lastLaunches: l.launches, doubted: map[string]int64{},
		ready: newPool(nodes.Ready), launched: newPool(nodes.Launched), upcoming: newPool(nodes.Upcoming),
		shared: map[Kind]*pool{}, hintOf: map[*fit.Node]string{}, future: sets.New(nodes.Launched...).Insert(nodes.Upcoming...),
		vacated: map[Victims]*pool{}, vacate: nodes.Vacated,
		stock: map[Kind]Stock{}, loans: map[*fit.Node]*loan{},
		closedNodes: map[inQueue]closed{}, closedHints: map[inQueue]time.Time{}, contested: sets.New[string](),
	}}
	for _, kind := range []Kind{Waiting, Moving, Launching, Promised} {
		s.shared[kind] = newPool(nil)
		s.stock[kind] = Stock{}
	}
	for hint, lag := range nodes.Lags {
		if lag.Unsure > 0 {
			s.doubted[hint] = int64(lag.Unsure)
		}
	}
	l.launches = map[string]Stock{}
	l.doubts = slices.DeleteFunc(l.doubts, func(d doubt) bool { return !now.Before(d.until) })
	for _, d := range l.doubts {
		s.Doubt(d.hint, d.nodes, d.until)
	}
	return s
}

// Version is equal for two moments of a pass only if no capacity was taken, closed, contested or put in doubt between them.
type Version struct {
	of      *taken
	changes int
}

// Version returns the present version.
func (s *Snapshot) Version() Version { return Version{of: s.taken, changes: s.ledger.changes} }

// takesNothing is true for most holds of a long queue.
func (h *Hold) takesNothing() bool {
	for _, n := range h.Stock {
		if n != 0 {
			return false
		}
	}
	return len(h.Opened) == 0 && len(nodefit.Shares(h.Room)) == 0
}

// Add takes the capacity of a hold for the rest of the pass.
func (s *Snapshot) Add(h Hold) {
	if h.takesNothing() {
		return
	}
	s.ledger.changes++
	s.holds = append(s.holds, h)
	s.lend(&h)
	for hint, n := range h.Stock {
		s.stock[h.Kind][hint] += n
	}
	for _, share := range nodefit.Shares(h.Room) {
		if s.future.Has(share.Node) {
			share.Node.Take(share.Pod, share.Pods)
			s.shared[h.Kind].add(share.Node)
		}
	}
	for _, hint := range sets.List(sets.KeySet(h.Opened)) {
		for _, n := range h.Opened[hint] {
			s.future.Insert(n)
			s.hintOf[n] = hint
			s.shared[h.Kind].add(n)
		}
	}
	s.takeReady(s.ready, &h)
	for _, p := range s.vacated {
		s.takeReady(p, &h)
	}
}

// takeReady takes what a hold has on Ready nodes from one copy of these nodes.
func (s *Snapshot) takeReady(from *pool, h *Hold) {
	if h.Kind != Launching && h.Priority < from.priority {
		return
	}
	for _, share := range nodefit.Shares(h.Room) {
		if n := from.byName[share.Node.Name]; n != nil && !s.future.Has(share.Node) {
			n.Take(share.Pod, share.Pods)
		}
	}
}

// Close applies a closure for the rest of the pass.
func (s *Snapshot) Close(c Closure) {
	for _, name := range c.Nodes {
		key := inQueue{queue: c.Queue, name: name}
		first, isClosed := s.closedNodes[key]
		if !isClosed {
			s.noteLoan(c.Until)
			first = closed{priority: c.Priority, until: c.Until}
		}
		if !isClosed || c.Priority > first.priority {
			s.closedNodes[key] = closed{priority: c.Priority, until: first.until}
			s.ledger.changes++
		}
	}
	for _, name := range c.Hints {
		if _, isClosed := s.closedHints[inQueue{queue: c.Queue, name: name}]; !isClosed {
			s.closedHints[inQueue{queue: c.Queue, name: name}] = c.Until
			s.noteLoan(c.Until)
			s.ledger.changes++
		}
	}
}

// Closed reports whether a hint is closed to the workloads of a queue.
func (s *Snapshot) Closed(hint, queue string) bool {
	return slices.ContainsFunc([]string{"", queue}, func(queue string) bool {
		until, isClosed := s.closedHints[inQueue{queue: queue, name: hint}]
		return isClosed && !s.borrows(until)
	})
}

// Contest notes that later workloads may request nodes of a hint only if there are enough for them.
func (s *Snapshot) Contest(hint string) {
	if !s.contested.Has(hint) {
		s.contested.Insert(hint)
		s.ledger.changes++
	}
}

// Contested reports whether a hint is contested, or closed to the workloads of a queue.
func (s *Snapshot) Contested(hint, queue string) bool {
	return s.contested.Has(hint) || s.Closed(hint, queue)
}

// Taken returns on how many nodes of a hint the holds count, and the promises of others than the owner.
func (s *Snapshot) Taken(hint, owner string) int32 {
	n := s.ledger.Promised(hint, owner)
	for _, stock := range s.stock {
		n += stock[hint]
	}
	return n - s.borrowable(hint)
}

// PromiseOf returns the promise of an owner. It has no nodes if there is none.
func (s *Snapshot) PromiseOf(owner string) Promise {
	p, _ := s.ledger.Get(owner)
	return p
}

// Held returns how many nodes of a hint the holds of one kind have.
func (s *Snapshot) Held(hint string, kind Kind) int32 { return s.stock[kind][hint] }

// OnReady returns how many pods of the placements are on Ready nodes.
func (s *Snapshot) OnReady(placements []nodefit.Placement) (pods int32) {
	for _, share := range nodefit.Shares(placements) {
		if !s.future.Has(share.Node) {
			pods += share.Pods
		}
	}
	return pods
}
