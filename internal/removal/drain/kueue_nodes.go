package drain

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podspread"
)

// This file has the rules for pods whose successors get their nodes from Kueue's Topology Aware Scheduling, and not from the scheduler.

// narrowedWidthReason returns a reason to give up a saving if the successor of a released pod has got a node that narrows the workload.
// Kueue ignores spread constraints and steering taints, so only the outcome can be checked.
func (b *batchBuilder) narrowedWidthReason(pod *corev1.Pod, siblings []*corev1.Pod) string {
	host := Host{instruction: b.drain.instruction}
	if !Released(pod) || !host.isSaving() {
		return ""
	}
	w := b.workloads
	workload := eviction.WorkloadOf(pod)
	placed := filter(siblings, func(other *corev1.Pod) bool { return other.Spec.NodeName != "" && !isTerminating(other) })
	replicas := w.cluster.RolloutOf(workload).Replicas
	if replicas == nil || len(placed) < max(int(*replicas), 2) {
		return ""
	}
	before, isKnown := b.drain.initialWidths[workload]
	if !isKnown { // as after a restart
		before = w.widthOf(append(slices.Clone(placed), pod))
		before.Zones = min(before.Zones, len(placed))
	}
	rules := ResidentOf(placed[0], fit.Cluster{}, w.step.now).spreadRules
	if !rules.Narrows(before, w.widthOf(placed)) {
		return ""
	}
	return fmt.Sprintf("the replacement of pod %s has got a node that would leave its workload in fewer zones or on one node", nameOf(pod))
}

// widthOf returns in how many zones and on how many nodes these bound pods run.
func (w *workloads) widthOf(pods []*corev1.Pod) podspread.Width {
	zones := sets.New[string]()
	nodes := sets.New[string]()
	for _, pod := range pods {
		nodes.Insert(pod.Spec.NodeName)
		if node := w.step.view.Node(pod.Spec.NodeName); node != nil {
			zones.Insert(node.Labels[corev1.LabelTopologyZone])
		}
	}
	return podspread.Width{Zones: zones.Len(), Nodes: nodes.Len()}
}

// podsSharingKueueNode returns the pods of a service to which Kueue has given the same node as to this pod, including the pod. It returns nil
// if there is no other. They cannot move one at a time, as Kueue sends each successor back to the node until all have left.
func (w *workloads) podsSharingKueueNode(pod *corev1.Pod, podInfo *eviction.Pod) []*corev1.Pod {
	if !podInfo.HasKueueNode() || !podInfo.IsReplica() {
		return nil
	}
	pods := filter(w.podsOf(podInfo.Workload), func(other *corev1.Pod) bool { return other.Spec.NodeName == pod.Spec.NodeName })
	if len(pods) < 2 {
		return nil
	}
	return pods
}

// sharedKueueNodeReason returns why the pods that share a node from Kueue may not begin to leave it together. It returns "" if they may, or
// if the pod shares no such node.
func (w *workloads) sharedKueueNodeReason(pod *corev1.Pod, podInfo *eviction.Pod) string {
	sharing := w.podsSharingKueueNode(pod, podInfo)
	if sharing == nil {
		return ""
	}
	const format = "pod %s has to leave its node from Kueue together with other pods of its workload, but %s"
	if !w.cluster.BudgetsAllow(sharing) {
		return fmt.Sprintf(format, nameOf(pod), "their PodDisruptionBudget does not allow that")
	}
	rollout := w.cluster.RolloutOf(podInfo.Workload)
	isUnavailable := func(other *corev1.Pod) bool { return !w.isAvailable(other, rollout) }
	if w.replacementStatusOf(podInfo.Workload).hasTooFewPods || slices.ContainsFunc(w.podsOf(podInfo.Workload), isUnavailable) {
		return fmt.Sprintf(format, nameOf(pod), "not all replicas are available")
	}
	return ""
}

// examineOnSharedKueueNode is examine for a pod that shares a node from Kueue. It returns false for any other pod.
//
// Once the first of these pods is evicted, the others follow without a wait, because no successor can start until all have left.
func (b *batchBuilder) examineOnSharedKueueNode(pod *corev1.Pod, podInfo *eviction.Pod) (isShared bool) {
	if b.drain.leavingTogether.Has(podInfo.Workload) {
		b.selectedPods[pod.UID] = true
		b.waitingWorkloads[podInfo.Workload] = true // so that the pod does not wait for the other workloads on the node
		return true
	}
	if b.workloads.podsSharingKueueNode(pod, podInfo) == nil {
		return false
	}
	if b.workloads.sharedKueueNodeReason(pod, podInfo) != "" {
		b.batch.heldBackPod = pod
		return true
	}
	b.selectedPods[pod.UID] = true
	return true
}

// recordLeavingTogether updates dr.leavingTogether for pods whose evictions are starting.
func (w *workloads) recordLeavingTogether(dr *nodeDrain, pods []*corev1.Pod) {
	for _, pod := range pods {
		podInfo := eviction.Of(pod)
		if w.podsSharingKueueNode(pod, &podInfo) != nil {
			dr.leavingTogether.Insert(podInfo.Workload)
		}
	}
}
