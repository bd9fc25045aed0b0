package kubectl

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// explainBound explains a pod that has the name of a node.
func (s *clusterSnapshot) explainBound(w *Why, pod *corev1.Pod) {
	if s.lacksNode(pod) {
		w.add("pod", "%s cannot run: %s.", pod.Name, missingNode(pod))
		return
	}
	w.add("pod", "%s has node %s.", pod.Name, pod.Spec.NodeName)
	if problem := s.startProblem(pod); problem != "" {
		w.stuck = pod
		w.add("pod", "It does not start: %s. See kubectl describe pod -n %s %s", problem, pod.Namespace, pod.Name)
	}
	node := find[*corev1.Node](s.objects, "", pod.Spec.NodeName)
	if node == nil {
		return
	}
	if machine := node.Labels[fleetv1alpha1.LabelMachine]; machine != "" {
		verb := "launched"
		if inNodePool(node) {
			verb = "manages"
		}
		w.add("machine", "Drover %s the node as machine %s (%s).", verb, machine, instanceTypeOf(node.Labels))
	}
}

// lacksNode reports whether the node of a bound pod is known not to exist.
func (o *objects) lacksNode(pod *corev1.Pod) bool {
	return seesAll[*corev1.Node](o) && find[*corev1.Node](o, "", pod.Spec.NodeName) == nil
}

func missingNode(pod *corev1.Pod) string {
	return fmt.Sprintf("spec.nodeName is %q, and no such node exists", pod.Spec.NodeName)
}

// startProblem returns why a bound pod stays in the phase Pending. It is empty for a pod that starts as usual.
func (s *clusterSnapshot) startProblem(pod *corev1.Pod) string {
	if pod.Spec.NodeName == "" || pod.Status.Phase != corev1.PodPending || pod.DeletionTimestamp != nil {
		return ""
	}
	if s.lacksNode(pod) {
		return missingNode(pod)
	}
	if node := find[*corev1.Node](s.objects, "", pod.Spec.NodeName); node != nil && !podneeds.IsReady(node) {
		return "its node is not Ready"
	}
	for _, container := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		waiting := container.State.Waiting
		if waiting != nil && !slices.Contains([]string{"", "ContainerCreating", "PodInitializing"}, waiting.Reason) {
			return fmt.Sprintf("container %s waits with %s", container.Name, waiting.Reason)
		}
	}
	const usualStart = 2 * time.Minute
	if started := pod.Status.StartTime; started != nil && s.now.Sub(started.Time) > usualStart {
		return "its containers have not started after two minutes on the node"
	}
	return ""
}

// addStartFailure adds the last failure of a stuck pod, such as FailedMount or FailedResourceClaimCreation.
func (w *Why) addStartFailure(ctx context.Context, reader client.Reader) {
	if w.stuck == nil {
		return
	}
	event := readLastEvent(ctx, reader, w.stuck, "Failed")
	if event != nil && event.Reason != "FailedScheduling" {
		w.add("pod", "Its last failure was %s: %s", event.Reason, event.Message)
	}
}
