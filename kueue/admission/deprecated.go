package admission

import "github.com/drover-sh/drover/capacity"

// NodeShape has the labels and the allocatable resources of a node that exists.
//
// Deprecated: Use capacity.Template.
type NodeShape = capacity.Template

// Get returns the promise with the key.
//
// Deprecated: Use Keys, Promised or Totals.
func (l *Ledger) Get(key string) (Promise, bool) {
	p, known := l.book.Get(key)
	return Promise(p), known
}

// End takes the nodes from a promise, and keeps the promise.
//
// Deprecated: Use Follow with a promise without nodes, or Release.
func (l *Ledger) End(key string) {
	if p, known := l.book.Get(key); known {
		l.Promise(Promise{Key: key, Nodes: map[string]int32{}, Since: p.Since, Admitted: p.Admitted})
	}
}

// Keep releases all promises except those with the keys.
//
// Deprecated: Use Follow.
func (l *Ledger) Keep(live map[string]bool) {
	l.book.Follow(nil, live)
}

// Admitted records that Kueue has admitted the workload of a promise.
//
// Deprecated: Use Follow, and set Promise.Admitted.
func (l *Ledger) Admitted(key string) {
	if p, known := l.book.Get(key); known {
		p.Admitted = true
		l.book.Promise(p)
	}
}

// PromisedNodes returns how many nodes are promised, by offering.
//
// Deprecated: Use the metric drover_kueue_promised_nodes, or Ledger.Totals.
func (p *Pass) PromisedNodes() map[string]int32 {
	p.claims.Lock()
	defer p.claims.Unlock()
	return p.memory.Ledger.Totals()
}
