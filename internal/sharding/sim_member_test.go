package sharding_test

import (
	"slices"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
)

// A process is one member of the group: a Member with caches, watches, a queue and workers, as in a real process.
type process struct {
	w  *world
	id string

	life     int  // incremented by every start; events of earlier lives are ignored
	up       bool // runs; it may be paused
	paused   bool
	cut      bool // disconnected: no request and no response arrives
	unready  bool
	returns  bool   // is expected back after a stop
	seenDead string // the session whose end kubelet has reported
	deferred []func()

	m        *sharding.Member
	slice    sharding.Slice
	caches   map[sharding.Resource]map[string]item
	watches  map[sharding.Resource]*watch
	queue    map[string]bool
	busy     map[string]bool
	writing  bool          // a status write is under way
	again    time.Duration // the next call of Ready without an input
	flights  []*flight
	acquired bool
}

// A flight is a write that was sent and has not arrived yet.
type flight struct {
	land   func()
	landed bool
}

// A watch has an index in the server's log of its resource.
type watch struct {
	sharding.Watch
	at     int
	moving bool
}

func newProcess(w *world, id string) *process { return &process{w: w, id: id} }

func (p *process) start() {
	p.life++
	p.up = true
	p.paused = false
	p.cut = false
	p.unready = false
	p.writing = false
	p.deferred = nil
	policy := simPolicy
	if p.w.mutation == noFence {
		policy.RenewDeadline = time.Hour
	}
	p.m = sharding.NewMember(p.id, "", []sharding.Resource{children, parents}, compareVersions, policy)
	p.newSession()
	p.renew()
	p.work()
	p.work()
	p.sliceChanged()
	p.w.changed(p.id, "join")
}

func (p *process) newSession() {
	p.w.over[p.m.Session()] = true
	p.m.StartSession(p.w.name(p.id))
	p.acquired = false
	p.caches = map[sharding.Resource]map[string]item{parents: {}, children: {}}
	p.watches = make(map[sharding.Resource]*watch)
	p.again = 0
	p.queue = make(map[string]bool)
	p.busy = make(map[string]bool)
	p.slice = sharding.Slice{}
}

// after schedules a function. It is not called if the process has stopped or restarted meanwhile. While the process
// is paused, it is delayed.
func (p *process) after(d time.Duration, do func()) {
	life := p.life
	p.w.after(d, func() {
		switch {
		case p.life != life:
		case p.paused:
			p.deferred = append(p.deferred, do)
		default:
			do()
		}
	})
}

// request sends a request to the server and returns the response, or calls failed after the timeout. land runs at the
// server, unless the request is lost.
func (p *process) request(land func() func(), failed func()) {
	done := false
	p.after(simPolicy.RequestTimeout, func() {
		if !done {
			done = true
			failed()
		}
	})
	if p.cut || p.w.chance(0.005) {
		return
	}
	f := &flight{}
	f.land = func() {
		if f.landed {
			return
		}
		f.landed = true
		p.flights = slices.DeleteFunc(p.flights, func(g *flight) bool { return g == f })
		answer := land()
		if p.cut || p.w.chance(0.005) {
			return
		}
		p.after(p.w.delay(), func() {
			if !done {
				done = true
				answer()
			}
		})
	}
	p.flights = append(p.flights, f)
	arrival := p.w.delay()
	if p.w.chance(p.w.resets) {
		// The connection breaks: the client gets an error immediately, but the request may arrive much later.
		arrival = time.Duration(p.w.rng.Int64N(int64(simPolicy.RequestTimeout)))
		p.after(p.w.delay(), func() {
			if !done {
				done = true
				failed()
			}
		})
	}
	p.w.after(arrival, f.land)
}

// kill ends the process immediately. Its pending writes succeed now or never, as the kernel closes its connections.
func (p *process) kill(seen bool) {
	for _, f := range slices.Clone(p.flights) {
		if p.w.chance(0.5) {
			f.land()
		}
		f.landed = true
	}
	p.flights = nil
	p.life++
	p.up = false
	p.w.endSession(p.id, p.m.Session())
	if seen {
		p.seenDead = p.m.Session()
	}
	p.w.changed(p.id, "crash")
}

func (p *process) resume() {
	p.paused = false
	todo := p.deferred
	p.deferred = nil
	for _, do := range todo {
		life := p.life
		p.w.after(0, func() {
			if p.life == life {
				do()
			}
		})
	}
}

// renew renews the lease, or acquires it for a new session.
func (p *process) renew() {
	if p.m.Expired(p.w.now) && p.w.mutation != sameSession {
		p.newSession()
	}
	session := p.m.Session()
	sent := p.w.now
	first := !p.acquired
	if first && !p.m.Acquire(sent) && p.w.mutation != sameAttempt {
		p.after(simPolicy.RetryPeriod, p.renew)
		return
	}
	p.request(func() func() {
		l := p.w.leases[p.id]
		predecessorEnded := l != nil && (l.session == "" || p.w.over[l.session]) // the previous process in the same container has ended
		ok := l == nil || l.session == session || (first && predecessorEnded) || p.w.mutation == sameSession
		if ok {
			if l != nil && l.session != session {
				p.w.endSession(p.id, l.session)
			}
			p.w.counter++
			p.w.leases[p.id] = &lease{session, p.w.counter}
		}
		return func() {
			switch {
			case session != p.m.Session():
			case ok:
				p.acquired = true
				p.m.Renewed(session, sent, p.w.now)
				p.pump()
			case p.w.mutation != noFence:
				p.newSession() // revoked, or never acquired
			}
		}
	}, func() {
		if !p.acquired && session == p.m.Session() && p.w.mutation != sameAttempt {
			p.newSession()
		}
	})
	p.after(simPolicy.RetryPeriod, p.renew)
}

// sliceChanged reports the changed slice to the member, after a delay.
func (p *process) sliceChanged() {
	if !p.up || p.cut {
		return
	}
	s := p.w.slices[p.id]
	if s == nil {
		return
	}
	seen := *s
	p.after(p.w.delay(), func() {
		if seen.Session == p.m.Session() {
			p.slice = seen
		}
		p.must(p.m.Observe(seen, p.w.now))
		p.pump()
	})
}

func (p *process) must(err error) {
	if err != nil {
		panic(err)
	}
}

// pump handles the Ready of the Member.
func (p *process) pump() {
	ready := p.m.Ready(p.w.now)
	for _, res := range []sharding.Resource{children, parents} {
		if vns := ready.Forget[res]; !vns.Empty() {
			p.forget(res, vns)
		}
	}
	for _, l := range ready.Lists {
		p.list(l)
	}
	for _, w := range ready.Watches {
		p.watch(w)
	}
	if p.w.mutation == relistAll && len(ready.Lists) == 0 && p.w.chance(0.001) && !p.m.Served().Empty() {
		p.rec(history.Record{Kind: history.Listed, Resource: parents, VNs: p.m.Served()})
	}
	if !ready.Serve.Empty() {
		p.rec(history.Record{Kind: history.Settled, VNs: ready.Serve})
	}
	if p.w.mutation != noTakeover {
		for _, res := range []sharding.Resource{parents, children} {
			for name, it := range p.caches[res] {
				if ready.Serve.Has(it.vn) {
					p.queue[name] = true
				}
			}
		}
	}
	p.publish()
	if ready.Again > 0 && (p.again <= p.w.now || ready.Again < p.again) {
		p.again = ready.Again
		session := p.m.Session()
		p.after(ready.Again-p.w.now, func() {
			if session == p.m.Session() {
				p.pump()
			}
		})
	}
}

func (p *process) rec(r history.Record) {
	r.Member = p.id
	r.Session = p.m.Session()
	p.w.record(r)
}

// forget removes Virtual Nodes from a cache.
func (p *process) forget(res sharding.Resource, vns sharding.Set) {
	for name, it := range p.caches[res] {
		if vns.Has(it.vn) {
			delete(p.caches[res], name)
			if p.w.mutation == purgeDeletes {
				p.orphaned(it)
			}
		}
	}
	p.rec(history.Record{Kind: history.Dropped, Resource: res, VNs: vns})
}

// orphaned deletes the child of a deleted parent, as a controller does.
func (p *process) orphaned(parent item) {
	if child, ok := p.w.tables[children].items[parent.name]; ok {
		child.deleted = true
		p.w.write(children, child, child.version, history.Record{Actor: history.Reconciler, Member: p.id,
			Session: p.m.Session()})
	}
}

// publish writes the status if it has changed, and if the slice is of this session.
func (p *process) publish() {
	if p.writing || p.slice.Session != p.m.Session() {
		return
	}
	status, changed := p.m.Status(p.w.now)
	switch p.w.mutation {
	case releaseEarly:
		status.Released = nil
		for _, o := range p.slice.Draining {
			status.Released = append(status.Released, sharding.Release{Epoch: o.Epoch, VNs: o.VNs, Known: &sharding.Versions{}})
		}
	case forgetVersions:
		for i := range status.Released {
			status.Released[i].Known = &sharding.Versions{parents: "1", children: "1"} // older than anything
		}
	}
	if (!changed && p.w.mutation != releaseEarly && p.w.mutation != forgetVersions) || cmp.Equal(status, p.slice.Status) {
		return
	}
	p.writing = true
	base := p.slice.Version
	retry := func() {
		p.writing = false
		p.sliceChanged()
		p.after(20*time.Millisecond, p.pump)
	}
	p.request(func() func() {
		if s := p.w.slices[p.id]; s != nil && s.Version == base {
			next := *s
			next.Status = status
			p.w.putSlice(next)
		}
		return retry
	}, retry)
}
