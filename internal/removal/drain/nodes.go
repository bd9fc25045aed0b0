package drain

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podspread"
)

// annotationCordoned marks a node that Drover has cordoned for a drain. If a cordoned node lacks this annotation, someone else cordoned it,
// and it stays cordoned when its drain ends.
const annotationCordoned = "fleet.lucy.sh/cordoned-by-reclaim"

// annotationDrained marks a node whose machine may be terminated at any moment. Its value is the ID of the instruction. The admission policy
// drover-drained-nodes refuses to open or to protect such a node.
const annotationDrained = "fleet.lucy.sh/drained"

// MarkCordoned cordons a node and adds the reclaim taint. The taint's value is the ID of the instruction.
func MarkCordoned(node *corev1.Node, instruction string, now time.Time) {
	markUnschedulable(node, instruction)
	delete(node.Annotations, annotationDrained) // an earlier drain may have left it
	// Kubernetes stores whole seconds. Round up, so that SettleTime does not end early.
	since := metav1.NewTime(now.Add(time.Second - 1).Truncate(time.Second))
	node.Spec.Taints = append(node.Spec.Taints, corev1.Taint{
		Key: fleetv1alpha1.TaintReclaiming, Value: instruction, Effect: corev1.TaintEffectNoSchedule, TimeAdded: &since,
	})
}

func markUnschedulable(node *corev1.Node, instruction string) {
	if !node.Spec.Unschedulable {
		node.Spec.Unschedulable = true
		metav1.SetMetaDataAnnotation(&node.ObjectMeta, annotationCordoned, instruction)
	}
}

// MarkDrained records on a node that its drain has ended. It cordons the node again if a user has uncordoned it during the drain.
func MarkDrained(node *corev1.Node) {
	instruction := ReclaimOf(node)
	markUnschedulable(node, instruction)
	metav1.SetMetaDataAnnotation(&node.ObjectMeta, annotationDrained, instruction)
}

// Drained reports whether the node has got MarkDrained in its current drain.
func Drained(node *corev1.Node) bool {
	instruction := ReclaimOf(node)
	return instruction != "" && node.Annotations[annotationDrained] == instruction
}

// ReclaimOf returns the ID of the instruction that requested the node's drain. It returns "" if the node has no reclaim taint.
func ReclaimOf(node *corev1.Node) string { return reclaimTaint(node).Value }

// reclaimTaint returns the taint that MarkCordoned has added to the node. It returns an empty taint if the node has none.
func reclaimTaint(node *corev1.Node) corev1.Taint {
	for _, taint := range node.Spec.Taints {
		if taint.Key == fleetv1alpha1.TaintReclaiming {
			return taint
		}
	}
	return corev1.Taint{}
}

// OfReclaim reports whether t is one of the taints that a drain causes: the reclaim taint, the cordon's taint or the closed taint. A Host
// omits these taints, and sets Host.Closed instead.
func OfReclaim(t corev1.Taint) bool {
	return t.Key == fleetv1alpha1.TaintReclaiming || t.Key == corev1.TaintNodeUnschedulable || isClosedTaint(t)
}

// excludedByDrover is the value that Drover sets on the exclude-from-external-load-balancers label. Any other value was set by a user.
const excludedByDrover = "drover"

// MarkExcluded takes a node out of the cloud's load balancers.
func MarkExcluded(node *corev1.Node) {
	metav1.SetMetaDataLabel(&node.ObjectMeta, corev1.LabelNodeExcludeBalancers, excludedByDrover)
}

// MarkClosed taints a node so that it gets no new pods before its drain. It does not cordon the node, for two reasons. Some Kubernetes
// operators treat a cordon as the start of a drain. And users could not add their own cordon to a node that is already cordoned.
func MarkClosed(node *corev1.Node) {
	node.Spec.Taints = append(node.Spec.Taints, closedTaint)
}

var closedTaint = corev1.Taint{Key: fleetv1alpha1.TaintClosed, Effect: corev1.TaintEffectNoSchedule}

func isClosedTaint(t corev1.Taint) bool { return t.Key == closedTaint.Key }

// isClosedByCordon reports whether the node is closed in the earlier form: with a cordon and an annotation instead of the taint.
func isClosedByCordon(node *corev1.Node) bool {
	return node.Annotations[annotationCordoned] == "closed"
}

// Closed reports whether Drover has closed the node and is not draining it.
func Closed(node *corev1.Node) bool {
	markedClosed := slices.ContainsFunc(node.Spec.Taints, isClosedTaint) || isClosedByCordon(node)
	return markedClosed && ReclaimOf(node) == ""
}

// MarkUncordoned undoes MarkCordoned, MarkDrained, MarkExcluded and MarkClosed.
func MarkUncordoned(node *corev1.Node) {
	delete(node.Annotations, annotationDrained)
	if node.Labels[corev1.LabelNodeExcludeBalancers] == excludedByDrover {
		delete(node.Labels, corev1.LabelNodeExcludeBalancers)
	}
	node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, func(t corev1.Taint) bool {
		return t.Key == fleetv1alpha1.TaintReclaiming || isClosedTaint(t)
	})
	if _, cordonedByDrover := node.Annotations[annotationCordoned]; cordonedByDrover {
		node.Spec.Unschedulable = false
		delete(node.Annotations, annotationCordoned)
	}
}

// MarkSteered adds the steering taint to a node, which makes the scheduler prefer other nodes.
func MarkSteered(node *corev1.Node) { node.Spec.Taints = append(node.Spec.Taints, podspread.Steering) }

// MarkUnsteered removes the steering taint from a node.
func MarkUnsteered(node *corev1.Node) {
	node.Spec.Taints = slices.DeleteFunc(node.Spec.Taints, isSteeringTaint)
}

// Steered reports whether the node has the steering taint.
func Steered(node *corev1.Node) bool { return slices.ContainsFunc(node.Spec.Taints, isSteeringTaint) }

func isSteeringTaint(t corev1.Taint) bool { return t.MatchTaint(&podspread.Steering) }

func machineOf(node *corev1.Node) string { return node.Labels[fleetv1alpha1.LabelMachine] }

// sortedNodes returns a copy of the list, sorted by name.
func sortedNodes(nodes []*corev1.Node) []*corev1.Node {
	return slices.SortedFunc(slices.Values(nodes), func(a, b *corev1.Node) int { return cmp.Compare(a.Name, b.Name) })
}
