package demand

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// classify decides whether a new node could help the pod. It starts with podneeds.Classify, which only compares device counts. If the pod
// needs devices, classify also checks that the dynamic resource allocation (DRA) allocator can allocate them in at least one offering.
func (d Devices) classify(pod *corev1.Pod, facts podneeds.Facts) podneeds.Decision {
	profile := podneeds.ProfileOfPod(pod)
	classes := d.classesFor(&profile)
	if classes == nil || len(facts.Templates) == 0 {
		return podneeds.Classify(pod, facts)
	}
	offerings := facts.Templates
	allocated, allocatorErr := allocateInOfferings(classes, offerings, profile)

	// First check for problems other than device allocation, because those have more specific messages.
	facts.Templates = allocated.all
	decision := podneeds.Classify(pod, facts)
	if !decision.Request {
		return classifyRefused(classes, pod, facts)
	}
	facts.Templates = allocated.matching
	if len(allocated.matching) > 0 && podneeds.Classify(pod, facts).Request {
		return decision
	}
	if allocatorErr != nil {
		const format = "the pod's ResourceClaims cannot be evaluated for the devices of an offering: %.500v; correct the claims"
		return podneeds.Decision{Reason: podneeds.ReasonResourceClaimInvalid, Message: fmt.Sprintf(format, allocatorErr)}
	}
	return podneeds.Decision{Reason: podneeds.ReasonNoOfferingHasDevices, Message: noDevicesMessage(classes, offerings, profile)}
}

// allocatedOfferings is the result of trying to allocate a pod's devices in each offering.
type allocatedOfferings struct {
	// all holds a copy of each offering. Device requests that are left to the allocator are added to each copy's Allocatable, so that
	// podneeds.Classify does not reject the offering because of them.
	all []podneeds.Template
	// matching holds only those copies in which the allocator found devices for the pod.
	matching []podneeds.Template
}

// allocateInOfferings tries to allocate one pod's devices in each offering. It does not try offerings whose labels or taints rule out the pod.
// It returns the allocator's first error, if any, but the result is complete even then.
func allocateInOfferings(classes *allocation.Classes, offerings []podneeds.Template, profile podneeds.Profile) (allocatedOfferings, error) {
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
			// This template summarizes several offerings, which may have different devices. Try again, comparing only device counts.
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

// classifyRefused returns the decision for a pod that podneeds.Classify refuses. Its message may name an offering that does not admit the
// pod. It must not say that this offering lacks devices that it has, and should advise a toleration for an offering whose devices match.
func classifyRefused(classes *allocation.Classes, pod *corev1.Pod, facts podneeds.Facts) podneeds.Decision {
	profile := podneeds.ProfileOfPod(pod)
	facts.Templates = slices.Clone(facts.Templates)
	var matching []podneeds.Template
	for i := range facts.Templates {
		offering := &facts.Templates[i]
		if offering.Admits(profile) {
			continue
		}
		node := allocation.OfOffering(classes, offering.Devices, offering.Allocatable)
		offering.Allocatable = offering.Allocatable.Add(node.Covers(&profile))
		if len(offering.Devices) > 0 && node.Room(&profile, 1) > 0 {
			matching = append(matching, *offering)
		}
	}
	decision := podneeds.Classify(pod, facts)
	if decision.Reason != podneeds.ReasonNoOfferingTolerated || len(matching) == 0 {
		return decision
	}
	facts.Templates = matching
	if better := podneeds.Classify(pod, facts); better.Reason == decision.Reason {
		decision.Message = better.Message
	}
	return decision
}

// noDevicesMessage returns a message saying that no offering has the devices that the pod needs. If an offering does have the devices,
// but also has a taint that the pod does not tolerate, the message mentions that.
func noDevicesMessage(classes *allocation.Classes, offerings []podneeds.Template, profile podneeds.Profile) string {
	untoleratedTaint := func(offering *podneeds.Template) (string, *corev1.Taint) {
		return offering.Name, podneeds.FirstUntolerated(profile.Tolerations, offering.Taints)
	}
	hasDevices := func(offering *podneeds.Template) bool {
		if len(offering.Devices) == 0 {
			return false
		}
		return allocation.OfOffering(classes, offering.Devices, offering.Allocatable).Room(&profile, 1) > 0
	}
	requests := describeExtendedResources(profile.Resources)
	taintHint := devices.TaintedMatch("the pod does", offerings, untoleratedTaint, hasDevices)
	return "no offering that the pod could use has devices that match its ResourceClaims and requests: " + requests + taintHint
}

// classesFor returns the DeviceClasses that the allocator needs to check the profile. It returns nil if the profile has neither
// ResourceClaims nor extended resources, or if d.Classes is nil.
func (d Devices) classesFor(profile *podneeds.Profile) *allocation.Classes {
	if d.Classes == nil {
		return nil
	}
	if profile.Devices == nil && describeExtendedResources(profile.Resources) == "" {
		return nil
	}
	classes, _ := d.Classes() // If listing fails, only device counts are compared.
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
