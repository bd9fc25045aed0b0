package model

import "slices"

// journal has the changes of a placement that may still be undone. It is empty unless a Try is running.
type journal struct {
	changes []Change
	// starts has, for each running Try, the index of its first change.
	starts []int
	// limits has Placement.Left at the start of each running Try. Subtracting and adding an amount would leave a rounding error.
	limits []float64
	// version counts the changes that were not undone, also outside of a Try.
	version int
}

// Change is one entry of the journal. One of pods, bought and revert is set.
type Change struct {
	// HostLoad are pods that were placed on a host, or removed if their number is negative.
	HostLoad
	// first: the host had no pods before.
	first bool
	// Bought is 1 if the host was taken from the stock, and -1 if it was returned.
	Bought int32
	// revert undoes any other change.
	revert func()
}

// Try undoes the changes of attempt if it returns false, and returns its result. Calls may be nested. The budget stays spent, and a host
// that was emptied lists its loads in the reverse order afterwards.
func (p *Placement) Try(attempt func() bool) bool {
	j := &p.journal
	start := len(j.changes)
	limits := len(j.limits)
	hosts := p.Hosts
	j.starts = append(j.starts, start)
	j.limits = append(j.limits, p.Left...)
	ok := attempt()
	if !ok {
		p.undo(j.changes[start:])
		j.version -= len(j.changes) - start
		copy(p.Left, j.limits[limits:])
		p.Hosts = hosts
	}
	j.starts = j.starts[:len(j.starts)-1]
	j.limits = j.limits[:limits]
	if !ok || len(j.starts) == 0 {
		j.changes = j.changes[:start]
	}
	return ok
}

// Suppose calls look, and then undoes its changes.
func (p *Placement) Suppose(look func()) {
	p.Try(func() bool {
		look()
		return false
	})
}

func (p *Placement) undo(changes []Change) {
	for _, c := range slices.Backward(changes) {
		switch {
		case c.Pods != 0:
			p.count(c.Host, c.Demand, -c.Pods)
		case c.Bought != 0:
			p.charge(c.Host.Pool, -c.Bought)
		default:
			c.revert()
		}
	}
}

// Changes calls a function, and reports whether it has left any change.
func (p *Placement) Changes(call func()) bool {
	before := p.journal.version
	call()
	return p.journal.version != before
}

// Tried returns the changes of the innermost running Try. Those that place no pods have an empty load.
func (p *Placement) Tried() []Change {
	j := &p.journal
	return j.changes[j.starts[len(j.starts)-1]:]
}

func (p *Placement) record(c Change) {
	p.journal.version++
	if len(p.journal.starts) > 0 {
		p.journal.changes = append(p.journal.changes, c)
	}
}

// Assign sets a field of the placement or of one of its hosts, so that Try can undo it. A new slice or map must not overwrite
// elements of the old one.
func Assign[T any](p *Placement, field *T, value T) {
	if len(p.journal.starts) > 0 {
		before := *field
		p.record(Change{revert: func() { *field = before }})
	} else {
		p.journal.version++ // without the cost of a closure
	}
	*field = value
}
