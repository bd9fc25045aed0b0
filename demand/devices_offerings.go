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

// classify is capacity.Classify with the allocator's answers for the devices of the templates.
func (d Devices) classify(pod *corev1.Pod, facts capacity.Facts) capacity.Decision {
	profile := capacity.ProfileOfPod(pod)
	classes := d.classesFor(&profile)
	if classes == nil || len(facts.Templates) == 0 {
		return capacity.Classify(pod, facts)
	}
	var serving []capacity.Template
	var failure error
	all := facts.Templates
	facts.Templates = slices.Clone(all)
	for i := range facts.Templates {
		t := &facts.Templates[i]
		if !t.Admits(profile) {
			continue
		}
		free := allocation.OfOffering(classes, t.Devices, t.Allocatable)
		pods, err := free.Try(&profile, 1)
		if pods == 0 && t.Summary { // its other offerings may have other devices
			free = allocation.OfOffering(classes, nil, t.Allocatable)
			pods, err = free.Try(&profile, 1)
		}
		t.Allocatable = t.Allocatable.Add(free.Covers(&profile))
		if pods > 0 {
			serving = append(serving, *t)
		}
		failure = cmp.Or(failure, err)
	}
	decision := capacity.Classify(pod, facts)
	if !decision.Request {
		return decision
	}
	facts.Templates = serving
	if len(serving) > 0 && capacity.Classify(pod, facts).Request {
		return decision
	}
	if failure != nil {
		return capacity.Decision{Reason: capacity.ReasonResourceClaimInvalid,
			Message: fmt.Sprintf("the pod's ResourceClaims cannot be evaluated for the devices of an offering: %.500v; correct the claims", failure)}
	}
	untolerated := func(t *capacity.Template) (string, *corev1.Taint) {
		return t.Name, capacity.FirstUntolerated(profile.Tolerations, t.Taints)
	}
	hasDevices := func(t *capacity.Template) bool {
		return len(t.Devices) > 0 && allocation.OfOffering(classes, t.Devices, t.Allocatable).Room(&profile, 1) > 0
	}
	return capacity.Decision{Reason: capacity.ReasonNoOfferingHasDevices,
		Message: "no offering that the pod could use has devices that match its ResourceClaims and requests: " + deviceRequests(profile.Resources) +
			devices.TaintedMatch("the pod does", all, untolerated, hasDevices)}
}

// classesFor returns nil if the pod can have no devices of a class.
func (d Devices) classesFor(p *capacity.Profile) *allocation.Classes {
	if d.Classes == nil || (p.Devices == nil && deviceRequests(p.Resources) == "") {
		return nil
	}
	all, _ := d.Classes() // without them, devices are only counted
	return allocation.NewClasses(all)
}

// deviceRequests describes the extended resources among the requests.
func deviceRequests(requests capacity.Resources) string {
	var parts []string
	for name, n := range requests {
		if strings.Contains(string(name), "/") {
			parts = append(parts, fmt.Sprintf("%d of %s", n, name))
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}
