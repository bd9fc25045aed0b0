package sending

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/wire"
	"github.com/drover-sh/drover/controllers/rollup/internal/caches"
	"github.com/drover-sh/drover/controllers/rollup/internal/control"
)

// Demand keeps the roll-up up to date from informer events. It runs on every replica, so that a new leader can send at once.
type Demand struct {
	devices caches.Devices

	mu     sync.Mutex
	rollup *capacity.Rollup
	quotas []capacity.Quota
	// unacknowledged has every request whose phase in the cache is not Acknowledged.
	unacknowledged map[types.NamespacedName]*request
	// invalid has the invalid objects, by UID. They do not count.
	invalid map[types.UID]omission
	// hasSynced has a function per kind; see cache.ResourceEventHandlerRegistration.
	hasSynced []func() bool

	// survey is set if the autoscaler wants to know the pods on each machine.
	survey atomic.Bool
	// changed holds one token after a change of the roll-up.
	changed chan struct{}
}

func newDemand(mode capacity.DemandMode) *Demand {
	return &Demand{
		rollup:         capacity.NewRollup(mode),
		unacknowledged: map[types.NamespacedName]*request{},
		invalid:        map[types.UID]omission{},
		changed:        make(chan struct{}, 1),
	}
}

// watch adds event handlers to the informers of all kinds that affect the roll-up.
func (d *Demand) watch(ctx context.Context, informers cache.Informers) error {
	r := d.rollup
	handlers := map[client.Object]toolscache.ResourceEventHandler{
		&fleetv1alpha1.CapacityRequest{}: follow(d, d.upsertRequest, d.deleteRequest),
		&corev1.Pod{}:                    follow(d, d.countPod, r.DeletePod),
		&corev1.Node{}:                   follow(d, valid(r.UpsertNode), func(key types.NamespacedName) { r.DeleteNode(key.Name) }),
		&corev1.ResourceQuota{}:          follow(d, valid(r.UpsertQuota), r.DeleteQuota),
		&policyv1.PodDisruptionBudget{}:  follow(d, valid(r.UpsertBudget), r.DeleteBudget),
		&appsv1.DaemonSet{}:              follow(d, r.UpsertDaemonSet, r.DeleteDaemonSet),
	}
	if d.devices.Reader != nil {
		handlers[&resourcev1.ResourceClaim{}] = handlerFor(d.claimChanged, func(*resourcev1.ResourceClaim) {})
		handlers[&resourcev1.DeviceClass{}] = handlerFor(d.classChanged, d.classChanged)
	}
	for object, handler := range handlers {
		informer, err := informers.GetInformer(ctx, object)
		if err != nil {
			return fmt.Errorf("informer of %T: %w", object, err)
		}
		registration, err := informer.AddEventHandler(handler)
		if err != nil {
			return fmt.Errorf("watching %T: %w", object, err)
		}
		d.Await(registration.HasSynced)
	}
	return nil
}

// follow returns a handler that adds the objects of a kind to the roll-up and removes them.
func follow[T client.Object](d *Demand, upsert func(T) error, remove func(types.NamespacedName)) toolscache.ResourceEventHandler {
	return handlerFor(
		func(o T) { d.Use(func(*capacity.Rollup) { d.recordInvalid(o, upsert(o)) }) },
		func(o T) {
			d.Use(func(*capacity.Rollup) {
				remove(client.ObjectKeyFromObject(o))
				delete(d.invalid, o.GetUID())
			})
		})
}

// valid adapts an upsert that cannot fail.
func valid[T client.Object](upsert func(T)) func(T) error {
	return func(o T) error {
		upsert(o)
		return nil
	}
}

// countPod counts a pod with its devices. The caller holds the lock, so the last call used the newest state of the cache.
func (d *Demand) countPod(p *corev1.Pod) error { return d.rollup.UpsertPod(d.devices.WithDevices(p)) }

// claimChanged recounts the pods that own or use a claim.
func (d *Demand) claimChanged(claim *resourcev1.ResourceClaim) {
	names := map[string]bool{}
	if owner := metav1.GetControllerOfNoCopy(claim); owner != nil && owner.Kind == "Pod" {
		names[owner.Name] = true
	}
	for _, user := range claim.Status.ReservedFor {
		if user.Resource == "pods" {
			names[user.Name] = true
		}
	}
	d.Use(func(*capacity.Rollup) {
		for name := range names {
			var pod corev1.Pod
			if d.devices.Reader.Get(context.Background(), client.ObjectKey{Namespace: claim.Namespace, Name: name}, &pod) == nil {
				d.recordInvalid(&pod, d.countPod(&pod))
			}
		}
	})
}

// classChanged recounts all pods with devices.
func (d *Demand) classChanged(*resourcev1.DeviceClass) {
	d.Use(func(*capacity.Rollup) {
		var pods corev1.PodList
		if d.devices.Reader.List(context.Background(), &pods, client.UnsafeDisableDeepCopy) != nil {
			return // the cache is being stopped
		}
		for i := range pods.Items {
			if len(pods.Items[i].Spec.ResourceClaims) > 0 {
				d.recordInvalid(&pods.Items[i], d.countPod(&pods.Items[i]))
			}
		}
	})
}

// handlerFor turns informer events into upserts and deletes of one kind.
func handlerFor[T client.Object](upsert, remove func(T)) toolscache.ResourceEventHandler {
	return toolscache.ResourceEventHandlerFuncs{
		AddFunc: func(obj any) {
			if o, ok := obj.(T); ok {
				upsert(o)
			}
		},
		UpdateFunc: func(before, obj any) {
			if o, ok := obj.(T); ok {
				if old, ok := before.(T); ok && old.GetUID() != o.GetUID() {
					remove(old) // its deletion was missed
				}
				upsert(o)
			}
		},
		DeleteFunc: func(obj any) {
			if gone, ok := obj.(toolscache.DeletedFinalStateUnknown); ok {
				obj = gone.Obj
			}
			if o, ok := obj.(T); ok {
				remove(o)
			}
		},
	}
}

// Await adds a condition for the roll-up to be complete, before the manager starts.
func (d *Demand) Await(hasSynced func() bool) { d.hasSynced = append(d.hasSynced, hasSynced) }

// ready returns an error until the roll-up is complete. A partial one would look like a drop in demand.
func (d *Demand) ready(*http.Request) error {
	if slices.ContainsFunc(d.hasSynced, func(hasSynced func() bool) bool { return !hasSynced() }) {
		return errors.New("the caches have not synced")
	}
	return nil
}

// Use calls f with the lock held, and has the roll-up sent if f changed it.
func (d *Demand) Use(f func(*capacity.Rollup)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.rollup.Version()
	f(d.rollup)
	if d.rollup.Version() != before {
		d.signal()
	}
}

func (d *Demand) signal() { control.Signal(d.changed) }

// SetQuotas replaces the CapacityQuotas of the roll-up.
func (d *Demand) SetQuotas(quotas []capacity.Quota) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !reflect.DeepEqual(d.quotas, quotas) {
		d.quotas = quotas
		d.signal()
	}
}

// snapshot returns the roll-up, the unacknowledged requests in it, and the objects that it omits. unplanned are the schedulers that do not
// read the plans of UpcomingNodes.
func (d *Demand) snapshot(unplanned []string) (msg *fleetpb.ClusterCapacityNeeds, included []*request, omitted []omission) {
	d.mu.Lock()
	snapshot := d.rollup.Snapshot()
	snapshot.Quotas = d.quotas
	var standing map[string]map[string]int32
	if d.survey.Load() {
		standing = d.rollup.Standing()
	}
	ignoresPlans := 2*d.rollup.PendingOf(unplanned) > d.rollup.Pending()
	for name, r := range d.unacknowledged {
		if !r.done.Load() && d.rollup.Counted(name) {
			included = append(included, r)
		}
	}
	omitted = d.omitted(snapshot.Omitted)
	d.mu.Unlock()
	msg = wire.SnapshotToProto(snapshot)
	msg.Standing, msg.IgnoresPlans = wire.StandingToProto(standing), ignoresPlans
	return msg, included, omitted
}
