package rollup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"
	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	utilcache "k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	"k8s.io/utils/lru"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	ctrlmetrics "sigs.k8s.io/controller-runtime/pkg/metrics"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/drain"
)

// Permissions in all namespaces.
// +kubebuilder:rbac:groups=fleet.lucy.sh,resources=capacityrequests,verbs=list;watch
// +kubebuilder:rbac:groups=fleet.lucy.sh,resources=capacityrequests/status,verbs=patch
// +kubebuilder:rbac:groups="",resources=pods,verbs=list;watch
// +kubebuilder:rbac:groups="",resources=pods/eviction,verbs=create
// +kubebuilder:rbac:groups="",resources=nodes,verbs=list;watch;patch
// +kubebuilder:rbac:groups=apps,resources=daemonsets,verbs=list;watch
// +kubebuilder:rbac:groups="",resources=persistentvolumes,verbs=list;watch
// +kubebuilder:rbac:groups=storage.k8s.io,resources=csinodes,verbs=list;watch
// +kubebuilder:rbac:groups="",resources=resourcequotas,verbs=list;watch
// +kubebuilder:rbac:groups=policy,resources=poddisruptionbudgets,verbs=list;watch
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch
// Permissions in the system namespace.
// +kubebuilder:rbac:groups=fleet.lucy.sh,namespace=fleet-system,resources=upcomingnodes;availablecapacities,verbs=list;watch;create;patch;delete
// +kubebuilder:rbac:groups=fleet.lucy.sh,namespace=fleet-system,resources=upcomingnodes/status;availablecapacities/status,verbs=patch

// Permissions of the manager itself: leader election, and authorization for its metrics. RBAC cannot restrict a creation to a name.
// +kubebuilder:rbac:groups=coordination.k8s.io,namespace=fleet-system,resources=leases,verbs=create
// +kubebuilder:rbac:groups=coordination.k8s.io,namespace=fleet-system,resources=leases,resourceNames=drover-manager,verbs=get;update
// +kubebuilder:rbac:groups="",namespace=fleet-system,resources=events,verbs=create;patch
// +kubebuilder:rbac:groups=authentication.k8s.io,resources=tokenreviews,verbs=create
// +kubebuilder:rbac:groups=authorization.k8s.io,resources=subjectaccessreviews,verbs=create

// Indexes of the cache.
const (
	indexNodeMachine    = "drover.rollup/machine"
	indexNodeProviderID = "drover.rollup/provider-id"
	indexPodNode        = "drover.rollup/node"
	indexPodPending     = "drover.rollup/pending"
	indexSliceNode      = "drover.rollup/slice-node"
)

// noNode is the value of pending pods in indexPodNode. It is not a valid node name.
const noNode = "-"

// eventSource is the reporting controller of the operator's events.
const eventSource = "drover-rollup"

const (
	// workers is the number of concurrent reconciles per controller.
	workers = 8

	// feedSilence is the longest time without a message before the feed reconnects. The autoscaler repeats its state more often.
	feedSilence = 2 * time.Minute
	// evictionTimeout bounds one call of the Eviction API.
	evictionTimeout = 5 * time.Second
	// holdDrained is the default of Options.HoldDrained.
	holdDrained = time.Minute
)

// Options configure the operator.
type Options struct {
	// Config must be valid, with its defaults set.
	Config *configv1alpha1.ManagerConfiguration
	// Conn is the connection to the autoscaler; see Dial. The autoscaler may be down.
	Conn grpc.ClientConnInterface
	// Tracer traces roll-ups with requests that have a trace. It should sample all of them. Default: no traces.
	Tracer trace.Tracer
	// Clock is for debounce, periods, back-off and drains. Default: the real clock. RequeueAfter always uses the real clock.
	Clock clock.WithDelayedExecution
	// CurrentAt returns the time up to which the manager's cache is current. Default: Clock's now.
	CurrentAt func() time.Time
	// Registerer is for the metrics. Default: controller-runtime's registry.
	Registerer prometheus.Registerer
	// HoldDrained is how long a drained node stays cordoned after the autoscaler has withdrawn its reclaim: the machine may be
	// terminating. Default: one minute.
	HoldDrained time.Duration
}

// Setup adds the operator to a manager whose cache uses CacheOptions. Only the leader sends and writes, but every replica keeps the
// roll-up up to date.
func Setup(ctx context.Context, mgr manager.Manager, opts Options) error {
	opts.setDefaults()
	metrics, err := NewMetrics(opts.Registerer)
	if err != nil {
		return fmt.Errorf("registering metrics: %w", err)
	}
	if err := addIndexes(ctx, mgr.GetFieldIndexer()); err != nil {
		return err
	}
	demand := newDemand(opts.Config.Demand)
	if demand.devices, err = newDevices(ctx, mgr); err != nil {
		return err
	}
	if err := demand.watch(ctx, mgr.GetCache()); err != nil {
		return err
	}
	if err := mgr.AddReadyzCheck("rollup", func(*http.Request) error {
		if !demand.synced() {
			return errors.New("the caches have not synced")
		}
		return nil
	}); err != nil {
		return fmt.Errorf("adding the readiness check: %w", err)
	}
	if err := addSender(mgr, opts, demand, metrics); err != nil {
		return err
	}
	return addFeed(mgr, opts, demand, metrics)
}

func (o *Options) setDefaults() {
	o.Clock = cmp.Or[clock.WithDelayedExecution](o.Clock, clock.RealClock{})
	o.Tracer = cmp.Or[trace.Tracer](o.Tracer, noop.Tracer{})
	o.Registerer = cmp.Or[prometheus.Registerer](o.Registerer, ctrlmetrics.Registry)
	o.HoldDrained = cmp.Or(o.HoldDrained, holdDrained)
	if o.CurrentAt == nil {
		o.CurrentAt = o.Clock.Now
	}
}

func addIndexes(ctx context.Context, indexer client.FieldIndexer) error {
	return errors.Join(
		addIndex(ctx, indexer, &corev1.Node{}, indexNodeMachine,
			func(node *corev1.Node) string { return node.Labels[fleetv1alpha1.LabelMachine] }),
		addIndex(ctx, indexer, &corev1.Node{}, indexNodeProviderID, func(node *corev1.Node) string { return node.Spec.ProviderID }),
		addIndex(ctx, indexer, &corev1.Pod{}, indexPodNode, func(pod *corev1.Pod) string { return cmp.Or(pod.Spec.NodeName, noNode) }),
		addIndex(ctx, indexer, &corev1.Pod{}, indexPodPending, schedulerOfPending),
	)
}

// addIndex indexes objects by a value, except those for which it is empty.
func addIndex[T client.Object](ctx context.Context, indexer client.FieldIndexer, kind T, field string, value func(T) string) error {
	err := indexer.IndexField(ctx, kind, field, func(o client.Object) []string {
		if v := value(o.(T)); v != "" {
			return []string{v}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("indexing %T by %s: %w", kind, field, err)
	}
	return nil
}

// schedulerOfPending returns the scheduler name of a pending pod; empty if the pod is not pending.
func schedulerOfPending(pod *corev1.Pod) string {
	if pod.Spec.NodeName != "" || pod.DeletionTimestamp != nil || capacity.IsTerminal(pod) || len(pod.Spec.SchedulingGates) > 0 {
		return ""
	}
	return pod.Spec.SchedulerName
}

func addSender(mgr manager.Manager, opts Options, demand *demand, metrics *Metrics) error {
	cfg := opts.Config.RollUp
	acks := &acknowledger{client: mgr.GetClient(), demand: demand, metrics: metrics, queue: newQueue[requestKey]("acknowledge")}
	ackOptions := optionsFor(acks.queue, int(cfg.AcknowledgeConcurrency))
	ackOptions.Reconciler = acks
	_, err := controller.NewTyped("acknowledge", mgr, ackOptions)
	return errors.Join(err, mgr.Add(&sender{
		clusterID: opts.Config.ClusterID, session: string(uuid.NewUUID()), demand: demand,
		client: fleetpb.NewInfrastructureAutoscalerClient(opts.Conn), acks: acks.queue, clock: opts.Clock, currentAt: opts.CurrentAt,
		unplanned: opts.Config.Nominations.SchedulerNames, tracer: opts.Tracer,
		omissions: &omissions{recorder: mgr.GetEventRecorder(eventSource), clock: opts.Clock},
		outage:    newOutage(opts.Config.Autoscaler, mgr.GetLogger().WithName("rollup")), metrics: metrics,
		debounce: cfg.Debounce.Duration, burstDelay: cfg.BurstDelay.Duration, period: cfg.Period.Duration, timeout: cfg.Timeout.Duration,
	}))
}

// newQueue returns the queue for a controller that does not exist yet, so that the feed and other controllers can add keys to it.
func newQueue[K comparable](name string) workqueue.TypedRateLimitingInterface[K] {
	return workqueue.NewTypedRateLimitingQueueWithConfig(
		workqueue.NewTypedItemExponentialFailureRateLimiter[K](20*time.Millisecond, 30*time.Second),
		workqueue.TypedRateLimitingQueueConfig[K]{Name: name})
}

func optionsFor[K comparable](queue workqueue.TypedRateLimitingInterface[K], workers int) controller.TypedOptions[K] {
	return controller.TypedOptions[K]{MaxConcurrentReconciles: workers,
		NewQueue: func(string, workqueue.TypedRateLimiter[K]) workqueue.TypedRateLimitingInterface[K] { return queue }}
}

// keys is the queue of a controller whose keys are names.
type keys struct {
	workqueue.TypedRateLimitingInterface[reconcile.Request]
}

func (k keys) add(names ...string) {
	for _, name := range names {
		k.Add(request(name))
	}
}

func request(name string) reconcile.Request {
	return reconcile.Request{NamespacedName: types.NamespacedName{Name: name}}
}

// operator applies the feed to the cluster.
type operator struct {
	client   client.Client
	log      logr.Logger
	demand   *demand
	feed     *feed
	reports  *reporter
	machines *machineReconciler
	hints    *hintReconciler
	reclaims *reclaimer
	verdicts *verdicts
	buffers  *buffers

	machineKeys, hintKeys, nominateKeys keys
}

// passKey is the only key of a controller that handles all objects in one pass.
const passKey = "all"

func addFeed(mgr manager.Manager, opts Options, demand *demand, metrics *Metrics) error {
	feedClient := fleetpb.NewCapacityFeedClient(opts.Conn)
	c, namespace := mgr.GetClient(), opts.Config.Namespace
	log := mgr.GetLogger()
	o := &operator{demand: demand, client: c, log: log.WithName("feed"),
		machineKeys: keys{newQueue[reconcile.Request]("upcomingnode")}, hintKeys: keys{newQueue[reconcile.Request]("availablecapacity")},
		nominateKeys: keys{newQueue[reconcile.Request]("nominate")},
	}
	o.feed = &feed{
		clusterID: opts.Config.ClusterID, client: feedClient, clock: opts.Clock, outage: newOutage(opts.Config.Autoscaler, o.log),
		metrics: metrics, silence: feedSilence, onState: o.onState, sequences: lru.New(maxSessions),
	}
	o.reports = &reporter{clusterID: opts.Config.ClusterID, client: feedClient, clock: opts.Clock, metrics: metrics,
		outage: newOutage(opts.Config.Autoscaler, log.WithName("reports")), timeout: opts.Config.RollUp.Timeout.Duration,
		onAcknowledged: func(ids []string) { o.machineKeys.add(ids...) }, observations: map[reportKey]*observation{}, wake: make(chan struct{}, 1)}
	o.machines = &machineReconciler{client: c, devices: demand.devices, feed: o.feed, reports: o.reports, clock: opts.Clock,
		upcoming: mirror{client: c, namespace: namespace}}
	o.hints = &hintReconciler{feed: o.feed, hints: mirror{client: c, namespace: namespace}}
	o.reclaims = &reclaimer{client: c, live: mgr.GetAPIReader(), devices: demand.devices, feed: o.feed, reports: o.reports,
		config: opts.Config.Reclaim, hold: opts.HoldDrained, evictionTimeout: evictionTimeout, clock: opts.Clock, metrics: metrics,
		chooseKeys: keys{newQueue[reconcile.Request]("reclaim")}, drainKeys: keys{newQueue[reconcile.Request]("drain")},
		undrainable: utilcache.NewExpiringWithClock(opts.Clock), drains: map[string]drainState{}}
	o.verdicts = &verdicts{client: c, recorder: mgr.GetEventRecorder(eventSource), clock: opts.Clock,
		log: log.WithName("verdict"), shown: map[string]shownVerdict{}}

	o.buffers = &buffers{optionalController: optionalController{keys: keys{newQueue[reconcile.Request]("capacitybuffer")}}, client: c, live: mgr.GetAPIReader(),
		demand: demand, feed: o.feed}
	quotas := &quotas{optionalController: optionalController{keys: keys{newQueue[reconcile.Request]("capacityquota")}}, client: c, demand: demand}
	demand.hasSynced = append(demand.hasSynced, o.buffers.synced.Load, quotas.synced.Load)

	if err := errors.Join(o.addControllers(mgr), o.addNominations(mgr, opts, demand, metrics), o.buffers.setup(mgr, opts),
		quotas.setup(mgr, opts.Clock)); err != nil {
		return err
	}
	return errors.Join(mgr.Add(o.feed), mgr.Add(o.reports))
}

func (o *operator) addControllers(mgr manager.Manager) error {
	byName := onEvents(func(obj client.Object) []string { return []string{obj.GetName()} })
	machines := builder.ControllerManagedBy(mgr).Named("upcomingnode").
		Watches(&fleetv1alpha1.UpcomingNode{}, byName).
		Watches(&corev1.Node{}, beforeDeletion{onEvents(o.machines.machinesOf), o.machines.reportDeletedNode})
	if o.demand.devices.reader != nil {
		machines = machines.Watches(&resourcev1.ResourceSlice{}, onEvents(o.machines.machinesWith))
	}
	return errors.Join(
		machines.WithOptions(optionsFor(o.machineKeys, workers)).Complete(o.machines),
		builder.ControllerManagedBy(mgr).Named("availablecapacity").
			Watches(&fleetv1alpha1.AvailableCapacity{}, byName).
			WithOptions(optionsFor(o.hintKeys, workers)).Complete(o.hints),
		builder.ControllerManagedBy(mgr).Named("reclaim").
			Watches(&corev1.Pod{}, onEvents(func(pod *corev1.Pod) []string {
				// The pod may have been evicted and fit on no other node. Then its node returns to service.
				if pod.Spec.NodeName != "" || !o.reclaims.isActive() || !unschedulable(pod) {
					return nil
				}
				return []string{passKey}
			})).
			WithOptions(optionsFor(o.reclaims.chooseKeys, 1)).Complete(reconcile.Func(o.reclaims.choose)),
		builder.ControllerManagedBy(mgr).Named("drain").
			Watches(&corev1.Node{}, onEvents(func(node *corev1.Node) []string {
				if _, known := o.reclaims.drainOf(node.Name); !known && drain.ReclaimOf(node) == "" {
					return nil
				}
				return []string{node.Name}
			})).
			Watches(&corev1.Pod{}, onEvents(func(pod *corev1.Pod) []string {
				if _, known := o.reclaims.drainOf(pod.Spec.NodeName); !known {
					return nil
				}
				return []string{pod.Spec.NodeName}
			})).
			WithOptions(optionsFor(o.reclaims.drainKeys, workers)).Complete(reconcile.Func(o.reclaims.drain)),
	)
}

// onEvents enqueues the keys of an object; on an update, those of the old and the new version.
func onEvents[T client.Object](keysOf func(T) []string) handler.EventHandler {
	return handler.EnqueueRequestsFromMapFunc(func(_ context.Context, obj client.Object) (requests []reconcile.Request) {
		for _, name := range keysOf(obj.(T)) {
			requests = append(requests, request(name))
		}
		return requests
	})
}

// beforeDeletion calls deleted before it enqueues the keys of a deleted node.
type beforeDeletion struct {
	handler.EventHandler
	deleted func(*corev1.Node)
}

// Delete implements handler.EventHandler.
func (h beforeDeletion) Delete(ctx context.Context, e event.DeleteEvent, q workqueue.TypedRateLimitingInterface[reconcile.Request]) {
	h.deleted(e.Object.(*corev1.Node))
	h.EventHandler.Delete(ctx, e, q)
}

// unschedulable reports whether a scheduler marked the pod as unschedulable.
func unschedulable(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse && c.Reason == corev1.PodReasonUnschedulable
	})
}

// onState enqueues what differs between two states of the feed; everything after the first state and after a restart of the autoscaler.
func (o *operator) onState(state, before *feedState, newSession bool) {
	if o.demand.survey.Swap(state.survey) != state.survey {
		o.demand.signal()
	}
	if newSession {
		o.reports.repeat("")
	}
	if before == nil || newSession {
		before = &feedState{}
		o.each(&corev1.NodeList{}, func(node client.Object) {
			if id := node.GetLabels()[fleetv1alpha1.LabelMachine]; id != "" {
				o.machineKeys.add(id)
			}
		})
		o.each(&fleetv1alpha1.UpcomingNodeList{}, func(un client.Object) { o.machineKeys.add(un.GetName()) })
		o.each(&fleetv1alpha1.AvailableCapacityList{}, func(hint client.Object) { o.hintKeys.add(hint.GetName()) })
	}
	o.machineKeys.add(changedKeys(state.machines, before.machines)...)
	o.hintKeys.add(changedKeys(state.offerings, before.offerings)...)
	if before.reclaims == nil || !reflect.DeepEqual(state.reclaims, before.reclaims) ||
		!reflect.DeepEqual(state.terminating, before.terminating) {
		o.reclaims.chooseKeys.add(passKey)
		o.each(&corev1.NodeList{}, func(node client.Object) {
			if drain.ReclaimOf(node.(*corev1.Node)) != "" {
				o.reclaims.drainKeys.add(node.GetName())
			}
		})
	}
	o.nominateKeys.add(passKey)
	o.feed.metrics.showVerdicts(state, o.demand)
	if !maps.Equal(state.verdicts, before.verdicts) {
		o.buffers.keys.add(verdictKey)
	}
	o.verdicts.show(context.Background(), state)
}

// each calls visit for every object of the kind in the cache.
func (o *operator) each(list client.ObjectList, visit func(client.Object)) {
	err := o.client.List(context.Background(), list, client.UnsafeDisableDeepCopy)
	if err == nil {
		err = meta.EachListItem(list, func(obj runtime.Object) error {
			visit(obj.(client.Object))
			return nil
		})
	}
	if err != nil {
		o.log.Error(err, "Listing from the cache")
	}
}
