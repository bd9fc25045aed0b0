package drain

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// detachTimeout limits how long an empty node waits for its volumes to detach. After six minutes, Kubernetes detaches them by force.
const detachTimeout = 6 * time.Minute

// mustWaitForDetach reports whether an empty node still holds volumes or devices of its evicted pods, so that the drain must wait. It starts
// the timer for detachTimeout when the wait begins.
//
// If the machine were terminated earlier, the successors of these pods could not start until the Node object is deleted.
func (s *step) mustWaitForDetach(dr *nodeDrain) (mustWait bool) {
	if dr.instruction.Forced || !podneeds.IsReady(dr.node) {
		return false
	}
	holdsResources := s.hasUnusedAttachedVolumes(dr.node) || slices.ContainsFunc(s.view.PodsOn(dr.node.Name), awaitsKubeletCleanup)
	if !holdsResources {
		return false
	}
	dr.detachingSince = timeutil.Earliest(dr.detachingSince, s.now)
	return !s.reachedOrRequeue(dr.detachingSince.Add(detachTimeout))
}

// awaitsKubeletCleanup reports whether a deleted pod has stopped, but the kubelet has not finished cleaning up after it.
//
// When the kubelet has finished, it sets the pod's grace period to zero. That is a better signal than the pod's absence, because a finalizer
// may keep the object.
func awaitsKubeletCleanup(pod *corev1.Pod) bool {
	return podneeds.IsTerminal(pod) && ptr.Deref(pod.DeletionGracePeriodSeconds, 0) > 0
}

// hasUnusedAttachedVolumes reports whether a volume is attached to the node although no pod there uses it. Volumes that are in use do not
// count, because DaemonSet pods keep their volumes during a drain.
func (s *step) hasUnusedAttachedVolumes(node *corev1.Node) bool {
	unused := sets.New(s.view.Attached(node.Name)...)
	if unused.Len() == 0 {
		return false
	}
	for _, pod := range s.view.PodsOn(node.Name) {
		if podneeds.IsTerminal(pod) {
			continue
		}
		for i := range pod.Spec.Volumes {
			if claim := podneeds.ClaimOf(pod, &pod.Spec.Volumes[i]); claim != "" {
				unused.Delete(volumeNameOf(s.workloads.cluster, pod.Namespace, claim))
			}
		}
	}
	return unused.Len() > 0
}
