package drain

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/eviction"
)

// adviceInterval is the least time between two SpreadAdvices for a workload. By default the API server keeps an event for that long.
const adviceInterval = time.Hour

// SpreadAdvice tells the owner of a workload that a drain may spread its pods over more nodes, and that nodeTaintsPolicy Honor avoids that.
type SpreadAdvice struct {
	// Owner is the object in which a user sets the policy.
	Owner corev1.ObjectReference
	Node  string
	// Pods is how many pods the constraint counts on the node. It is above MaxSkew.
	Pods, MaxSkew int32
}

// advise adds the advice for pods whose eviction starts.
func (s *step) advise(dr *drain, evicted []*corev1.Pod) {
	maps.DeleteFunc(s.advisedAt, func(_ eviction.Workload, at time.Time) bool { return s.now.Sub(at) >= adviceInterval })
	running := dr.running()
	for _, pod := range evicted {
		workload := eviction.WorkloadOf(pod)
		if _, advised := s.advisedAt[workload]; advised {
			continue
		}
		if advice, applies := spreadAdviceFor(pod, dr.node, running, s.workloads.cluster); applies {
			s.advisedAt[workload] = s.now
			s.out.Advice = append(s.out.Advice, advice)
		}
	}
}

// spreadAdviceFor returns the advice for a pod that is evicted from a node. running are the pods that still have to leave, with this one.
//
// The scheduler counts the drained node until it is gone, at last with no pod. Then no other node may get more than maxSkew pods. So one
// new node can take the pods of the old one only if they are at most maxSkew, and only a node with more is a reason for advice.
func spreadAdviceFor(pod *corev1.Pod, node *corev1.Node, running []*corev1.Pod, c eviction.Cluster) (_ SpreadAdvice, applies bool) {
	if metav1.GetControllerOfNoCopy(pod) == nil || toleratesDrain(pod, node) {
		return SpreadAdvice{}, false
	}
	for i := range pod.Spec.TopologySpreadConstraints {
		spread := &pod.Spec.TopologySpreadConstraints[i]
		if !countsDrainedNode(spread) {
			continue
		}
		if count := countPeers(pod, spread, running); count > spread.MaxSkew {
			return SpreadAdvice{Owner: ownerOf(pod, c), Node: node.Name, Pods: count, MaxSkew: spread.MaxSkew}, true
		}
	}
	return SpreadAdvice{}, false
}

// toleratesDrain reports whether the scheduler would count the drained node for the pod even with Honor. The taint of the cordon is not
// read from the node, as kube-controller-manager adds it a little later.
func toleratesDrain(pod *corev1.Pod, node *corev1.Node) bool {
	cordon := corev1.Taint{Key: corev1.TaintNodeUnschedulable, Effect: corev1.TaintEffectNoSchedule}
	return capacity.Tolerates(pod.Spec.Tolerations, []corev1.Taint{reclaimTaint(node), cordon})
}

// CountsDrainedNodes reports whether a pod has a hard spread by host name that ignores taints.
func CountsDrainedNodes(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.TopologySpreadConstraints, func(spread corev1.TopologySpreadConstraint) bool { return countsDrainedNode(&spread) })
}

// countsDrainedNode reports whether a constraint is hard, is by host name, and ignores taints.
func countsDrainedNode(spread *corev1.TopologySpreadConstraint) bool {
	policy := ptr.Deref(spread.NodeTaintsPolicy, corev1.NodeInclusionPolicyIgnore)
	return spread.TopologyKey == corev1.LabelHostname && spread.WhenUnsatisfiable == corev1.DoNotSchedule && policy == corev1.NodeInclusionPolicyIgnore
}

// countPeers returns how many of the pods a constraint of pod counts. It is 0 unless the constraint selects pod itself.
func countPeers(pod *corev1.Pod, spread *corev1.TopologySpreadConstraint, pods []*corev1.Pod) (count int32) {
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

// selectorOf returns the selector of a pod's constraint, with its matchLabelKeys. As in the scheduler, an empty one selects no pod.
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

// ownerOf returns the controller of a pod, or that of its ReplicaSet if it is known. kubectl describe finds events by the UID.
func ownerOf(pod *corev1.Pod, c eviction.Cluster) corev1.ObjectReference {
	owner := metav1.GetControllerOfNoCopy(pod)
	if set := releasedFrom(pod); set != nil { // its controller may be the Node
		owner = set
	}
	switch w := eviction.WorkloadOf(pod); {
	case w.Kind == "Deployment" && c.Deployment != nil:
		if d := c.Deployment(w.Namespace, w.Name); d != nil {
			owner = &metav1.OwnerReference{APIVersion: "apps/v1", Kind: w.Kind, Name: d.Name, UID: d.UID}
		}
	case w.Kind == "ReplicaSet" && c.ReplicaSet != nil:
		if set := c.ReplicaSet(w.Namespace, w.Name); set != nil && metav1.GetControllerOfNoCopy(set) != nil {
			owner = metav1.GetControllerOfNoCopy(set)
		}
	}
	return corev1.ObjectReference{APIVersion: owner.APIVersion, Kind: owner.Kind, Namespace: pod.Namespace, Name: owner.Name, UID: owner.UID}
}
