package booking

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// This file has the pod sets that Kueue merges into others of a ProvisioningRequest, with podSetMergePolicy. It does not tell their pods
// about the request.

// MergedSets returns the pod sets of a workload that are part of its request under another name, each with that name. wl may be nil.
func MergedSets(pr *autoscalingv1.ProvisioningRequest, wl *kueue.Workload) map[string]string {
	if wl == nil || len(wl.Spec.PodSets) == len(pr.Spec.PodSets) {
		return nil
	}
	requested := announced(pr)
	merged := map[string]string{}
	for i := range wl.Spec.PodSets {
		set := &wl.Spec.PodSets[i]
		if slices.ContainsFunc(requested, func(r nodefit.PodSet) bool { return r.Name == string(set.Name) }) {
			continue
		}
		// Kueue also leaves out the sets without managedResources. These have other resources than any set of the request.
		into := slices.IndexFunc(requested, func(r nodefit.PodSet) bool {
			first := podsets.Named(wl, r.Name)
			return first != nil && sameResources(&first.Template.Spec, &set.Template.Spec)
		})
		if into >= 0 {
			merged[string(set.Name)] = requested[into].Name
		}
	}
	return merged
}

func sameResources(a, b *corev1.PodSpec) bool {
	same := func(a, b corev1.Container) bool {
		return equality.Semantic.DeepEqual(a.Resources.Requests, b.Resources.Requests)
	}
	return slices.EqualFunc(a.Containers, b.Containers, same) && slices.EqualFunc(a.InitContainers, b.InitContainers, same)
}

// mergedText returns the value of podneeds.AnnotationMergedSets for the requests of a booking; empty if they need none.
func mergedText(pr *autoscalingv1.ProvisioningRequest, wl *kueue.Workload) string {
	var sets []string
	for _, name := range slices.Sorted(maps.Keys(MergedSets(pr, wl))) {
		sets = append(sets, podneeds.PodSetKey(wl.Name, name))
	}
	return strings.Join(sets, ",")
}
