package plan

import (
	"math"
	"slices"
)

// The methods in this file say what the setbacks of a demand allow. They change nothing.

// expectedOn returns how many more pods of d the scheduler can be expected to place on the host, if they fit.
func (p *placement) expectedOn(h *host, d *demand) int32 {
	t := p.of(d)
	if taken, _ := p.portTaken(h.shape, d); taken || slices.Contains(h.full, d) || t.refused && h.settled() {
		return 0
	}
	if b := t.pools[h.at()]; b != nil && (b.Pods > 0 || b.Closed || h.settled()) {
		return max(b.Pods-h.podsOf(d), 0)
	}
	return math.MaxInt32
}

// expectedOf returns how many pods of d a new node of the pool may get at most, and how many such nodes may be added at once.
func (p *placement) expectedOf(pl *pool, d *demand) (pods, nodes int32) {
	pods = p.of(d).limit(pl, math.MaxInt32)
	switch probe, running := p.probing(d, pl); {
	case running:
		return 0, 0
	case probe:
		return pods, 1
	}
	return pods, math.MaxInt32
}

// portTaken reports whether a DaemonSet uses a host port that pods of d need. An Expected DaemonSet may never run, so it
// counts as taken only after a node has not helped. Before that it is suspected, unless pods of d run.
func (p *placement) portTaken(sh *shape, d *demand) (taken, suspected bool) {
	certain, expected := sh.portUsers(d)
	return certain || expected && p.of(d).need != nil && p.of(d).need.HostPort, expected && d.Pending == d.Count
}

// probing reports whether a node for d would be launched only to test if it helps, and whether such a test is running. Gangs
// are not tested like this, as one node is not enough for them.
func (p *placement) probing(d *demand, pl *pool) (probe, running bool) {
	_, suspected := p.portTaken(pl.shape, d)
	b, single := p.of(d).pools[pl.poolName], p.of(d).need != nil || suspected
	if d.unit.gang() || !single && (b == nil || b.Pods > 0) {
		return false, false
	}
	return true, slices.ContainsFunc(p.hosts, func(h *host) bool { return !h.settled() && h.podsOf(d) > 0 && (single || h.at() == pl.poolName) })
}

// launchBlocked returns why no node is launched for d; empty if nodes may be launched.
func (p *placement) launchBlocked(d *demand) string {
	if p.noNewHeadroom && d.Headroom > 0 {
		return "a limit is reached, and pods come first"
	}
	return p.of(d).whyClosed(d)
}
