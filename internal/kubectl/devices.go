package kubectl

import (
	"reflect"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/dynamic-resource-allocation/resourceclaim"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
)

// clusterDevices has the devices that DRA drivers publish for the nodes of a cluster.
type clusterDevices struct {
	objects *objects
	listed  []*resourcev1.DeviceClass
	// classes is nil if there are none.
	classes *allocation.Classes
	byNode  map[string][]*resourcev1.ResourceSlice
	// hints are the classes by resource name.
	hints map[corev1.ResourceName]devices.Class
}

func devicesOf(o *objects) *clusterDevices {
	d := &clusterDevices{objects: o, listed: all[*resourcev1.DeviceClass](o), byNode: map[string][]*resourcev1.ResourceSlice{}}
	d.classes = allocation.NewClasses(d.listed).WithRules(o.taintRules)
	d.hints = map[corev1.ResourceName]devices.Class{}
	for _, class := range d.listed {
		d.hints[devices.ResourceOf(class)] = devices.ClassOf(class)
	}
	for _, slice := range all[*resourcev1.ResourceSlice](o) {
		if name := slice.Spec.NodeName; name != nil {
			d.byNode[*name] = append(d.byNode[*name], slice)
		}
	}
	return d
}

// addTo returns the node with its devices in its allocatable resources.
func (d *clusterDevices) addTo(node *corev1.Node) *corev1.Node {
	return demand.NodeWithDevices(node, d.byNode[node.Name], d.listed)
}

// free returns a function for fit.Cluster.Devices.
func (d *clusterDevices) free(claims allocation.Claims) func(*corev1.Node, []*corev1.Pod) fit.Devices {
	return allocation.OfNodes(d.classes, claims, func(node string) []*resourcev1.ResourceSlice { return d.byNode[node] })
}

// host returns a node with its pods. The allocator decides whether further pods get their devices there.
func (d *clusterDevices) host(node *corev1.Node, pods []*corev1.Pod, claims demand.Devices) fit.Node {
	whole := make([]*corev1.Pod, len(pods))
	for i, pod := range pods {
		whole[i] = claims.WithDevices(pod)
	}
	return fit.Cluster{Devices: d.free(claims.Claim)}.Node(d.addTo(node), whole)
}

// mayServe reports whether the resources of an offering suggest that it has devices for the claims, which may be nil.
func (d *clusterDevices) mayServe(allocatable capacity.Resources, claims *podneeds.DeviceClaims) bool {
	return claims != nil && hasDevice(allocatable) && devices.Guess(claims.Counts, allocatable, d.hints) > 0
}

// mayServeUnseen reports whether the devices of an offering are unknown, and may serve the claims.
func (d *clusterDevices) mayServeUnseen(o *fleetv1alpha1.AvailableCapacity, claims *podneeds.DeviceClaims) bool {
	return len(o.Spec.NodeTemplate.Devices) == 0 && d.mayServe(capacity.ResourcesOf(corev1.ResourceList(o.Spec.Resources)), claims)
}

// unread reports whether a kind that the allocator needs could not be read.
func (d *clusterDevices) unread() bool {
	kinds := []reflect.Type{reflect.TypeFor[*resourcev1.ResourceClaim](), reflect.TypeFor[*resourcev1.DeviceClass](),
		reflect.TypeFor[*resourcev1.ResourceSlice]()}
	return slices.ContainsFunc(kinds, func(kind reflect.Type) bool { return d.objects.unread[kind] != nil })
}

// lacksClaim reports whether one of the pod's ResourceClaims does not exist or was not read. Then its devices are unknown.
func (d *clusterDevices) lacksClaim(pod *corev1.Pod) bool {
	for i := range pod.Spec.ResourceClaims {
		name, _, err := resourceclaim.Name(pod, &pod.Spec.ResourceClaims[i])
		if err != nil || (name != nil && find[*resourcev1.ResourceClaim](d.objects, pod.Namespace, *name) == nil) {
			return true
		}
	}
	return false
}

func hasClaims(pod *corev1.Pod) bool { return len(pod.Spec.ResourceClaims) > 0 }
