package backfill

import (
	"slices"
	"strings"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/quotaplan"
	"github.com/drover-sh/drover/internal/kueue/shares"
	"github.com/drover-sh/drover/internal/kueue/timeline"
	"github.com/drover-sh/drover/internal/kueue/waiting"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file reads single Workloads.

const annotationGatedBy = "kueue.x-k8s.io/admission-gated-by"

func is(wl *kueue.Workload, condition string) bool {
	return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition)
}

// since returns when a condition last changed; zero if the workload has none.
func since(wl *kueue.Workload, condition string) time.Time {
	return conditionOf(wl, condition).LastTransitionTime.Time
}

func conditionOf(wl *kueue.Workload, condition string) metav1.Condition {
	return ptr.Deref(apimeta.FindStatusCondition(wl.Status.Conditions, condition), metav1.Condition{})
}

// isOutOfQueue reports whether a workload without quota is in no queue, and returns only if a person acts.
func isOutOfQueue(wl *kueue.Workload) bool {
	quota := conditionOf(wl, kueue.WorkloadQuotaReserved)
	return workloads.IsStopped(wl) || wl.DeletionTimestamp != nil || quota.Reason == kueue.WorkloadOnHold ||
		strings.Contains(quota.Message, "match ClusterQueue selector")
}

// isSkipped reports whether Kueue skips a workload for now, which will then return to its place.
func isSkipped(wl *kueue.Workload, now time.Time) bool {
	backsOff := waiting.RequeueAt(wl).After(now) && !waiting.IsSetAside(wl)
	return backsOff || !ptr.Deref(wl.Spec.Active, true) || apimeta.IsStatusConditionFalse(wl.Status.Conditions, kueue.WorkloadRequeued) ||
		wl.Annotations[annotationGatedBy] != "" || is(wl, kueue.WorkloadWaitingForReplacementPods)
}

// wasTried reports whether Kueue has had the workload at the head of its queue, and has written how much quota it needs.
func wasTried(wl *kueue.Workload) bool { return len(wl.Status.ResourceRequests) > 0 }

// waitAtCheck returns how long a workload with quota has waited for its checks.
func waitAtCheck(wl *kueue.Workload, now time.Time) time.Duration {
	if is(wl, kueue.WorkloadAdmitted) {
		now = since(wl, kueue.WorkloadAdmitted)
	}
	return now.Sub(since(wl, kueue.WorkloadQuotaReserved))
}

// isStuckAtCheck reports whether a workload has quota, and its checks take longer than they do with capacity.
func isStuckAtCheck(wl *kueue.Workload, now time.Time) bool {
	return workloads.HasActiveQuota(wl) && !is(wl, kueue.WorkloadAdmitted) && waitAtCheck(wl, now) > timeline.Admission
}

// endOf returns when a workload with quota has released it at the latest.
func endOf(wl *kueue.Workload, now time.Time) time.Duration {
	admitted := now.Add(timeline.Admission)
	if isStuckAtCheck(wl, now) {
		start, _ := waiting.StartOf(wl)
		if !start.Firm {
			return quotaplan.Never
		}
		admitted = start.At
	}
	end := workloads.End(wl, admitted)
	if is(wl, kueue.WorkloadEvicted) && !waiting.IsMoved(wl) {
		end = since(wl, kueue.WorkloadEvicted).Add(workloads.Grace(wl))
	}
	if end.Equal(timeline.Never) || now.Sub(end) > workloads.Overdue {
		return quotaplan.Never
	}
	return max(end.Sub(now), time.Second)
}

// lengthOf returns how long a workload holds its quota at most, from its admission.
func lengthOf(wl *kueue.Workload, now time.Time) time.Duration {
	end := workloads.End(wl, now)
	if end.Equal(timeline.Never) {
		return quotaplan.Never
	}
	return end.Sub(now)
}

// partsOf returns the options of a workload's pod sets. A part without options can never be admitted.
func partsOf(wl *kueue.Workload, q flavors.Queue) (parts []quotaplan.Part) {
	var allowed []string
	if list, restricted := wl.Annotations[flavors.AnnotationAllowed]; restricted {
		allowed = flavors.Parse(list)
	}
	for _, group := range groupsOf(wl) {
		some := *wl
		some.Spec.PodSets = group
		choices, excluded := flavors.Choices(&some, q, allowed)
		var part quotaplan.Part
		for _, choice := range choices {
			all, least := shares.QuotaOf(&some, choice.Assignments)
			part = append(part, quotaplan.Option{All: amountsOf(all), Least: amountsOf(least)})
		}
		if needsQuota := len(choices) > 0 || len(excluded) > 0; needsQuota {
			parts = append(parts, part)
		}
	}
	return parts
}

// groupsOf returns the pod sets that Kueue gives the same flavors.
func groupsOf(wl *kueue.Workload) (groups [][]kueue.PodSet) {
	nameOf := func(set *kueue.PodSet) string {
		return ptr.Deref(ptr.Deref(set.TopologyRequest, kueue.PodSetTopologyRequest{}).PodSetGroupName, "")
	}
	for i := range wl.Spec.PodSets {
		name := nameOf(&wl.Spec.PodSets[i])
		j := slices.IndexFunc(groups, func(group []kueue.PodSet) bool { return name != "" && nameOf(&group[0]) == name })
		if j < 0 {
			j = len(groups)
			groups = append(groups, nil)
		}
		groups[j] = append(groups[j], wl.Spec.PodSets[i])
	}
	return groups
}

func amountsOf(amounts shares.Amounts) quotaplan.Amounts {
	out := make(quotaplan.Amounts, len(amounts))
	for cell, amount := range amounts {
		out[quotaplan.Cell{Flavor: cell.Flavor, Resource: cell.Resource}] = amount
	}
	return out
}

func hasClaims(wl *kueue.Workload) bool {
	return slices.ContainsFunc(wl.Spec.PodSets, func(set kueue.PodSet) bool { return len(set.Template.Spec.ResourceClaims) > 0 })
}

// topologyFlavors returns the flavors with a topology that a workload may get.
func topologyFlavors(parts []quotaplan.Part, q flavors.Queue) sets.Set[string] {
	names := sets.New[string]()
	for _, option := range slices.Concat(parts...) {
		for cell := range option.All {
			if q.Flavors[cell.Flavor].Spec.TopologyName != nil {
				names.Insert(cell.Flavor)
			}
		}
	}
	return names
}

// whyUnmovable returns why a workload is never moved. The condition Evicted has a meaning for elastic jobs and for MultiKueue.
func whyUnmovable(wl *kueue.Workload) reason {
	switch {
	case podsets.IsElastic(wl):
		return elastic
	case workloads.IsCopy(wl):
		return remoteCopy
	case wl.Spec.MaximumExecutionTimeSeconds == nil:
		return noTimeLimit
	case needsEviction(wl), !waiting.RequeueAt(wl).IsZero():
		return wasEvicted
	}
	return reason{}
}

// needsEviction reports whether a workload has a condition Evicted that a move must not overwrite, as Kueue sorts by it, or the check reads it.
func needsEviction(wl *kueue.Workload) bool {
	why := conditionOf(wl, kueue.WorkloadEvicted).Reason
	isOver := why == kueue.WorkloadEvictedByPreemption || strings.HasPrefix(why, kueue.WorkloadDeactivated)
	return is(wl, kueue.WorkloadEvicted) && !waiting.IsMoved(wl) && !isOver
}
