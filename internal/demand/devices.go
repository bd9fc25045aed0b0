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
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/volumes"
)

// Devices determines which devices a pod needs for its ResourceClaims.
//
// The function fields must only read caches. For an object that does not exist, they must return a NotFound error, as the API server does.
// Each function may be nil.
type Devices struct {
	// Claim returns a ResourceClaim. If this field is nil, the ResourceClaims of pods are ignored.
	Claim func(namespace, name string) (*resourcev1.ResourceClaim, error)
	// Template returns a ResourceClaimTemplate. Set it only to describe pods that do not exist yet. For an existing pod, the scheduler
	// waits until the ResourceClaims have been created from their templates.
	Template func(namespace, name string) (*resourcev1.ResourceClaimTemplate, error)
	// Class returns a DeviceClass.
	Class func(name string) (*resourcev1.DeviceClass, error)
	// Classes returns all DeviceClasses. If this field is nil, devices are only counted by class, and the selectors in claims are not evaluated.
	Classes func() ([]*resourcev1.DeviceClass, error)
	// Pods lists the pods of a namespace. Devices searches them for pods that share a ResourceClaim.
	Pods func(namespace string) ([]*corev1.Pod, error)
	// Offerings returns templates of the nodes that can be launched. An empty result means that the offerings are unknown.
	Offerings func() []podneeds.Template
	// Slices returns the ResourceSlices, which list the devices of the existing nodes.
	Slices func() ([]*resourcev1.ResourceSlice, error)
}

// ResourceOf returns the resource name under which the devices of a class are counted. Containers can request the devices by the same name.
func ResourceOf(class *resourcev1.DeviceClass) corev1.ResourceName { return devices.ResourceOf(class) }

// WithDevices returns a copy of the pod with the devices of its ResourceClaims added to spec.overhead, so that they count as resource
// requests. The copy also carries the claims in an annotation, from which the pod's profile reads them. Do not write the copy to the API server.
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
	// countedClaims are the claims whose devices are included in deviceCounts.
	countedClaims []*resourcev1.ResourceClaim
	// hasSelectiveClaim is true if one of countedClaims accepts only some devices of a class. In that case, deviceCounts alone cannot tell
	// whether the pod fits on a node.
	hasSelectiveClaim bool
	// claimsAsVolumes describes each claim that is already reserved for another pod. Like a bound volume, such a claim restricts the pod to
	// certain nodes.
	claimsAsVolumes []podneeds.Volume
	// sharedClaim is an unallocated claim that other pods also use, or nil. All pods that use the claim have to run on the same node.
	sharedClaim *resourcev1.ResourceClaim
	// missingObjects lists the ResourceClaims and DeviceClasses that the pod needs, but that do not exist.
	missingObjects []string
	// pendingClaimName names an entry in spec.resourceClaims whose ResourceClaim has not been created from its template yet.
	pendingClaimName string
}

// addTo returns a shallow copy of the pod, with c.deviceCounts added to spec.overhead and c.countedClaims stored in an annotation.
// If there is nothing to change, it returns the pod itself.
func (c podClaims) addTo(pod *corev1.Pod) *corev1.Pod {
	if len(c.countedClaims) == 0 && devices.ClaimsOf(pod) == nil {
		return pod
	}
	podCopy := *pod
	if len(c.countedClaims) == 0 {
		// No claim was counted, so the device-claims annotation must have been set by the pod's author. Remove the annotation.
		devices.SetClaims(&podCopy, nil)
		return &podCopy
	}
	podCopy.Spec.Overhead = c.deviceCounts.List()
	maps.Copy(podCopy.Spec.Overhead, pod.Spec.Overhead)
	claims := &fleetv1alpha1.DeviceClaims{Claims: devices.EncodeClaims(c.countedClaims), Counts: c.deviceCounts, Selective: c.hasSelectiveClaim}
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

// addClaimReference resolves one entry of the pod's spec.resourceClaims, and records the result in the claims argument. It skips a
// ResourceClaim that cannot be read.
func (d Devices) addClaimReference(claims *podClaims, pod *corev1.Pod, ref *corev1.PodResourceClaim) {
	name, isFromTemplate, err := resourceclaim.Name(pod, ref)
	if errors.Is(err, resourceclaim.ErrClaimNotFound) {
		claims.pendingClaimName = ref.Name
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
		claims.pendingClaimName = ref.Name
	case apierrors.IsNotFound(err):
		claims.missingObjects = append(claims.missingObjects, "ResourceClaim "+*name)
	}
}

// addClaimTemplate records the needs of a ResourceClaim that does not exist yet, based on the named ResourceClaimTemplate.
func (d Devices) addClaimTemplate(claims *podClaims, pod *corev1.Pod, name string) {
	if template, err := d.Template(pod.Namespace, name); err == nil {
		d.addClaim(claims, pod, &resourcev1.ResourceClaim{Spec: template.Spec.Spec})
	}
}

// addClaim records what one ResourceClaim of the pod needs from a node. If several pods share the claim, its devices count for only one pod:
// the first pod in status.reservedFor, or the oldest pod if the claim is not allocated yet.
func (d Devices) addClaim(claims *podClaims, pod *corev1.Pod, claim *resourcev1.ResourceClaim) {
	consumers := claim.Status.ReservedFor
	countsForOtherPod := len(consumers) > 0 && consumers[0].UID != pod.UID
	switch {
	case countsForOtherPod:
		// For this pod, the claim only restricts the choice of nodes, like a bound volume.
		claims.claimsAsVolumes = append(claims.claimsAsVolumes, claimAsVolume(claim))
	case claim.Status.Allocation != nil:
		d.addAllocatedClaim(claims, claim)
	default:
		d.addUnallocatedClaim(claims, pod, claim)
	}
}

// claimAsVolume describes a ResourceClaim as a bound volume. The volume restricts the pod to the nodes that can reach the claim's devices.
func claimAsVolume(claim *resourcev1.ResourceClaim) podneeds.Volume {
	claimVolume := podneeds.Volume{Claim: claim.Name, State: podneeds.VolumeBound}
	allocation := claim.Status.Allocation
	if allocation != nil && allocation.NodeSelector != nil {
		claimVolume.Requirements, claimVolume.AnyOf = volumes.Choice(podneeds.TermsOf(allocation.NodeSelector))
	}
	return claimVolume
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
		claims.sharedClaim = claim
		if !isOlder(pod, other) {
			return
		}
	}
	d.markCounted(claims, claim)
	for i := range claim.Spec.Devices.Requests {
		d.countRequest(claims, pod, &claim.Spec.Devices.Requests[i])
	}
}

// isOlder reports whether the first pod was created before the second. Ties are broken by name.
func isOlder(a, b *corev1.Pod) bool {
	byTime := a.CreationTimestamp.Compare(b.CreationTimestamp.Time)
	byName := cmp.Compare(a.Name, b.Name)
	return cmp.Or(byTime, byName) < 0
}

// markCounted adds the claim to claims.countedClaims, and updates claims.hasSelectiveClaim. It skips a claim without device requests,
// because such a claim only carries configuration and fits on every node.
func (d Devices) markCounted(claims *podClaims, claim *resourcev1.ResourceClaim) {
	requests := claim.Spec.Devices.Requests
	if len(requests) > 0 {
		claims.countedClaims = append(claims.countedClaims, claim)
	}
	for i := range requests {
		claims.hasSelectiveClaim = claims.hasSelectiveClaim || d.hasOnlySelectiveAlternatives(&requests[i])
	}
}

// otherPodsWithClaim returns the other pods that refer to the claim by name. It skips pods that are terminating, or have succeeded or failed.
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
		isEnding := other.DeletionTimestamp != nil || podneeds.IsTerminal(other)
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
