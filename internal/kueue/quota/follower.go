package quota

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/kueue/inflight"
	"github.com/drover-sh/drover/internal/kueue/shares"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// +kubebuilder:rbac:groups=kueue.x-k8s.io,resources=clusterqueues;cohorts,verbs=get;list;watch;patch
// +kubebuilder:rbac:groups=kueue.x-k8s.io,resources=localqueues,verbs=list;watch

// name is the name of the controller, and of the field manager of its writes.
const name = "drover-quota"

// Options of the controller.
type Options struct {
	// Namespace has the AvailableCapacity objects.
	Namespace string
	// FixedNodes is true if Drover runs without its autoscaler. The quotas then follow the existing nodes.
	FixedNodes bool
	// Keys are the keys of the check's controller, so that both run on the same member of a WatchGroup.
	Keys sharded.Keys
}

// SetupWithManager adds the controller to mgr, which must also run the admission check.
func SetupWithManager(mgr manager.Manager, opts Options) error {
	devices, err := booking.NewDevices(mgr)
	if err != nil {
		return err
	}
	f := &follower{
		client: mgr.GetClient(), live: mgr.GetAPIReader(), cache: mgr.GetCache(), recorder: mgr.GetEventRecorder(name), clock: clock.RealClock{},
		namespace: opts.Namespace, fixedNodes: opts.FixedNodes,
		supply: shares.StableSupply{}, launches: inflight.Launches{}, devices: devices, requeued: map[types.UID]bool{},
	}
	b := sharded.ControllerManagedBy(mgr).ByKey(opts.Keys)
	all := booking.OneRequest
	edited := builder.WithPredicates(predicate.Or[client.Object](predicate.GenerationChangedPredicate{}, predicate.AnnotationChangedPredicate{}))
	for _, object := range []client.Object{&kueue.ClusterQueue{}, &kueue.Cohort{}, &kueue.LocalQueue{}, &kueue.ResourceFlavor{}, &appsv1.DaemonSet{}} {
		b = b.Watches(object, all, edited)
	}
	for _, kind := range ownerKinds {
		object := &unstructured.Unstructured{}
		object.SetGroupVersionKind(kueue.SchemeGroupVersion.WithKind(kind))
		changed := func(e event.UpdateEvent) bool { return isOverridden(e.ObjectOld) != isOverridden(e.ObjectNew) }
		b = b.Watches(object, all, builder.WithPredicates(predicate.Funcs{UpdateFunc: changed}))
	}
	if !opts.FixedNodes {
		b = b.Watches(&fleetv1alpha1.AvailableCapacity{}, all).Watches(&fleetv1alpha1.UpcomingNode{}, all)
	}
	return b.
		Named(name).
		WithOptions(booking.OnePass()).
		Watches(&kueue.Workload{}, all).
		Watches(&corev1.Node{}, all, builder.WithPredicates(booking.NodeChanged())).
		Complete(f)
}

// follower is a reconciler with a single key, as all quotas of a flavor depend on each other.
type follower struct {
	client     client.Client
	live       client.Reader
	cache      client.Reader // also has unstructured objects
	devices    demand.Devices
	recorder   events.EventRecorder
	clock      clock.PassiveClock
	namespace  string // of AvailableCapacity
	fixedNodes bool
	supply     shares.StableSupply
	launches   inflight.Launches
	objects    map[types.UID]*memory
	// requeued are the workloads that were queued again since a quota last changed. If Kueue gives one its quota back, it keeps it.
	requeued map[types.UID]bool
	// pauseUntil is when the next pass may begin.
	pauseUntil time.Time
}

// After a pass, the controller pauses for pauseFactor times as long as the pass took. That bounds the CPU time in a cluster with many events.
const pauseFactor = 4

// Reconcile implements reconcile.Reconciler.
func (f *follower) Reconcile(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
	now := f.clock.Now()
	if now.Before(f.pauseUntil) {
		return reconcile.Result{RequeueAfter: f.pauseUntil.Sub(now)}, nil
	}
	objects, err := listOwners(ctx, f.client)
	if err != nil || !slices.ContainsFunc(objects, shares.Concerned) {
		clear(f.supply)
		clear(f.objects)
		return reconcile.Result{}, err
	}
	in, err := f.read(ctx, objects)
	if err != nil {
		return reconcile.Result{}, err
	}
	probes, err := f.suspendOverridden(ctx, in, now)
	if err != nil {
		return reconcile.Result{}, err
	}
	in.fleet.Lags = f.launches.Compare(in.fleet.Available, in.fleet.Upcoming, in.fleet.CachedNodes())
	measured, stale := shares.Measure(in.fleet, in.Cells(), in.Flavors, now)
	supply, settled := f.supply.Update(measured, now)
	in.Supply = supply
	result := shares.Divide(in.Input)
	maps.Copy(result.Quotas, probes)
	f.pauseUntil = now.Add(pauseFactor * f.clock.Since(now))

	next := now.Add(booking.ResyncPeriod) // pods outside Kueue cause no pass
	for _, t := range []time.Time{stale, settled} {
		if t.After(now) && t.Before(next) {
			next = t
		}
	}
	if err := f.write(ctx, in, result); err != nil {
		return reconcile.Result{}, err
	}
	return reconcile.Result{RequeueAfter: next.Sub(now)}, nil
}

// write changes the quotas. It sends workloads back only when all quotas are in place, as Kueue would otherwise return the same quota.
func (f *follower) write(ctx context.Context, in *input, result shares.Result) error {
	var errs []error
	inPlace := true
	for _, owner := range in.Owners {
		cached, concerned := in.cached[owner]
		if !concerned {
			continue
		}
		if shares.SameNumbers(cached, shares.Lower(owner.Object, result.Quotas[owner])) {
			continue
		}
		inPlace = false
		errs = append(errs, expectations.IgnoreStale(f.setQuotas(ctx, cached, owner.Object, result.Quotas[owner])))
	}
	if !inPlace {
		return errors.Join(errs...)
	}
	store := workloads.NewStore(f.client, f.live, name)
	for _, wl := range result.Requeue {
		if f.requeued[wl.UID] {
			continue
		}
		err := store.SendBack(ctx, wl, workloads.Return{Moves: true}, 0, f.clock.Now())
		if err == nil {
			f.requeued[wl.UID] = true
			f.recorder.Eventf(wl, nil, corev1.EventTypeNormal, "QuotaLowered", "Requeue",
				"the quota of ClusterQueue %s was lowered to the stock, which has no room for the workload, so it is queued again",
				wl.Status.Admission.ClusterQueue)
		} else if expectations.IgnoreStale(err) != nil {
			errs = append(errs, fmt.Errorf("queueing workload %s again: %w", client.ObjectKeyFromObject(wl), err))
		}
	}
	return errors.Join(errs...)
}
