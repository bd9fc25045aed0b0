package drain

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// adviceInterval is the minimum time between two SpreadAdvices for the same workload. It equals the API server's default lifetime of an
// event.
const adviceInterval = time.Hour

// SpreadAdvice warns the owner of a workload that a drain may spread the workload's pods over more nodes. The owner can avoid that by
// setting nodeTaintsPolicy to Honor in the spread constraint.
type SpreadAdvice struct {
	// Owner is the object in which a user can set nodeTaintsPolicy.
	Owner corev1.ObjectReference
	Node  string
	// Pods is how many of the node's pods match the spread constraint. It is greater than MaxSkew.
	Pods    int32
	MaxSkew int32
}

// addSpreadAdvice adds a SpreadAdvice to the step's output for each evicted pod that needs one. It skips workloads that have recently
// received advice.
func (s *step) addSpreadAdvice(dr *nodeDrain, evicted []*corev1.Pod) {
	maps.DeleteFunc(s.advisedAt, func(_ eviction.Workload, at time.Time) bool { return s.now.Sub(at) >= adviceInterval })
	runningPods := dr.runningPods()
	for _, pod := range evicted {
		workload := eviction.WorkloadOf(pod)
		if _, advised := s.advisedAt[workload]; advised {
			continue
		}
		if advice, applies := spreadAdviceFor(pod, dr.node, runningPods, s.workloads.cluster); applies {
			s.advisedAt[workload] = s.now
			s.out.Advice = append(s.out.Advice, advice)
		}
	}
}

// spreadAdviceFor returns the advice for a pod that is evicted from a node, and whether any advice applies. runningPods are the pods that
// still have to leave the node, including this pod.
//
// The advice applies if a hard spread constraint by host name matches more than maxSkew pods on the node. The scheduler keeps counting the
// emptied node, with zero pods, until the node is deleted. So every other node may get only maxSkew pods, and one new node cannot take them
// all.
func spreadAdviceFor(pod *corev1.Pod, node *corev1.Node, runningPods []*corev1.Pod, cluster eviction.Cluster) (_ SpreadAdvice, applies bool) {
	if metav1.GetControllerOfNoCopy(pod) == nil || toleratesDrain(pod, node) {
		return SpreadAdvice{}, false
	}
	for i := range pod.Spec.TopologySpreadConstraints {
		spread := &pod.Spec.TopologySpreadConstraints[i]
		if !countsDrainedNode(spread) {
			continue
		}
		if count := countSelectedPods(pod, spread, runningPods); count > spread.MaxSkew {
			return SpreadAdvice{Owner: ownerOf(pod, cluster), Node: node.Name, Pods: count, MaxSkew: spread.MaxSkew}, true
		}
	}
	return SpreadAdvice{}, false
}

// toleratesDrain reports whether the pod tolerates the taints of a drained node. For such a pod, the scheduler counts the node even if
// nodeTaintsPolicy is Honor.
func toleratesDrain(pod *corev1.Pod, node *corev1.Node) bool {
	// The node may not have the cordon's taint yet, because kube-controller-manager adds it a little later.
	cordonTaint := corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}
	return podneeds.Tolerates(eviction.OwnTolerations(&pod.Spec), []corev1.Taint{reclaimTaint(node), cordonTaint})
}

// CountsDrainedNodes reports whether the pod has a hard spread constraint by host name that ignores taints.
func CountsDrainedNodes(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.TopologySpreadConstraints, func(spread corev1.TopologySpreadConstraint) bool {
		return countsDrainedNode(&spread)
	})
}

// countsDrainedNode reports whether the constraint is a hard spread by host name that ignores taints.
func countsDrainedNode(spread *corev1.TopologySpreadConstraint) bool {
	isHard := spread.WhenUnsatisfiable == corev1.DoNotSchedule
	isByHostname := spread.TopologyKey == corev1.LabelHostname
	ignoresTaints := ptr.Deref(spread.NodeTaintsPolicy, corev1.NodeInclusionPolicyIgnore) == corev1.NodeInclusionPolicyIgnore
	return isHard && isByHostname && ignoresTaints
}

// countSelectedPods returns how many of the listed pods match a spread constraint of the given pod. It returns 0 if that pod does not match
// its own constraint.
func countSelectedPods(pod *corev1.Pod, spread *corev1.TopologySpreadConstraint, pods []*corev1.Pod) (count int32) {
	selector := selectorOf(pod, spread)
	if !selector.Matches(labels.Set(pod.Labels)) {
		return 0
	}
	for _, other := range pods {
		if other.Namespace == pod.Namespace && selector.Matches(labels.Set(other.Labels)) {
			count++
		}
	}
	return count
}

// selectorOf returns the label selector of a pod's spread constraint, including its matchLabelKeys. An empty selector selects no pod,
// as in the scheduler.
func selectorOf(pod *corev1.Pod, spread *corev1.TopologySpreadConstraint) labels.Selector {
	if spread.LabelSelector == nil {
		return labels.Nothing()
	}
	merged := spread.LabelSelector.DeepCopy()
	for _, key := range spread.MatchLabelKeys {
		if value, has := pod.Labels[key]; has {
			merged.MatchExpressions = append(merged.MatchExpressions,
				metav1.LabelSelectorRequirement{Key: key, Operator: metav1.LabelSelectorOpIn, Values: []string{value}})
		}
	}
	selector, err := metav1.LabelSelectorAsSelector(merged)
	if err != nil || selector.Empty() {
		return labels.Nothing()
	}
	return selector
}

// ownerOf returns the object that should get the events about a pod's workload. It prefers the controller of the pod's ReplicaSet, such as a
// Deployment, and falls back to the pod's own controller. The reference includes the UID, because kubectl describe finds events by UID.
func ownerOf(pod *corev1.Pod, cluster eviction.Cluster) corev1.ObjectReference {
	owner := metav1.GetControllerOfNoCopy(pod)
	if replicaSet := originalReplicaSet(pod); replicaSet != nil { // a drain has detached the pod, and may have made the Node its controller
		owner = replicaSet
	}
	if controller := replicaSetControllerOf(eviction.WorkloadOf(pod), cluster); controller != nil {
		owner = controller
	}
	return corev1.ObjectReference{APIVersion: owner.APIVersion, Kind: owner.Kind, Namespace: pod.Namespace, Name: owner.Name, UID: owner.UID}
}

// replicaSetControllerOf returns the object that controls the ReplicaSets of a workload, such as a Deployment. It returns nil if the workload
// has no such object, or if the object cannot be read.
func replicaSetControllerOf(workload eviction.Workload, cluster eviction.Cluster) *metav1.OwnerReference {
	switch {
	case workload.Kind == "Deployment" && cluster.Deployment != nil:
		if deployment := cluster.Deployment(workload.Namespace, workload.Name); deployment != nil {
			return &metav1.OwnerReference{APIVersion: "apps/v1", Kind: workload.Kind, Name: deployment.Name, UID: deployment.UID}
		}
	case workload.Kind == "ReplicaSet" && cluster.ReplicaSet != nil:
		if replicaSet := cluster.ReplicaSet(workload.Namespace, workload.Name); replicaSet != nil {
			return metav1.GetControllerOfNoCopy(replicaSet)
		}
	}
	return nil
}
