package demand

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/dynamic-resource-allocation/resourceclaim"
	"k8s.io/utils/ptr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/devices"
	"github.com/drover-sh/drover/internal/model/volumes"
)

// Devices determines which devices a pod needs for its ResourceClaims.
//
// The function fields must only read caches. For an object that does not exist, they must return a NotFound error, as the API server does.
// Each function may be nil.
type Devices struct {
	// Claim returns a ResourceClaim. If it is nil, the ResourceClaims of pods are ignored.
	Claim func(namespace, name string) (*resourcev1.ResourceClaim, error)
	// Template returns a ResourceClaimTemplate. Set it only to describe pods that do not exist yet. For an existing pod, the scheduler
	// waits until the ResourceClaims have been created from their templates.
	Template func(namespace, name string) (*resourcev1.ResourceClaimTemplate, error)
	// Class returns a DeviceClass.
	Class func(name string) (*resourcev1.DeviceClass, error)
	// Classes returns all DeviceClasses. If it is nil, devices are only counted by class, and the selectors in claims are not evaluated.
	Classes func() ([]*resourcev1.DeviceClass, error)
	// Pods lists the pods of a namespace. It is used to find pods that share a ResourceClaim.
	Pods func(namespace string) ([]*corev1.Pod, error)
	// Offerings returns templates of the nodes that can be launched. An empty result means that they are unknown.
	Offerings func() []capacity.Template
	// Slices returns the ResourceSlices, which list the devices of the existing nodes.
	Slices func() ([]*resourcev1.ResourceSlice, error)
}

// ResourceOf returns the resource name under which the devices of a class are counted. Containers can request the devices by the same name.
func ResourceOf(class *resourcev1.DeviceClass) corev1.ResourceName { return devices.ResourceOf(class) }

// WithDevices returns a copy of the pod that has the devices of its ResourceClaims in spec.overhead, so that they count as resource
// requests. The copy also has an annotation with the claims, for the pod's profile. Do not write the copy to the API server.
//
// A pod without claims is returned unchanged.
func (d Devices) WithDevices(pod *corev1.Pod) *corev1.Pod { return d.resolveClaims(pod).addTo(pod) }

// PodOf builds a pod from a template. Like the API server, it uses a container's limit as the request if only the limit is set. It also adds
// the devices of the pod's ResourceClaims, as WithDevices does. It ignores claims that all pods of the template share.
func PodOf(namespace string, template *corev1.PodTemplateSpec, d Devices) *corev1.Pod {
	template = template.DeepCopy()
	pod := &corev1.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	pod.Namespace = namespace
	isShared := func(ref corev1.PodResourceClaim) bool { return ref.ResourceClaimTemplateName == nil }
	pod.Spec.ResourceClaims = slices.DeleteFunc(pod.Spec.ResourceClaims, isShared)
	defaultRequestsToLimits(pod.Spec.Containers)
	defaultRequestsToLimits(pod.Spec.InitContainers)
	return d.WithDevices(pod)
}

// defaultRequestsToLimits gives each container a request for every resource that has only a limit.
func defaultRequestsToLimits(containers []corev1.Container) {
	for i := range containers {
		requests := corev1.ResourceList{}
		maps.Copy(requests, containers[i].Resources.Limits)
		maps.Copy(requests, containers[i].Resources.Requests)
		containers[i].Resources.Requests = requests
	}
}

// podClaims describes what a pod's ResourceClaims need from a node.
type podClaims struct {
	// deviceCounts maps the resource name of a DeviceClass to the number of devices that the pod needs.
	deviceCounts capacity.Resources
	// counted are the claims whose devices are included in deviceCounts.
	counted []*resourcev1.ResourceClaim
	// selective is true if a counted claim accepts only some devices of a class. Then deviceCounts is not enough to tell whether a node fits.
	selective bool
	// locations has an entry for each claim that is already reserved for another pod. Such a claim limits the pod to certain nodes, as a
	// bound volume does, so it is described as a volume.
	locations []capacity.Volume
	// shared is an unallocated claim that other pods use, too. All these pods have to run on one node. It is nil if there is no such claim.
	shared *resourcev1.ResourceClaim
	// missing lists the ResourceClaims and DeviceClasses that the pod needs, but that do not exist.
	missing []string
	// pending is the name of an entry in spec.resourceClaims whose ResourceClaim has not been created from its template yet.
	pending string
}

// addTo returns a shallow copy of the pod with the devices in spec.overhead, and the counted claims in an annotation. It returns the pod
// itself if there is nothing to change.
func (c podClaims) addTo(pod *corev1.Pod) *corev1.Pod {
	if len(c.counted) == 0 && devices.ClaimsOf(pod) == nil {
		return pod
	}
	podCopy := *pod
	if len(c.counted) == 0 {
		// The pod has the annotation although it has no claims, so its author has set the annotation. Remove it.
		devices.SetClaims(&podCopy, nil)
		return &podCopy
	}
	podCopy.Spec.Overhead = c.deviceCounts.List()
	maps.Copy(podCopy.Spec.Overhead, pod.Spec.Overhead)
	claims := &fleetv1alpha1.DeviceClaims{Claims: devices.EncodeClaims(c.counted), Counts: c.deviceCounts, Selective: c.selective}
	devices.SetClaims(&podCopy, claims)
	return &podCopy
}

// resolveClaims reads the pod's ResourceClaims, and returns what they need from a node.
func (d Devices) resolveClaims(pod *corev1.Pod) podClaims {
	claims := podClaims{deviceCounts: capacity.Resources{}}
	if d.Claim == nil {
		return claims
	}
	for i := range pod.Spec.ResourceClaims {
		d.addClaimReference(&claims, pod, &pod.Spec.ResourceClaims[i])
	}
	return claims
}

// addClaimReference adds one entry of the pod's spec.resourceClaims to claims. It skips a ResourceClaim that cannot be read.
func (d Devices) addClaimReference(claims *podClaims, pod *corev1.Pod, ref *corev1.PodResourceClaim) {
	name, isFromTemplate, err := resourceclaim.Name(pod, ref)
	if errors.Is(err, resourceclaim.ErrClaimNotFound) {
		claims.pending = ref.Name
		if d.Template != nil {
			d.addClaimTemplate(claims, pod, *ref.ResourceClaimTemplateName)
		}
		return
	}
	if err != nil || name == nil {
		return
	}
	claim, err := d.Claim(pod.Namespace, *name)
	switch {
	case err == nil:
		d.addClaim(claims, pod, claim)
	case apierrors.IsNotFound(err) && isFromTemplate:
		claims.pending = ref.Name
	case apierrors.IsNotFound(err):
		claims.missing = append(claims.missing, "ResourceClaim "+*name)
	}
}

// addClaimTemplate adds the ResourceClaim that will be created from the named template.
func (d Devices) addClaimTemplate(claims *podClaims, pod *corev1.Pod, name string) {
	if template, err := d.Template(pod.Namespace, name); err == nil {
		d.addClaim(claims, pod, &resourcev1.ResourceClaim{Spec: template.Spec.Spec})
	}
}

// addClaim adds a ResourceClaim of the pod to claims. If several pods share the claim, its devices count for only one pod: the first pod in
// status.reservedFor, or the oldest pod if the claim is not allocated yet.
func (d Devices) addClaim(claims *podClaims, pod *corev1.Pod, claim *resourcev1.ResourceClaim) {
	consumers := claim.Status.ReservedFor
	switch {
	case len(consumers) > 0 && consumers[0].UID != pod.UID:
		claims.locations = append(claims.locations, claimLocation(claim))
	case claim.Status.Allocation != nil:
		d.addAllocatedClaim(claims, claim)
	default:
		d.addUnallocatedClaim(claims, pod, claim)
	}
}

// claimLocation describes the nodes that can reach the devices of a claim, in the form of a bound volume.
func claimLocation(claim *resourcev1.ResourceClaim) capacity.Volume {
	location := capacity.Volume{Claim: claim.Name, State: capacity.VolumeBound}
	allocation := claim.Status.Allocation
	if allocation != nil && allocation.NodeSelector != nil {
		location.Requirements, location.AnyOf = volumes.Choice(capacity.TermsOf(allocation.NodeSelector))
	}
	return location
}

// addAllocatedClaim counts the devices that were allocated for the claim. Devices with admin access do not count.
func (d Devices) addAllocatedClaim(claims *podClaims, claim *resourcev1.ResourceClaim) {
	d.markCounted(claims, claim)
	for _, result := range claim.Status.Allocation.Devices.Results {
		class := d.requireClass(claims, classNameOfRequest(claim, result.Request))
		if class != nil && !ptr.Deref(result.AdminAccess, false) {
			claims.deviceCounts[ResourceOf(class)]++
		}
	}
}

// addUnallocatedClaim counts the devices that the claim requests, unless an older pod shares the claim.
func (d Devices) addUnallocatedClaim(claims *podClaims, pod *corev1.Pod, claim *resourcev1.ResourceClaim) {
	for _, other := range d.otherPodsWithClaim(pod, claim) {
		claims.shared = claim
		if !isOlder(pod, other) {
			return
		}
	}
	d.markCounted(claims, claim)
	for i := range claim.Spec.Devices.Requests {
		d.countRequest(claims, pod, &claim.Spec.Devices.Requests[i])
	}
}

// isOlder reports whether pod a was created before pod b. If both have the same creation time, their names decide.
func isOlder(a, b *corev1.Pod) bool {
	byTime := a.CreationTimestamp.Compare(b.CreationTimestamp.Time)
	byName := cmp.Compare(a.Name, b.Name)
	return cmp.Or(byTime, byName) < 0
}

// markCounted adds the claim to claims.counted, and updates claims.selective. It skips a claim without requests, because such a claim only
// carries a configuration and fits on every node.
func (d Devices) markCounted(claims *podClaims, claim *resourcev1.ResourceClaim) {
	requests := claim.Spec.Devices.Requests
	if len(requests) > 0 {
		claims.counted = append(claims.counted, claim)
	}
	for i := range requests {
		claims.selective = claims.selective || d.hasOnlySelectiveAlternatives(&requests[i])
	}
}

// otherPodsWithClaim returns the other pods that refer to the claim by its name. It leaves out pods that are terminating or have ended.
func (d Devices) otherPodsWithClaim(pod *corev1.Pod, claim *resourcev1.ResourceClaim) []*corev1.Pod {
	if d.Pods == nil || !refersToClaim(pod, claim.Name) {
		return nil
	}
	pods, err := d.Pods(pod.Namespace)
	if err != nil {
		return nil
	}
	var others []*corev1.Pod
	for _, other := range pods {
		isEnding := other.DeletionTimestamp != nil || capacity.IsTerminal(other)
		if other.UID == pod.UID || isEnding {
			continue
		}
		if refersToClaim(other, claim.Name) {
			others = append(others, other)
		}
	}
	return others
}

// refersToClaim reports whether an entry of the pod's spec.resourceClaims has this resourceClaimName.
func refersToClaim(pod *corev1.Pod, claimName string) bool {
	return slices.ContainsFunc(pod.Spec.ResourceClaims, func(ref corev1.PodResourceClaim) bool {
		return ptr.Deref(ref.ResourceClaimName, "") == claimName
	})
}
