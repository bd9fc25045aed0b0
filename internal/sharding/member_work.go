package sharding

import "slices"

// A Ticket is the permission to work in one Virtual Node, from Begin to End.
type Ticket struct {
	VN      VirtualNode
	session string
}

// work is the state of the member's work in one Virtual Node.
type work struct {
	reconciles int
	seen       Versions // what the member has read or written: the next owner must not read older objects
	// uncertain is set after a write with an unknown version. At until, the write has succeeded or failed.
	uncertain bool
	until     Instant
}

// An object identifies an object of a resource. The caller chooses the name.
type object struct {
	resource Resource
	key      string
}

// A deletion is a deletion by this member that its watch has not reported yet. The next owner needs the version of
// the deletion, which only the watch has.
type deletion struct {
	vn    VirtualNode
	after Version // the member saw this version before, so the deletion has a later one
	sent  int     // pending requests
	until Instant // when to stop waiting for the watch; 0 before the first success
}

// Begin reports whether an object in vn may be reconciled now. The caller returns each Ticket by End.
func (m *Member) Begin(vn VirtualNode, now Instant) (Ticket, error) {
	switch {
	case !m.Holds(now):
		return Ticket{}, ErrFenced
	case !m.slice.Owned.Has(vn):
		return Ticket{}, ErrNotOwned
	}
	for _, g := range m.waiting {
		for _, missing := range g.missing {
			if missing.Has(vn) {
				return Ticket{}, ErrBlocked
			}
		}
	}
	m.at(vn).reconciles++
	return Ticket{VN: vn, session: m.session}, nil
}

// Retain keeps the Virtual Node of a ticket from being released until one more call of End. It is for writes that may
// end after their reconcile.
func (m *Member) Retain(t Ticket) {
	if t.session == m.session {
		m.at(t.VN).reconciles++
	}
}

// End returns a ticket.
func (m *Member) End(t Ticket) {
	if t.session == m.session {
		m.at(t.VN).reconciles--
	}
}

// MayWrite reports whether the holder of the ticket may send a write now. The write must be sent immediately, with a
// timeout of LeasePolicy.RequestTimeout. It may succeed until the returned time, or until Answered is called.
func (m *Member) MayWrite(t Ticket, now Instant) (until Instant, err error) {
	switch {
	case t.session != m.session || !m.Holds(now):
		return 0, ErrFenced
	case !m.Held().Has(t.VN):
		return 0, ErrNotOwned
	}
	m.inFlight = slices.DeleteFunc(m.inFlight, func(until Instant) bool { return until <= now })
	until = now + m.fence.policy.RequestTimeout
	m.inFlight = append(m.inFlight, until)
	return until, nil
}

// Answered reports the response to the write for which MayWrite returned until.
func (m *Member) Answered(until Instant) {
	if i := slices.Index(m.inFlight, until); i >= 0 {
		m.inFlight = slices.Delete(m.inFlight, i, i+1)
	}
}

// Quiet reports whether no pending write of this process can succeed any more.
func (m *Member) Quiet(now Instant) bool {
	return !slices.ContainsFunc(m.inFlight, func(until Instant) bool { return until > now })
}

// Wrote reports the version in the response to a write of an object of r. A version that cannot be compared counts as
// unknown.
func (m *Member) Wrote(t Ticket, r Resource, version Version) {
	if t.session == m.session {
		m.Saw(t.VN, r, version)
	}
}

// Saw reports the version of an object of r in vn that the caller has read from the API server. Event and Listed do so
// for the cache.
func (m *Member) Saw(vn VirtualNode, r Resource, version Version) {
	w := m.at(vn)
	if w.seen == nil {
		w.seen = make(Versions)
	}
	if !m.raise(w.seen, r, version) {
		w.uncertain = true
	}
}

// WroteUnknown reports a write without a response, which may succeed before until. The Virtual Node is not released
// before that, and the next owner lists its objects.
func (m *Member) WroteUnknown(t Ticket, until Instant) {
	if t.session == m.session {
		w := m.at(t.VN)
		w.uncertain = true
		w.until = max(w.until, until)
	}
}

// Deleting reports that a deletion will be sent, DeletionAnswered its result, and Deleted its version. The Virtual
// Node is not released before Deleted is called, or before a timeout.
func (m *Member) Deleting(t Ticket, r Resource, key string) {
	if t.session != m.session {
		return
	}
	d := m.deletions[object{resource: r, key: key}]
	if d == nil {
		d = &deletion{vn: t.VN}
		m.deletions[object{resource: r, key: key}] = d
	}
	d.after = m.at(t.VN).seen[r]
	d.sent++
}

// DeletionAnswered reports whether a deletion has succeeded, as far as known.
func (m *Member) DeletionAnswered(t Ticket, r Resource, key string, succeeded bool, now Instant) {
	d := m.deletions[object{resource: r, key: key}]
	if t.session != m.session || d == nil {
		return // the watch was faster
	}
	d.sent--
	if succeeded {
		d.until = now + m.fence.policy.RequestTimeout
	} else if d.sent == 0 && d.until == 0 {
		delete(m.deletions, object{resource: r, key: key})
	}
}

// Deleted reports the version with which the watch has shown that an object was deleted, or is being deleted.
func (m *Member) Deleted(r Resource, key string, version Version) {
	if d := m.deletions[object{resource: r, key: key}]; d != nil {
		delete(m.deletions, object{resource: r, key: key})
		m.Saw(d.vn, r, version)
		if n, err := m.compare(version, d.after); err == nil && n <= 0 {
			m.at(d.vn).uncertain = true // the event is of an earlier change, or of an earlier object with this key
		}
	}
}

func (m *Member) at(vn VirtualNode) *work {
	w := m.work[vn]
	if w == nil {
		w = &work{}
		m.work[vn] = w
	}
	return w
}

// raise raises the version of r to at least version. It returns false if they cannot be compared.
func (m *Member) raise(versions Versions, r Resource, version Version) bool {
	old := versions[r]
	if old == "" {
		old = version
	}
	n, err := m.compare(version, old)
	if err == nil && n >= 0 {
		versions[r] = version
	}
	return err == nil
}

// A Source is where to read an object from.
type Source int

const (
	// FromServer: the member does not hold the Virtual Node, so an object that is not in its cache may exist.
	FromServer Source = iota
	// FromCache: the cache is complete.
	FromCache
	// AfterWait: the read has to wait until the cache is complete.
	AfterWait
)

// Read returns where to read an object of r in vn from.
func (m *Member) Read(r Resource, vn VirtualNode) Source {
	switch {
	case !m.Held().Has(vn):
		return FromServer
	case m.Missing(r).Has(vn):
		return AfterWait
	default:
		return FromCache
	}
}

// Missing returns the Virtual Nodes for which reads of r wait.
func (m *Member) Missing(r Resource) Set {
	var vns Set
	for _, g := range m.waiting {
		vns = vns.Union(g.missing[r])
	}
	return vns
}

// release releases the draining Virtual Nodes without running reconciles. A slow reconcile delays only its own
// Virtual Node.
func (m *Member) release(now Instant) {
	for key, d := range m.deletions {
		if d.until > 0 && now >= d.until {
			m.at(d.vn).uncertain = true
			delete(m.deletions, key)
		}
	}
	held := m.Held()
	for _, o := range m.slice.Draining {
		free := o.VNs.Intersect(held)
		if free.Empty() {
			continue
		}
		var busy []VirtualNode
		for vn, w := range m.work {
			if w.reconciles > 0 || (w.uncertain && now < w.until) {
				busy = append(busy, vn)
			}
		}
		for _, d := range m.deletions {
			busy = append(busy, d.vn)
		}
		free = free.Minus(SetOf(busy...))
		known := make(Versions)
		explained := m.explain(known, free)
		if !explained.Empty() {
			m.releases = append(m.releases, Release{Epoch: o.Epoch, VNs: explained, Known: &known})
		}
		if rest := free.Minus(explained); !rest.Empty() {
			m.releases = append(m.releases, Release{Epoch: o.Epoch, VNs: rest, Known: nil})
		}
		m.keep(m.granted().Minus(free))
	}
}

// explain raises known to the versions that the next owner of vns must see: those that this member read or wrote, and
// those that it had to see itself. It returns the part of vns for which known is complete. Virtual Nodes are excluded if
// the member never observed their grant, has not completed its own lists, or has a write with an unknown version.
func (m *Member) explain(known Versions, vns Set) Set {
	var explained Set
	for _, g := range m.grants {
		part := g.vns.Intersect(vns)
		for _, r := range m.resources {
			if g.known[r] == "" {
				part = part.Minus(g.missing[r])
			}
		}
		if !part.Empty() && m.raiseAll(known, g.known) {
			explained = explained.Union(part)
		}
	}
	for _, r := range m.resources {
		for _, p := range m.caches[r].listed {
			if p.vns.Intersects(explained) {
				m.raise(known, r, p.version)
			}
		}
	}
	for vn, w := range m.work {
		if explained.Has(vn) && (w.uncertain || !m.raiseAll(known, w.seen)) {
			explained = explained.Minus(SetOf(vn))
		}
	}
	return explained
}

func (m *Member) raiseAll(versions, by Versions) bool {
	for r, v := range by {
		if !m.raise(versions, r, v) {
			return false
		}
	}
	return true
}
