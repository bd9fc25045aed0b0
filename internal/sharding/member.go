package sharding

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
)

// Reasons why a member may not work on an object now.
var (
	// ErrNotOwned means that another member owns the Virtual Node, or will own it. Its keys can be dropped from the
	// queue, as the owner enqueues them.
	ErrNotOwned = errors.New("the shard is not owned by this member")
	// ErrBlocked means that the member owns the Virtual Node, but its caches are not complete yet.
	ErrBlocked = errors.New("caches of the shard are not complete yet")
	// ErrFenced means that the member does not hold its Lease. Keep the key in the queue: the session may be new, and
	// its first renewal pending.
	ErrFenced = errors.New("member does not hold its lease")
)

// A Member is a state machine for one member: it decides what the member lists, watches, reconciles and writes. The
// caller reports each event by a method, and then does what Ready returns. A Member has no I/O, no clock and no
// goroutine, and is not safe for concurrent use.
type Member struct {
	id        string
	address   string
	resources []Resource // ascending
	compare   CompareFunc
	fence     *Fence

	// inFlight has the time of the timeout of each pending write. It cannot succeed later.
	inFlight []Instant
	lastID   int // of lists and watches
	leaving  bool

	// The fields below belong to one session.
	session   string
	attempted bool      // to acquire the Lease
	removed   bool      // the slice was deleted
	slice     Slice     // as last observed; zero before the first
	releases  []Release // responses to slice.Draining
	grants    []*grant  // of everything that it holds
	waiting   []*grant  // those with resources that are missing in a cache
	caches    map[Resource]*cache
	work      map[VirtualNode]*work
	deletions map[object]*deletion
	served    Set
	ready     bool // has served everything that it owned, at least once
}

// A grant is a grant of some Virtual Nodes to the member.
type grant struct {
	epoch   Epoch
	at      Instant
	vns     Set
	known   Versions         // reported by the previous owner; all other resources have to be listed after the grant
	missing map[Resource]Set // not in the caches yet
}

// NewMember returns a member that owns nothing. address is where other members reach it; it may be empty.
func NewMember(id, address string, resources []Resource, compare CompareFunc, policy LeasePolicy) *Member {
	m := &Member{id: id, address: address, resources: slices.Sorted(slices.Values(resources)), compare: compare, fence: NewFence(policy)}
	m.StartSession("")
	return m
}

// StartSession starts a session with a new, unique name: when the process starts, after Expired, and after an attempt
// to acquire the Lease that failed or had no response. The member owns nothing until the coordinator grants Virtual
// Nodes to this session. The caller clears the caches, and ends all lists and watches.
func (m *Member) StartSession(session string) {
	m.session = session
	m.attempted = false
	m.removed = false
	m.ready = false
	m.slice = Slice{}
	m.releases = nil
	m.grants = nil
	m.waiting = nil
	m.served = nil
	m.caches = make(map[Resource]*cache)
	for _, r := range m.resources {
		m.caches[r] = &cache{}
	}
	m.work = make(map[VirtualNode]*work)
	m.deletions = make(map[object]*deletion)
	m.fence.Drop()
}

// ID returns the member's name.
func (m *Member) ID() string { return m.id }

// Session returns the name of the present session.
func (m *Member) Session() string { return m.session }

// Acquire reports whether to try to acquire the Lease now. There is only one try per session: it may have succeeded
// without a response and been revoked since, and then the session has ended for the coordinator. Acquire waits until
// no pending write of an earlier session can succeed.
func (m *Member) Acquire(now Instant) bool {
	if m.attempted || !m.Quiet(now) {
		return false
	}
	m.attempted = true
	return true
}

// Renewed reports that a session has acquired or renewed the Lease, by a request sent at sentAt.
func (m *Member) Renewed(session string, sentAt, now Instant) {
	if session == m.session {
		m.fence.Renewed(sentAt, now)
	}
}

// Holds reports whether the member holds its Lease. It returns false after the slice was deleted, as others may own
// the Virtual Nodes.
func (m *Member) Holds(now Instant) bool { return !m.removed && m.fence.Holds(now) }

// Deadline returns when the member stops holding its Lease unless it is renewed.
func (m *Member) Deadline() Instant { return m.fence.Deadline() }

// Expired reports whether the session has to end: the member has lost its Lease, or its slice was deleted.
func (m *Member) Expired(now Instant) bool { return m.removed || (m.fence.held && !m.fence.Holds(now)) }

// Removed reports that the member's slice was deleted.
func (m *Member) Removed() { m.removed = m.slice.Session != "" }

// Leave asks the coordinator to move all Virtual Nodes to others, in this session and in later ones. The member
// continues to work until that is done.
func (m *Member) Leave() { m.leaving = true }

// IsLeaving reports whether Leave has been called.
func (m *Member) IsLeaving() bool { return m.leaving }

// Relieved reports whether a leaving member may stop: it has nothing left, and neither has its slice; or it cannot
// hand off anything, because it has no slice or no Lease.
func (m *Member) Relieved(now Instant) bool {
	if m.slice.Session == "" || !m.Holds(now) {
		return true
	}
	_, changed := m.Status(now)
	return m.leaving && !changed && m.Held().Empty()
}

// Check returns why the member is not ready to serve, nil if it is.
func (m *Member) Check(now Instant) error {
	switch {
	case m.leaving:
		return errors.New("member is leaving its group")
	case !m.Holds(now):
		return ErrFenced
	case !m.ready:
		return errors.New("member has not completed its first slice")
	}
	return nil
}

// Observe reports the member's slice. It ignores older slices and those of another session. An error is about the
// part of a grant that cannot be parsed. That part is listed instead, and the rest of the slice is used.
func (m *Member) Observe(s Slice, now Instant) error {
	before := m.slice.Epoch
	c, err := m.compare(Version(s.Version), Version(m.slice.Version))
	if s.Member != m.id || s.Session != m.session || c < 0 || (err != nil && s.Epoch < before) {
		return nil
	}
	if s.Epoch <= before && s.sameVirtualNodes(&m.slice) {
		m.slice.Status = s.Status
		m.slice.Version = s.Version
		return nil
	}
	s.Epoch = max(s.Epoch, before+1) // edited by hand: running lists are too old for the changes
	m.slice = s
	var kept []Release
	for _, r := range m.releases {
		for _, o := range s.Draining {
			if part := r.VNs.Intersect(o.VNs); o.Epoch == r.Epoch && !part.Empty() {
				kept = append(kept, Release{Epoch: r.Epoch, VNs: part, Known: r.Known})
			}
		}
	}
	for _, r := range m.releases {
		// Another member may have owned these Virtual Nodes, in a slice that this member has not observed.
		for _, c := range m.caches {
			c.parts = minus(c.parts, r.VNs.Intersect(orders(s.Incoming)))
		}
	}
	m.releases = kept
	m.keep(s.Owned.Union(orders(s.Draining)))
	cached := s.Owned.Union(orders(s.Draining)).Union(orders(s.Incoming))
	for vn, w := range m.work {
		if w.reconciles == 0 && !cached.Has(vn) {
			delete(m.work, vn)
		}
	}
	explained := m.granted()
	var errs []error
	for _, g := range s.Grants {
		if g.Epoch > before {
			// A slice that was edited by hand may grant Virtual Nodes that it does not own, and have a future epoch.
			g.VNs = g.VNs.Intersect(s.Owned)
			g.Epoch = min(g.Epoch, s.Epoch)
			errs = append(errs, m.grant(g, now))
			explained = explained.Union(g.VNs)
		}
	}
	if rest := s.Owned.Minus(explained); !rest.Empty() {
		// The slice was edited by hand, or the member missed a grant: the cached objects may be too old.
		errs = append(errs, m.grant(Grant{Epoch: s.Epoch, VNs: rest}, now))
	}
	slices.SortStableFunc(m.grants, func(a, b *grant) int { return cmp.Compare(a.epoch, b.epoch) })
	return errors.Join(errs...)
}

// keep removes all Virtual Nodes except vns from the grants.
func (m *Member) keep(vns Set) {
	for _, g := range m.grants {
		g.vns = g.vns.Intersect(vns)
	}
	m.grants = slices.DeleteFunc(m.grants, func(g *grant) bool { return g.vns.Empty() })
	m.removeMissing(func(_ *grant, _ Resource, missing Set) Set { return missing.Minus(vns) })
}

// removeMissing removes the Virtual Nodes that f returns from the missing ones.
func (m *Member) removeMissing(f func(g *grant, r Resource, missing Set) Set) {
	m.waiting = slices.DeleteFunc(m.waiting, func(g *grant) bool {
		for r, missing := range g.missing {
			g.missing[r] = missing.Minus(f(g, r, missing))
			if g.missing[r].Empty() {
				delete(g.missing, r)
			}
		}
		return len(g.missing) == 0
	})
}

// granted returns the Virtual Nodes of all grants.
func (m *Member) granted() Set {
	var vns Set
	for _, g := range m.grants {
		vns = vns.Union(g.vns)
	}
	return vns
}

// grant makes the member the owner of some Virtual Nodes. An error names the versions that cannot be compared.
func (m *Member) grant(from Grant, now Instant) error {
	m.keep(m.granted().Minus(from.VNs))
	g := &grant{epoch: from.Epoch, at: now, vns: from.VNs, known: make(Versions), missing: make(map[Resource]Set)}
	m.grants = append(m.grants, g)
	m.waiting = append(m.waiting, g)
	var errs []error
	if from.Known != nil {
		for _, r := range slices.Sorted(maps.Keys(*from.Known)) {
			version := (*from.Known)[r]
			if _, err := m.compare(version, version); err != nil {
				errs = append(errs, fmt.Errorf("member %s: grant of epoch %d: version %q of %s: %w", m.id, g.epoch, version, r, err))
				continue
			}
			// The member does not report its own writes of other resources, so the next owner has to list them.
			if m.caches[r] != nil {
				g.known[r] = version
			}
		}
	}
	for _, r := range m.resources {
		g.missing[r] = g.vns
	}
	m.removeMissing(m.reached)
	return errors.Join(errs...)
}

// Held returns the Virtual Nodes that the member may be working on.
func (m *Member) Held() Set {
	vns := m.slice.Owned.Union(orders(m.slice.Draining))
	for _, r := range m.releases {
		vns = vns.Minus(r.VNs)
	}
	return vns
}

// Owned returns the Virtual Nodes that the member owns, with and without complete caches.
func (m *Member) Owned() Set { return m.slice.Owned }

// Served returns the Virtual Nodes that the member owns and whose caches are complete, as of the last Ready.
func (m *Member) Served() Set { return m.served }

// Shares returns the served Virtual Nodes by the epoch of their grant, ascending. A Virtual Node that moves to
// another member and back has a later epoch.
func (m *Member) Shares() []Order {
	var shares []Order
	for _, g := range m.grants {
		vns := g.vns.Intersect(m.served)
		if i := len(shares) - 1; i >= 0 && shares[i].Epoch == g.epoch {
			shares[i].VNs = shares[i].VNs.Union(vns)
		} else if !vns.Empty() {
			shares = append(shares, Order{Epoch: g.epoch, VNs: vns})
		}
	}
	return shares
}

// Since returns the epoch of the grant of a Virtual Node that the member owns.
func (m *Member) Since(vn VirtualNode) Epoch {
	for _, g := range m.grants {
		if g.vns.Has(vn) {
			return g.epoch
		}
	}
	return 0
}

// Slice returns the member's slice as last observed in this session; its Session is "" before that.
func (m *Member) Slice() Slice { return m.slice }

// Moving reports whether Virtual Nodes are moving to or from this member, or caches are incomplete.
func (m *Member) Moving() bool { return len(m.waiting) > 0 || m.slice.Moving() > 0 }

// SetUnfiltered records whether the API server sends objects of a resource that were not selected. changed is set if
// that was different before.
func (m *Member) SetUnfiltered(r Resource, unfiltered bool) (changed bool) {
	c := m.caches[r]
	changed = c.unfiltered != unfiltered
	c.unfiltered = unfiltered
	return changed
}

// Status releases all draining Virtual Nodes that it can, and returns the new status of the slice. changed is set if
// there is a slice of this session with another status.
func (m *Member) Status(now Instant) (s SliceStatus, changed bool) {
	m.release(now)
	s = SliceStatus{Session: m.session, Epoch: m.slice.Epoch, Settled: m.slice.Epoch, Leaving: m.leaving, Address: m.address, Released: m.releases}
	for _, g := range m.waiting {
		s.Settled = min(s.Settled, g.epoch-1)
	}
	for _, o := range m.slice.Incoming {
		if !slices.ContainsFunc(m.resources, func(r Resource) bool { return !m.caches[r].watched().Contains(o.VNs) }) {
			s.Warm = append(s.Warm, o)
		}
	}
	for _, r := range m.resources {
		if m.caches[r].unfiltered {
			s.Unfiltered = append(s.Unfiltered, r)
		}
	}
	return s, m.slice.Session != "" && !s.equal(m.slice.Status)
}
