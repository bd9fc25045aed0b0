package uninstall

import (
	"bytes"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/providers/karpenter/nodepoollease"
	"github.com/drover-sh/drover/internal/removal/drain"
	"github.com/drover-sh/drover/internal/removal/keepreason"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// mayRun reports whether the program of a pod may be running. A pod on a lost node is terminating for ever, so it counts only until its
// grace period ends.
func mayRun(pod *corev1.Pod, now time.Time) bool {
	return !podneeds.IsTerminal(pod) && (pod.DeletionTimestamp == nil || now.Before(pod.DeletionTimestamp.Time))
}

// unmarkedNode returns a copy of the node without the manager's marks. LabelMachine stays: a later manager has no other way to find the Node
// of a running machine.
func unmarkedNode(node *corev1.Node) *corev1.Node {
	node = retire.NodeWrite{Node: node}.Result()
	drain.MarkUnsteered(node)
	nodepoollease.AllowDisruption(node)
	delete(node.Annotations, keepreason.Annotation)
	if node.DeletionTimestamp == nil { // otherwise new pods would end with the machine
		drain.MarkUncordoned(node)
	}
	return node
}

// occupies reports whether a pod shows that the drain of its node has not ended. The Job's own pod may have come after the drain.
func occupies(pod *corev1.Pod) bool { return drain.Evictable(pod) && pod.Labels[labelName] != jobName }

// awaitsTermination reports whether the autoscaler may be terminating the node's machine, although the Node does not show it yet.
func awaitsTermination(node *corev1.Node, occupied bool) bool {
	return drain.ReclaimOf(node) != "" && !occupied && node.DeletionTimestamp == nil
}

// podMarked reports whether the pod has marks to remove. A terminating pod takes them with it.
func podMarked(pod *corev1.Pod) bool {
	return pod.DeletionTimestamp == nil && (drain.Released(pod) || retire.PodMarked(pod) || nominatedByManager(pod))
}

// unmarkedPod returns a copy of the pod that is back in its ReplicaSet, and has no deletion cost of Drover's.
func unmarkedPod(pod *corev1.Pod) *corev1.Pod {
	pod = retire.PodWrite{Pod: pod.DeepCopy(), Change: retire.Remove}.Result()
	if drain.Released(pod) {
		drain.MarkRestored(pod)
	}
	return pod
}

// orphaned reports whether the pod is released and its ReplicaSet is deleted. Without the release it would have been deleted, too. Without
// its marks it would run for ever.
func orphaned(pod *corev1.Pod) bool {
	return metav1.GetControllerOfNoCopy(pod) != nil && metav1.GetControllerOfNoCopy(unmarkedPod(pod)) == nil
}

// nominatedByManager tells the manager's nomination of a pending pod from that of a scheduler, which has preempted other pods for it.
func nominatedByManager(pod *corev1.Pod) bool {
	if pod.Spec.NodeName != "" || pod.Status.NominatedNodeName == "" {
		return false
	}
	return slices.ContainsFunc(pod.ManagedFields, func(e metav1.ManagedFieldsEntry) bool {
		return e.Manager == managerName && e.FieldsV1 != nil && bytes.Contains(e.FieldsV1.GetRawBytes(), []byte(`"f:nominatedNodeName"`))
	})
}
