package demand

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// countRequest adds the devices of one request to claims.deviceCounts. If the request has several alternatives (firstAvailable), it counts:
//
//  1. the first alternative for which an offering has enough devices, or else
//  2. the first alternative whose DeviceClass matches a device on an existing node, or else
//  3. the first alternative.
func (d Devices) countRequest(claims *podClaims, pod *corev1.Pod, request *resourcev1.DeviceRequest) {
	offerings := d.offeringsFor(pod)
	// For each alternative that no offering has enough devices for, remember its class and its device count.
	var classes []*resourcev1.DeviceClass
	var counts []int64
	for _, alternative := range d.preferredAlternatives(claims, request) {
		class := d.findClass(alternative.DeviceClassName)
		if class == nil {
			continue
		}
		count, isOffered := countDevices(offerings, ResourceOf(class), &alternative)
		if isOffered {
			claims.deviceCounts[ResourceOf(class)] += count
			return
		}
		classes = append(classes, class)
		counts = append(counts, count)
	}
	if len(classes) == 0 {
		return
	}
	chosen := 0
	if len(classes) > 1 {
		chosen = max(0, slices.IndexFunc(classes, d.existsOnAnyNode)) // If no node has any of the classes, use the first.
	}
	claims.deviceCounts[ResourceOf(classes[chosen])] += counts[chosen]
}

// offeringsFor returns the offerings whose labels and taints allow the pod.
func (d Devices) offeringsFor(pod *corev1.Pod) []podneeds.Template {
	if d.Offerings == nil {
		return nil
	}
	profile := podneeds.ProfileOfPod(pod)
	rejectsPod := func(offering podneeds.Template) bool { return !offering.Admits(profile) }
	return slices.DeleteFunc(slices.Clone(d.Offerings()), rejectsPod)
}

// preferredAlternatives returns those alternatives of the request that accept every device of their class. If there are none, it returns
// all alternatives. As a side effect, it records each DeviceClass that does not exist in claims.missingObjects.
func (d Devices) preferredAlternatives(claims *podClaims, request *resourcev1.DeviceRequest) []resourcev1.DeviceSubRequest {
	alternatives := devices.Alternatives(request)
	var preferred []resourcev1.DeviceSubRequest
	for _, alternative := range alternatives {
		class := d.requireClass(claims, alternative.DeviceClassName)
		if !isSelective(class, &alternative) {
			preferred = append(preferred, alternative)
		}
	}
	if len(preferred) == 0 {
		return alternatives
	}
	return preferred
}

// hasOnlySelectiveAlternatives reports whether every alternative of the request may reject some devices of its DeviceClass.
func (d Devices) hasOnlySelectiveAlternatives(request *resourcev1.DeviceRequest) bool {
	for _, alternative := range devices.Alternatives(request) {
		if !isSelective(d.findClass(alternative.DeviceClassName), &alternative) {
			return false
		}
	}
	return true
}

// isSelective reports whether the alternative may accept only some devices of its DeviceClass. That is the case if the alternative requests
// device capacity, or has a CEL selector that the DeviceClass lacks. A nil DeviceClass also yields true.
func isSelective(class *resourcev1.DeviceClass, alternative *resourcev1.DeviceSubRequest) bool {
	requestsCapacity := alternative.Capacity != nil && len(alternative.Capacity.Requests) > 0
	if class == nil || requestsCapacity {
		return true
	}
	for _, selector := range alternative.Selectors {
		if selector.CEL != nil && !classHasSelector(class, selector.CEL.Expression) {
			return true
		}
	}
	return false
}

// classHasSelector reports whether the class has a selector with exactly this CEL expression.
func classHasSelector(class *resourcev1.DeviceClass, expression string) bool {
	return slices.ContainsFunc(class.Spec.Selectors, func(selector resourcev1.DeviceSelector) bool {
		return selector.CEL != nil && selector.CEL.Expression == expression
	})
}

// existsOnAnyNode reports whether an existing node has a device of the class.
func (d Devices) existsOnAnyNode(class *resourcev1.DeviceClass) bool {
	if d.Slices == nil {
		return false
	}
	resourceSlices, err := d.Slices()
	if err != nil {
		return false
	}
	return slices.ContainsFunc(resourceSlices, func(slice *resourcev1.ResourceSlice) bool { return allocation.Has(slice, class) })
}

// countDevices returns how many devices the alternative needs, and whether any offering has that many. With allocation mode All, an alternative
// takes all devices of its node. The result is then the device count of the smallest suitable offering.
func countDevices(offerings []podneeds.Template, name corev1.ResourceName, alternative *resourcev1.DeviceSubRequest) (count int64, isOffered bool) {
	count = max(alternative.Count, 1)
	var offeredCounts []int64
	for _, offering := range offerings {
		offered := offering.Allocatable[name]
		if offered < count {
			continue
		}
		if offering.Summary {
			// This template summarizes several offerings, and shows only the largest device count. Assume that the smallest has just enough.
			offered = count
		}
		offeredCounts = append(offeredCounts, offered)
	}
	if len(offeredCounts) == 0 {
		return count, false
	}
	if alternative.AllocationMode == resourcev1.DeviceAllocationModeAll {
		return slices.Min(offeredCounts), true
	}
	return count, true
}

// findClass returns the named DeviceClass, or nil if it does not exist. If the class cannot be read, the result is a placeholder
// with only the name set.
func (d Devices) findClass(name string) *resourcev1.DeviceClass {
	placeholder := &resourcev1.DeviceClass{}
	placeholder.Name = name
	if d.Class == nil {
		return placeholder
	}
	class, err := d.Class(name)
	switch {
	case apierrors.IsNotFound(err):
		return nil
	case err != nil:
		return placeholder
	}
	return class
}

// requireClass looks up the named DeviceClass. If the class does not exist, it records that in claims.missingObjects and returns nil.
func (d Devices) requireClass(claims *podClaims, name string) *resourcev1.DeviceClass {
	class := d.findClass(name)
	if class == nil {
		claims.missingObjects = append(claims.missingObjects, "DeviceClass "+name)
	}
	return class
}

// classNameOfRequest returns the DeviceClass name of the claim's request with the given name, or "" if the claim has no such request.
// requestName has the same format as in an allocation result: <request>, or <request>/<alternative>.
func classNameOfRequest(claim *resourcev1.ResourceClaim, requestName string) string {
	for i := range claim.Spec.Devices.Requests {
		request := &claim.Spec.Devices.Requests[i]
		for _, alternative := range devices.Alternatives(request) {
			if requestName == request.Name || requestName == request.Name+"/"+alternative.Name {
				return alternative.DeviceClassName
			}
		}
	}
	return ""
}
