package watchgroup

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/time/rate"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	"sigs.k8s.io/controller-runtime/pkg/source"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// Options select what runs in this process.
type Options struct {
	// Coordinate runs the coordinator.
	Coordinate bool
	// Backfill labels objects that the webhook has not labelled. QPS and Burst bound its writes.
	Backfill    bool
	QPS         float64
	Burst       int
	AuditPeriod time.Duration
	// Webhook serves the mutating webhook with the manager's webhook server, whose certificate is in WebhookCertFile.
	Webhook         bool
	WebhookCertFile string
	// Register makes the coordinator register that webhook; nil: an administrator does.
	Register *Registration
	// Metrics; nil registers new ones with controller-runtime's registry.
	Metrics *Metrics
	// Now is the coordinator's monotonic clock; nil is MonotonicClock.
	Now func() sharding.Instant
}

// SetupWithManager adds to mgr what o selects. The manager's cache has to be made with CacheOptions.
func SetupWithManager(mgr manager.Manager, o Options) error {
	if o.Metrics == nil {
		var err error
		if o.Metrics, err = NewMetrics(metrics.Registry); err != nil {
			return fmt.Errorf("registering metrics: %w", err)
		}
	}
	if o.Webhook && o.Metrics.certificates != nil { // nil unless they are from NewMetrics
		o.Metrics.certificates.AddChain("webhook.certFile", o.WebhookCertFile)
	}
	if o.Now == nil {
		o.Now = MonotonicClock()
	}
	objects, err := metadata.NewForConfigAndClient(mgr.GetConfig(), mgr.GetHTTPClient())
	if err != nil {
		return fmt.Errorf("client for metadata: %w", err)
	}
	owners := NewOwners(objects, mgr.GetRESTMapper())
	changes := make(chan event.GenericEvent, 1)
	changed := func() {
		select {
		case changes <- event.GenericEvent{Object: &lbv1alpha1.WatchGroup{}}:
		default:
		}
	}
	var backfill *Backfill
	if o.Backfill {
		backfill = &Backfill{
			Groups: mgr.GetClient(), Metadata: objects, Mapper: mgr.GetRESTMapper(), Owners: owners, Metrics: o.Metrics,
			Limit: rate.NewLimiter(rate.Limit(o.QPS), o.Burst), AuditPeriod: o.AuditPeriod, Changed: changed,
			woken: make(chan struct{}, 1),
		}
		if err := mgr.Add(backfill); err != nil {
			return fmt.Errorf("adding the backfill: %w", err)
		}
	}
	if o.Coordinate {
		r := &Reconciler{
			Client: mgr.GetClient(), Live: mgr.GetAPIReader(), Recorder: mgr.GetEventRecorder("drover-coordinator"),
			Metrics: o.Metrics, Backfill: backfill, Now: o.Now,
		}
		if o.Webhook {
			r.WebhookCertFile = o.WebhookCertFile
			r.probe = newWebhookProbe(mgr.GetClient(), changed)
			if err := mgr.Add(manager.RunnableFunc(r.probe.run)); err != nil {
				return fmt.Errorf("adding the probe of the webhook: %w", err)
			}
		}
		if o.Webhook && o.Register != nil {
			r.registrar = &registrar{Registration: *o.Register, client: mgr.GetClient(), changed: changed}
			if err := r.registrar.setup(mgr); err != nil {
				return fmt.Errorf("setting up the registration of the webhook: %w", err)
			}
		}
		if err := r.setup(mgr, changes); err != nil {
			return fmt.Errorf("setting up the coordinator: %w", err)
		}
	}
	if o.Webhook {
		// Replicas that do not lead also need the groups and their Leases, before the first request.
		for _, kind := range []client.Object{&lbv1alpha1.WatchGroup{}, &coordinationv1.Lease{}} {
			if _, err := mgr.GetCache().GetInformer(context.Background(), kind, cache.BlockUntilSynced(false)); err != nil {
				return fmt.Errorf("watching %T: %w", kind, err)
			}
		}
		mgr.GetWebhookServer().Register(WebhookPath,
			NewWebhook(&Labeler{Groups: mgr.GetClient(), Owners: owners, Metrics: o.Metrics}))
	}
	return nil
}

func (r *Reconciler) setup(mgr manager.Manager, changes <-chan event.GenericEvent) error {
	onGroups := handler.EnqueueRequestsFromMapFunc(r.allGroups)
	specChanged := builder.WithPredicates(predicate.GenerationChangedPredicate{}) // a deletion changes the generation, too
	b := ctrl.NewControllerManagedBy(mgr)
	if r.WebhookCertFile != "" {
		b = b.Watches(&admissionregistrationv1.MutatingWebhookConfiguration{}, onGroups)
	}
	return b.
		Named("watchgroup").
		Watches(&lbv1alpha1.WatchGroup{}, onGroups, specChanged).
		// Changes of the status count, too: the last reconcile may have compared it with a stale one.
		Watches(&lbv1alpha1.WatchGroup{}, &handler.EnqueueRequestForObject{}).
		Watches(&lbv1alpha1.VirtualNodeSlice{}, handler.EnqueueRequestsFromMapFunc(groupByName), builder.WithPredicates(r.trackers.sliceEvents())).
		Watches(&coordinationv1.Lease{}, handler.EnqueueRequestsFromMapFunc(groupByName), builder.WithPredicates(r.trackers.leaseEvents(r.Now))).
		Watches(&corev1.Pod{}, handler.EnqueueRequestsFromMapFunc(groupByLabel), builder.WithPredicates(r.trackers.podEvents())).
		WatchesRawSource(source.Channel(changes, onGroups)).
		WithOptions(controller.Options{
			MaxConcurrentReconciles: 4,
			RateLimiter: workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](
				20*time.Millisecond, 5*time.Second),
		}).
		Complete(r)
}

// allGroups returns all groups if one of them changes: which groups are refused depends on all.
func (r *Reconciler) allGroups(ctx context.Context, _ client.Object) []reconcile.Request {
	var list lbv1alpha1.WatchGroupList
	if err := r.Client.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil {
		return nil
	}
	requests := make([]reconcile.Request, 0, len(list.Items))
	for i := range list.Items {
		requests = append(requests, request(list.Items[i].Namespace, list.Items[i].Name))
	}
	return requests
}
