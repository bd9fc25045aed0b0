package ledger

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Stock is a number of nodes that do not exist yet, by the name of their AvailableCapacity (the hint).
type Stock = map[string]int32

// Promise is stock on which a workload has passed the check.
type Promise struct {
	Key   string
	Nodes Stock
	Since time.Time
	// Admitted: Kueue has admitted the workload, so its pods request the nodes themselves.
	Admitted bool
}

// Ledger has the taken stock that the counts of the hints do not show yet. It is not safe for concurrent use.
type Ledger struct {
	promises map[string]*Promise
	promised Stock // the sum of the promises
	// changes counts the changes of what is taken, in the ledger and in its snapshots.
	changes  int
	accounts map[string]*account
	upcoming map[string]string // the last argument of Observe
	// launches is the stock that each owner has last needed for a launch, and doubts what they have stopped needing.
	launches map[string]Stock
	doubts   []doubt
	// settles is when each upcoming node has been known for inflight.Settle; zero if its stock was put in doubt already.
	settles map[string]time.Time
}

// account has the changes of a hint that were not assigned to a promise yet.
type account struct {
	count  int32 // the hint's last count
	fallen int32 // by how much the count has decreased
	coming int32 // new nodes of the hint on their way to this cluster
}

// New returns an empty ledger.
func New() *Ledger {
	return &Ledger{promises: map[string]*Promise{}, promised: Stock{}, accounts: map[string]*account{}}
}

// Promise records p, and replaces the last promise with the same key.
func (l *Ledger) Promise(p Promise) {
	l.Release(p.Key)
	p.Nodes = maps.Clone(p.Nodes)
	l.promises[p.Key] = &p
	for hint, n := range p.Nodes {
		l.promised[hint] += n
		l.changes++
	}
}

// Release ends the promise with the key.
func (l *Ledger) Release(key string) {
	p, _ := l.Get(key)
	for hint, n := range p.Nodes {
		l.promised[hint] -= n
		l.changes++
	}
	delete(l.promises, key)
}

// Get returns the promise with the key. Its nodes must not be changed.
func (l *Ledger) Get(key string) (Promise, bool) {
	if p := l.promises[key]; p != nil {
		return *p, true
	}
	return Promise{}, false
}

// Follow replaces the promises, except those with a key in keep. The number of nodes of a known promise stays reduced.
func (l *Ledger) Follow(promises []Promise, keep map[string]bool) {
	known := l.promises
	l.promises = map[string]*Promise{}
	l.promised = Stock{}
	for key, p := range known {
		if keep[key] {
			l.Promise(*p)
		}
	}
	for _, p := range promises {
		if k := known[p.Key]; k != nil && k.Since.Unix() == p.Since.Unix() && len(p.Nodes) > 0 {
			p.Nodes = k.Nodes
		}
		l.Promise(p)
	}
}

// Promised returns how many nodes of the hint are promised to others than except.
func (l *Ledger) Promised(hint, except string) int32 {
	own, _ := l.Get(except)
	return l.promised[hint] - own.Nodes[hint]
}

// Keys returns the keys of promises with nodes, sorted.
func (l *Ledger) Keys() []string {
	var keys []string
	for key, p := range l.promises {
		if len(p.Nodes) > 0 {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// Totals returns the sum of the promises.
func (l *Ledger) Totals() Stock {
	totals := maps.Clone(l.promised)
	maps.DeleteFunc(totals, func(_ string, n int32) bool { return n == 0 })
	return totals
}

// Observe reduces admitted promises by the nodes that are on their way and by which the count has decreased, as these would count twice.
// If only the count decreases, other clusters may have taken the nodes. upcoming has the hint of each upcoming node, by the node's name.
// Observe reports whether a hint was deleted.
func (l *Ledger) Observe(counts Stock, upcoming map[string]string) (gone bool) {
	accounts := make(map[string]*account, len(counts))
	for hint, count := range counts {
		a := cmp.Or(l.accounts[hint], &account{count: count})
		a.fallen += max(0, a.count-count)
		a.count = count
		accounts[hint] = a
		delete(l.accounts, hint)
	}
	gone = len(l.accounts) > 0
	for node, hint := range upcoming {
		if _, known := l.upcoming[node]; l.upcoming != nil && !known && accounts[hint] != nil {
			accounts[hint].coming++
		}
	}
	l.accounts = accounts
	l.upcoming = upcoming
	for hint, a := range accounts {
		l.reduce(hint, a)
	}
	return gone
}

// reduce assigns the changes of a hint to promises. An UpcomingNode does not show its workload, so the oldest promise comes first.
func (l *Ledger) reduce(hint string, a *account) {
	for _, p := range l.owed(hint) {
		n := min(a.fallen, a.coming, p.Nodes[hint])
		a.fallen -= n
		a.coming -= n
		l.promised[hint] -= n
		p.Nodes[hint] -= n
		if p.Nodes[hint] > 0 {
			return
		}
		delete(p.Nodes, hint)
	}
	// The other changes belong to no promise.
	a.fallen = 0
	a.coming = 0
}

// owed returns the admitted promises on a hint, the oldest first.
func (l *Ledger) owed(hint string) []*Promise {
	var owed []*Promise
	for _, p := range l.promises {
		if p.Admitted && p.Nodes[hint] > 0 {
			owed = append(owed, p)
		}
	}
	slices.SortFunc(owed, func(a, b *Promise) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.Key, b.Key))
	})
	return owed
}
