package watchgroup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// +kubebuilder:rbac:groups=loadbalance.k8s.io,resources=watchgroups,verbs=list;watch;patch
// +kubebuilder:rbac:groups=loadbalance.k8s.io,resources=watchgroups/status,verbs=patch
// +kubebuilder:rbac:groups=loadbalance.k8s.io,resources=virtualnodeslices,verbs=create;delete;list;update;watch
// +kubebuilder:rbac:groups=coordination.k8s.io,resources=leases,verbs=create;delete;get;list;update;watch
// +kubebuilder:rbac:groups="",resources=pods,verbs=list;watch
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch

// Reconciler is the coordinator of all WatchGroups. Leader election lets one process at a time run it. If two run it for a moment, no
// Virtual Node gets two owners: see sharding.Coordinator.
type Reconciler struct {
	// Client reads from a cache, and Live from the API server.
	Client   client.Client
	Live     client.Reader
	Recorder events.EventRecorder
	Metrics  *Metrics
	// Backfill knows the objects; nil: unlabelled and unowned objects are not counted.
	Backfill *Backfill
	// WebhookCertFile has the certificate of the webhook, "" if none is served.
	WebhookCertFile string
	// Now reads a monotonic clock.
	Now func() sharding.Instant

	trackers trackers
	// probe is nil if nothing checks that calls of the webhook succeed.
	probe *webhookProbe
	// registrar is nil if an administrator registers the webhook.
	registrar *registrar
}

var _ reconcile.Reconciler = &Reconciler{}

// maxConflicts is how many conflicts in a row are retried without back-off. Members cause few of them. More come from another coordinator,
// and one of the two has to wait.
const maxConflicts = 3

// MonotonicClock returns a clock that starts now and does not depend on changes of the wall clock.
func MonotonicClock() func() sharding.Instant {
	start := time.Now()
	return func() sharding.Instant { return time.Since(start) }
}

// Reconcile writes slices until the next step is a member's, and then the group's status.
func (r *Reconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	group := &lbv1alpha1.WatchGroup{}
	if err := r.Client.Get(ctx, req.NamespacedName, group); err != nil {
		if client.IgnoreNotFound(err) == nil {
			r.trackers.forget(req.NamespacedName)
			r.Metrics.forget(req.NamespacedName)
		}
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	var all lbv1alpha1.WatchGroupList
	if err := r.Client.List(ctx, &all); err != nil {
		return ctrl.Result{}, fmt.Errorf("listing WatchGroups: %w", err)
	}
	status := &reporter{
		client: r.Client, recorder: r.Recorder, metrics: r.Metrics, backfill: r.Backfill, groups: all.Items,
		webhook: webhookCheck{client: r.Client, certFile: r.WebhookCertFile, probe: r.probe, registrar: r.registrar},
	}
	if group.DeletionTimestamp == nil {
		if why := refusalOf(ctx, r.Client.RESTMapper(), group, all.Items); why != nil {
			return ctrl.Result{}, status.reportRefusal(ctx, group, why)
		}
		if before := group.DeepCopy(); controllerutil.AddFinalizer(group, lbv1alpha1.Finalizer) {
			if err := r.Client.Patch(ctx, group, client.MergeFrom(before)); err != nil {
				return ctrl.Result{}, fmt.Errorf("adding the finalizer to WatchGroup %s: %w", req, err)
			}
		}
	}
	t := r.trackers.of(req.NamespacedName)
	in := &observer{client: r.Client, live: r.Live, recorder: r.Recorder, metrics: r.Metrics, now: r.Now, group: group, tracker: t}
	out := &sliceWriter{client: r.Client, metrics: r.Metrics, group: group, tracker: t}
	v, err := step(ctx, in, out)
	if unreadable := (*sliceError)(nil); errors.As(err, &unreadable) {
		return ctrl.Result{}, errors.Join(err, status.reportRefusal(ctx, group, &refusal{reason: lbv1alpha1.ReasonInvalid, message: err.Error()}))
	}
	if err != nil {
		return ctrl.Result{}, err
	}
	if err := in.deleteLeases(ctx, v); err != nil {
		return ctrl.Result{}, err
	}
	if group.DeletionTimestamp != nil {
		if done, err := r.finalize(ctx, group, out, v); done || err != nil {
			return ctrl.Result{}, err
		}
	}
	if err := status.report(ctx, group, t, v); err != nil {
		return ctrl.Result{}, err
	}
	return ctrl.Result{RequeueAfter: v.timer.next}, nil
}

// step writes slices until sharding.Coordinator has no more writes, and returns the last view.
func step(ctx context.Context, in *observer, out *sliceWriter) (*view, error) {
	t := in.tracker
	for conflicts := 0; ; {
		c, err := wire.Coordinator(t.claim, in.group.Spec)
		if err != nil {
			return nil, err
		}
		v, err := in.observe(ctx)
		if err != nil {
			return nil, err
		}
		writes := c.Step(v.observation)
		foreign := slices.ContainsFunc(v.observation.Slices, func(s sharding.Slice) bool { return s.Claim != t.claim })
		if until := t.yield(foreign, v.timer.now); until > v.timer.now {
			v.timer.at(until)
			return v, nil
		}
		if len(writes) == 0 {
			return v, nil
		}
		log.FromContext(ctx).V(1).Info("Moving shards", "writes", len(writes), "epoch", writes[0].Slice.Epoch)
		err = out.apply(ctx, v, writes)
		switch {
		case errors.Is(err, errUnknown):
			// The write may still succeed at any time. Decisions under the same claim would rely on its failure.
			t.renameClaim()
			return nil, err
		case apierrors.IsConflict(err) && conflicts < maxConflicts:
			// Mostly a member has written the status of its slice.
			conflicts++
		case err != nil:
			return nil, err
		default:
			conflicts = 0
		}
	}
}

// finalize deletes the slices of a group that is being deleted, and removes its finalizer, when no member runs any more. Until then it
// returns false, and the group goes on as before.
func (r *Reconciler) finalize(ctx context.Context, group *lbv1alpha1.WatchGroup, out *sliceWriter, v *view) (bool, error) {
	for _, m := range v.members {
		if m.state.Session != "" {
			return false, nil
		}
	}
	for id, m := range v.members {
		if m.mayWork() {
			return false, nil
		}
		if m.object == nil {
			continue
		}
		if err := out.remove(ctx, m.object); err != nil {
			return false, fmt.Errorf("deleting the slice of member %s: %w", id, err)
		}
	}
	before := group.DeepCopy()
	if controllerutil.RemoveFinalizer(group, lbv1alpha1.Finalizer) {
		if err := r.Client.Patch(ctx, group, client.MergeFrom(before)); client.IgnoreNotFound(err) != nil {
			return false, fmt.Errorf("removing the finalizer of WatchGroup %s: %w", name(group), err)
		}
	}
	return true, nil
}
