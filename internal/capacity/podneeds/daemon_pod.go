package podneeds

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/preemption"
)

// NodeWithoutRoom returns the node of a DaemonSet's pod if the scheduler has found too few free resources there, or a host port in use, and
// preempts no pod for it. Otherwise it is empty.
func NodeWithoutRoom(pod *corev1.Pod) string {
	if !IsDaemonPod(pod) || !lacksRoom(rejectedWith(pod)) {
		return ""
	}
	return nodeOfDaemon(pod)
}

// rejectedWith returns the scheduler's message for a pod that it could not place. It is empty while other pods are preempted for the pod.
func rejectedWith(pod *corev1.Pod) string {
	if pod.Spec.NodeName != "" || pod.Status.NominatedNodeName != "" || pod.DeletionTimestamp != nil {
		return ""
	}
	if !conditions.IsUnschedulable(pod) {
		return ""
	}
	return conditions.SchedulerMessage(pod)
}

// nodeOfDaemon returns the node for which a DaemonSet has created the pod; empty if its affinity names none.
func nodeOfDaemon(pod *corev1.Pod) string {
	for _, set := range requirementSetsOf(&pod.Spec) {
		for _, r := range set {
			if r.Key == fieldNodeName && r.Operator == capacity.OperatorIn && len(r.Values) == 1 {
				return r.Values[0]
			}
		}
	}
	return ""
}

// roomReasons are parts of the messages of the plugins NodeResourcesFit and NodePorts.
var roomReasons = []string{"Insufficient ", "Too many pods", "didn't have free ports"}

func lacksRoom(message string) bool {
	return slices.ContainsFunc(roomReasons, func(reason string) bool { return strings.Contains(message, reason) })
}

// takenBy returns what the pod of a DaemonSet takes of its node.
func takenBy(pod *corev1.Pod) Profile {
	return Profile{Resources: RequestsOf(&pod.Spec), AntiAffinity: daemonPorts(&pod.Spec)}
}

// classifyDaemon is Classify for the pod of a DaemonSet, which never requests capacity: the roll-up reports its node instead.
func classifyDaemon(pod *corev1.Pod, facts Facts) *Decision {
	if !IsDaemonPod(pod) {
		return nil
	}
	node := nodeOfDaemon(pod)
	at := slices.IndexFunc(facts.Rejections, func(r Rejection) bool { return lacksRoom(r.Reason) })
	if at < 0 || node == "" {
		// New nodes reject these pods until they are Ready, so an event would mostly be wrong.
		return silent(ReasonTiedToNode, "the pod of a DaemonSet can run only on its own node, which Drover replaces only for lack of free capacity")
	}
	problem := "node " + node + " has no room for this pod of a DaemonSet (" + facts.Rejections[at].Reason + ")"
	advice := "free some capacity on the node"
	if !preemption.IsRoomTaken(pod) {
		advice += ", or give the DaemonSet a priority that preempts other pods"
	}
	if facts.Node != nil {
		if n, err := facts.Node(node); err == nil && !IsManaged(n.Labels) {
			return no(ReasonTiedToNode, "%s, and Drover does not replace nodes that it has not launched: %s", problem, advice)
		}
	}
	// The name of the node has taken the place of the DaemonSet's own node affinity.
	anywhere := takenBy(pod)
	anywhere.Tolerations = pod.Spec.Tolerations
	for key, value := range pod.Spec.NodeSelector {
		anywhere = anywhere.WithRequirements(capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: []string{value}})
	}
	if d := noTemplate(anywhere, facts.Templates, false); d != nil {
		return no(d.Reason, "%s, and it is not replaced: %s", problem, d.Message)
	}
	terms := "an offering is large enough for this pod, and the node's pods may be evicted and fit on new nodes with the DaemonSet"
	if !IsSystemDaemon(pod) {
		terms += ". Pods of other namespaces are evicted only if an administrator has given this namespace the label " + TrustLabel + " to allow that"
	}
	return no(ReasonNoRoomForDaemon, "%s. Drover replaces the node within the disruption budgets only if %s. Otherwise, %s", problem, terms, advice)
}
