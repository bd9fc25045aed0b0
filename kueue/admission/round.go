package admission

import (
	"context"
	"errors"
	"sync"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/base/times"
	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/lag"
)

// round is the state of one pass.
type round struct {
	*Pass
	now     time.Time
	cluster *cluster
	queue   *queue
	class   booking.Class // nil if the class does not run
	nodes   provisioner
	// booked is the room that the class and other holders have promised.
	booked []booking.Booked
	// fleet returns the world with the holds of admitted workloads. It is computed only if anything waits.
	fleet func() World

	// errs do not end the pass. next is when a decision may change without an event; zero: never.
	errs []error
	next time.Time
}

func (r *round) report(errs ...error) { r.errs = append(r.errs, errs...) }
func (r *round) againAt(t time.Time)  { r.next = times.Earliest(r.next, t) }

// read starts a pass.
func (p *Pass) read(ctx context.Context) (*round, error) {
	r := &round{Pass: p, now: p.clock.Now()}
	in, err := booking.ReadCluster(ctx, p.client, p.namespace, p.devices, p.claims)
	if err != nil {
		return nil, err
	}
	if r.cluster, err = readCluster(ctx, p.client, in); err != nil {
		return nil, err
	}
	if r.queue, err = readQueue(ctx, p.workloads, r.cluster, r.now); err != nil {
		return nil, err
	}
	others, err := booking.HeldExcept(ctx, p.claims, in, claimant, booking.ClassHolder)
	if err != nil {
		return nil, err
	}
	for _, h := range others {
		r.booked = append(r.booked, booking.Booked{Holding: h})
	}
	r.nodes = provisioner{client: p.client, cluster: r.cluster, spare: map[string]*booking.Booking{}}
	r.fleet = sync.OnceValue(func() World {
		world := p.world(r.cluster, r.queue.waiting, r.now)
		r.holdBooked(world)
		r.holdAdmitted(world)
		return world
	})
	if err := r.readClass(ctx); err != nil {
		return nil, err
	}
	p.admitted, err = r.readAdmitted(ctx)
	return r, err
}

// run carries out the pass.
func (r *round) run(ctx context.Context) error {
	r.followPromises()
	for _, check := range r.cluster.checks {
		until, err := check.UpdateActive(ctx, r.client, r.recorder, observedTimes(r.cluster.hints), r.now)
		r.report(err)
		r.againAt(until)
	}
	r.report(r.nodes.updateRequests(ctx, r.queue))
	dormant := r.findDormant(ctx)
	due, err := r.workloads.RequeueExpired(ctx, dormant, r.now)
	r.report(err)
	r.againAt(due)
	resting, ended, err := readResting(ctx, r.workloads, r.cluster, r.now)
	r.report(err, r.workloads.EndCourses(ctx, ended, r.now))
	for _, it := range resting {
		it.dormant = dormant[it.w.UID]
	}
	r.queue.resting = resting
	if err := r.decideAll(ctx); err != nil {
		return err
	}
	r.finishClass(ctx)
	r.replaceNodes()
	r.report(r.nodes.writeSpare(ctx))
	r.metrics.show(r.ledger, r.cluster.hints, r.queue.waiting)
	return errors.Join(r.errs...)
}

// followPromises brings the ledger up to date with the workloads that have passed, and with the nodes that were launched for them.
func (r *round) followPromises() {
	r.ledger.Follow(r.queue.promises())
	_, others := upcomingOf(r.cluster, r.queue.waiting)
	if r.ledger.Observe(r.cluster.hints, others) {
		r.shrunk = r.now
	}
	r.ledger.book.DateUpcoming(r.now)
	for _, it := range r.queue.passed {
		if it.holds {
			r.againAt(it.until())
		}
	}
}

// decideAll gives each waiting and resting workload its turn.
func (r *round) decideAll(ctx context.Context) error {
	waiters := waitersOf(r.cluster, r.queue.inOrder(), r.histories, r.now)
	if len(waiters) == 0 {
		r.histories = nil
		return nil
	}
	world := r.fleet()
	var err error
	if world.schedule, err = r.newSchedule(ctx); err != nil {
		return err
	}
	families, err := readFamilies(ctx, r.client, r.workloads, waiters)
	if err != nil {
		return err
	}
	f := newFallback(r.cluster, world, families)
	r.histories = make(map[string]*history, len(waiters))
	for _, it := range waiters {
		switch {
		case it.away:
			collectAway(&f.scale, it.item, &it.course)
		case it.resting:
			r.report(writeCourse(ctx, r.workloads, it.item, f.rest(it.item), r.now))
		case it.request != nil:
			r.serveRequest(ctx, f, it)
		case !f.leaving[it.w.UID]: // by another of its checks
			r.serveCheck(ctx, f, it)
		}
		if it.w.resumes(r.now) {
			contest(&it.w, f.world)
		}
	}
	r.againAt(f.next)
	r.againAt(f.world.taken.Settled())
	return nil
}

// serveCheck decides about a workload of the check, and writes the state.
func (r *round) serveCheck(ctx context.Context, f *fallback, it *waiter) {
	it.refusal, it.history.refusal = it.history.refusal, refusal{}
	d, err := r.decide(ctx, f, it)
	r.report(err)
	if it.surprised {
		r.remember(it, d.Reason)
		r.againAt(r.now)
		return
	}
	if parentOf(it.object) != "" && d.State == kueue.CheckStateReady && !it.w.Running {
		if err := r.workloads.UpdateParent(ctx, it.object, it.check, d.Updates, r.now); err != nil {
			r.report(lag.IgnoreStale(err))
			return
		}
	}
	r.report(r.write(ctx, r.cluster, it.item, d, r.now))
	r.remember(it, d.Reason)
	if d.State == kueue.CheckStatePending {
		r.againAt(it.next(f.world))
	}
}

func (r *round) remember(it *waiter, reason string) {
	r.histories[it.w.Key] = it.history
	it.history.deferred = it.deferred
	if it.history.reason != reason {
		it.history.reason = reason
		it.history.since = r.now
	}
}

// decide assesses a workload, and acts on the result.
func (r *round) decide(ctx context.Context, f *fallback, it *waiter) (d Decision, err error) {
	c, world := f.cluster, f.world
	check, nodes := c.check(it.check), r.nodes
	switch plain, done := trivial(&it.w); {
	case it.w.Running, done && check.Problem == "":
		d, err = plain, nodes.withdraw(ctx, it)
	case check.Problem != "":
		d = it.suspend(world, check.Problem)
	default:
		world = it.backfill(world)
		a := it.assess(world)
		if why := f.yields(it); why != "" {
			d, err = yielding(&it.w, &a, why), nodes.withdraw(ctx, it)
		} else if v := f.consider(it, &a, false); v.moves() {
			d, err = v.move(&it.w), nodes.withdraw(ctx, it)
		} else {
			d, err = act(ctx, nodes, it, a, world)
			d = v.stay(d, world.Now)
			d.start = it.start
		}
		if d.Reason == ReasonTooManyPods && parentOf(it.object) != "" || a.never && f.neverRuns(it, false) {
			err = errors.Join(err, r.rejectParent(ctx, it, d))
		}
	}
	if d.State != kueue.CheckStateReady || len(d.Nodes) == 0 {
		r.ledger.Release(it.w.Key)
	} else {
		r.ledger.Promise(Promise{Key: it.w.Key, Nodes: d.Nodes, Since: world.Now})
	}
	if d.State == kueue.CheckStateReady && !it.w.Running {
		d.Updates = writePromise(d.Updates, it.check, &it.w, d.Nodes)
	}
	return keepQuota(it.item, spare(&it.w, d)), err
}

// act writes or withdraws the workload's requests, takes what it gets or collects from the world, and returns the decision.
func act(ctx context.Context, nodes provisioner, it *waiter, a assessment, world World) (Decision, error) {
	it.pursue(&a, world)
	it.foresee(&a, world)
	if a.outlook < certainStock {
		a.text += booking.ClaimFailure(nodes.cluster.Cluster, it.w.withClaims())
	}
	if a.keepsFreeNodes() {
		nodes.keepFreeNodes(it, world)
	}
	switch {
	case a.deferred:
		it.keep(&a, world)
		return pending(&it.w, a.reason, a.text), nil
	case it.requests(&a):
		return nodes.provision(ctx, it, &a, world)
	case a.reason == ReasonNotAtomic && !a.never:
		return conclude(&it.w, a, world), nil // its requests stay: another offering may be added soon
	case a.outlook == noCapacity && !a.never:
		it.keep(&a, world)
		return it.wait(&a, world, false, a.text), nodes.withdraw(ctx, it)
	}
	return conclude(&it.w, a, world), nodes.withdraw(ctx, it)
}
