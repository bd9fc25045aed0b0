package ledger

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Stock is a number of nodes that do not exist yet, by offering. The name of an offering is the name of its AvailableCapacity.
type Stock = map[string]int32

// Reservation is the stock that is kept for a workload because it has passed the check.
type Reservation struct {
	Key   string
	Nodes Stock
	Since time.Time
	// Admitted: Kueue has admitted the workload, so its pods request the nodes themselves.
	Admitted bool
}

// Ledger has the taken stock that the counts of the offerings do not show yet. It is not safe for concurrent use.
type Ledger struct {
	reservations map[string]*Reservation
	reserved     Stock // the sum of the reservations
	// changes counts the changes of what is taken, in the ledger and in its snapshots.
	changes      int
	countChanges map[string]*countChange
	upcoming     map[string]string // the last argument of Observe
	// launches has the stock that each owner's launch needed in the last pass. unconfirmed has the stock that these launches have used since.
	launches    map[string]Stock
	unconfirmed []unconfirmedStock
	// settleTimes has the time at which each upcoming node will have been known for inflight.Settle. It is zero if the node's stock was marked
	// as unconfirmed already.
	settleTimes map[string]time.Time
}

// countChange has the changes of an offering that have not been subtracted from a reservation yet.
type countChange struct {
	count    int32 // the offering's last count
	decrease int32 // by how much the count has decreased
	newNodes int32 // new nodes of the offering on their way to this cluster
}

// New returns an empty ledger.
func New() *Ledger {
	return &Ledger{reservations: map[string]*Reservation{}, reserved: Stock{}, countChanges: map[string]*countChange{}}
}

// Reserve records r. It replaces any reservation with the same key.
func (l *Ledger) Reserve(r Reservation) {
	l.Release(r.Key)
	r.Nodes = maps.Clone(r.Nodes)
	l.reservations[r.Key] = &r
	for offering, n := range r.Nodes {
		l.reserved[offering] += n
		l.changes++
	}
}

// Release ends the reservation with the key.
func (l *Ledger) Release(key string) {
	r, _ := l.Get(key)
	for offering, n := range r.Nodes {
		l.reserved[offering] -= n
		l.changes++
	}
	delete(l.reservations, key)
}

// Get returns the reservation with the key. Its nodes must not be changed.
func (l *Ledger) Get(key string) (Reservation, bool) {
	if r := l.reservations[key]; r != nil {
		return *r, true
	}
	return Reservation{}, false
}

// Sync replaces all reservations by the given ones, except the reservations whose keys are in keep. If Observe has reduced a reservation, it
// stays reduced.
func (l *Ledger) Sync(reservations []Reservation, keep map[string]bool) {
	known := l.reservations
	l.reservations = map[string]*Reservation{}
	l.reserved = Stock{}
	for key, r := range known {
		if keep[key] {
			l.Reserve(*r)
		}
	}
	for _, r := range reservations {
		last := known[r.Key]
		isSame := last != nil && last.Since.Unix() == r.Since.Unix()
		if isSame && len(r.Nodes) > 0 {
			r.Nodes = last.Nodes
		}
		l.Reserve(r)
	}
}

// ReservedByOthers returns how many nodes of the offering are reserved under other keys than except.
func (l *Ledger) ReservedByOthers(offering, except string) int32 {
	own, _ := l.Get(except)
	return l.reserved[offering] - own.Nodes[offering]
}

// Keys returns the keys of reservations with nodes, sorted.
func (l *Ledger) Keys() []string {
	var keys []string
	for key, r := range l.reservations {
		if len(r.Nodes) > 0 {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// Totals returns the sum of the reservations.
func (l *Ledger) Totals() Stock {
	totals := maps.Clone(l.reserved)
	maps.DeleteFunc(totals, func(_ string, n int32) bool { return n == 0 })
	return totals
}

// Observe reduces the reservations of admitted workloads by the nodes that were launched for them, which would otherwise count twice. A node
// counts as launched when it is upcoming and the offering's count has decreased. If only the count decreases, other clusters may have taken the
// nodes. upcoming has the offering of each upcoming node, by the node's name. Observe reports whether an offering was deleted.
func (l *Ledger) Observe(counts Stock, upcoming map[string]string) (deleted bool) {
	countChanges := make(map[string]*countChange, len(counts))
	for offering, count := range counts {
		change := cmp.Or(l.countChanges[offering], &countChange{count: count})
		change.decrease += max(0, change.count-count)
		change.count = count
		countChanges[offering] = change
		delete(l.countChanges, offering)
	}
	deleted = len(l.countChanges) > 0
	for node, offering := range upcoming {
		_, known := l.upcoming[node]
		isNew := l.upcoming != nil && !known // the first call cannot tell which nodes are new
		if isNew && countChanges[offering] != nil {
			countChanges[offering].newNodes++
		}
	}
	l.countChanges = countChanges
	l.upcoming = upcoming
	for offering, change := range countChanges {
		l.reduce(offering, change)
	}
	return deleted
}

// reduce subtracts the launched nodes of an offering from reservations. An UpcomingNode does not name its workload, so the oldest reservation
// comes first.
func (l *Ledger) reduce(offering string, change *countChange) {
	for _, r := range l.admittedOn(offering) {
		n := min(change.decrease, change.newNodes, r.Nodes[offering])
		change.decrease -= n
		change.newNodes -= n
		l.reserved[offering] -= n
		r.Nodes[offering] -= n
		if r.Nodes[offering] > 0 {
			return
		}
		delete(r.Nodes, offering)
	}
	// The other changes belong to no reservation.
	change.decrease = 0
	change.newNodes = 0
}

// admittedOn returns the reservations that admitted workloads have on an offering, the oldest first.
func (l *Ledger) admittedOn(offering string) []*Reservation {
	var admitted []*Reservation
	for _, r := range l.reservations {
		if r.Admitted && r.Nodes[offering] > 0 {
			admitted = append(admitted, r)
		}
	}
	slices.SortFunc(admitted, func(a, b *Reservation) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Key, b.Key))
	})
	return admitted
}
