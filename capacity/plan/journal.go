package plan

import "slices"

// journal has the changes of a placement that may still be undone. It is empty unless a try is running.
type journal struct {
	changes []change
	// starts has, for each running try, the index of its first change.
	starts []int
	// limits has placement.left at the start of each running try. Subtracting and adding an amount would leave a rounding error.
	limits []float64
	// version counts the changes that were not undone, also outside of a try.
	version int
}

// change is one entry of the journal. One of pods, bought and revert is set.
type change struct {
	// hostLoad are pods that were placed on a host, or removed if their number is negative.
	hostLoad
	// first: the host had no pods before.
	first bool
	// bought is 1 if the host was taken from the stock, and -1 if it was returned.
	bought int32
	// revert undoes any other change.
	revert func()
}

// try undoes the changes of attempt if it returns false, and returns its result. Calls may be nested. The budget stays spent.
func (p *placement) try(attempt func() bool) bool {
	j := &p.journal
	start, limits, hosts := len(j.changes), len(j.limits), p.hosts
	j.starts = append(j.starts, start)
	j.limits = append(j.limits, p.left...)
	ok := attempt()
	if !ok {
		p.undo(j.changes[start:])
		j.version -= len(j.changes) - start
		copy(p.left, j.limits[limits:])
		p.hosts = hosts
	}
	j.starts = j.starts[:len(j.starts)-1]
	j.limits = j.limits[:limits]
	if !ok || len(j.starts) == 0 {
		j.changes = j.changes[:start]
	}
	return ok
}

// suppose calls look, and then undoes its changes.
func (p *placement) suppose(look func()) {
	p.try(func() bool {
		look()
		return false
	})
}

func (p *placement) undo(changes []change) {
	for _, c := range slices.Backward(changes) {
		switch {
		case c.pods != 0:
			p.count(c.host, c.demand, -c.pods)
		case c.bought != 0:
			p.charge(c.host.pool, -c.bought)
		default:
			c.revert()
		}
	}
}

// changes calls a function, and reports whether it has left any change.
func (p *placement) changes(call func()) bool {
	before := p.journal.version
	call()
	return p.journal.version != before
}

// tried returns the changes of the innermost running try. Those that place no pods have an empty load.
func (p *placement) tried() []change {
	j := &p.journal
	return j.changes[j.starts[len(j.starts)-1]:]
}

func (p *placement) record(c change) {
	p.journal.version++
	if len(p.journal.starts) > 0 {
		p.journal.changes = append(p.journal.changes, c)
	}
}

// assign sets a field of the placement or of one of its hosts, so that try can undo it. A new slice or map must not overwrite
// elements of the old one.
func assign[T any](p *placement, field *T, value T) {
	if len(p.journal.starts) > 0 {
		before := *field
		p.record(change{revert: func() { *field = before }})
	} else {
		p.journal.version++ // without the cost of a closure
	}
	*field = value
}
