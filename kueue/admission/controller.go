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

	"github.com/drover-sh/drover/internal/kueue/backlogmetrics"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/kueue/fence"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/pass"
	"github.com/drover-sh/drover/internal/kueue/stages"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

const (
	// minRequeueDelay is the shortest delay before the next pass. It is positive, because a RequeueAfter of zero would not requeue.
	minRequeueDelay = 10 * time.Millisecond
	// After a pass, the check pauses for pauseFactor times as long as it took to decide, but at most for maxPause. Otherwise the events of a
	// long queue would keep a core busy.
	pauseFactor = 2
	maxPause    = 300 * time.Millisecond
)

// Controller serves the admission check and the ProvisioningRequest class. All events map to the same reconcile request. Each reconcile is
// one pass over all waiting workloads, whichever of the two they wait for. The pass handles the workloads in queue order, so that no capacity
// is reserved twice.
type Controller struct {
	client    client.Client
	apiReader client.Reader
	recorder  events.EventRecorder
	metrics   *metrics
	backlog   backlogmetrics.Collector
	clock     clock.PassiveClock
	// random returns numbers in [0, 1), for the jitter of back-offs.
	random func() float64
	// writeWorkers is how many statuses of workloads are written at a time.
	writeWorkers int
	// catchUp begins a wait for the cache, when this replica takes over.
	catchUp func(...expectations.Scope) *expectations.CatchUp

	triggers triggers

	// mu guards the fields below. A pass holds it from reading the free room until it has written its reservations.
	mu sync.Mutex
	// class is nil while the cluster does not serve ProvisioningRequests.
	class     requestClass
	cluster   booking.ClusterReader
	workloads *workloads.Store
	memory    *pass.Memory
	fence     *fence.Reader
	stages    stages.Reader
	refreshes *refreshes
	ownership ownership
	// pauseUntil is the earliest start of the next pass.
	pauseUntil time.Time
}

// requestClass has the methods of provisioning.Class that the controller calls.
type requestClass interface {
	HasOpenRequests(context.Context) (bool, error)
	Begin(context.Context, *booking.Cluster) (booking.Class, error)
	ReservedRoom(context.Context, *booking.Cluster) ([]nodefit.ReservedRoom, error)
	Reset()
}

var _ reconcile.Reconciler = &Controller{}

// reset drops all in-memory state, as a restart would. The next pass restores the reservations from the workloads.
//
// The state has to be dropped when another replica takes over the check. Otherwise, changes observed before the takeover could later be
// subtracted from a reservation a second time.
func (c *Controller) reset() {
	if c.class != nil {
		c.class.Reset()
	}
	c.cluster.Reset()
	c.memory = pass.NewMemory()
	c.refreshes = newRefreshes()
	c.triggers.reset()
	c.workloads = workloads.NewStore(c.client, c.apiReader, checks.ControllerName)
	c.metrics.updateGauges(c.memory.Ledger, nil, nil)
	c.backlog.Enabled.Store(false)
}

// Reconcile implements reconcile.Reconciler. It runs one pass: it reads a snapshot, calls pass.Decide, and writes the result. If a write for
// one workload, check or ProvisioningRequest fails, Reconcile still handles all others, and returns the error at the end.
func (c *Controller) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.backlog.Enabled.Store(true)
	if left := c.pauseUntil.Sub(c.clock.Now()); left > 0 {
		return ctrl.Result{RequeueAfter: left}, nil
	}
	if err := c.triggers.beginPass(ctx, c.class); err != nil {
		return ctrl.Result{}, err
	}
	snapshot, requests, err := c.readFullSnapshot(ctx)
	if err != nil {
		return ctrl.Result{}, err
	}
	w := &writer{Controller: c, snapshot: snapshot, requests: requests}
	w.updateActiveConditions(ctx)
	w.endBackoffs(ctx)

	began := c.clock.Now()
	result := pass.Decide(snapshot, c.memory)
	c.pauseUntil = c.clock.Now().Add(min(pauseFactor*c.clock.Since(began), maxPause))

	w.writeResult(ctx, result)
	c.triggers.endPass(snapshot.Workloads)
	c.metrics.updateGauges(c.memory.Ledger, snapshot.Available, result.Waiting)
	if err := errors.Join(w.errs...); err != nil {
		return ctrl.Result{}, err
	}
	if w.nextPassAt.IsZero() {
		return ctrl.Result{}, nil
	}
	return ctrl.Result{RequeueAfter: max(w.nextPassAt.Sub(snapshot.Now), minRequeueDelay)}, nil
}
