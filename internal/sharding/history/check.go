package history

import (
	"fmt"
	"time"

	"github.com/drover-sh/drover/internal/sharding"
)

// An Invariant is the name of one of I1 to I7.
type Invariant string

// The invariants. The package comment describes them.
const (
	I1 Invariant = "I1"
	I2 Invariant = "I2"
	I3 Invariant = "I3"
	I4 Invariant = "I4"
	I5 Invariant = "I5"
	I6 Invariant = "I6"
	I7 Invariant = "I7"
)

// A Violation is a violation of an invariant.
type Violation struct {
	Invariant Invariant
	// Index is the index of the record that shows it; the length of the history if it shows at the end.
	Index int
	// Message has the expected and the actual state.
	Message string
}

// String returns the violation as one line.
func (v Violation) String() string {
	return fmt.Sprintf("%s at record %d: %s", v.Invariant, v.Index, v.Message)
}

// Options are the parameters of Check.
type Options struct {
	// Compare compares versions of one resource.
	Compare sharding.CompareFunc
	// Roots are the resources whose objects are reconciled.
	Roots []sharding.Resource
	// Bound is the longest delay that I4 allows from when an object needs a reconcile, or from the last change of the
	// members if that is later, to the start of the reconcile. Zero disables I4.
	Bound time.Duration
}

// Check returns all violations in the history, in its order. It reads each record once.
func Check(records []Record, opts Options) []Violation {
	c := &checker{
		opts:     opts,
		roots:    make(map[sharding.Resource]bool),
		owners:   make(map[sharding.VirtualNode]ownership),
		ended:    make(map[string]bool),
		objects:  make(map[object]*state),
		inVN:     make(map[sharding.VirtualNode]map[object]bool),
		running:  make(map[object]reconcile),
		due:      make(map[object]time.Duration),
		sessions: make(map[string]*session),
	}
	for _, r := range opts.Roots {
		c.roots[r] = true
	}
	for i := range records {
		c.index = i
		c.check(&records[i])
	}
	c.index = len(records)
	if len(records) > 0 {
		c.overdue(records[len(records)-1].At)
	}
	return c.found
}

type object struct {
	resource sharding.Resource
	name     string
}

func (o object) String() string { return string(o.resource) + "/" + o.name }

// An ownership is the session that owns a Virtual Node, and since when.
type ownership struct {
	session string
	since   time.Duration
}

// A state is the state of an object in the API server.
type state struct {
	vn        sharding.VirtualNode
	exists    bool
	version   sharding.Version
	digest    string
	inTransit bool
	created   time.Duration
	first     sharding.Version // after it was created
	// seen has the last state that each member session has written, or read as the owner.
	seen map[string]seen
	// The session and the version of an owner's last step in a transfer.
	transferredBy string
	transferredAt sharding.Version
}

type seen struct {
	version sharding.Version
	deleted bool
}

type reconcile struct {
	session string
	start   time.Duration
}

// A session has the state of the caches of a member's session.
type session struct {
	// kept has the settled and the excused Virtual Nodes per resource. The excused ones may be listed once more.
	kept      sharding.Set
	excused   map[sharding.Resource]sharding.Set
	delivered map[object]delivery
	// listedAt is the start of the last list; filledTo is the start of the last list that is in the cache.
	listedAt, filledTo map[place]time.Duration
}

type place struct {
	resource sharding.Resource
	vn       sharding.VirtualNode
}

type delivery struct {
	vn      sharding.VirtualNode
	version sharding.Version
}

type checker struct {
	opts  Options
	roots map[sharding.Resource]bool
	index int
	found []Violation

	owners   map[sharding.VirtualNode]ownership
	ended    map[string]bool
	objects  map[object]*state
	inVN     map[sharding.VirtualNode]map[object]bool
	running  map[object]reconcile
	due      map[object]time.Duration
	changed  time.Duration
	sessions map[string]*session
}

func (c *checker) violated(i Invariant, format string, args ...any) {
	c.found = append(c.found, Violation{Invariant: i, Index: c.index, Message: fmt.Sprintf(format, args...)})
}

func (c *checker) check(r *Record) {
	switch r.Kind {
	case Granted:
		c.granted(r)
	case Released:
		c.released(r)
	case Settled:
		s := c.sessionOf(r.Session)
		s.kept = s.kept.Union(r.VNs)
	case SessionEnded:
		c.sessionEnded(r)
	case Started:
		c.started(r)
	case Finished:
		if o := (object{resource: r.Resource, name: r.Object}); c.running[o].session == r.Session {
			delete(c.running, o)
		}
	case Read:
		c.read(r)
	case Wrote:
		c.wrote(r)
	case Changed:
		c.overdue(r.At)
		c.changed = r.At
	case Listed:
		c.listed(r)
	case Filled:
		s := c.sessionOf(r.Session)
		for vn := range r.VNs.All() {
			s.filledTo[place{resource: r.Resource, vn: vn}] = s.listedAt[place{resource: r.Resource, vn: vn}]
		}
	case Lost:
		s := c.sessionOf(r.Session)
		s.excused[r.Resource] = s.excused[r.Resource].Union(r.VNs)
		c.forget(r.Session, r.Resource, r.VNs)
	case Dropped:
		c.forget(r.Session, r.Resource, r.VNs)
	case Delivered:
		c.delivered(r)
	case Snapshot:
		c.snapshot(r)
	default:
		c.violated("", "unknown kind of record %q", r.Kind)
	}
}

func (c *checker) granted(r *Record) {
	if c.ended[r.Session] {
		return // granted to an ended session, which does not act on it
	}
	for vn := range r.VNs.All() {
		if o, ok := c.owners[vn]; ok && o.session != r.Session {
			c.violated(I1, "shard %d is given to %s while %s has it", vn, r.Session, o.session)
		}
		c.owners[vn] = ownership{session: r.Session, since: r.At}
		for o := range c.inVN[vn] {
			if c.roots[o.resource] && c.objects[o].exists {
				c.due[o] = r.At
			}
		}
	}
	s := c.sessionOf(r.Session)
	s.kept = s.kept.Minus(r.VNs)
	for o, d := range s.delivered {
		if r.VNs.Has(d.vn) {
			delete(s.delivered, o)
		}
	}
}

func (c *checker) released(r *Record) {
	for vn := range r.VNs.All() {
		if c.owners[vn].session == r.Session {
			delete(c.owners, vn)
		}
	}
	s := c.sessionOf(r.Session)
	s.kept = s.kept.Minus(r.VNs)
	for o, run := range c.running {
		if run.session == r.Session && r.VNs.Has(c.vnOf(o)) {
			c.violated(I1, "%s has released shard %d while it reconciles %s", r.Session, c.vnOf(o), o)
		}
	}
}

func (c *checker) vnOf(o object) sharding.VirtualNode {
	if s := c.objects[o]; s != nil {
		return s.vn
	}
	return -1
}

func (c *checker) sessionEnded(r *Record) {
	c.ended[r.Session] = true
	for vn, o := range c.owners {
		if o.session == r.Session {
			delete(c.owners, vn)
		}
	}
	for o, run := range c.running {
		if run.session == r.Session {
			delete(c.running, o)
		}
	}
	delete(c.sessions, r.Session)
}

func (c *checker) started(r *Record) {
	o := object{resource: r.Resource, name: r.Object}
	if run, ok := c.running[o]; ok && run.session != r.Session {
		c.violated(I1, "%s starts to reconcile %s, which %s has been reconciling since %v", r.Session, o, run.session,
			run.start)
	}
	c.mustOwn(r, "starts to reconcile "+o.String())
	c.running[o] = reconcile{session: r.Session, start: r.At}
	if due, ok := c.due[o]; ok {
		c.overdueOne(o, due, r.At)
		delete(c.due, o)
	}
}

func (c *checker) mustOwn(r *Record, what string) {
	switch owner := c.owners[r.VN].session; {
	case c.ended[r.Session]:
		c.violated(I1, "%s %s after its session has ended", r.Session, what)
	case owner != r.Session && owner == "":
		c.violated(I1, "%s %s in shard %d, which nobody owns", r.Session, what, r.VN)
	case owner != r.Session:
		c.violated(I1, "%s %s in shard %d, which %s owns", r.Session, what, r.VN, owner)
	}
}

func (c *checker) read(r *Record) {
	o := object{resource: r.Resource, name: r.Object}
	s := c.objects[o]
	if s == nil || c.ended[r.Session] {
		return // reads of an ended session do not matter; I1 checks its reconciles and writes
	}
	for other, w := range s.seen {
		if other == r.Session {
			continue
		}
		switch {
		case r.Version == "" && !w.deleted && s.exists && !c.less(w.version, s.first):
			c.violated(I2, "%s does not find %s, which %s has seen at version %s", r.Session, o, other, w.version)
		case r.Version != "" && c.less(r.Version, w.version):
			c.violated(I2, "%s sees %s at version %s, after %s has seen version %s",
				r.Session, o, r.Version, other, w.version)
		}
	}
	// A read from the API server may run at the same time as the step, so only caches have to show it.
	if !r.FromServer && r.Version != "" && s.transferredBy != "" && s.transferredBy != r.Session && c.less(r.Version, s.transferredAt) {
		c.violated(I2, "%s sees %s at version %s, after %s has transferred it at version %s",
			r.Session, o, r.Version, s.transferredBy, s.transferredAt)
	}
	last := s.seen[r.Session].version
	if r.Version != "" && c.owners[s.vn].session == r.Session && (last == "" || c.less(last, r.Version)) {
		s.seen[r.Session] = seen{version: r.Version, deleted: false}
	}
	if r.Version != "" || !s.exists {
		return
	}
	start := c.startOf(r)
	owner := c.owners[s.vn]
	switch {
	case r.FromServer && s.created < start:
		c.violated(I3, "%s is told by the server that %s does not exist", r.Session, o)
	case !r.FromServer && owner.session == r.Session && s.created <= c.knownSince(r, s.vn, owner.since):
		c.violated(I3, "%s does not find %s, which was there before it listed shard %d", r.Session, o, s.vn)
	case !r.FromServer && owner.session != r.Session && s.created < start:
		c.violated(I3, "%s does not find %s in a cache of shard %d, which it does not own", r.Session, o, s.vn)
	}
}

// knownSince returns the time up to which a cache must have all objects: the start of its last list. Later objects
// arrive by the watch, which may lag as in any controller. The cache of a member that has not listed must have all
// objects.
func (c *checker) knownSince(r *Record, vn sharding.VirtualNode, granted time.Duration) time.Duration {
	if at, ok := c.sessionOf(r.Session).filledTo[place{resource: r.Resource, vn: vn}]; ok {
		return at
	}
	return granted
}

// startOf returns the start of the reconcile that the read belongs to.
func (c *checker) startOf(r *Record) time.Duration {
	for _, root := range c.opts.Roots {
		if run, ok := c.running[object{resource: root, name: r.Root}]; ok && run.session == r.Session {
			return run.start
		}
	}
	return r.At
}

func (c *checker) less(a, b sharding.Version) bool {
	n, err := c.opts.Compare(a, b)
	if err != nil {
		c.violated("", "versions %q and %q do not compare: %v", a, b, err)
	}
	return n < 0
}

func (c *checker) sessionOf(name string) *session {
	s := c.sessions[name]
	if s == nil {
		s = &session{
			excused:   make(map[sharding.Resource]sharding.Set),
			delivered: make(map[object]delivery),
			listedAt:  make(map[place]time.Duration),
			filledTo:  make(map[place]time.Duration),
		}
		c.sessions[name] = s
	}
	return s
}
