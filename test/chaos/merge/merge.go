// Package merge combines the records of the processes of a sharded controller with the changes in etcd to one history, for package
// internal/sharding/history. Start reading at History.
package merge

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/test/chaos/recording"
)

// A Change is a change of an object in etcd. One of Object, Slice and Lease is set.
type Change struct {
	// Revision is the revision of etcd, which is also the resourceVersion of the object.
	Revision int64
	// Seen is when the change was observed, by the clock of recording.Now.
	Seen time.Duration
	// Name is "namespace/name", or "name".
	Name     string
	Resource sharding.Resource
	Created  bool
	Deleted  bool

	Object *Object
	Slice  *sharding.Slice
	Lease  *Lease
}

// An Object is an object of the WatchGroup's resources, after the change or before its deletion.
type Object struct {
	// VN is computed from the hash key. Labelled: the object has the label.
	VN       sharding.VirtualNode
	Labelled bool
	// InTransit: its transfer has been requested.
	InTransit bool
	// Digest is a hash of the content without metadata.
	Digest string
}

// A Lease is the Lease of a member.
type Lease struct {
	// Holder is the session that holds the Lease, or "".
	Holder string
}

// History merges the files of all processes and the changes. The order of both does not matter.
//
// Revisions give the order of the changes, and recording.Now that of everything else. Each change gets the earliest possible
// time, which is never before its cause.
//
// Changes without a recorded request belong to the Machinery. Exceptions are creations, deletions (by the garbage collector) and
// the first label of an object: they belong to the User, because they do not depend on the members.
func History(files [][]recording.Line, changes []Change) []history.Record {
	m := &merger{
		byVersion: make(map[written]*request),
		unknown:   make(map[place][]*request),
		slices:    make(map[string]sharding.Slice),
		holders:   make(map[string]string),
		objects:   make(map[place]seen),
	}
	var records []history.Record
	for _, lines := range files {
		records = append(records, m.read(lines)...)
	}
	changes = slices.Clone(changes)
	slices.SortStableFunc(changes, func(a, b Change) int { return cmp.Compare(a.Revision, b.Revision) })
	for i := range changes {
		m.apply(&changes[i])
	}
	records = append(m.written, records...)
	slices.SortStableFunc(records, func(a, b history.Record) int { return cmp.Compare(a.At, b.At) })
	return records
}

type place struct {
	resource sharding.Resource
	name     string
}

type written struct {
	place
	version sharding.Version
}

type request struct {
	recording.Request
	answer *recording.Answer
	used   bool
}

// seen is the state of an existing object.
type seen struct {
	labelled bool
	recorded bool // the history contains it
}

type merger struct {
	byVersion map[written]*request
	unknown   map[place][]*request // requests whose response has no version
	slices    map[string]sharding.Slice
	holders   map[string]string
	objects   map[place]seen // existing objects
	now       time.Duration  // the time of the last change
	written   []history.Record
}

// read returns the records of a file, and stores its requests.
func (m *merger) read(lines []recording.Line) []history.Record {
	var records []history.Record
	requests := make(map[uint64]*request)
	var order []*request
	for _, l := range lines {
		switch {
		case l.Record != nil:
			records = append(records, *l.Record)
		case l.Sent != nil:
			r := &request{Request: *l.Sent}
			requests[r.ID] = r
			order = append(order, r)
		case l.Answered != nil && requests[l.Answered.ID] != nil:
			requests[l.Answered.ID].answer = l.Answered
		}
	}
	for _, r := range order {
		at := place{resource: r.Resource, name: r.Object}
		switch {
		case r.answer != nil && r.answer.Code >= 400 && r.answer.Code < 500 && r.answer.Code != 408:
			// rejected, so there is no change
		case r.answer != nil && r.answer.Version != "" && r.answer.Code < 300 && r.Verb != "DELETE":
			m.answered(written{place: at, version: r.answer.Version}, r)
		default:
			m.unknown[at] = append(m.unknown[at], r)
			if r.answer != nil && r.answer.Version != "" {
				// A deletion that waits for finalizers returns the object with its deletionTimestamp.
				m.answered(written{place: at, version: r.answer.Version}, r)
			}
		}
	}
	return records
}

// answered stores the first request whose response had this version. Later requests with the same response changed nothing: they
// would give the change, and all later ones, too late a time.
func (m *merger) answered(l written, r *request) {
	if first := m.byVersion[l]; first == nil || r.At < first.At {
		m.byVersion[l] = r
	}
}

// request returns the request that made a change, or nil. A request that was sent after the change was observed did not make it.
func (m *merger) request(l *Change) *request {
	at := place{resource: l.Resource, name: l.Name}
	if r := m.byVersion[written{place: at, version: versionOf(l.Revision)}]; r != nil && !l.Deleted && r.At <= l.Seen {
		r.used = true
		return r
	}
	var found *request
	for _, r := range m.unknown[at] {
		fits := r.Verb == "PUT" || r.Verb == "PATCH"
		switch {
		case l.Deleted:
			fits = r.Verb == "DELETE"
		case l.Created:
			fits = r.Verb == "POST" || r.Verb == "PATCH"
		}
		if fits && !r.used && r.At <= l.Seen && (found == nil || r.At > found.At) {
			found = r
		}
	}
	if found != nil {
		found.used = true
	}
	return found
}

func (m *merger) apply(l *Change) {
	r := m.request(l)
	if r != nil {
		m.now = max(m.now, r.At)
	}
	switch {
	case l.Slice != nil:
		m.applySlice(l)
	case l.Lease != nil:
		m.applyLease(l)
	case l.Object != nil:
		m.applyObject(l, r)
	}
}

func (m *merger) add(r history.Record) {
	r.At = m.now
	m.written = append(m.written, r)
}

func (m *merger) applySlice(l *Change) {
	before := m.slices[l.Name]
	now := *l.Slice
	if l.Deleted {
		now = sharding.Slice{Member: before.Member, Session: before.Session}
	}
	m.slices[l.Name] = now
	released := before.Held().Minus(now.Held())
	granted := now.Owned.Minus(before.Owned)
	if before.Session != now.Session {
		released = before.Held()
		granted = now.Owned
	}
	if !released.Empty() {
		m.add(history.Record{Kind: history.Released, Member: before.Member, Session: before.Session, VNs: released})
	}
	if !granted.Empty() {
		m.add(history.Record{Kind: history.Granted, Member: now.Member, Session: now.Session, VNs: granted})
	}
}

func (m *merger) applyLease(l *Change) {
	before := m.holders[l.Name]
	now := l.Lease.Holder
	if l.Deleted {
		now = ""
	}
	m.holders[l.Name] = now
	if before != "" && before != now {
		m.add(history.Record{Kind: history.SessionEnded, Session: before})
	}
}

func (m *merger) applyObject(l *Change, r *request) {
	at := place{resource: l.Resource, name: l.Name}
	before, existed := m.objects[at]
	rec := history.Record{
		Kind: history.Wrote, Actor: history.Machinery, VN: l.Object.VN, Resource: l.Resource, Object: l.Name,
		Version: versionOf(l.Revision), Deleted: l.Deleted, Digest: l.Object.Digest, InTransit: l.Object.InTransit,
	}
	switch {
	case r != nil:
		rec.Actor = r.Actor
		rec.Member = r.Member
		rec.Session = r.Session
	case l.Created, l.Deleted, existed && !before.labelled && l.Object.Labelled:
		rec.Actor = history.User
	}
	// Members see objects with a label, and those that they have written.
	recorded := before.recorded || l.Object.Labelled || rec.Actor == history.Reconciler
	if l.Deleted {
		rec.Digest = ""
		delete(m.objects, at)
	} else {
		m.objects[at] = seen{labelled: l.Object.Labelled, recorded: recorded}
	}
	if recorded {
		m.add(rec)
	}
}

func versionOf(revision int64) sharding.Version {
	return sharding.Version(strconv.FormatInt(revision, 10))
}
