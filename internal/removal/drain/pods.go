package drain

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Evictable reports whether a drain has to evict the pod. A drain ignores DaemonSet pods, mirror pods and pods that have terminated.
func Evictable(pod *corev1.Pod) bool {
	return !podneeds.IsDaemonPod(pod) && !podneeds.IsMirrorPod(pod) && !podneeds.IsTerminal(pod)
}

// UnmovableReason returns why the pod must not be evicted now. It returns "" if the pod may be evicted.
func UnmovableReason(pod *corev1.Pod, now time.Time) string {
	if reason := podneeds.DoNotEvictReason(pod); reason != "" {
		return reason
	}
	if !now.Before(podneeds.ProtectedUntil(pod)) {
		return ""
	}
	return "carries " + eviction.AnnotationDoNotDisrupt + ": " + pod.Annotations[eviction.AnnotationDoNotDisrupt]
}

func isTerminating(pod *corev1.Pod) bool { return pod.DeletionTimestamp != nil }

func nameOf(pod *corev1.Pod) string { return pod.Namespace + "/" + pod.Name }

// sortedPods returns a copy of the list, sorted by namespace and name.
func sortedPods(pods []*corev1.Pod) []*corev1.Pod {
	sorted := slices.Clone(pods)
	slices.SortFunc(sorted, func(a, b *corev1.Pod) int {
		if a.Namespace != b.Namespace {
			return strings.Compare(a.Namespace, b.Namespace)
		}
		return strings.Compare(a.Name, b.Name)
	})
	return sorted
}

// evictablePods returns the pods that a drain has to evict, sorted by namespace and name.
func evictablePods(pods []*corev1.Pod) []*corev1.Pod {
	return filter(sortedPods(pods), Evictable)
}

// containsPod reports whether the list has a pod with the same UID as the given pod.
func containsPod(pods []*corev1.Pod, pod *corev1.Pod) bool {
	return slices.ContainsFunc(pods, func(other *corev1.Pod) bool { return other.UID == pod.UID })
}

// filter returns a new list with the items that satisfy the predicate.
func filter[T any](items []T, predicate func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(items), func(item T) bool { return !predicate(item) })
}

const (
	// maxPendingAge is how long drains leave room on the existing nodes for a pending pod. An older pod is probably not waiting for room.
	maxPendingAge = 2 * time.Minute
	// maxAgeWithoutConditions is how long drains leave room for a pending pod that has no status conditions. No scheduler has looked at
	// such a pod yet. After this time, its scheduler is probably not running.
	maxAgeWithoutConditions = 15 * time.Second
	// replacementDelay is how long a controller may take to replace an evicted pod.
	replacementDelay = 2 * time.Second
)

// mustLeaveRoomFor reports whether drains must leave room on the existing nodes for this pending pod.
func mustLeaveRoomFor(pod *corev1.Pod, now time.Time) bool {
	if isTerminating(pod) || len(pod.Spec.SchedulingGates) > 0 {
		return false
	}
	maxAge := maxPendingAge
	if len(pod.Status.Conditions) == 0 {
		maxAge = maxAgeWithoutConditions
	}
	return now.Sub(pod.CreationTimestamp.Time) < maxAge
}

// needsRoomElsewhere reports whether room must still be reserved on another node for a pod on a draining node.
//
// Most controllers replace a pod as soon as it is terminating. From then on its successor counts as a pending pod, so the old pod needs no
// reservation. A StatefulSet replaces a pod only after the pod is gone.
func needsRoomElsewhere(pod *corev1.Pod, now time.Time) bool {
	if !isTerminating(pod) {
		return true
	}
	if owner := metav1.GetControllerOfNoCopy(pod); owner != nil && owner.Kind == "StatefulSet" {
		return true
	}
	gracePeriod := time.Duration(ptr.Deref(pod.DeletionGracePeriodSeconds, 0)) * time.Second
	evictedAt := pod.DeletionTimestamp.Add(-gracePeriod)
	return now.Sub(evictedAt) < replacementDelay
}
