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
	return fmt.Sprintf("the successor of pod %s has got a node that would leave its workload in fewer zones or on one node", nameOf(pod))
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
