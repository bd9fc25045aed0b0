package ledger

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/kueue/inflight"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// Kind says why capacity is assumed.
type Kind int

// The kinds of an Assumption.
const (
	// Waiting: the workload keeps what it has while it waits for more.
	Waiting Kind = iota
	// Moving: the workload has no quota for a moment, and Kueue is about to give it some.
	Moving
	// Launching: nodes are launched for the workload, or are booked for it by name. No priority takes its room.
	Launching
	// Reserved: the workload has passed the check, and some of its pods have no node.
	Reserved
)

// Assumption is capacity that the rest of a pass treats as used by one workload. Later workloads of the pass do not get it.
type Assumption struct {
	Kind Kind
	// Priority is the priority of the pods. Pods with a higher priority would preempt them, so they may still use the room.
	Priority int32
	// Room are placements in the rooms of a View, after nodefit.GiveBackAll.
	Room []nodefit.Placement
	// Stock is what the workload needs beyond its Reservation.
	Stock Stock
	// NewNodes are nodes from the stock, by offering, with the room that the pods leave free on them. Later workloads may use that room.
	NewNodes map[string][]*fit.Node
	// LendsUntil is when the workload needs the room on Ready nodes and the stock. It lends them until then. If it is zero, the workload lends
	// nothing.
	LendsUntil time.Time
}

// Block keeps later workloads off whole nodes and offerings, for a workload that needs more than is free. Otherwise small pods would fill every
// gap before it is large enough.
type Block struct {
	// Queue is the ClusterQueue whose workloads are blocked. If it is empty, all workloads are.
	Queue string
	// Priority is the priority of the pods. Pods with a higher priority may still preempt on the nodes.
	Priority         int32
	Nodes, Offerings []string
	// LendsUntil is as in an Assumption. Only the first block of a node or offering sets it, as later workloads do not get the capacity sooner.
	LendsUntil time.Time
}

// Nodes are the nodes of a pass, with their free room.
type Nodes struct {
	Ready []*fit.Node
	// Launched are on their way for waiting workloads, and Upcoming for any other pods. A node may be in both.
	Launched, Upcoming []*fit.Node
	// Vacated returns copies of the Ready nodes without the terminating pods and the victims; none if there is no such pod.
	// It may be nil.
	Vacated func(Victims) []*fit.Node
	// Lags has the offerings whose counts have a position. The launches in Lag.Unsure count as unconfirmed.
	Lags map[string]*inflight.Lag
}

// Snapshot is the capacity that is taken at one point of a pass.
type Snapshot struct {
	*sharedState
	// podsEnd is when the pods that use this snapshot end; zero: it is not known.
	podsEnd time.Time
}

// sharedState is the part of a Snapshot that is the same for all pods.
type sharedState struct {
	ledger *Ledger
	now    time.Time

	ready, launched, upcoming *nodeList
	// shared has the nodes that are not Ready yet and have assumed pods, by the kind of the assumption. offeringOf has the offering of each such
	// node that comes from the stock.
	shared     map[Kind]*nodeList
	offeringOf map[*fit.Node]string
	// future are all nodes that are not Ready yet.
	future sets.Set[*fit.Node]
	// vacated has the results of vacate with the assumptions applied.
	vacated map[Victims]*nodeList
	vacate  func(Victims) []*fit.Node

	assumptions []Assumption
	stock       map[Kind]Stock // the sums of the assumptions

	// loans has the capacity that backfills may use, by Ready node. lentStock has the assumptions whose stock they may use.
	// loanEnds has the times by which backfills have to end, sorted.
	loans     map[*fit.Node]*loan
	lentStock []Assumption
	loanEnds  []time.Time

	blockedNodes map[blockKey]nodeBlock
	// blockedOfferings has the LendsUntil of each block.
	blockedOfferings map[blockKey]time.Time
	contended        sets.Set[string]

	lags           map[string]*inflight.Lag
	lastLaunches   map[string]Stock
	unconfirmed    map[string]int64
	nextSettleTime time.Time
}

// nodeBlock has the highest priority that is blocked on a node, and the LendsUntil of the first block.
type nodeBlock struct {
	priority int32
	until    time.Time
}

// blockKey is the name of a node or an offering, with the Queue of a Block.
type blockKey struct{ queue, name string }

// Begin starts a pass. The snapshot changes the free room of the nodes.
func (l *Ledger) Begin(nodes Nodes, now time.Time) *Snapshot {
	s := &Snapshot{sharedState: &sharedState{
		ledger: l, now: now, lags: nodes.Lags, lastLaunches: l.launches, unconfirmed: map[string]int64{},
		ready: newNodeList(nodes.Ready), launched: newNodeList(nodes.Launched), upcoming: newNodeList(nodes.Upcoming),
		shared: map[Kind]*nodeList{}, offeringOf: map[*fit.Node]string{}, future: sets.New(nodes.Launched...).Insert(nodes.Upcoming...),
		vacated: map[Victims]*nodeList{}, vacate: nodes.Vacated,
		stock: map[Kind]Stock{}, loans: map[*fit.Node]*loan{},
		blockedNodes: map[blockKey]nodeBlock{}, blockedOfferings: map[blockKey]time.Time{}, contended: sets.New[string](),
	}}
	for _, kind := range []Kind{Waiting, Moving, Launching, Reserved} {
		s.shared[kind] = newNodeList(nil)
		s.stock[kind] = Stock{}
	}
	for offering, lag := range nodes.Lags {
		if lag.Unsure > 0 {
			s.unconfirmed[offering] = int64(lag.Unsure)
		}
	}
	l.launches = map[string]Stock{}
	l.unconfirmed = slices.DeleteFunc(l.unconfirmed, func(d unconfirmedStock) bool { return !now.Before(d.until) })
	for _, d := range l.unconfirmed {
		s.MarkUnconfirmed(d.offering, d.nodes, d.until)
	}
	return s
}

// Version identifies the state of a snapshot. It changes whenever capacity is assumed, blocked, or marked as contended or unconfirmed.
type Version struct {
	of      *sharedState
	changes int
}

// Version returns the present version.
func (s *Snapshot) Version() Version { return Version{of: s.sharedState, changes: s.ledger.changes} }

// takesNothing is true for most assumptions in a long queue.
func (a *Assumption) takesNothing() bool {
	for _, n := range a.Stock {
		if n != 0 {
			return false
		}
	}
	return len(a.NewNodes) == 0 && len(nodefit.Shares(a.Room)) == 0
}

// Assume takes the capacity of an assumption for the rest of the pass.
func (s *Snapshot) Assume(a Assumption) {
	if a.takesNothing() {
		return
	}
	s.ledger.changes++
	s.assumptions = append(s.assumptions, a)
	s.lend(&a)
	for offering, n := range a.Stock {
		s.stock[a.Kind][offering] += n
	}
	for _, share := range nodefit.Shares(a.Room) {
		if s.future.Has(share.Node) {
			share.Node.Take(share.Pod, share.Pods)
			s.shared[a.Kind].add(share.Node)
		}
	}
	for _, offering := range sets.List(sets.KeySet(a.NewNodes)) {
		for _, n := range a.NewNodes[offering] {
			s.future.Insert(n)
			s.offeringOf[n] = offering
			s.shared[a.Kind].add(n)
		}
	}
	s.takeReady(s.ready, &a)
	for _, list := range s.vacated {
		s.takeReady(list, &a)
	}
}

// takeReady takes the room that an assumption has on Ready nodes from one copy of these nodes.
func (s *Snapshot) takeReady(from *nodeList, a *Assumption) {
	if a.Kind != Launching && a.Priority < from.priority {
		return
	}
	for _, share := range nodefit.Shares(a.Room) {
		if n := from.byName[share.Node.Name]; n != nil && !s.future.Has(share.Node) {
			n.Take(share.Pod, share.Pods)
		}
	}
}

// Block applies a block for the rest of the pass.
func (s *Snapshot) Block(b Block) {
	for _, name := range b.Nodes {
		key := blockKey{queue: b.Queue, name: name}
		first, isBlocked := s.blockedNodes[key]
		if !isBlocked {
			s.noteLoan(b.LendsUntil)
			first = nodeBlock{priority: b.Priority, until: b.LendsUntil}
		}
		if !isBlocked || b.Priority > first.priority {
			s.blockedNodes[key] = nodeBlock{priority: b.Priority, until: first.until}
			s.ledger.changes++
		}
	}
	for _, name := range b.Offerings {
		if _, isBlocked := s.blockedOfferings[blockKey{queue: b.Queue, name: name}]; !isBlocked {
			s.blockedOfferings[blockKey{queue: b.Queue, name: name}] = b.LendsUntil
			s.noteLoan(b.LendsUntil)
			s.ledger.changes++
		}
	}
}

// Blocked reports whether an offering is blocked for the workloads of a queue.
func (s *Snapshot) Blocked(offering, queue string) bool {
	return slices.ContainsFunc([]string{"", queue}, func(queue string) bool {
		until, isBlocked := s.blockedOfferings[blockKey{queue: queue, name: offering}]
		return isBlocked && !s.borrows(until)
	})
}

// MarkContended records that an earlier workload waits for nodes of an offering. Later workloads may then request its nodes only if there are
// enough for them.
func (s *Snapshot) MarkContended(offering string) {
	if !s.contended.Has(offering) {
		s.contended.Insert(offering)
		s.ledger.changes++
	}
}

// Contended reports whether an offering is marked as contended, or is blocked for the workloads of a queue.
func (s *Snapshot) Contended(offering, queue string) bool {
	return s.contended.Has(offering) || s.Blocked(offering, queue)
}

// Taken returns how many nodes of an offering the owner cannot get, because they are assumed, or are reserved for other owners.
func (s *Snapshot) Taken(offering, owner string) int32 {
	n := s.ledger.ReservedByOthers(offering, owner)
	for _, stock := range s.stock {
		n += stock[offering]
	}
	return n - s.borrowable(offering)
}

// ReservationOf returns the reservation of an owner. It has no nodes if there is none.
func (s *Snapshot) ReservationOf(owner string) Reservation {
	r, _ := s.ledger.Get(owner)
	return r
}

// Assumed returns how many nodes of an offering the assumptions of one kind have taken.
func (s *Snapshot) Assumed(offering string, kind Kind) int32 { return s.stock[kind][offering] }

// OnReady returns how many pods of the placements are on Ready nodes.
func (s *Snapshot) OnReady(placements []nodefit.Placement) (pods int32) {
	for _, share := range nodefit.Shares(placements) {
		if !s.future.Has(share.Node) {
			pods += share.Pods
		}
	}
	return pods
}
