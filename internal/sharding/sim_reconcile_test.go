package sharding_test

import (
	"errors"
	"time"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
)

// work is one worker: it takes a key from the queue and reconciles it.
func (p *process) work() {
	name, ok := p.next()
	if !ok {
		p.after(time.Duration(1+p.w.rng.IntN(10))*time.Millisecond, p.work)
		return
	}
	vn := sharding.VirtualNodeOf(name, p.w.v)
	ticket, err := p.m.Begin(vn, p.w.now)
	switch {
	case err == nil:
		delete(p.queue, name)
		p.busy[name] = true
		r := &reconcile{process: p, ticket: ticket, session: p.m.Session(), name: name}
		r.record(history.Record{Kind: history.Started, Resource: parents, Object: name})
		p.after(p.think(), r.readParent)
	case errors.Is(err, sharding.ErrBlocked), errors.Is(err, sharding.ErrFenced):
		p.after(5*time.Millisecond, p.work)
	default: // not owned: if it is gained later it is enqueued then
		delete(p.queue, name)
		p.after(time.Millisecond, p.work)
	}
}

func (p *process) next() (string, bool) {
	var free []string
	for _, name := range sortedNames(p.queue) {
		if !p.busy[name] {
			free = append(free, name)
		}
	}
	if len(free) == 0 {
		return "", false
	}
	return free[p.w.rng.IntN(len(free))], true
}

// think is the duration of a step of a reconcile; sometimes very long.
func (p *process) think() time.Duration {
	if p.w.chance(0.01) {
		return time.Duration(p.w.rng.IntN(400)) * time.Millisecond
	}
	return time.Duration(p.w.rng.IntN(4)) * time.Millisecond
}

// A reconcile updates the child from the parent, and then the parent's status.
type reconcile struct {
	*process
	ticket  sharding.Ticket
	session string
	name    string
	parent  item
	found   bool
}

func (r *reconcile) record(rec history.Record) {
	rec.Member = r.id
	rec.Session = r.session
	rec.VN = r.ticket.VN
	rec.Root = r.name
	r.w.record(rec)
}

// read reads from the cache or from the server, as Member.Read returns.
func (r *reconcile) read(res sharding.Resource, answer func(it item, found bool)) {
	if r.session != r.m.Session() {
		r.end(false)
		return
	}
	source := r.m.Read(res, r.ticket.VN)
	tell := func(it item, found, fromServer bool) {
		rec := history.Record{Kind: history.Read, Resource: res, Object: r.name, FromServer: fromServer}
		if found {
			rec.Version = versionOf(it.version)
		}
		r.record(rec)
		answer(it, found)
	}
	switch source {
	case sharding.FromCache:
		it, found := r.caches[res][r.name]
		tell(it, found, false)
	case sharding.AfterWait:
		r.after(2*time.Millisecond, func() { r.read(res, answer) })
	default:
		r.request(func() func() {
			it, found := r.w.tables[res].items[r.name]
			rec := history.Record{Kind: history.Read, Resource: res, Object: r.name, FromServer: true}
			if found {
				rec.Version = versionOf(it.version)
			}
			r.record(rec)
			return func() { answer(it, found) }
		}, func() { r.end(true) })
	}
}

func (r *reconcile) readParent() {
	r.read(parents, func(it item, found bool) {
		r.parent = it
		r.found = found
		r.after(r.think(), r.readChild)
	})
}

func (r *reconcile) readChild() {
	r.read(children, func(child item, found bool) {
		next := item{name: r.name, vn: r.ticket.VN, generation: r.parent.generation}
		switch {
		case !r.found && !found:
			r.end(false)
		case !r.found:
			child.deleted = true
			r.send(children, child, child.version, func() { r.end(false) })
		case !found:
			r.send(children, next, 0, r.writeStatus)
		case child.generation != r.parent.generation:
			r.send(children, next, child.version, func() {
				if r.w.chance(0.5) {
					r.end(false) // a reconcile that writes nothing to the parent; the child's event causes the next one
					return
				}
				r.writeStatus()
			})
		default:
			r.writeStatus()
		}
	})
}

func (r *reconcile) writeStatus() {
	if r.parent.status == r.parent.generation {
		r.end(false)
		return
	}
	next := r.parent
	next.status = next.generation
	r.send(parents, next, r.parent.version, func() { r.end(false) })
}

// send writes if the Member allows it. A conflict ends the reconcile. The key is queued again by the event of the
// other write, or by a retry.
func (r *reconcile) send(res sharding.Resource, next item, base int64, then func()) {
	until, err := r.m.MayWrite(r.ticket, r.w.now)
	if err != nil {
		r.end(false)
		return
	}
	r.request(func() func() {
		version := r.w.write(res, next, base, history.Record{Actor: history.Reconciler, Member: r.id, Session: r.session})
		return func() {
			r.m.Answered(until)
			if version == 0 {
				r.end(true)
				return
			}
			r.m.Wrote(r.ticket, res, versionOf(version))
			r.after(r.think(), then)
		}
	}, func() {
		if r.w.mutation != blindRelease {
			r.m.WroteUnknown(r.ticket, until)
		}
		r.end(true)
	})
}

func (r *reconcile) end(again bool) {
	r.m.End(r.ticket)
	if r.session == r.m.Session() {
		r.record(history.Record{Kind: history.Finished, Resource: parents, Object: r.name})
		delete(r.busy, r.name)
		if again {
			r.after(30*time.Millisecond, func() {
				if r.session == r.m.Session() {
					r.queue[r.name] = true
				}
			})
		}
		r.pump()
	}
	r.after(time.Millisecond, r.work)
}
