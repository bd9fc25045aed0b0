package podsets

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/messages"
)

// LabelPodSet is Kueue's label on a pod with the name of its pod set.
const LabelPodSet = "kueue.x-k8s.io/podset"

// Elastic knows the pods of elastic jobs. When such a job grows, Kueue replaces its Workload by one with the full count, and gates the
// added pods until that is admitted. All Workloads and pods of a job have the name of its first Workload in an annotation.
type Elastic struct {
	pods     func() map[types.NamespacedName][]*corev1.Pod // by the first Workload
	workload func(types.NamespacedName) *kueue.Workload
}

// NewElastic returns the elastic jobs of the pods. workload returns a Workload, or nil if it is unknown.
func NewElastic(pods []*corev1.Pod, workload func(types.NamespacedName) *kueue.Workload) *Elastic {
	return &Elastic{workload: workload, pods: sync.OnceValue(func() map[types.NamespacedName][]*corev1.Pod {
		byJob := map[types.NamespacedName][]*corev1.Pod{}
		for _, pod := range pods {
			if first := pod.Annotations[kueue.WorkloadSliceNameAnnotation]; first != "" {
				key := types.NamespacedName{Namespace: pod.Namespace, Name: first}
				byJob[key] = append(byJob[key], pod)
			}
		}
		return byJob
	})}
}

// IsElastic reports whether the workload's job may change its size while it runs.
func IsElastic(wl *kueue.Workload) bool {
	return wl.Annotations["kueue.x-k8s.io/elastic-job"] == "true"
}

// Replaces reports whether the workload was made because its job has grown.
func Replaces(wl *kueue.Workload) bool { return wl.Annotations[messages.AnnotationReplaces] != "" }

// Replaced reports whether the workload is finished because its job has grown. Its pods go on.
func Replaced(wl *kueue.Workload) bool {
	c := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadFinished)
	return c != nil && c.Reason == kueue.WorkloadSliceReplaced && is(wl, kueue.WorkloadFinished)
}

// Gated reports whether the pod waits for the admission of its elastic job's Workload.
func Gated(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.SchedulingGates, func(g corev1.PodSchedulingGate) bool { return g.Name == kueue.ElasticJobSchedulingGate })
}

// Started returns how many pods of each set were started under earlier Workloads of the job and have not ended. They need no capacity
// from this one, and Kueue deletes them if it loses its quota. The result is empty for other jobs, and after an eviction.
func (e *Elastic) Started(wl *kueue.Workload) map[string]int32 {
	if !Replaces(wl) {
		return nil
	}
	pods := e.pods()[JobOf(wl)]
	if len(pods) == 0 {
		return e.admittedBefore(wl) // the pods are in another cluster, or not created yet
	}
	started := map[string]int32{}
	for _, pod := range pods {
		if alive(pod) && !Gated(pod) {
			started[setOf(wl, pod)]++
		}
	}
	return started
}

// admittedBefore returns the counts of the last admitted Workload of the job, unless an eviction has stopped the job since.
func (e *Elastic) admittedBefore(wl *kueue.Workload) map[string]int32 {
	for seen := map[string]bool{}; Replaces(wl) && !seen[wl.Name] && !wasEvicted(wl); {
		seen[wl.Name] = true
		_, name, _ := strings.Cut(wl.Annotations[messages.AnnotationReplaces], "/")
		wl = e.workload(types.NamespacedName{Namespace: wl.Namespace, Name: name})
		if wl == nil {
			return nil
		}
		if is(wl, kueue.WorkloadAdmitted) && !is(wl, kueue.WorkloadEvicted) {
			counts := map[string]int32{}
			for i := range wl.Spec.PodSets {
				counts[string(wl.Spec.PodSets[i].Name)] = wl.Spec.PodSets[i].Count
			}
			return counts
		}
	}
	return nil
}

// Pods returns the job's pods of a set that have not ended: first those with a node, then the other ungated ones, then the gated ones,
// each by age. exist is false if the job has no pods at all.
func (e *Elastic) Pods(wl *kueue.Workload, set string) (pods []*corev1.Pod, exist bool) {
	all := e.pods()[JobOf(wl)]
	for _, pod := range all {
		if alive(pod) && setOf(wl, pod) == set {
			pods = append(pods, pod)
		}
	}
	slices.SortFunc(pods, func(a, b *corev1.Pod) int {
		return cmp.Or(podneeds.CompareBools(a.Spec.NodeName == "", b.Spec.NodeName == ""), podneeds.CompareBools(Gated(a), Gated(b)),
			a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	return pods, len(all) > 0
}

// Wanted returns how many pods of a set the job wants at present. An elastic job that shrinks or nears its end keeps its admission.
func Wanted(wl *kueue.Workload, set *kueue.PodSet) int32 {
	for _, r := range wl.Status.ReclaimablePods {
		if r.Name == set.Name && Replaces(wl) {
			return max(0, set.Count-r.Count)
		}
	}
	return set.Count
}

// JobOf identifies the elastic job of a workload, by the name of its first one.
func JobOf(wl *kueue.Workload) types.NamespacedName {
	return types.NamespacedName{Namespace: wl.Namespace, Name: cmp.Or(wl.Annotations[kueue.WorkloadSliceNameAnnotation], wl.Name)}
}

func setOf(wl *kueue.Workload, pod *corev1.Pod) string {
	if len(wl.Spec.PodSets) == 1 {
		return string(wl.Spec.PodSets[0].Name)
	}
	return pod.Labels[LabelPodSet]
}

func alive(pod *corev1.Pod) bool { return pod.DeletionTimestamp == nil && !podneeds.IsTerminal(pod) }

func is(wl *kueue.Workload, condition string) bool {
	return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition)
}

// wasEvicted reports whether Kueue has ever evicted the workload. The condition stays, as False, when it gets quota again.
func wasEvicted(wl *kueue.Workload) bool {
	return apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadEvicted) != nil ||
		len(ptr.Deref(wl.Status.SchedulingStats, kueue.SchedulingStats{}).Evictions) > 0
}
