package admission

import (
	"cmp"
	"maps"
	"slices"
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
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
// Promised nodes of an admitted workload also end when such nodes are on their way and the hint's count has decreased by
// them, as they would otherwise count twice. If only the count decreases, other clusters may have taken the nodes. An
// UpcomingNode does not show its workload, so the oldest admitted promise is reduced first.
type Ledger struct {
	promises map[string]*Promise
	totals   map[string]int32 // the nodes of all promises, by hint
	hints    map[string]*account
	launched map[string]bool // known UpcomingNodes; nil before the first pass
}

// account has the changes of a hint that were not assigned to a promise yet.
type account struct {
	count  int32 // the hint's last count
	fallen int32 // by how much the count has decreased
	coming int32 // new nodes of the hint on their way to this cluster
}

// NewLedger returns an empty ledger.
func NewLedger() *Ledger {
	return &Ledger{promises: map[string]*Promise{}, totals: map[string]int32{}, hints: map[string]*account{}}
}

// Promise records p, and replaces the last promise with the same key.
func (l *Ledger) Promise(p Promise) {
	l.Release(p.Key)
	p.Nodes = maps.Clone(p.Nodes)
	l.promises[p.Key] = &p
	for hint, n := range p.Nodes {
		l.totals[hint] += n
	}
}

// Release ends the promise under the key.
func (l *Ledger) Release(key string) {
	if p := l.promises[key]; p != nil {
		for hint, n := range p.Nodes {
			l.totals[hint] -= n
		}
	}
	delete(l.promises, key)
}

// Follow replaces the promises by those of the workloads that have passed the check. The number of nodes of a known promise stays reduced.
// All other promises end, except those of waiting workloads: the write of their state may have succeeded in spite of an error.
func (l *Ledger) Follow(promises []Promise, waiting map[string]bool) {
	known := l.promises
	l.promises, l.totals = map[string]*Promise{}, map[string]int32{}
	for key, p := range known {
		if waiting[key] {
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
	if p := l.promises[except]; p != nil {
		return l.totals[hint] - p.Nodes[hint]
	}
	return l.totals[hint]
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

// Totals returns how many nodes are promised, by hint.
func (l *Ledger) Totals() map[string]int32 {
	totals := maps.Clone(l.totals)
	maps.DeleteFunc(totals, func(_ string, n int32) bool { return n == 0 })
	return totals
}

// Observe processes the current hints and the nodes on their way. If nodes of a hint are on their way and its count has
// decreased, it reduces the admitted promises on the hint, the oldest first. It reports whether a hint was deleted.
func (l *Ledger) Observe(hints []Hint, upcoming []fleetv1alpha1.UpcomingNode) (gone bool) {
	for i := range hints {
		h := &hints[i]
		a, known := l.hints[h.Name]
		if !known {
			a = &account{count: h.Count}
			l.hints[h.Name] = a
		}
		a.fallen += max(0, a.count-h.Count)
		a.count = h.Count
	}
	for name := range l.hints {
		if !slices.ContainsFunc(hints, func(h Hint) bool { return h.Name == name }) {
			delete(l.hints, name)
			gone = true
		}
	}
	seen := make(map[string]bool, len(upcoming))
	for i := range upcoming {
		u := &upcoming[i]
		seen[u.Name] = true
		if l.launched == nil || l.launched[u.Name] {
			continue
		}
		if i := slices.IndexFunc(hints, func(h Hint) bool { return !h.Template.Summary && h.Template.Yields(u.Spec.Labels) }); i >= 0 {
			l.hints[hints[i].Name].coming++
		}
	}
	l.launched = seen
	for name, a := range l.hints {
		for _, p := range l.owed(name) {
			n := min(a.fallen, a.coming, p.Nodes[name])
			a.fallen, a.coming, l.totals[name] = a.fallen-n, a.coming-n, l.totals[name]-n
			if p.Nodes[name] -= n; p.Nodes[name] == 0 {
				delete(p.Nodes, name)
			}
		}
		// Without admitted promises the changes are not relevant.
		if len(l.owed(name)) == 0 {
			a.fallen, a.coming = 0, 0
		}
	}
	return gone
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
