package inventory

import "time"

// Usage counts the machines of the whole fleet, by the source of their pools.
type Usage struct {
	// Reservation returns the ID of the reservation from which an offering is launched; empty if it has none. It is nil if no offerings
	// share a stock. It needs only the name, so that machines count before their cluster's offerings are known.
	Reservation func(offering string) string
	// PublishAt is when the stock in the feeds has to be updated; zero: it has not changed.
	PublishAt time.Time

	// used counts the machines of this replica, and reserved those that clusters of other replicas use or claim.
	used, reserved map[Pool]int32
	// usedElsewhere is reserved without the claims. held counts the reservations of dispatchers for this replica's clusters.
	usedElsewhere, held map[Pool]int32
	// changes counts the changes of all these.
	changes int
}

// NewUsage returns the usage of a fleet without machines.
func NewUsage() *Usage { return &Usage{used: map[Pool]int32{}, held: map[Pool]int32{}} }

// Source returns the name that all clusters use for the stock of a pool. It is the pool itself, or else the ID of its reservation without a
// domain. A source is its own source.
func (u *Usage) Source(at Pool) Pool {
	if u.Reservation == nil || at.Domain == "" {
		return at
	}
	if id := u.Reservation(at.Offering); id != "" {
		return Pool{Offering: id}
	}
	return at
}

// Use takes n machines from a pool; a negative n returns them.
func (u *Usage) Use(at Pool, n int32) {
	u.changes++
	AddTo(u.used, u.Source(at), n)
}

// Hold is Use for the reservation of a dispatcher.
func (u *Usage) Hold(at Pool, n int32) {
	u.changes++
	AddTo(u.held, u.Source(at), n)
}

// SetElsewhere sets what the clusters of other replicas use, and what they use or claim.
func (u *Usage) SetElsewhere(used, reserved map[Pool]int32) {
	u.changes++
	u.usedElsewhere = u.BySource(used)
	u.reserved = u.BySource(reserved)
}

// BySource adds up the counts of pools with the same source.
func (u *Usage) BySource(counts map[Pool]int32) map[Pool]int32 {
	if u.Reservation == nil {
		return counts
	}
	sums := make(map[Pool]int32, len(counts))
	for at, n := range counts {
		sums[u.Source(at)] += n
	}
	return sums
}

// taken returns how much of a pool is not free.
func (u *Usage) taken(at Pool) int32 {
	at = u.Source(at)
	return u.used[at] + u.reserved[at] + u.held[at]
}

// AddTo changes a count, and removes it at zero.
func AddTo(counts map[Pool]int32, at Pool, n int32) {
	counts[at] += n
	if counts[at] == 0 {
		delete(counts, at)
	}
}
