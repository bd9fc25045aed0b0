package publisher

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/volumes"
	"github.com/drover-sh/drover/internal/demand/clusterstate"
	"github.com/drover-sh/drover/internal/demand/gangs"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/protocol/delta"
	"github.com/drover-sh/drover/internal/protocol/wire"
	"github.com/drover-sh/drover/internal/removal/convert"
)

// Demand keeps the roll-up up to date from informer events. It runs on every replica, so that a new leader can send at once.
type Demand struct {
	devices operator.Devices
	hasPods func(*corev1.Node) bool
	// lookUp has an object read from the API server, and passed to gangs.
	lookUp func(gangs.Key)

	mu           sync.Mutex
	rollup       *podneeds.Rollup
	nodes        nodes
	attachLimits volumes.Limits
	// hardware has the devices of the nodes that have any, by name.
	hardware map[string]*allocation.Hardware
	quotas   []podneeds.Quota
	feed     *fleetclient.State // empty before the first
	// successors is nil until the drains have read the feed.
	successors *fleetpb.Successors
	// clusterUID is that of the namespace kube-system.
	clusterUID types.UID
	// unacknowledged has every request whose phase in the cache is not Acknowledged.
	unacknowledged map[types.NamespacedName]*request
	// invalid has the invalid objects, by UID. They do not count.
	invalid map[types.UID]omission
	// invalidWeights has the pods and namespaces with an invalid eviction weight, by UID. They count as if they had none.
	invalidWeights map[types.UID]omission
	// hasSynced has a function per kind; see cache.ResourceEventHandlerRegistration.
	hasSynced []func() bool

	gangs *gangs.Tracker
	// gangResult is that of the last roll-up.
	gangResult gangs.Result

	// outdatedAt is when the last roll-up becomes outdated without any event, because a pod stops waiting for its victims. It may be zero.
	outdatedAt time.Time

	// asked is the result of Asked.
	asked map[string]int32

	// converter is used only by snapshot, which only the sender calls. So it needs no lock.
	converter delta.Converter

	// changed holds one token after a change of the roll-up.
	changed chan struct{}
}

func newDemand() *Demand {
	rollup := podneeds.NewRollup()
	return &Demand{rollup: rollup, nodes: newNodes(rollup), hardware: map[string]*allocation.Hardware{}, feed: &fleetclient.State{},
		attachLimits:   volumes.NewLimits(),
		gangs:          gangs.NewTracker(),
		unacknowledged: map[types.NamespacedName]*request{},
		invalid:        map[types.UID]omission{}, invalidWeights: map[types.UID]omission{}, changed: make(chan struct{}, 1)}
}

// watch adds event handlers to the informers of all kinds that affect the roll-up.
func (d *Demand) watch(ctx context.Context, informers cache.Informers) error {
	handlers := map[client.Object]toolscache.ResourceEventHandler{
		&storagev1.CSINode{}: follow(d, d.attachLimits.SetNode, func(key types.NamespacedName) { d.attachLimits.DeleteNode(key.Name) }),
	}
	for _, kind := range clusterstate.Kinds {
		handlers[kind.New()] = d.handlerOf(kind)
	}
	if d.devices.Reader != nil {
		handlers[&resourcev1.ResourceClaim{}] = follow(d, d.claimChanged, func(types.NamespacedName) { d.signalIfTainted() })
		handlers[&resourcev1.DeviceClass{}] = follow(d, d.classChanged, func(types.NamespacedName) { d.classChanged(nil) })
		handlers[&resourcev1.ResourceSlice{}] = d.followSlices()
		if err := d.devices.TaintRules.OnChange(d.signal); err != nil {
			return err
		}
		d.Await(d.devices.TaintRules.HasSynced)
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

// handlerOf returns the event handler for a kind of the roll-up.
func (d *Demand) handlerOf(kind clusterstate.Kind) toolscache.ResourceEventHandler {
	upsert := func(o client.Object) { d.recordInvalid(o, kind.Upsert(d.rollup, o)) }
	remove := func(key types.NamespacedName) { kind.Delete(d.rollup, key) }
	switch kind.New().(type) {
	case *fleetv1alpha1.CapacityRequest:
		return follow(d, d.upsertRequest, d.deleteRequest)
	case *corev1.Pod:
		return follow(d, d.countPod, d.deletePod)
	case *corev1.Node:
		return follow(d, d.upsertNode, d.deleteNode)
	case *appsv1.DaemonSet:
		return follow(d, func(ds *appsv1.DaemonSet) {
			if hasCurrentStatus(ds) {
				upsert(ds)
			}
		}, remove)
	case *corev1.Namespace:
		return follow(d, func(ns *corev1.Namespace) {
			upsert(ns)
			d.noteNamespace(ns)
		}, remove)
	case *corev1.PersistentVolume:
		return follow(d, func(v *corev1.PersistentVolume) {
			upsert(v)
			d.attachLimits.SeeVolume(v)
		}, remove)
	case *corev1.PersistentVolumeClaim:
		return follow(d, func(c *corev1.PersistentVolumeClaim) {
			upsert(c)
			d.attachLimits.SetClaim(c)
		}, func(key types.NamespacedName) {
			remove(key)
			d.attachLimits.DeleteClaim(key)
		})
	default:
		return follow(d, upsert, remove)
	}
}

// follow returns a handler that adds the objects of a kind to the roll-up and removes them. It calls both functions with the lock held.
func follow[T client.Object](d *Demand, upsert func(T), remove func(types.NamespacedName)) toolscache.ResourceEventHandler {
	forget := func(o T) {
		remove(client.ObjectKeyFromObject(o))
		delete(d.invalid, o.GetUID())
		delete(d.invalidWeights, o.GetUID())
	}
	return toolscache.ResourceEventHandlerFuncs{
		AddFunc: func(obj any) { d.Use(func(*podneeds.Rollup) { upsert(obj.(T)) }) },
		UpdateFunc: func(before, obj any) {
			d.Use(func(*podneeds.Rollup) {
				if before.(T).GetUID() != obj.(T).GetUID() {
					forget(before.(T)) // its deletion was missed
				}
				upsert(obj.(T))
			})
		},
		DeleteFunc: func(obj any) {
			if gone, ok := obj.(toolscache.DeletedFinalStateUnknown); ok {
				obj = gone.Obj
			}
			if o, ok := obj.(T); ok {
				d.Use(func(*podneeds.Rollup) { forget(o) })
			}
		},
	}
}

// countPod counts a pod with its devices. The caller holds the lock, so the last call used the newest state of the cache.
func (d *Demand) countPod(p *corev1.Pod) {
	d.checkWeight(p)
	if !d.nodes.holds(p) {
		d.recordInvalid(p, d.rollup.UpsertPod(d.devices.WithDevices(p)))
		if d.gangs.SetPod(p) {
			d.signal()
		}
	}
}

func (d *Demand) deletePod(key types.NamespacedName) {
	d.nodes.early.Delete(key.String())
	d.rollup.DeletePod(key)
	if d.gangs.DeletePod(key) {
		d.signal()
	}
}

// hasCurrentStatus is false for a new or changed DaemonSet until its status is written. With an outdated number of desired pods, it would count on
// nodes that do not run it, and the autoscaler would launch nodes for the pods that seem to have lost their room there.
func hasCurrentStatus(ds *appsv1.DaemonSet) bool {
	return ds.Status.ObservedGeneration >= ds.Generation
}

func (d *Demand) noteNamespace(ns *corev1.Namespace) {
	d.checkWeight(ns)
	if ns.Name == metav1.NamespaceSystem {
		d.clusterUID = ns.UID
	}
}

func (d *Demand) upsertNode(node *corev1.Node) {
	if last := d.nodes.seen[node.Name]; last != nil {
		retainted := d.nodes.late.Update(last, node, time.Now())
		relabelled := machineOf(last) != machineOf(node) && d.hardware[node.Name] != nil
		if retainted || relabelled || convert.Differ(last, node) {
			d.signal()
		}
	}
	for _, pod := range d.nodes.upsert(node, d.feed) {
		d.countPod(pod.(*corev1.Pod))
	}
}

// onFeed takes a new state of the feed.
func (d *Demand) onFeed(c fleetclient.Change) {
	d.Use(func(*podneeds.Rollup) {
		if c.Survey != d.feed.Survey || !sameTemplates(c.DeviceTemplates, d.feed.DeviceTemplates) {
			d.signal()
		}
		d.feed = c.State
		d.rollup.SetOfferings(c.Templates())
		d.nodes.identify(c.State)
	})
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
func (d *Demand) Use(f func(*podneeds.Rollup)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	before := d.rollup.Version()
	f(d.rollup)
	if d.rollup.Version() != before {
		d.signal()
	}
}

func (d *Demand) signal() { operator.Signal(d.changed) }

// SetQuotas replaces the CapacityQuotas of the roll-up.
func (d *Demand) SetQuotas(quotas []podneeds.Quota) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !reflect.DeepEqual(d.quotas, quotas) {
		d.quotas = quotas
		d.signal()
	}
}

// SetSuccessors replaces what the roll-up says about the successors of evicted pods.
func (d *Demand) SetSuccessors(successors *fleetpb.Successors) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !proto.Equal(d.successors, successors) {
		d.successors = successors
		d.signal()
	}
}

// Asked returns the count of each need with pending pods, in the last roll-up; none if the autoscaler has not taken it.
// The caller must not change it.
func (d *Demand) Asked() map[string]int32 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.asked
}

func (d *Demand) setAsked(msg *fleetpb.ClusterCapacityNeeds) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.asked = map[string]int32{}
	for _, need := range msg.GetNeeds() {
		if need.GetPending() > 0 {
			d.asked[need.GetId()] = need.GetCount()
		}
	}
}

// validFor returns how long the last roll-up stays valid if there is no event. It returns at most limit.
func (d *Demand) validFor(now time.Time, limit time.Duration) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.outdatedAt.IsZero() {
		return limit
	}
	return min(limit, d.outdatedAt.Sub(now))
}

// snapshot returns the roll-up, the unacknowledged requests in it, the objects that it omits, and the other limits that it exceeds.
// unplanned are the schedulers that do not read the plans of UpcomingNodes.
func (d *Demand) snapshot(now time.Time, unplanned []string) (msg *fleetpb.ClusterCapacityNeeds, included []*request, omitted []omission,
	exceeded []*podneeds.FieldError) {
	d.mu.Lock()
	d.outdatedAt = d.rollup.CountPreemptorsAt(now)
	d.applyGangs(now)
	snapshot := d.rollup.Snapshot()
	snapshot.Quotas = d.quotas
	var survey podneeds.Survey
	if d.feed.Survey || d.rollup.NeedsSurvey() {
		survey = d.rollup.SurveyAt(now)
	}
	staticRoom := d.rollup.StaticRoomForSavings(snapshot.Needs, fit.OnStaticNode, d.attachLimits.LowestOn)
	ignoresPlans := 2*d.rollup.PendingOf(unplanned) > d.rollup.Pending()
	for name, r := range d.unacknowledged {
		if !r.done.Load() && d.rollup.Counted(name) {
			included = append(included, r)
		}
	}
	omitted = d.omitted(snapshot.Omitted)
	states := d.nodes.states(d.feed, d.hasPods)
	states.Kept = convert.KeptNodes(d.rollup, maps.Values(d.nodes.seen), d.feed.MachineOf, now)
	attempts := d.rollup.Attempts(func(node string) string { return d.feed.MachineOf(d.nodes.seen[node]) })
	clusterUID := d.clusterUID
	successors := d.successors
	states.Ready.AttachDriver, states.Ready.AttachLimits = d.attachLimits.ByInstanceType(maps.Values(d.nodes.seen))
	offered := d.feed.DeviceTemplates
	machines := d.machinesWithDevices()
	d.mu.Unlock()
	msg = d.converter.Snapshot(snapshot)
	msg.Devices = d.supplies(snapshot.Needs, offered, machines)
	msg.Standing = d.converter.Survey(survey)
	msg.StaticRoom = wire.StaticRoomToProto(staticRoom)
	msg.IgnoresPlans = ignoresPlans
	msg.ClusterUid = string(clusterUID)
	msg.Successors = successors
	msg.Nodes = states
	wire.SetAttempts(msg, attempts)
	return msg, included, omitted, snapshot.Exceeded
}
