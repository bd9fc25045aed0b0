package drain

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/timeutil"
)

// detachTimeout limits how long an empty node waits for its volumes to detach. After six minutes, Kubernetes detaches them by force.
const detachTimeout = 6 * time.Minute

// waitsForDetach reports whether an empty node still has to release the volumes or devices of evicted pods. If the machine were terminated
// now, the successors of these pods would have to wait until the Node object is deleted.
func (s *step) waitsForDetach(dr *nodeDrain) bool {
	if dr.instruction.Forced || !capacity.IsReady(dr.node) {
		return false
	}
	holdsResources := s.hasUnusedAttachedVolumes(dr.node) || slices.ContainsFunc(s.view.PodsOn(dr.node.Name), awaitsKubeletCleanup)
	if !holdsResources {
		return false
	}
	dr.detachingSince = timeutil.Earliest(dr.detachingSince, s.now)
	return !s.reachedOrRequeue(dr.detachingSince.Add(detachTimeout))
}

// awaitsKubeletCleanup reports whether the containers of a deleted pod have stopped, but the kubelet has not removed the pod yet. The kubelet
// sets the grace period to zero when it removes a pod, so this check also works if a finalizer keeps the pod object.
func awaitsKubeletCleanup(pod *corev1.Pod) bool {
	return capacity.IsTerminal(pod) && ptr.Deref(pod.DeletionGracePeriodSeconds, 0) > 0
}

// hasUnusedAttachedVolumes reports whether a volume is attached to the node although no pod there uses it. Volumes that are in use do not
// count, because DaemonSet pods keep their volumes during a drain.
func (s *step) hasUnusedAttachedVolumes(node *corev1.Node) bool {
	unused := sets.New(s.view.Attached(node.Name)...)
	if unused.Len() == 0 {
		return false
	}
	for _, pod := range s.view.PodsOn(node.Name) {
		if capacity.IsTerminal(pod) {
			continue
		}
		for i := range pod.Spec.Volumes {
			if claim := capacity.ClaimOf(pod, &pod.Spec.Volumes[i]); claim != "" {
				unused.Delete(volumeNameOf(s.workloads.cluster, pod.Namespace, claim))
			}
		}
	}
	return unused.Len() > 0
}
