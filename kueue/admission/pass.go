package admission

import (
	"context"
	"errors"
	"sync"
	"time"

	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/demand"
	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/lag"
	"github.com/drover-sh/drover/kueue/internal/room"
)

// Pass is a reconciler with a single key. It decides about the waiting workloads of all checks in one pass, in the order of
// the queue, so that the nodes of a hint are not promised twice.
type Pass struct {
	client    client.Client
	live      client.Reader
	recorder  events.EventRecorder
	metrics   *Metrics
	devices   demand.Devices
	namespace string // of AvailableCapacity
	// claims are shared with the ProvisioningRequest class. Their lock guards the following fields.
	claims *booking.Claims
	clock  clock.PassiveClock
	random func() float64 // numbers in [0, 1) for jitter

	ledger    *Ledger
	uncounted uncounted
	workloads *workloadStore
	histories map[string]*history // of the waiting workloads, by key
	advisor   advisor
	shrunk    time.Time // when a hint was last deleted
}

var _ reconcile.Reconciler = &Pass{}

// claimant is the name of the check as a holder of claims.
const claimant = "kueue-capacity-check"

// claim registers the pass as a holder of claims.
func (p *Pass) claim() {
	p.reset()
	booking.SetAdvisor(p.claims, p.advisor.advise)
	p.claims.Register(claimant, booking.Holder{Held: p.held, Reset: p.reset, Writes: []lag.Scope{
		{List: &kueue.WorkloadList{}},
		{List: &fleetv1alpha1.CapacityRequestList{}, Options: []client.ListOption{client.HasLabels{booking.LabelCheck}}},
	}})
}

// held returns what the check holds, for other holders.
func (p *Pass) held(ctx context.Context, in *booking.Cluster) ([]room.Holding, error) {
	c, err := readCluster(ctx, p.client, in)
	if err != nil {
		return nil, err
	}
	q, err := p.workloads.queue(ctx, c, p.clock.Now())
	if err != nil {
		return nil, err
	}
	held := q.holdings()
	for _, it := range waitersOf(c, q.waiting, p.histories, p.clock.Now()) {
		if it.underWay() || it.history.keeps() {
			held = append(held, room.Holding{PodSets: it.podSets()})
		}
	}
	resting, _, err := readResting(ctx, p.workloads, c, p.clock.Now())
	return append(held, heldInTransit(c, resting, p.clock.Now())...), err
}

// reset removes all state, like a restart: promises are read back from the workloads. Otherwise, observations from before
// another member's turn could reduce a promise twice.
func (p *Pass) reset() {
	p.ledger, p.workloads = NewLedger(), &workloadStore{client: p.client, live: p.live, written: lag.Written[*kueue.Workload]{}}
	p.histories, p.advisor, p.shrunk, p.uncounted = nil, advisor{pass: p}, time.Time{}, uncounted{}
	p.metrics.show(p.ledger, nil, nil)
}

// Reconcile implements reconcile.Reconciler. An error with one workload or one check is reported, and does not delay the others.
func (p *Pass) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	p.claims.Lock()
	defer p.claims.Unlock()
	now := p.clock.Now()
	inCluster, err := booking.ReadCluster(ctx, p.client, p.namespace, p.devices, p.claims)
	if err != nil {
		return ctrl.Result{}, err
	}
	c, err := readCluster(ctx, p.client, inCluster)
	if err != nil {
		return ctrl.Result{}, err
	}
	q, err := p.workloads.queue(ctx, c, now)
	if err != nil {
		return ctrl.Result{}, err
	}
	p.ledger.Follow(q.promises())
	_, others := upcomingOf(c, q.waiting)
	if p.ledger.Observe(c.hints, others) {
		p.shrunk = now
	}

	next, err := p.workloads.requeueExpired(ctx, now)
	errs := []error{err}
	for _, check := range c.checks {
		until, err := check.updateActive(ctx, p.client, p.recorder, c.hints, now)
		errs = append(errs, err)
		next = sooner(next, until)
	}
	for _, it := range q.passed {
		if it.holds {
			next = sooner(next, it.until()) // its promise ends then, even without an event
		}
	}
	errs = append(errs, provisioner{p.client, c}.updateRequests(ctx, q))

	var ended []*kueue.Workload
	q.resting, ended, err = readResting(ctx, p.workloads, c, now)
	errs = append(errs, err, endCourses(ctx, p.workloads, ended, now))

	ofClass, err := p.advisor.beside(ctx, c, q)
	if err != nil {
		return ctrl.Result{}, err
	}
	waiters, waiting := p.advisor.waitersBeside(c, q, ofClass, now)
	launched, _ := upcomingOf(c, waiting)
	world, err := p.world(ctx, c, q, launched, now)
	if err != nil {
		return ctrl.Result{}, err
	}
	f, err := newFallback(ctx, p.workloads, c, world, waiters)
	if err != nil {
		return ctrl.Result{}, err
	}
	p.histories = make(map[string]*history, len(waiters))
	for _, it := range waiters {
		if it.away {
			collectAway(&f.scale, it.item, &it.course)
			continue
		}
		if it.resting {
			errs = append(errs, writeCourse(ctx, p.workloads, it.item, f.rest(it.item), now))
			continue
		}
		if it.beside {
			it.keepBeside(world)
			continue
		}
		if f.leaving[it.w.UID] {
			continue // by another of its checks
		}
		d, err := p.decide(ctx, f, it)
		if failed := updateParent(ctx, p.workloads, it.item, d, now); failed != nil {
			errs = append(errs, err, lag.IgnoreStale(failed))
			continue
		}
		errs = append(errs, err, p.write(ctx, c, it.item, d, now))
		if p.histories[it.w.Key] = it.history; it.history.reason != d.Reason {
			it.history.reason, it.history.since = d.Reason, now
		}
		if d.State == kueue.CheckStatePending {
			next = sooner(next, it.next(world))
		}
	}
	next = sooner(sooner(next, f.next), p.uncounted.next())
	p.metrics.show(p.ledger, c.hints, q.waiting)
	if err := errors.Join(errs...); err != nil {
		return ctrl.Result{}, err
	}
	if next.IsZero() {
		return ctrl.Result{}, nil
	}
	return ctrl.Result{RequeueAfter: max(next.Sub(now), 10*time.Millisecond)}, nil
}

// world returns the state of the fleet for the waiting workloads. launched are the upcoming nodes of their launches.
func (p *Pass) world(ctx context.Context, c *cluster, q *queue, launched []fleetv1alpha1.UpcomingNode, now time.Time) (World, error) {
	w := World{Hints: c.hints, Shrunk: p.shrunk, Ledger: p.ledger, Now: now, Random: p.random, uncounted: &p.uncounted}
	w.doubted = p.uncounted.start(now, func(key string) bool { return p.histories[key] != nil || p.advisor.histories[key] != nil })
	if len(q.waiting)+len(q.resting) == 0 {
		return w, nil
	}
	others, err := p.claims.Others(ctx, claimant, c.Cluster)
	if err != nil {
		return w, err
	}
	w.Room, w.index, w.prospects = c.Room(booking.IsReady), room.Index{}, map[string]*prospect{}
	for _, h := range append(q.holdings(), others...) {
		w.index.For(w.Room, h.PodSets).Hold(h)
	}
	w.coming, w.claimed, w.collected = room.With(w.Room, nodesOf(c, launched)), map[string]int32{}, map[string]bool{}
	w.emptied = sync.OnceValue(func() *room.Room { return emptied(c) })
	for _, n := range c.Nodes() {
		w.Nodes = append(w.Nodes, capacity.Template{Labels: n.Labels, Allocatable: capacity.ResourcesOf(n.Status.Allocatable)})
	}
	return w, nil
}

// decide assesses a workload, and acts on the result.
func (p *Pass) decide(ctx context.Context, f *fallback, it *waiter) (d Decision, err error) {
	c, world := f.cluster, f.world
	check, nodes := c.check(it.check), provisioner{p.client, c}
	switch plain, done := trivial(&it.w); {
	case it.w.Running, done && check.problem == "":
		d, err = plain, nodes.withdraw(ctx, it)
	case check.problem != "":
		d = it.suspend(world, check.problem)
	default:
		a := it.assess(world)
		if why := f.yields(it); why != "" {
			d, err = yielding(&it.w, &a, why), nodes.withdraw(ctx, it)
		} else if v := f.consider(it, &a, false); v.moves() {
			d, err = v.move(&it.w), nodes.withdraw(ctx, it)
		} else {
			d, err = act(ctx, nodes, it, a, world)
			d = v.stay(d, world.Now)
		}
		if d.Reason == ReasonTooManyPods && parentOf(it.object) != "" || a.never && f.neverRuns(it, false) {
			err = errors.Join(err, p.rejectParent(ctx, it, d))
		}
	}
	if d.State != kueue.CheckStateReady || len(d.Nodes) == 0 {
		p.ledger.Release(it.w.Key)
	} else {
		p.ledger.Promise(Promise{Key: it.w.Key, Nodes: d.Nodes, Since: world.Now})
	}
	if d.State == kueue.CheckStateReady && !it.w.Running {
		d.Updates = writePromise(d.Updates, it.check, &it.w, d.Nodes)
	}
	return keepQuota(it.item, spare(&it.w, d)), err
}

// act writes or withdraws the workload's requests, takes what it gets or collects from the world, and returns the decision.
func act(ctx context.Context, nodes provisioner, it *waiter, a assessment, world World) (Decision, error) {
	it.pursue(&a, world)
	switch {
	case a.deferred:
		return pending(&it.w, a.reason, a.text), nil
	case it.requests(&a):
		return nodes.provision(ctx, it, &a, world)
	case a.reason == ReasonNotAtomic && !a.never:
		return conclude(&it.w, a, world), nil // its requests stay: another offering may be added soon
	case a.outlook == noCapacity && !a.never:
		return it.wait(&a, world, false, a.text), nodes.withdraw(ctx, it)
	}
	return conclude(&it.w, a, world), nodes.withdraw(ctx, it)
}

func sooner(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}
