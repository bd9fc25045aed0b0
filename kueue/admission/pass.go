package admission

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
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

// maxMessage is the limit of Kueue's schema and of an Event's note.
const maxMessage = 1000

// Pass is a reconciler with a single key. It decides about the waiting workloads of all checks in one pass, in the order of
// the queue, so that the nodes of a hint are not promised twice.
type Pass struct {
	client    client.Client
	recorder  events.EventRecorder
	metrics   *Metrics
	devices   demand.Devices
	namespace string // of AvailableCapacity
	// claims are shared with the ProvisioningRequest class. Their lock guards the following fields.
	claims *booking.Claims
	clock  clock.PassiveClock
	random func() float64 // numbers in [0, 1) for jitter

	ledger    *Ledger
	workloads *workloadStore
	shrunk    time.Time // when a hint was last deleted
}

var _ reconcile.Reconciler = &Pass{}

// claimant is the name of the check as a holder of claims.
const claimant = "kueue-capacity-check"

// claim registers the pass as a holder of claims.
func (p *Pass) claim() {
	p.reset()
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
	return q.holdings(), nil
}

// reset removes all state, like a restart: promises are read back from the workloads. Otherwise, observations from before
// another member's turn could reduce a promise twice.
func (p *Pass) reset() {
	p.ledger, p.workloads = NewLedger(), &workloadStore{client: p.client, written: lag.Written[*kueue.Workload]{}}
	p.shrunk = time.Time{}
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
	if p.ledger.Observe(c.hints, c.Upcoming) {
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

	world, err := p.world(ctx, c, q, now)
	if err != nil {
		return ctrl.Result{}, err
	}
	for _, it := range q.waiting {
		d, err := p.decide(ctx, c, it, world)
		errs = append(errs, err, p.write(ctx, it, d, now))
		if d.State == kueue.CheckStatePending {
			next = sooner(next, now.Add(it.w.Config.CheckPeriod.Duration))
			if !it.w.hasPods {
				next = sooner(next, it.w.Reserved.Add(it.w.Config.Timeout.Duration))
			}
			if t := world.hintsCompleteAt(); t.After(now) {
				next = sooner(next, t)
			}
		}
	}
	p.metrics.show(p.ledger, c.hints, q.waiting)
	if err := errors.Join(errs...); err != nil {
		return ctrl.Result{}, err
	}
	if next.IsZero() {
		return ctrl.Result{}, nil
	}
	return ctrl.Result{RequeueAfter: max(next.Sub(now), 10*time.Millisecond)}, nil
}

// world returns the state of the fleet for the waiting workloads.
func (p *Pass) world(ctx context.Context, c *cluster, q *queue, now time.Time) (World, error) {
	w := World{Hints: c.hints, Shrunk: p.shrunk, Ledger: p.ledger, Now: now, Random: p.random}
	if len(q.waiting) == 0 {
		return w, nil
	}
	others, err := p.claims.Others(ctx, claimant, c.Cluster)
	if err != nil {
		return w, err
	}
	w.Room = c.Room(booking.IsReady)
	for _, h := range append(q.holdings(), others...) {
		w.Room.Hold(h)
	}
	for _, n := range c.Nodes() {
		w.Nodes = append(w.Nodes, capacity.Template{Labels: n.Labels, Allocatable: capacity.ResourcesOf(n.Status.Allocatable)})
	}
	return w, nil
}

func (p *Pass) decide(ctx context.Context, c *cluster, it *item, world World) (d Decision, err error) {
	switch check := c.check(it.check); {
	case it.w.Running:
		d, _ = trivial(&it.w) // even if the check has a problem
	case check.problem != "":
		d = wait(&it.w, world, reasonBadParameters, "the admission check is not active: "+check.problem)
	case it.w.Config.Mode == fleetv1alpha1.CapacityCheckProvision:
		d, err = provisioner{p.client, c}.provision(ctx, it, world)
	default:
		d = Decide(&it.w, world)
	}
	if d.State != kueue.CheckStateReady || len(d.Nodes) == 0 {
		p.ledger.Release(it.w.Key)
	} else {
		p.ledger.Promise(Promise{Key: it.w.Key, Nodes: d.Nodes, Since: world.Now})
	}
	if d.State == kueue.CheckStateReady && !it.w.Running {
		d.Updates = writePromise(d.Updates, it.check, &it.w, d.Nodes)
	}
	return spare(&it.w, d), err
}

// write writes a new decision to the workload's status. If the workload has changed meanwhile, nothing is written: its
// change triggers the next pass.
func (p *Pass) write(ctx context.Context, it *item, d Decision, now time.Time) error {
	if len(d.Message) > maxMessage {
		d.Message = strings.ToValidUTF8(d.Message[:maxMessage], "")
	}
	if it.state.State == d.State && it.state.Message == d.Message {
		return nil
	}
	after := it.object.DeepCopy()
	for i := range after.Status.AdmissionChecks {
		s := &after.Status.AdmissionChecks[i]
		if string(s.Name) != it.check {
			continue
		}
		// Retry does not change the state: see sendBack.
		if s.State != d.State && d.State != kueue.CheckStateRetry {
			s.State, s.LastTransitionTime = d.State, metav1.NewTime(now)
		}
		s.Message, s.PodSetUpdates, s.RequeueAfterSeconds = d.Message, d.Updates, nil
	}
	var err error
	if d.State == kueue.CheckStateRetry && saidBefore(it.state.Message, d.Message) {
		after = it.object // deactivating it has failed before; another message would trigger the next pass immediately
	} else {
		err = p.workloads.patchStatus(ctx, it.object, after)
	}
	if err == nil && d.State == kueue.CheckStateRetry {
		err = p.workloads.sendBack(ctx, after, d, it.w.Retries+1, now)
	}
	if err != nil {
		if lag.IgnoreStale(err) == nil {
			return nil
		}
		return fmt.Errorf("writing check %s of workload %s: %w", it.check, it.w.Name, err)
	}
	p.metrics.Decisions.WithLabelValues(it.check, string(d.State), d.Reason).Inc()
	if d.State == kueue.CheckStateReady {
		p.metrics.Wait.WithLabelValues(it.check).Observe(now.Sub(it.w.Reserved).Seconds())
	}
	kind := corev1.EventTypeNormal
	if d.State == kueue.CheckStateRetry || d.State == kueue.CheckStateRejected {
		kind = corev1.EventTypeWarning
	}
	p.recorder.Eventf(after, nil, kind, d.Reason, "AdmissionCheck"+string(d.State), "%s: %s", it.check, d.Message)
	return nil
}

// saidBefore reports whether two messages of a Retry differ only in the pause.
func saidBefore(have, want string) bool {
	have, sent, _ := strings.Cut(have, pauseText)
	want, _, _ = strings.Cut(want, pauseText)
	return have == want && sent != ""
}

func sooner(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}
