package provisioning

import (
	"context"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/predicate"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/demand"
	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/expectations"
	"github.com/drover-sh/drover/kueue/internal/nodefit"
)

// AnnotationBooking has the name of the ProvisioningRequest on a CapacityRequest that Booking.Request returns. The manager does
// not set it.
//
// Deprecated: Use LabelBooking, which has the UID of the ProvisioningRequest.
const AnnotationBooking = booking.AnnotationBooking

// The manager's defaults for Options.Terms.
//
// Deprecated: Call Default of a ManagerConfiguration, and read its field Kueue.
const (
	DefaultProvisionTimeout = 15 * time.Minute
	DefaultBookingTTL       = 10 * time.Minute
)

// Daemon is a DaemonSet whose pods need room on nodes.
//
// Deprecated: Use fit.Daemon.
type Daemon = fit.Daemon

// DaemonsOf reads the DaemonSets that are not being deleted.
//
// Deprecated: Use fit.DaemonsOf, which also leaves out the DaemonSets that run on few nodes.
func DaemonsOf(sets []appsv1.DaemonSet) []Daemon {
	daemons := make([]Daemon, 0, len(sets))
	for i := range sets {
		if sets[i].DeletionTimestamp == nil {
			daemons = append(daemons, Daemon{UID: sets[i].UID, Daemon: capacity.DaemonOf(&sets[i])})
		}
	}
	return daemons
}

// Node is a node with its free resources.
//
// Deprecated: Use fit.Node.
type Node = fit.Node

// NodeOf reads a node and the pods bound to it. The requests of DaemonSets are subtracted even if their pods are not created yet.
//
// Deprecated: Use fit.Cluster.Node.
func NodeOf(n *corev1.Node, pods []corev1.Pod, daemons []Daemon) Node {
	bound := make([]*corev1.Pod, len(pods))
	for i := range pods {
		bound[i] = &pods[i]
	}
	return fit.Cluster{Daemons: daemons}.Node(n, bound)
}

// PodTemplate is the template of a pod set.
//
// Deprecated: Use a corev1.Pod with its priority.
type PodTemplate struct {
	Template corev1.PodTemplateSpec
	// Priority is the value of the template's priority class. It is used if the template has no priority.
	Priority int32
}

// BookingOf reads a ProvisioningRequest. templates has the template of each of its pod sets, in order.
//
// Deprecated: No program of Drover calls it. Reconciler creates the bookings itself, with kueue/internal/booking.
func BookingOf(pr *autoscalingv1.ProvisioningRequest, templates []PodTemplate) Booking {
	pods := make([]*corev1.Pod, len(pr.Spec.PodSets))
	for i := range pods {
		t := templates[i]
		pods[i] = &corev1.Pod{ObjectMeta: t.Template.ObjectMeta, Spec: t.Template.Spec}
		pods[i].Namespace = pr.Namespace
		pods[i].Name = pr.Name
		if t.Template.Spec.Priority == nil {
			pods[i].Spec.Priority = &t.Priority
		}
	}
	b := booking.ForRequest(&Cluster{}, pr, nil)
	b.SetTemplates(pods)
	return *b.Booking
}

// Slots returns the names of the CapacityRequests of a booking, each with the index of its pod set. It returns none if there
// are more than MaxPods.
//
// Deprecated: Use Booking.Write, which creates the requests.
func Slots(pr *autoscalingv1.ProvisioningRequest) map[string]int {
	return booking.ForRequest(&Cluster{}, pr, nil).Names()
}

// OneRequest enqueues the single request of a controller that processes all objects in one pass.
//
// Deprecated: No program of Drover uses it. Use handler.EnqueueRequestsFromMapFunc of controller-runtime.
var OneRequest = booking.OneRequest

// OnePass returns the options of a controller that processes all objects in one pass.
//
// Deprecated: No program of Drover calls it. SetupWithManager sets the options of its controller itself.
func OnePass() controller.Options { return booking.OnePass() }

// NodeChanged selects updates that affect where pods can run, but not heartbeats.
//
// Deprecated: No program of Drover calls it. SetupWithManager adds the watch of nodes itself.
func NodeChanged() predicate.Predicate { return booking.NodeChanged() }

// PodMoved selects events of pods that free room on their node. For expected pods it also selects creation and binding.
//
// Deprecated: No program of Drover calls it. SetupWithManager adds the watch of pods itself.
func PodMoved(expected func(client.Object) bool) predicate.Predicate {
	return booking.PodMoved(expected)
}

// NewRoom returns the room on nodes, in any order.
//
// Deprecated: No program of Drover calls it. Reconciler computes the room itself, with kueue/internal/nodefit.
func NewRoom(nodes []fit.Node) *Room { return nodefit.New(nodes) }

// NewDevices returns Devices that read ResourceClaims and their templates from the manager's cache.
//
// Deprecated: No program of Drover calls it. SetupWithManager sets up the devices itself.
func NewDevices(mgr manager.Manager) (demand.Devices, error) { return booking.NewDevices(mgr) }

// ReadCluster reads the cluster. UpcomingNodes and AvailableCapacity are in the namespace. The caller holds the lock of claims.
//
// Deprecated: No program of Drover calls it. Reconciler reads the cluster itself, with kueue/internal/booking.
func ReadCluster(ctx context.Context, reader client.Reader, namespace string, devices demand.Devices, claims *Claims) (*Cluster, error) {
	return booking.ReadCluster(ctx, reader, namespace, devices, claims)
}

// List fills lists from the cache without copying the objects.
//
// Deprecated: No program of Drover calls it. Use client.Reader.List with the option client.UnsafeDisableDeepCopy.
func List(ctx context.Context, reader client.Reader, lists []client.ObjectList, opts ...client.ListOption) error {
	return booking.List(ctx, reader, lists, opts...)
}

// IsReady reports whether new pods can start on the node: it is Ready and not cordoned.
//
// Deprecated: No program of Drover calls it. Reconciler checks the nodes itself, with kueue/internal/booking.
func IsReady(n *corev1.Node) bool { return booking.IsReady(n) }

// NewBooking returns a booking with its existing requests. check distinguishes several bookings of a Workload, and round distinguishes
// the bookings of its admissions. pods are the existing pods of the booking.
//
// Deprecated: No program of Drover calls it. Reconciler creates the bookings itself, with kueue/internal/booking.
func NewBooking(c *Cluster, namespace string, owner metav1.OwnerReference, check, round string, sets []PodSet, pods []*corev1.Pod) *Booking {
	return booking.New(c, namespace, owner, check, round, sets, pods)
}

// KeyOf returns a unique key of a booking.
//
// Deprecated: No program of Drover calls it. The controllers compute their keys with kueue/internal/booking.
func KeyOf(check string, owner types.UID) string { return booking.KeyOf(check, owner) }

// PodSetsOf returns the pod sets of a ProvisioningRequest. pods has a pod for each of their templates, in order.
//
// Deprecated: No program of Drover calls it. Reconciler reads the pod sets itself, with kueue/internal/booking.
func PodSetsOf(pr *autoscalingv1.ProvisioningRequest, pods []*corev1.Pod) []PodSet {
	return booking.PodSetsOf(pr, pods)
}

// Short shortens a text to a number of bytes, and appends a hash to keep it unique. Shorter texts are unchanged.
//
// Deprecated: No program of Drover calls it. A booking shortens its names itself, in kueue/internal/booking.
func Short(s string, length int) string { return booking.Short(s, length) }

// Match returns which pod takes over which request, by the request's name.
//
// Deprecated: No program of Drover calls it. Reconciler hands the requests over to pods itself, with kueue/internal/booking.
func Match(sets []PodSet, slots []Slot, pods []*corev1.Pod) map[string]*corev1.Pod {
	return booking.Match(sets, slots, pods)
}

// Outstanding returns the pods that still need room, because they do not exist yet or have no node.
//
// Deprecated: No program of Drover calls it. Reconciler finds these pods itself, with kueue/internal/booking.
func Outstanding(sets []PodSet, slots []Slot, pods []*corev1.Pod) []PodSet {
	return booking.Outstanding(sets, slots, pods)
}

// Release deletes the requests that no pod has taken over.
//
// Deprecated: No program of Drover calls it. Reconciler deletes the requests itself, with kueue/internal/booking.
func Release(ctx context.Context, c client.Client, requests map[string]*fleetv1alpha1.CapacityRequest) error {
	return booking.Release(ctx, c, requests)
}

// NewCatchUp returns a CatchUp. The wait begins with the first call of Done. live reads from the API server, cached from the cache.
//
// Deprecated: No program of Drover calls it. Sharded Claims wait for the cache themselves, with kueue/internal/expectations.
func NewCatchUp(scheme *runtime.Scheme, live, cached client.Reader, scopes ...Scope) *CatchUp {
	return expectations.NewCatchUp(scheme, live, cached, scopes...)
}

// ChangeOf returns a patch for a changed copy of an object. It fails if the object has changed meanwhile.
//
// Deprecated: No program of Drover calls it. Use client.MergeFromWithOptions with client.MergeFromWithOptimisticLock.
func ChangeOf(before client.Object) client.Patch { return expectations.ChangeOf(before) }

// IgnoreStale returns nil for errors that mean that the cache is behind.
//
// Deprecated: No program of Drover calls it. Use IsConflict and IsNotFound of k8s.io/apimachinery/pkg/api/errors.
func IgnoreStale(err error) error { return expectations.IgnoreStale(err) }
