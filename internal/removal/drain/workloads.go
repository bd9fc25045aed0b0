package drain

import (
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// workloads answers questions about workloads and their pods. It caches what it reads, and is valid for one step.
type workloads struct {
	step    *step
	cluster eviction.Cluster
	// pods caches the results of podsOf.
	pods map[eviction.Workload][]*corev1.Pod
	// statuses caches the results of replacementStatusOf.
	statuses map[eviction.Workload]replacementStatus
}

func newWorkloads(s *step) workloads {
	return workloads{
		step:     s,
		cluster:  s.view.Evictions(),
		pods:     map[eviction.Workload][]*corev1.Pod{},
		statuses: map[eviction.Workload]replacementStatus{},
	}
}

// podsOf returns the evictable pods of a workload, sorted by name.
func (w *workloads) podsOf(workload eviction.Workload) []*corev1.Pod {
	if _, cached := w.pods[workload]; !cached {
		w.pods[workload] = evictablePods(w.step.view.PodsOf(workload))
	}
	return w.pods[workload]
}

// boundPods iterates over the pods of all nodes that have not terminated.
func (w *workloads) boundPods(yield func(*corev1.Pod) bool) {
	for _, node := range w.step.view.Nodes() {
		for _, pod := range w.step.view.PodsOn(node.Name) {
			if !podneeds.IsTerminal(pod) && !yield(pod) {
				return
			}
		}
	}
}

// siblingsOf returns the other pods of the pod's workload, including terminating pods. It omits the pods that share a single-node volume
// with this pod, because they cannot take over on another node.
func (w *workloads) siblingsOf(pod *corev1.Pod, podInfo *eviction.Pod) []*corev1.Pod {
	return filter(w.podsOf(podInfo.Workload), func(other *corev1.Pod) bool {
		return other.UID != pod.UID && !podInfo.TiedTo(other, w.cluster)
	})
}

// isReadyOnHealthyNode reports whether the pod is Ready, and its node is Ready and not going away. The node is checked too, because a node
// failure takes a while to show up in the pod's status.
func (w *workloads) isReadyOnHealthyNode(pod *corev1.Pod) bool {
	if !eviction.IsReady(pod) {
		return false
	}
	node := w.step.view.Node(pod.Spec.NodeName)
	return node != nil && podneeds.IsReady(node) && !w.step.isGoingAway(node)
}

// isOnDepartingNode reports whether the pod's node is going away.
func (w *workloads) isOnDepartingNode(pod *corev1.Pod) bool {
	node := w.step.view.Node(pod.Spec.NodeName)
	return node != nil && w.step.isGoingAway(node)
}

// shortageOf returns why the workload of a Ready pod has no pod to spare, if that is unlikely to change soon.
func (w *workloads) shortageOf(pod *corev1.Pod, workload eviction.Workload) eviction.Shortage {
	return w.cluster.HealthOf(pod, w.podsOf(workload), w.step.now).Shortage(eviction.ReplicaOf(pod))
}

// isAvailable reports whether the pod has been Ready for minReadySeconds on a healthy node. A pod is not available if the Drainer has
// recently tried to evict it.
func (w *workloads) isAvailable(pod *corev1.Pod, rollout eviction.Rollout) bool {
	now := w.step.now
	if !w.isReadyOnHealthyNode(pod) || w.step.evictions.wasAttempted(pod, now) {
		return false
	}
	return rollout.ReadyLongEnough(pod, now)
}

// isBroken reports whether the pod has been pending, not Ready or terminating for so long that a drain should not wait for it.
func (w *workloads) isBroken(pod *corev1.Pod) bool {
	brokenAt := eviction.BrokenAt(pod)
	return !brokenAt.IsZero() && !w.step.now.Before(brokenAt)
}

// isScaledToZero reports whether the pod's workload is known to have zero desired replicas.
func (w *workloads) isScaledToZero(pod *corev1.Pod) bool {
	replicas := w.cluster.RolloutOf(eviction.WorkloadOf(pod)).Replicas
	return ptr.Deref(replicas, 1) == 0
}

// workloadHistory is what the Drainer remembers about a workload while it evicts the workload's pods.
type workloadHistory struct {
	// peakReplicas is the highest number of pods that the workload has had. It stands in for the desired replicas if Drover cannot read them,
	// for example from an operator's custom resource.
	peakReplicas int
	// lastEvictionAt is when a pod of the workload was last evicted.
	lastEvictionAt time.Time
	// lastDrainingAt is the last time that a pod of the workload was seen on a node whose pods were being evicted.
	lastDrainingAt time.Time
}

// recordDraining records in the history that a drain is working on the workloads of these pods.
func (s *step) recordDraining(pods []*corev1.Pod) {
	for _, pod := range pods {
		workload := eviction.WorkloadOf(pod)
		history := s.history[workload]
		history.lastDrainingAt = s.now
		s.history[workload] = history
	}
}

// recordEvicted records in the history of each pod's workload that the pod has been evicted.
func (s *step) recordEvicted(pods []*corev1.Pod) {
	for _, pod := range pods {
		workload := eviction.WorkloadOf(pod)
		history := s.history[workload]
		history.lastEvictionAt = s.now
		s.history[workload] = history
	}
}

// pruneHistory forgets the workloads that no drain has worked on recently.
func (s *step) pruneHistory() {
	retention := assumeEvictedFor + s.config.EvictionRetry.Duration
	maps.DeleteFunc(s.history, func(_ eviction.Workload, history workloadHistory) bool {
		return s.now.Sub(history.lastDrainingAt) > retention
	})
}
