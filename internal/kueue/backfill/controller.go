package backfill

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/controllers/sharded"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/kueue/waiting"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// +kubebuilder:rbac:groups=kueue.x-k8s.io,resources=clusterqueues;cohorts;localqueues;resourceflavors;admissionchecks,verbs=list;watch
// +kubebuilder:rbac:groups=kueue.x-k8s.io,resources=workloads,verbs=list;watch;patch
// +kubebuilder:rbac:groups=kueue.x-k8s.io,resources=workloads/status,verbs=patch
// +kubebuilder:rbac:groups=fleet.lucy.sh,resources=capacitycheckconfigs,verbs=list;watch
// +kubebuilder:rbac:groups="",resources=limitranges;nodes,verbs=list;watch
// +kubebuilder:rbac:groups=node.k8s.io,resources=runtimeclasses,verbs=list;watch
// +kubebuilder:rbac:groups=events.k8s.io,resources=events,verbs=create;patch

// name is the name of the controller, and of the field manager of its writes.
const name = "drover-backfill"

const (
	// After a pass, the controller pauses for pauseFactor times as long as it took to decide. That bounds the CPU time in a cluster with many
	// events.
	pauseFactor = 4
	// writeTime is how long a pass writes starts. The next one makes the remaining writes, after any new moves.
	writeTime = time.Second
)

// SetupWithManager adds the controller to mgr. keys are the keys of the check's controller, so that both run on the same member of a WatchGroup.
// fixedNodes is true if Drover runs without its autoscaler.
func SetupWithManager(mgr manager.Manager, keys sharded.Keys, fixedNodes bool) error {
	c := newController(mgr.GetClient(), mgr.GetAPIReader(), mgr.GetEventRecorder(name), clock.RealClock{})
	c.fixedNodes = fixedNodes
	inUse := predicate.NewPredicateFuncs(func(client.Object) bool { return c.inUse.Load() })
	b := sharded.ControllerManagedBy(mgr).ByKey(keys).Named(name).WithOptions(booking.OnePass())
	watched := []client.Object{&kueue.Workload{}, &kueue.Cohort{}, &kueue.LocalQueue{}, &kueue.ResourceFlavor{}, &corev1.LimitRange{}, &nodev1.RuntimeClass{}}
	for _, object := range watched {
		b = b.Watches(object, booking.OneRequest, builder.WithPredicates(inUse))
	}
	annotated := predicate.Or[client.Object](inUse, predicate.AnnotationChangedPredicate{})
	return b.Watches(&kueue.ClusterQueue{}, booking.OneRequest, builder.WithPredicates(annotated)).Complete(c)
}

// controller is a reconciler with a single key.
type controller struct {
	// fixedNodes is true if no check launches nodes.
	fixedNodes bool

	client   client.Client
	store    *workloads.Store
	recorder events.EventRecorder
	clock    clock.PassiveClock
	memory   *memory
	// inUse is false while no queue has the annotation, and no workload has a trace of it. Only a change of an annotation starts a pass then.
	inUse atomic.Bool
	// invalid has the error that was last reported for each queue.
	invalid map[types.UID]string
	// pauseUntil is when the next pass may begin.
	pauseUntil time.Time
}

func newController(c client.Client, live client.Reader, recorder events.EventRecorder, clock clock.PassiveClock) *controller {
	out := &controller{client: c, store: workloads.NewStore(c, live, name), recorder: recorder, clock: clock, memory: newMemory()}
	out.inUse.Store(true) // the annotation may have been removed while no manager ran
	return out
}

// Reconcile implements reconcile.Reconciler.
func (c *controller) Reconcile(ctx context.Context, _ reconcile.Request) (reconcile.Result, error) {
	now := c.clock.Now()
	if now.Before(c.pauseUntil) {
		return reconcile.Result{RequeueAfter: c.pauseUntil.Sub(now)}, nil
	}
	var queues kueue.ClusterQueueList
	if err := booking.List(ctx, c.client, []client.ObjectList{&queues}); err != nil {
		return reconcile.Result{}, err
	}
	c.reportInvalid(queues.Items)
	isWanted := slices.ContainsFunc(queues.Items, func(q kueue.ClusterQueue) bool { return waiting.HasBackfill(&q) })
	if !isWanted && !c.inUse.Load() {
		return reconcile.Result{}, nil
	}
	c.inUse.Store(true)
	in, err := c.read(ctx, queues.Items)
	if err != nil {
		return reconcile.Result{}, err
	}
	begin := c.clock.Now()
	d := decide(in, c.memory, begin)
	c.pauseUntil = c.clock.Now().Add(pauseFactor * c.clock.Since(begin))
	c.inUse.Store(isWanted || d.next > 0 || len(d.otherWrites) > 0)
	if err := c.write(ctx, &d); err != nil {
		return reconcile.Result{}, err
	}
	return reconcile.Result{RequeueAfter: d.next}, nil
}

func (c *controller) reportInvalid(queues []kueue.ClusterQueue) {
	invalid := map[types.UID]string{}
	for i := range queues {
		q := &queues[i]
		err := waiting.ValidateBackfill(q)
		if err == nil {
			continue
		}
		invalid[q.UID] = err.Error()
		if c.invalid[q.UID] != err.Error() {
			c.warn(warning{object: q, reason: "InvalidAnnotation", message: err.Error()})
		}
	}
	c.invalid = invalid
}

func (c *controller) warn(w warning) {
	c.recorder.Eventf(w.object, nil, corev1.EventTypeWarning, w.reason, "Backfill", "%.1000s", w.message)
}

func (c *controller) read(ctx context.Context, queues []kueue.ClusterQueue) (*objects, error) {
	var (
		cohorts    kueue.CohortList
		local      kueue.LocalQueueList
		flavorList kueue.ResourceFlavorList
		checkList  kueue.AdmissionCheckList
	)
	if err := booking.List(ctx, c.client, []client.ObjectList{&cohorts, &local, &flavorList, &checkList}); err != nil {
		return nil, err
	}
	all, err := c.store.All(ctx)
	if err != nil {
		return nil, err
	}
	in := &objects{
		queues: queues, cohorts: cohorts.Items, localQueues: local.Items, workloads: all,
		flavors: map[string]*kueue.ResourceFlavor{}, checks: map[kueue.AdmissionCheckReference]checkKind{},
	}
	for i := range flavorList.Items {
		in.flavors[flavorList.Items[i].Name] = &flavorList.Items[i]
	}
	for i := range checkList.Items {
		object := &checkList.Items[i]
		in.checks[kueue.AdmissionCheckReference(object.Name)], err = c.kindOf(ctx, object)
		if err != nil {
			return nil, err
		}
	}
	return in, errors.Join(c.readDefaults(ctx, in), c.countNodes(ctx, in))
}

// readDefaults adds what Kueue adds to the requests of pods.
func (c *controller) readDefaults(ctx context.Context, in *objects) error {
	var (
		ranges  corev1.LimitRangeList
		classes nodev1.RuntimeClassList
	)
	if err := booking.List(ctx, c.client, []client.ObjectList{&ranges, &classes}); err != nil {
		return err
	}
	in.limitRanges = map[string][]corev1.LimitRange{}
	for _, r := range ranges.Items {
		in.limitRanges[r.Namespace] = append(in.limitRanges[r.Namespace], r)
	}
	in.overheads = map[string]corev1.ResourceList{}
	for i := range classes.Items {
		if class := &classes.Items[i]; class.Overhead != nil {
			in.overheads[class.Name] = class.Overhead.PodFixed
		}
	}
	return nil
}

func (c *controller) countNodes(ctx context.Context, in *objects) error {
	in.nodes = map[string]int{}
	for name, flavor := range in.flavors {
		if flavor.Spec.TopologyName == nil {
			continue
		}
		var nodes corev1.NodeList
		if err := booking.List(ctx, c.client, []client.ObjectList{&nodes}, client.MatchingLabels(flavor.Spec.NodeLabels)); err != nil {
			return err
		}
		for i := range nodes.Items {
			if booking.IsReady(&nodes.Items[i]) {
				in.nodes[name]++
			}
		}
	}
	return nil
}

func (c *controller) kindOf(ctx context.Context, object *kueue.AdmissionCheck) (checkKind, error) {
	if object.Spec.ControllerName != checks.ControllerName {
		return foreignCheck, nil
	}
	check, err := checks.Read(ctx, c.client, object)
	if err != nil {
		return foreignCheck, err
	}
	if c.fixedNodes {
		check.LimitToFixedNodes()
	}
	if check.Config.Mode == fleetv1alpha1.CapacityCheckProvision {
		return provisionModeCheck, nil
	}
	return hintModeCheck, nil
}

// write applies a decision. A write fails if its workload has changed, which starts the next pass.
func (c *controller) write(ctx context.Context, d *decision) error {
	for _, w := range d.warnings {
		c.warn(w)
	}
	var errs []error
	for _, wl := range d.sendBack {
		if err := c.store.SendBack(ctx, wl, workloads.Return{Moves: true}, 0, c.clock.Now()); expectations.IgnoreStale(err) != nil {
			errs = append(errs, fmt.Errorf("queueing workload %s again: %w", client.ObjectKeyFromObject(wl), err))
		}
	}
	for _, w := range slices.Concat(d.undos, d.moves) {
		errs = append(errs, c.patch(ctx, w))
	}
	begin := c.clock.Now()
	for _, w := range d.otherWrites {
		if c.clock.Since(begin) > writeTime {
			d.next = time.Millisecond
			break
		}
		errs = append(errs, c.patch(ctx, w))
	}
	return errors.Join(errs...)
}

func (c *controller) patch(ctx context.Context, w write) error {
	if err := c.store.PatchStatus(ctx, w.before, w.after); expectations.IgnoreStale(err) != nil {
		return fmt.Errorf("writing the status of workload %s: %w", client.ObjectKeyFromObject(w.before), err)
	}
	return nil
}
