package backfill

import (
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	"sigs.k8s.io/kueue/pkg/util/limitrange"

	"github.com/drover-sh/drover/internal/kueue/flavors"
)

// This file predicts what Kueue makes of the requests of a workload. Kueue tells that only for the head of a queue.

// samples is how many workloads of a namespace are compared with the quota that Kueue has charged them.
const samples = 20

// withDefaults returns a workload with the requests that its pods get from LimitRanges, from their limits and from their RuntimeClass.
func (in *objects) withDefaults(wl *kueue.Workload) *kueue.Workload {
	defaults := limitrange.Summarize(in.limitRanges[wl.Namespace]...)
	out := *wl
	out.Spec.PodSets = slices.Clone(wl.Spec.PodSets)
	for i := range out.Spec.PodSets {
		pod := &out.Spec.PodSets[i].Template.Spec
		if len(pod.Overhead) == 0 {
			pod.Overhead = in.overheads[ptr.Deref(pod.RuntimeClassName, "")]
		}
		if pod.Resources != nil {
			pod.Resources = new(defaulted(*pod.Resources, defaults[corev1.LimitTypePod]))
		}
		for _, containers := range []*[]corev1.Container{&pod.InitContainers, &pod.Containers} {
			*containers = slices.Clone(*containers)
			for j := range *containers {
				c := &(*containers)[j]
				c.Resources = defaulted(c.Resources, defaults[corev1.LimitTypeContainer])
			}
		}
	}
	return &out
}

func defaulted(own corev1.ResourceRequirements, defaults corev1.LimitRangeItem) corev1.ResourceRequirements {
	own.Limits = overlay(defaults.Default, own.Limits)
	own.Requests = overlay(own.Limits, defaults.DefaultRequest, own.Requests)
	return own
}

// overlay merges lists. A later one wins.
func overlay(lists ...corev1.ResourceList) corev1.ResourceList {
	out := corev1.ResourceList{}
	for _, list := range lists {
		maps.Copy(out, list)
	}
	return out
}

// isOutOfRange reports whether the LimitRanges of its namespace make a workload invalid. wl has its defaults.
func (in *objects) isOutOfRange(wl *kueue.Workload) bool {
	ranges := in.limitRanges[wl.Namespace]
	if len(ranges) == 0 {
		return false
	}
	summary := limitrange.Summarize(ranges...)
	return slices.ContainsFunc(wl.Spec.PodSets, func(set kueue.PodSet) bool {
		pod := &set.Template.Spec
		return len(summary.ValidatePodSpec(pod, field.NewPath("spec"))) > 0 || slices.ContainsFunc(containersOf(pod), exceedsItsLimit)
	})
}

func containersOf(pod *corev1.PodSpec) []corev1.Container {
	return slices.Concat(pod.InitContainers, pod.Containers)
}

func exceedsItsLimit(c corev1.Container) bool {
	for name, limit := range c.Resources.Limits {
		if limit.Cmp(c.Resources.Requests[name]) < 0 {
			return true
		}
	}
	return false
}

// uncoveredBy returns the resources that a workload requests, and that a queue has no quota for. wl has its defaults.
func uncoveredBy(q flavors.Queue, wl *kueue.Workload) sets.Set[corev1.ResourceName] {
	names := sets.New[corev1.ResourceName]()
	for i := range wl.Spec.PodSets {
		pod := &wl.Spec.PodSets[i].Template.Spec
		requests := overlay(pod.Overhead)
		for _, c := range containersOf(pod) {
			maps.Copy(requests, c.Resources.Requests)
		}
		for name, amount := range requests {
			if !amount.IsZero() && !isCovered(q, name) {
				names.Insert(name)
			}
		}
	}
	return names
}

func isCovered(q flavors.Queue, name corev1.ResourceName) bool {
	return slices.ContainsFunc(q.Groups, func(g kueue.ResourceGroup) bool { return slices.Contains(g.CoveredResources, name) })
}

// evidence is what the workloads that Kueue has tried in a queue tell about its configuration, which Drover cannot read.
type evidence struct {
	// differs says for each namespace with a sample whether Kueue has charged other quota than predicted, and anyDiffers for all of them.
	differs    map[string]bool
	anyDiffers bool
	// ignored are the resources without quota that have not kept a workload from being admitted.
	ignored sets.Set[corev1.ResourceName]
}

func (q *queue) evidence(in *objects) evidence {
	var charged []*kueue.Workload
	for _, e := range q.entries {
		if wasTried(e.object) {
			charged = append(charged, e.object)
		}
	}
	out := evidence{differs: map[string]bool{}, ignored: sets.New[corev1.ResourceName]()}
	compared := map[string]int{}
	for _, wl := range slices.Concat(q.withQuota, charged) {
		compared[wl.Namespace]++
		if compared[wl.Namespace] > samples {
			continue
		}
		wl = in.withDefaults(wl)
		differs := !flavors.ChargedAsRequested(wl, q.flavors)
		out.differs[wl.Namespace] = out.differs[wl.Namespace] || differs
		out.anyDiffers = out.anyDiffers || differs
		if wl.Status.Admission != nil {
			out.ignored = out.ignored.Union(uncoveredBy(q.flavors, wl))
		}
	}
	return out
}

// mayDiffer reports whether Kueue may charge a workload that it has not tried other quota than predicted.
func (e evidence) mayDiffer(wl *kueue.Workload) bool {
	differs, hasSample := e.differs[wl.Namespace]
	return differs || (!hasSample && e.anyDiffers) || hasClaims(wl)
}
