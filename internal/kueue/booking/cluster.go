package booking

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/devices/devicetaints"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// Cluster is the state of nodes, pods and bookings in the cache. It is read once for each pass. The objects belong to the
// cache and must not be changed.
type Cluster struct {
	fit.Cluster
	// FixedNodes is true if Drover runs without its autoscaler. Upcoming, Available and Requests are empty then.
	FixedNodes bool
	// Nodes returns the nodes with the devices of their ResourceSlices added to the allocatable resources. They are computed
	// at the first call.
	Nodes func() []*corev1.Node
	// Pods with the devices of their ResourceClaims added to the requests.
	Pods []*corev1.Pod
	// Devices resolves ResourceClaims, and selects alternatives by the offerings of the fleet.
	Devices   demand.Devices
	Upcoming  []fleetv1alpha1.UpcomingNode
	Available []fleetv1alpha1.AvailableCapacity
	// Requests are the CapacityRequests of bookings, by KeyOf and name.
	Requests    map[string]map[string]*fleetv1alpha1.CapacityRequest
	written     expectations.Written[*fleetv1alpha1.CapacityRequest]
	cachedNodes []*corev1.Node
	// deviceClasses are empty, and classes is nil, if devices are only counted.
	deviceClasses []*resourcev1.DeviceClass
	classes       *allocation.Classes
	// failures has the results of ClaimFailure by kind of pod.
	failures map[string]string
	// podsByUID is nil before the first call of PodByUID.
	podsByUID map[types.UID]*corev1.Pod
}

// ClusterReader reads a Cluster for each pass. It is not safe for concurrent use.
type ClusterReader struct {
	// Namespace has the UpcomingNodes and the AvailableCapacity objects.
	Namespace string
	Devices   demand.Devices
	// FixedNodes leaves out the objects that the autoscaler writes or reads. Any that exist are left over from an earlier installation.
	FixedNodes bool

	// taintRules is nil before WatchTaintRules.
	taintRules *devicetaints.Cache
	// written has the CapacityRequests that bookings have written, until the cache shows them.
	written expectations.Written[*fleetv1alpha1.CapacityRequest]
}

// Reset drops what the reader remembers of earlier writes.
func (r *ClusterReader) Reset() { clear(r.written) }

// Read reads the cluster from a cache. The result includes the writes of earlier bookings that the cache does not show yet.
func (r *ClusterReader) Read(ctx context.Context, reader client.Reader) (*Cluster, error) {
	if r.written == nil {
		r.written = expectations.Written[*fleetv1alpha1.CapacityRequest]{}
	}
	var (
		nodes          corev1.NodeList
		pods           corev1.PodList
		daemonSets     appsv1.DaemonSetList
		upcoming       fleetv1alpha1.UpcomingNodeList
		available      fleetv1alpha1.AvailableCapacityList
		requests       fleetv1alpha1.CapacityRequestList
		earlier        fleetv1alpha1.CapacityRequestList
		resourceSlices resourcev1.ResourceSliceList
		classes        resourcev1.DeviceClassList
	)
	lists := []client.ObjectList{&nodes, &pods, &daemonSets}
	if r.Devices.Class != nil {
		lists = append(lists, &resourceSlices, &classes)
	}
	if err := List(ctx, reader, lists); err != nil {
		return nil, err
	}
	if !r.FixedNodes {
		err := errors.Join(
			List(ctx, reader, []client.ObjectList{&upcoming, &available}, client.InNamespace(r.Namespace)),
			List(ctx, reader, []client.ObjectList{&requests}, client.HasLabels{LabelBooking}),
			List(ctx, reader, []client.ObjectList{&earlier}, client.HasLabels{labelWorkload, LabelCheck}))
		if err != nil {
			return nil, err
		}
	}
	c := &Cluster{
		FixedNodes: r.FixedNodes,
		Cluster:    fit.Cluster{Daemons: fit.DaemonsOf(daemonSets.Items, len(nodes.Items))},
		Upcoming:   upcoming.Items, Available: available.Items, Devices: r.Devices, cachedNodes: pointers(nodes.Items),
		Requests: map[string]map[string]*fleetv1alpha1.CapacityRequest{}, written: r.written, failures: map[string]string{},
	}
	c.Devices.Offerings = sync.OnceValue(func() (out []podneeds.Template) {
		for i := range available.Items {
			out = append(out, podneeds.TemplateOf(&available.Items[i]))
		}
		return out
	})
	c.Devices.Slices = func() ([]*resourcev1.ResourceSlice, error) { return pointers(resourceSlices.Items), nil }
	slicesByNode := sync.OnceValue(func() map[string][]*resourcev1.ResourceSlice {
		onNode := map[string][]*resourcev1.ResourceSlice{}
		for _, s := range pointers(resourceSlices.Items) {
			name := ptr.Deref(s.Spec.NodeName, "")
			onNode[name] = append(onNode[name], s)
		}
		return onNode
	})
	slicesOf := func(node string) []*resourcev1.ResourceSlice { return slicesByNode()[node] }
	c.Nodes = sync.OnceValue(func() (out []*corev1.Node) {
		for _, n := range c.cachedNodes {
			out = append(out, demand.NodeWithDevices(n, slicesOf(n.Name), pointers(classes.Items)))
		}
		return out
	})
	if r.Devices.Classes != nil && r.Devices.Claim != nil {
		if err := r.taintRules.Await(ctx); err != nil {
			return nil, err
		}
		c.deviceClasses = pointers(classes.Items)
		c.classes = allocation.NewClasses(c.deviceClasses).WithRules(r.taintRules.Rules())
		c.Cluster.Devices = allocation.OfNodes(c.classes, r.Devices.Claim, slicesOf)
	}
	for _, pod := range pointers(pods.Items) {
		c.Pods = append(c.Pods, c.Devices.WithDevices(pod))
	}
	seen := map[types.UID]bool{}
	for _, cr := range append(pointers(requests.Items), pointers(earlier.Items)...) {
		seen[cr.UID] = true
		cr = c.written.Newest(cr)
		if cr.DeletionTimestamp != nil {
			continue
		}
		key := bookingOf(cr)
		if c.Requests[key] == nil {
			c.Requests[key] = map[string]*fleetv1alpha1.CapacityRequest{}
		}
		c.Requests[key][cr.Name] = cr
	}
	c.written.Keep(seen)
	return c, nil
}

// CachedNodes returns the nodes without their devices, which costs nothing.
func (c *Cluster) CachedNodes() []*corev1.Node { return c.cachedNodes }

// PodByUID returns one of the pods; nil if there is none.
func (c *Cluster) PodByUID(uid types.UID) *corev1.Pod {
	if c.podsByUID == nil {
		c.podsByUID = make(map[types.UID]*corev1.Pod, len(c.Pods))
		for _, pod := range c.Pods {
			c.podsByUID[pod.UID] = pod
		}
	}
	return c.podsByUID[uid]
}

// ElasticJobs returns the elastic jobs of the cluster. Their Workloads are read from the cache when they are needed.
func ElasticJobs(ctx context.Context, reader client.Reader, c *Cluster) *podsets.Elastic {
	return podsets.NewElastic(c.Pods, func(key types.NamespacedName) *kueue.Workload {
		var wl kueue.Workload
		if reader.Get(ctx, key, &wl) != nil {
			return nil // a cache that has listed Workloads fails only for a missing one
		}
		return &wl
	})
}

// Room returns the free room on the selected nodes. Closed nodes count: the manager opens them only for pods that exist.
// The other nodes take no pods, but count for spreads, as they do for the scheduler.
func (c *Cluster) Room(which func(*corev1.Node) bool) *nodefit.Room {
	onNode := map[string][]*corev1.Pod{}
	for _, pod := range c.Pods {
		if pod.Spec.NodeName != "" {
			onNode[pod.Spec.NodeName] = append(onNode[pod.Spec.NodeName], pod)
		}
	}
	var nodes []fit.Node
	excluded := map[string]bool{}
	for _, n := range c.Nodes() {
		nodes = append(nodes, c.NodeWith(n, onNode[n.Name]))
		if !which(n) {
			excluded[n.Name] = true
		}
	}
	all := slices.Clone(nodefit.New(nodes).Members()) // the nodes refer to that list
	return nodefit.Of(slices.DeleteFunc(all, func(n *fit.Node) bool { return excluded[n.Name] }))
}

// NodeWith returns a node of Room with some of its pods.
func (c *Cluster) NodeWith(n *corev1.Node, pods []*corev1.Pod) fit.Node {
	node := c.Node(n, pods)
	node.Taints = slices.DeleteFunc(slices.Clone(node.Taints), func(t corev1.Taint) bool { return t.Key == fleetv1alpha1.TaintClosed })
	return node
}

// List fills lists from the cache without copying the objects.
func List(ctx context.Context, reader client.Reader, lists []client.ObjectList, opts ...client.ListOption) error {
	for _, list := range lists {
		if err := reader.List(ctx, list, append(opts, client.UnsafeDisableDeepCopy)...); err != nil {
			return fmt.Errorf("listing %T: %w", list, err)
		}
	}
	return nil
}

func pointers[T any](items []T) []*T {
	out := make([]*T, len(items))
	for i := range items {
		out[i] = &items[i]
	}
	return out
}

// IsReady reports whether new pods can start on the node: it is Ready and not cordoned.
func IsReady(n *corev1.Node) bool {
	return !n.Spec.Unschedulable && n.DeletionTimestamp == nil && podneeds.IsReady(n)
}
