package ledger

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/kubernetes/pkg/apis/scheduling"
	"k8s.io/kubernetes/pkg/scheduler"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/nodeports"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/noderesources"
	schedulerutil "k8s.io/kubernetes/pkg/scheduler/util"

	"github.com/drover-sh/drover/internal/capacity/conditions"
)

// A Refusal says why a pod does not fit on a node.
type Refusal struct {
	Node string
	// Reasons are in the scheduler's words, such as "Insufficient cpu".
	Reasons []string
	// Held is true if the pod lacks only room that is kept for a preemptor.
	Held bool
}

// String returns the message for the pod's event. It names no other pod, which may belong to another tenant.
func (r *Refusal) String() string {
	reasons := strings.Join(r.Reasons, ", ")
	if r.Held {
		return fmt.Sprintf("the free capacity on node %s is kept for a pod that has preempted others: %s", r.Node, reasons)
	}
	return fmt.Sprintf("other pods have taken the free capacity on node %s: %s", r.Node, reasons)
}

// kubeletRejections returns why a kubelet would fail the pod beside these pods. It leaves out the reasons that do not depend on other pods,
// such as a node selector.
func kubeletRejections(b Binding, others *framework.NodeInfo) []string {
	if len(b.Node.Status.Allocatable) == 0 { // the kubelet has not reported its size yet
		return nil
	}
	others.SetNode(b.Node)
	defer others.RemoveNode() // the ledger must not keep old versions of nodes in memory
	var reasons []string
	for _, result := range scheduler.AdmissionCheck(b.Pod, others, true) {
		switch lack := result.InsufficientResource; {
		case result.Name == nodeports.Name:
			reasons = append(reasons, "a host port is in use")
		case lack != nil && isFatal(b.Pod, lack):
			reasons = append(reasons, lack.Reason)
		}
	}
	slices.Sort(reasons)
	return reasons
}

// isFatal reports whether a kubelet fails the pod for the lack of a resource.
func isFatal(pod *corev1.Pod, lack *noderesources.InsufficientResource) bool {
	if corev1helpers.PodPriority(pod) >= scheduling.SystemCriticalPriority {
		return false // the kubelet evicts other pods
	}
	// An extended resource that the node lacks belongs to the whole cluster, or a DRA driver provides it.
	return lack.Capacity > 0 || !schedulerutil.IsDRAExtendedResourceName(lack.ResourceName)
}

// asAllocated returns a running pod as the kubelet counts it. While a resize waits for room, the scheduler already counts the new size.
func asAllocated(pod *corev1.Pod) *corev1.Pod {
	if conditions.OfPod(pod, corev1.PodResizePending) == nil {
		return pod
	}
	pod = pod.DeepCopy()
	allocated := map[string]corev1.ResourceList{}
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		allocated[status.Name] = status.AllocatedResources
	}
	for _, containers := range [][]corev1.Container{pod.Spec.InitContainers, pod.Spec.Containers} {
		for i := range containers {
			if requests, reported := allocated[containers[i].Name]; reported {
				containers[i].Resources.Requests = requests
			}
		}
	}
	if pod.Spec.Resources != nil && pod.Status.Resources != nil {
		pod.Spec.Resources = pod.Status.Resources
	}
	return pod
}
