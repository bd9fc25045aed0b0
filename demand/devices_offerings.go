package demand

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/devices"
	"github.com/drover-sh/drover/internal/model/devices/allocation"
)

// classify decides whether a new node could help the pod. It calls capacity.Classify, which compares only the numbers of devices. If the pod
// needs devices, it also checks that the allocator of dynamic resource allocation (DRA) finds them in one of the offerings.
func (d Devices) classify(pod *corev1.Pod, facts capacity.Facts) capacity.Decision {
	profile := capacity.ProfileOfPod(pod)
	classes := d.classesFor(&profile)
	if classes == nil || len(facts.Templates) == 0 {
		return capacity.Classify(pod, facts)
	}
	offerings := facts.Templates
	allocated, allocatorErr := allocateInOfferings(classes, offerings, profile)

	// First look for reasons that are not about the allocation, because they have more specific messages.
	facts.Templates = allocated.all
	decision := capacity.Classify(pod, facts)
	if !decision.Request {
		return decision
	}
	facts.Templates = allocated.matching
	if len(allocated.matching) > 0 && capacity.Classify(pod, facts).Request {
		return decision
	}
	if allocatorErr != nil {
		const format = "the pod's ResourceClaims cannot be evaluated for the devices of an offering: %.500v; correct the claims"
		return capacity.Decision{Reason: capacity.ReasonResourceClaimInvalid, Message: fmt.Sprintf(format, allocatorErr)}
	}
	return capacity.Decision{Reason: capacity.ReasonNoOfferingHasDevices, Message: noDevicesMessage(classes, offerings, profile)}
}

// allocatedOfferings is the result of allocateInOfferings.
type allocatedOfferings struct {
	// all has a copy of each offering. The pod's device requests that the offering's devices cover are added to Allocatable.
	all []capacity.Template
	// matching has the elements of all in which the allocator found devices for the pod.
	matching []capacity.Template
}

// allocateInOfferings tries to allocate the devices for one pod in each offering whose labels and taints allow the pod. It also returns the
// first error of the allocator. The result is complete even if there is an error.
func allocateInOfferings(classes *allocation.Classes, offerings []capacity.Template, profile capacity.Profile) (allocatedOfferings, error) {
	result := allocatedOfferings{all: slices.Clone(offerings)}
	var firstErr error
	for i := range result.all {
		offering := &result.all[i]
		if !offering.Admits(profile) {
			continue
		}
		node := allocation.OfOffering(classes, offering.Devices, offering.Allocatable)
		fittingPods, err := node.Try(&profile, 1)
		if fittingPods == 0 && offering.Summary {
			// A summary stands for several offerings, which may have other devices. Try again with only the numbers of devices.
			node = allocation.OfOffering(classes, nil, offering.Allocatable)
			fittingPods, err = node.Try(&profile, 1)
		}
		offering.Allocatable = offering.Allocatable.Add(node.Covers(&profile))
		if fittingPods > 0 {
			result.matching = append(result.matching, *offering)
		}
		firstErr = cmp.Or(firstErr, err)
	}
	return result, firstErr
}

// noDevicesMessage explains that no offering has the pod's devices. If an offering has them, but the pod does not tolerate one of its
// taints, the message says so.
func noDevicesMessage(classes *allocation.Classes, offerings []capacity.Template, profile capacity.Profile) string {
	untoleratedTaint := func(offering *capacity.Template) (string, *corev1.Taint) {
		return offering.Name, capacity.FirstUntolerated(profile.Tolerations, offering.Taints)
	}
	hasDevices := func(offering *capacity.Template) bool {
		if len(offering.Devices) == 0 {
			return false
		}
		return allocation.OfOffering(classes, offering.Devices, offering.Allocatable).Room(&profile, 1) > 0
	}
	requests := describeExtendedResources(profile.Resources)
	taintHint := devices.TaintedMatch("the pod does", offerings, untoleratedTaint, hasDevices)
	return "no offering that the pod could use has devices that match its ResourceClaims and requests: " + requests + taintHint
}

// classesFor returns the DeviceClasses for the allocator. It returns nil if the allocator is not needed, because the profile has neither
// ResourceClaims nor extended resources. It also returns nil if d.Classes is nil.
func (d Devices) classesFor(profile *capacity.Profile) *allocation.Classes {
	if d.Classes == nil {
		return nil
	}
	if profile.Devices == nil && describeExtendedResources(profile.Resources) == "" {
		return nil
	}
	classes, _ := d.Classes() // If this fails, only the numbers of devices are compared.
	return allocation.NewClasses(classes)
}

// describeExtendedResources lists the extended resources among the requests, for example "2 of nvidia.com/gpu". It returns "" if there are none.
func describeExtendedResources(requests capacity.Resources) string {
	var parts []string
	for name, count := range requests {
		if strings.Contains(string(name), "/") {
			parts = append(parts, fmt.Sprintf("%d of %s", count, name))
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}
