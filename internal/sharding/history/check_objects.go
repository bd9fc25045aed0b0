package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/sharding"
)

func (c *checker) wrote(r *Record) {
	o := object{resource: r.Resource, name: r.Object}
	s := c.objects[o]
	if s == nil {
		s = &state{vn: r.VN, seen: make(map[string]seen)}
		c.objects[o] = s
	}
	transfers := s.isTransfer(r)
	if s.exists && s.vn != r.VN && !transfers {
		c.violated(I5, "the shard of %s was changed from %d to %d", o, s.vn, r.VN)
	}
	switch {
	case transfers:
		c.transferred(r, o, s)
	case r.Actor == User:
		if c.roots[o.resource] && !r.Deleted {
			c.due[o] = r.At
		}
	case r.Actor == Reconciler:
		c.mustOwn(r, "writes "+o.String())
		if s.exists && !r.Deleted && r.Digest != "" && r.Digest == s.digest {
			c.violated(I5, "%s writes %s and changes nothing", r.Session, o)
		}
		s.seen[r.Session] = seen{version: r.Version, deleted: r.Deleted}
	default:
		c.violated(I5, "%s writes %s", r.Actor, o)
	}
	if r.Deleted {
		delete(c.due, o)
	} else if !s.exists {
		s.created = r.At
		s.first = r.Version
	}
	c.place(o, s, r.VN)
	s.exists = !r.Deleted
	s.version = r.Version
	s.digest = r.Digest
	s.inTransit = r.InTransit
}

// isTransfer reports whether a write is a step of a transfer. A member either adds or removes the request, or it changes the
// Virtual Node of an object that has one. The content stays as it is.
func (s *state) isTransfer(r *Record) bool {
	if r.Actor != Reconciler || !s.exists || r.Deleted || r.Digest == "" || r.Digest != s.digest {
		return false
	}
	if r.VN != s.vn {
		return s.inTransit && r.InTransit
	}
	return s.inTransit != r.InTransit
}

// transferred checks a step of a transfer. Any member may request one. The other steps are the owner's.
func (c *checker) transferred(r *Record, o object, s *state) {
	if !s.inTransit {
		if c.ended[r.Session] {
			c.violated(I1, "%s requests a transfer of %s after its session has ended", r.Session, o)
		}
		return
	}
	before := *r
	before.VN = s.vn
	c.mustOwn(&before, "transfers "+o.String())
	s.transferredBy = r.Session
	s.transferredAt = r.Version
	if r.VN == s.vn {
		return
	}
	if run, ok := c.running[o]; ok && run.session == r.Session {
		c.violated(I1, "%s transfers %s while it reconciles it", r.Session, o)
	}
	if c.roots[o.resource] {
		c.due[o] = r.At
	}
}

func (c *checker) place(o object, s *state, vn sharding.VirtualNode) {
	delete(c.inVN[s.vn], o)
	if c.inVN[vn] == nil {
		c.inVN[vn] = make(map[object]bool)
	}
	c.inVN[vn][o] = true
	s.vn = vn
}

// overdue reports each object that has needed a reconcile for longer than the bound at time now, once.
func (c *checker) overdue(now time.Duration) {
	late := make([]object, 0)
	for o, due := range c.due {
		if c.late(due, now) {
			late = append(late, o)
		}
	}
	slices.SortFunc(late, func(a, b object) int {
		return cmp.Or(cmp.Compare(a.resource, b.resource), cmp.Compare(a.name, b.name))
	})
	for _, o := range late {
		c.overdueOne(o, c.due[o], now)
		delete(c.due, o)
	}
}

func (c *checker) late(due, now time.Duration) bool {
	return c.opts.Bound > 0 && now-max(due, c.changed) > c.opts.Bound
}

func (c *checker) overdueOne(o object, due, now time.Duration) {
	if c.late(due, now) {
		c.violated(I4, "%s needed a reconcile at %v, the members last changed at %v, and nobody started by %v",
			o, due, c.changed, now)
	}
}

func (c *checker) listed(r *Record) {
	s := c.sessionOf(r.Session)
	if again := s.kept.Minus(s.excused[r.Resource]).Intersect(r.VNs); !again.Empty() && !c.ended[r.Session] {
		c.violated(I6, "%s lists %s again for shards %v, which it has kept", r.Session, r.Resource, again)
	}
	c.forget(r.Session, r.Resource, r.VNs)
	s.excused[r.Resource] = s.excused[r.Resource].Minus(r.VNs)
	for vn := range r.VNs.All() {
		s.listedAt[place{resource: r.Resource, vn: vn}] = r.At
	}
}

// forget excuses the deliveries that follow a list or a new watch.
func (c *checker) forget(name string, res sharding.Resource, vns sharding.Set) {
	for o, d := range c.sessionOf(name).delivered {
		if o.resource == res && vns.Has(d.vn) {
			delete(c.sessionOf(name).delivered, o)
		}
	}
}

func (c *checker) delivered(r *Record) {
	if c.ended[r.Session] {
		return
	}
	o := object{resource: r.Resource, name: r.Object}
	s := c.sessionOf(r.Session)
	if d, ok := s.delivered[o]; ok && !c.less(d.version, r.Version) {
		c.violated(I6, "%s is told of %s at version %s after version %s", r.Session, o, r.Version, d.version)
	}
	s.delivered[o] = delivery{vn: r.VN, version: r.Version}
}

func (c *checker) snapshot(r *Record) {
	want := make(map[string]bool)
	for o, s := range c.objects {
		if o.resource == r.Resource && s.exists && c.owners[s.vn].session == r.Session {
			want[o.name+"@"+string(s.version)] = true
		}
	}
	for _, name := range slices.Sorted(slices.Values(r.Objects)) {
		if !want[name] {
			c.violated(I7, "the cache of %s for %s holds %s, which it should not", r.Session, r.Resource, name)
		}
		delete(want, name)
	}
	missing := make([]string, 0, len(want))
	for name := range want {
		missing = append(missing, name)
	}
	slices.Sort(missing)
	for _, name := range missing {
		c.violated(I7, "the cache of %s for %s lacks %s", r.Session, r.Resource, name)
	}
}
