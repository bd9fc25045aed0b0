package model

import "slices"

// journal has the changes of a placement that may still be undone. It is empty unless a Try is running.
type journal struct {
	changes []Change
	// starts has, for each running Try, the index of its first change.
	starts []int
	// limits has Placement.LimitsLeft at the start of each running Try. Subtracting and adding an amount would leave a rounding error.
	limits []float64
	// version counts the changes that were not undone, also outside of a Try.
	version int
}

// Change is one entry of the journal. One of Pods, Launched and set is set.
type Change struct {
	// PodsOnNode are pods that were placed on a node, or removed if their number is negative.
	PodsOnNode
	// wasEmpty is true if the node had no pods before.
	wasEmpty bool
	// Launched is 1 if the node was taken from the stock, and -1 if it was returned.
	Launched int32
	// set makes any other change, or undoes it.
	set func(undo bool)
}

// Try undoes the changes of attempt if it returns false, and returns its result. Calls may be nested. Try does not restore the budget. A node that
// was emptied lists its pod counts in the reverse order afterwards.
func (p *Placement) Try(attempt func() bool) bool {
	j := &p.journal
	start := len(j.changes)
	limits := len(j.limits)
	nodes := p.Nodes
	j.starts = append(j.starts, start)
	j.limits = append(j.limits, p.LimitsLeft...)
	ok := attempt()
	if !ok {
		p.undo(j.changes[start:])
		j.version -= len(j.changes) - start
		copy(p.LimitsLeft, j.limits[limits:])
		p.Nodes = nodes
	}
	j.starts = j.starts[:len(j.starts)-1]
	j.limits = j.limits[:limits]
	if !ok || len(j.starts) == 0 {
		j.changes = j.changes[:start]
	}
	return ok
}

// DryRun calls look, and then undoes its changes.
func (p *Placement) DryRun(look func()) {
	p.Try(func() bool {
		look()
		return false
	})
}

func (p *Placement) undo(changes []Change) {
	for _, c := range slices.Backward(changes) {
		p.apply(c, -1)
	}
}

// apply makes a change if sign is 1, and undoes it if sign is -1. It does not record the change.
func (p *Placement) apply(c Change, sign int32) {
	switch {
	case c.Pods != 0:
		p.addPods(c.Node, c.Need, sign*c.Pods)
	case c.Launched != 0:
		p.subtractStock(c.Node.Pool, sign*c.Launched)
	default:
		c.set(sign < 0)
	}
}

// ChangedBy calls a function, and reports whether it has left any change.
func (p *Placement) ChangedBy(call func()) bool {
	before := p.journal.version
	call()
	return p.journal.version != before
}

// ChangesOfTry returns the changes of the innermost running Try. Those that place no pods have an empty pod count.
func (p *Placement) ChangesOfTry() []Change {
	j := &p.journal
	return j.changes[j.starts[len(j.starts)-1]:]
}

func (p *Placement) record(c Change) {
	p.journal.version++
	if len(p.journal.starts) > 0 {
		p.journal.changes = append(p.journal.changes, c)
	}
}

// Assign sets a field of the placement or of one of its nodes, so that Try can undo it. A new slice or map must not overwrite
// elements of the old one.
func Assign[T any](p *Placement, field *T, value T) {
	if len(p.journal.starts) > 0 {
		before := *field
		p.record(Change{set: func(undo bool) {
			if undo {
				*field = before
			} else {
				*field = value
			}
		}})
	} else {
		p.journal.version++ // without the cost of a closure
	}
	*field = value
}
