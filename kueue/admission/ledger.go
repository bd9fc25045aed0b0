package admission

import (
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/kueue/internal/assess"
	"github.com/drover-sh/drover/kueue/internal/ledger"
)

// Promise is capacity that a check has promised to a workload.
type Promise struct {
	Key string
	// Nodes is the number of promised nodes by hint.
	Nodes map[string]int32
	Since time.Time
	// Admitted: Kueue has admitted the workload, so its pods request the nodes themselves.
	Admitted bool
}

// Ledger has the promised nodes that are not on their way yet. It is not safe for concurrent use.
//
// A promise ends when its workload is evicted, finished or deleted, when its pods have their nodes, or at its timeout.
// Observe ends it earlier.
type Ledger struct{ book ledger.Ledger }

// NewLedger returns an empty ledger.
func NewLedger() *Ledger { return &Ledger{book: *ledger.New()} }

// Promise records p, and replaces the last promise with the same key.
func (l *Ledger) Promise(p Promise) { l.book.Promise(ledger.Promise(p)) }

// Release ends the promise under the key.
func (l *Ledger) Release(key string) { l.book.Release(key) }

// Follow replaces the promises by those of the workloads that have passed the check. The number of nodes of a known promise stays reduced.
// All other promises end, except those of waiting workloads: the write of their state may have succeeded in spite of an error.
func (l *Ledger) Follow(promises []Promise, waiting map[string]bool) {
	converted := make([]ledger.Promise, len(promises))
	for i, p := range promises {
		converted[i] = ledger.Promise(p)
	}
	l.book.Follow(converted, waiting)
}

// Promised returns how many nodes of the hint are promised to others than except.
func (l *Ledger) Promised(hint, except string) int32 { return l.book.Promised(hint, except) }

// Keys returns the keys of promises with nodes, sorted.
func (l *Ledger) Keys() []string { return l.book.Keys() }

// Totals returns how many nodes are promised, by hint.
func (l *Ledger) Totals() map[string]int32 { return l.book.Totals() }

// Observe processes the current hints and the nodes on their way. If nodes of a hint are on their way and its count has
// decreased, it reduces the admitted promises on the hint, the oldest first. It reports whether a hint was deleted.
func (l *Ledger) Observe(hints []Hint, upcoming []fleetv1alpha1.UpcomingNode) (gone bool) {
	return assess.Observe(&l.book, internalHints(hints), upcoming)
}
