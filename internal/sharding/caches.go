package sharding

import (
	"fmt"
	"slices"
	"time"
)

// behindPatience is how long the member waits until its watch reaches the version that the previous owner reported.
// Then it lists instead. That version may be of an object that moved to another member: then this watch never has an
// event with it.
const behindPatience = 50 * time.Millisecond

// A cache is the state of the cache of one resource.
type cache struct {
	filled Set     // what it may have objects of
	parts  []part  // what is watched
	lists  []*list // that are running
	listed []part  // the versions of the last lists
	watch  Watch   // the running watch; zero if there is none
	// reopen is set if a list has completed since the watch was opened: the watch may have missed events for its
	// objects.
	reopen     bool
	unfiltered bool
}

// A part of a cache has all changes up to version.
type part struct {
	vns     Set
	version Version
}

// A list fills the cache for the Virtual Nodes in left. Virtual Nodes of a later list are removed from it, as its
// older response could replace a newer one.
type list struct {
	id    int
	epoch Epoch
	left  Set
}

// A List is a consistent list (resourceVersion "") of a resource for some Virtual Nodes.
type List struct {
	ID       int
	Resource Resource
	VNs      Set
}

// A Watch is a watch of a resource for some Virtual Nodes that starts after a version.
type Watch struct {
	ID       int
	Resource Resource
	VNs      Set
	From     Version
}

// Ready has the next actions of the caller, in this order.
type Ready struct {
	// Forget has the Virtual Nodes to remove from the caches. Event handlers are not called, as no object was
	// deleted.
	Forget map[Resource]Set
	// Lists are lists to start. The caller reports the result of each by Listed or ListFailed. After a failure, Ready
	// returns it again if it is still needed.
	Lists []List
	// Watches are watches to open. Each replaces the running watch of its resource; if it has no Virtual Nodes, the
	// caller only closes the running one.
	Watches []Watch
	// Serve has the Virtual Nodes that are now served: event handlers are called for all their objects.
	Serve Set
	// Waited is the time since the first of them was granted.
	Waited time.Duration
	// Status is set if the caller has to write the slice's status.
	Status bool
	// Again is the latest time for the next call of Ready; 0 if it is only needed after the next input.
	Again Instant
}

// Ready returns the actions that follow from the inputs so far: Forget, Lists, Watches and Serve once, and Status until
// the slice has it.
func (m *Member) Ready(now Instant) Ready {
	out := Ready{Forget: make(map[Resource]Set)}
	m.release(now)
	wanted := m.wanted()
	// Remove objects only after their Virtual Nodes were granted to the next owner, as it does not wait for that.
	kept := wanted.Union(orders(m.slice.Draining))
	for _, r := range m.resources {
		c := m.caches[r]
		if gone := c.filled.Minus(kept); !gone.Empty() {
			c.filled = c.filled.Minus(gone)
			c.parts = minus(c.parts, gone)
			c.listed = minus(c.listed, gone)
			out.Forget[r] = gone
		}
		for _, g := range m.waiting {
			behind := g.missing[r].Intersect(c.watched())
			switch {
			case g.known[r] == "" || behind.Empty():
			case now < g.at+behindPatience:
				out.Again = earlier(out.Again, g.at+behindPatience)
			default:
				c.parts = minus(c.parts, behind)
			}
		}
		if l, ok := m.nextList(r, wanted); ok {
			out.Lists = append(out.Lists, l)
		}
		if w, ok := m.nextWatch(r); ok {
			out.Watches = append(out.Watches, w)
		}
	}
	served := m.slice.Owned
	for _, g := range m.waiting {
		for _, missing := range g.missing {
			served = served.Minus(missing)
		}
	}
	out.Serve = served.Minus(m.served)
	m.served = served
	for _, g := range m.grants {
		if out.Serve.Intersects(g.vns) {
			out.Waited = max(out.Waited, now-g.at)
		}
	}
	m.ready = m.ready || (m.slice.Session != "" && served.Equal(m.slice.Owned))
	if draining := m.Held().Minus(m.slice.Owned); !draining.Empty() {
		for vn, w := range m.work {
			if w.uncertain && w.until > now && draining.Has(vn) {
				out.Again = earlier(out.Again, w.until)
			}
		}
		for _, d := range m.deletions {
			if d.until > 0 && draining.Has(d.vn) {
				out.Again = earlier(out.Again, d.until)
			}
		}
	}
	_, out.Status = m.Status(now)
	return out
}

// earlier returns the earlier of two times; 0 means none.
func earlier(a, b Instant) Instant {
	if a == 0 {
		return b
	}
	return min(a, b)
}

// wanted returns the Virtual Nodes that should be in the caches.
func (m *Member) wanted() Set { return m.Held().Union(orders(m.slice.Incoming)) }

// nextList returns the list that r needs now. A list for a later epoch starts even if one for an earlier epoch is
// running.
func (m *Member) nextList(r Resource, wanted Set) (List, bool) {
	c := m.caches[r]
	need := wanted.Minus(c.watched()).Minus(c.listing(0))
	for _, g := range m.waiting {
		if g.known[r] == "" {
			need = need.Union(g.missing[r].Intersect(wanted).Minus(c.listing(g.epoch)))
		}
	}
	if need.Empty() {
		return List{}, false
	}
	for _, l := range c.lists {
		l.left = l.left.Minus(need)
	}
	c.parts = minus(c.parts, need) // the running watch could be newer than the list
	m.lastID++
	c.lists = append(c.lists, &list{id: m.lastID, epoch: m.slice.Epoch, left: need})
	return List{ID: m.lastID, Resource: r, VNs: need}, true
}

// nextWatch returns the watch that has to replace the running one. While Virtual Nodes move, a watch that selects too
// many is not replaced. Otherwise it would be replaced for each of them.
func (m *Member) nextWatch(r Resource) (Watch, bool) {
	c := m.caches[r]
	vns := m.caches[r].watched()
	busy := m.slice.Moving() > 0 || len(c.lists) > 0
	if !c.reopen && (vns.Equal(c.watch.VNs) || (busy && !vns.Empty())) {
		return Watch{}, false
	}
	m.lastID++
	c.reopen = false
	c.watch = Watch{ID: m.lastID, Resource: r, VNs: vns, From: m.Seen(r)}
	return c.watch, true
}

// Listed reports that a list is complete, with its version. The caller replaces the cached objects of the returned
// Virtual Nodes, and ignores the rest of the response. If the version cannot be compared, Listed returns an error and
// ignores the list.
func (m *Member) Listed(done List, version Version) (Set, error) {
	c := m.caches[done.Resource]
	l := m.ended(done)
	if l == nil {
		return nil, nil
	}
	vns := l.left.Intersect(m.wanted())
	if vns.Empty() {
		return nil, nil
	}
	if _, err := m.compare(version, version); err != nil {
		return nil, fmt.Errorf("member %s: list of %s: version %q: %w", m.id, done.Resource, version, err)
	}
	c.filled = c.filled.Union(vns)
	c.parts = append(c.parts, part{vns: vns, version: version})
	c.reopen = true
	c.listed = append(minus(c.listed, vns), part{vns: vns, version: version})
	m.removeMissing(func(g *grant, r Resource, missing Set) Set {
		if r != done.Resource || l.epoch < g.epoch {
			return nil
		}
		return missing.Intersect(vns)
	})
	m.removeMissing(m.reached)
	return vns, nil
}

// ListFailed reports that a list has failed.
func (m *Member) ListFailed(l List) { m.ended(l) }

// ended removes a running list and returns it; nil if it is of an earlier session.
func (m *Member) ended(done List) *list {
	c := m.caches[done.Resource]
	i := slices.IndexFunc(c.lists, func(l *list) bool { return l.id == done.ID })
	if i < 0 {
		return nil
	}
	l := c.lists[i]
	c.lists = slices.Delete(c.lists, i, i+1)
	return l
}

// Event reports an event of a watch. If news is false, the caller ignores the event: the cache already has the
// change, or vn is not watched any more. For a bookmark, vn is -1. After an error, the caller reports the watch as
// Lost.
func (m *Member) Event(w Watch, vn VirtualNode, version Version) (news bool, err error) {
	c := m.caches[w.Resource]
	if c.watch.ID != w.ID {
		return false, nil
	}
	merged := -1
	for i := range c.parts {
		p := &c.parts[i]
		n, err := m.compare(p.version, version)
		if err != nil {
			return false, fmt.Errorf("member %s: event of %s: version %q: %w", m.id, w.Resource, version, err)
		}
		if n >= 0 {
			continue
		}
		news = news || p.vns.Has(vn)
		p.version = version
		if merged < 0 {
			merged = i
			continue
		}
		c.parts[merged].vns = c.parts[merged].vns.Union(p.vns)
		p.vns = nil
	}
	if len(c.parts) > 1 {
		c.parts = minus(c.parts, nil)
	}
	if news {
		m.Saw(vn, w.Resource, version)
	}
	if len(m.waiting) > 0 {
		m.removeMissing(m.reached)
	}
	return news, nil
}

// Lost reports that a watch cannot continue (410 Gone). Its Virtual Nodes are listed again. Meanwhile, their objects
// are reconciled from the cache, as in any controller.
func (m *Member) Lost(w Watch) {
	if c := m.caches[w.Resource]; c.watch.ID == w.ID {
		c.watch = Watch{}
		c.parts = nil
	}
}

// reached returns the part of missing for which the cache of r has the version that the previous owner reported.
func (m *Member) reached(g *grant, r Resource, missing Set) (found Set) {
	if g.known[r] == "" {
		return nil
	}
	for _, p := range m.caches[r].parts {
		// Both versions have been compared before, so that there is no error.
		if n, _ := m.compare(p.version, g.known[r]); n >= 0 {
			found = found.Union(missing.Intersect(p.vns))
		}
	}
	return found
}

// Seen returns the version up to which the cache of r has all changes, "" if it has none.
func (m *Member) Seen(r Resource) (seen Version) {
	for _, p := range m.caches[r].parts {
		if n, _ := m.compare(p.version, seen); seen == "" || n < 0 {
			seen = p.version
		}
	}
	return seen
}

// watched returns the Virtual Nodes whose cache is complete and watched.
func (c *cache) watched() Set {
	if len(c.parts) == 1 {
		return c.parts[0].vns
	}
	var vns Set
	for _, p := range c.parts {
		vns = vns.Union(p.vns)
	}
	return vns
}

// listing returns the Virtual Nodes of running lists that began at epoch or later.
func (c *cache) listing(epoch Epoch) Set {
	var vns Set
	for _, l := range c.lists {
		if l.epoch >= epoch {
			vns = vns.Union(l.left)
		}
	}
	return vns
}

// minus removes vns from parts, and empty parts.
func minus(parts []part, vns Set) []part {
	kept := parts[:0]
	for _, p := range parts {
		p.vns = p.vns.Minus(vns)
		if !p.vns.Empty() {
			kept = append(kept, p)
		}
	}
	return kept
}
