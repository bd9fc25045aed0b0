package drain

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// MarkReleased detaches a pod from its ReplicaSet, so that the ReplicaSet creates a successor while the pod keeps running. replicaSetOwner
// is the controller of the ReplicaSet, or nil if it has none.
//
// MarkReleased gives the pod a different controller, because a ReplicaSet ignores pods that are controlled by another object. The labels do
// not change, so Services still select the pod. The ReplicaSet remains an ordinary owner, so that MarkRestored can find it.
//
// The new controller is the ReplicaSet's Deployment or Rollout. That keeps the counts of a PodDisruptionBudget correct, and the pod is
// deleted together with that object. If the ReplicaSet has no such owner, the new controller is the node.
func MarkReleased(pod *corev1.Pod, replicaSetOwner *metav1.OwnerReference, node *corev1.Node) {
	controller := metav1.OwnerReference{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID, Controller: ptr.To(true)}
	if replicaSetOwner != nil && isDeploymentOrRollout(replicaSetOwner.Kind) {
		controller.APIVersion = replicaSetOwner.APIVersion
		controller.Kind = replicaSetOwner.Kind
		controller.Name = replicaSetOwner.Name
		controller.UID = replicaSetOwner.UID
	}
	replicaSet := metav1.GetControllerOfNoCopy(pod)
	replicaSet.Controller = ptr.To(false)
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, fleetv1alpha1.AnnotationReleased, replicaSet.Name)
	pod.OwnerReferences = append(pod.OwnerReferences, controller)
}

// MarkRestored gives a pod back to its ReplicaSet, which undoes MarkReleased. If the ReplicaSet then has too many pods, the ReplicaSet
// controller prefers to delete a pod that is not Ready.
func MarkRestored(pod *corev1.Pod) {
	pod.OwnerReferences = slices.DeleteFunc(pod.OwnerReferences, isTemporaryController)
	if replicaSet := originalReplicaSet(pod); replicaSet != nil && metav1.GetControllerOfNoCopy(pod) == nil {
		replicaSet.Controller = ptr.To(true)
	}
	delete(pod.Annotations, fleetv1alpha1.AnnotationReleased)
}

// Released reports whether MarkReleased has detached the pod from its ReplicaSet.
func Released(pod *corev1.Pod) bool { return pod.Annotations[fleetv1alpha1.AnnotationReleased] != "" }

// originalReplicaSet returns a detached pod's owner reference to its former ReplicaSet. It returns nil if the pod is not detached.
//
// It also returns nil if the ReplicaSet has been deleted. The garbage collector then removes the reference, but keeps the pod because it has
// another owner.
func originalReplicaSet(pod *corev1.Pod) *metav1.OwnerReference {
	for i, owner := range pod.OwnerReferences {
		if owner.Kind == "ReplicaSet" && owner.Name == pod.Annotations[fleetv1alpha1.AnnotationReleased] {
			return &pod.OwnerReferences[i]
		}
	}
	return nil
}

// isTemporaryController reports whether the owner looks like the controller that MarkReleased puts in place of the ReplicaSet.
func isTemporaryController(owner metav1.OwnerReference) bool {
	hasTemporaryKind := isDeploymentOrRollout(owner.Kind) || owner.Kind == "Node"
	return hasTemporaryKind && ptr.Deref(owner.Controller, false)
}

func isDeploymentOrRollout(kind string) bool { return kind == "Deployment" || kind == "Rollout" }

// restorer gives detached pods back to their ReplicaSets when no drain is going to evict them.
//
// It looks at all detached pods of the cluster, not only at the pods on draining nodes. So a pod is restored even if another program has
// removed the reclaim taint from its node.
type restorer struct {
	// inFlight is the set of pods whose Restore or Discard action has no result yet.
	inFlight map[types.UID]bool
	// retryAt maps a pod to the earliest time for its next action. A pod gets an entry when an action ends.
	retryAt map[types.UID]time.Time
}

func newRestorer() restorer {
	return restorer{inFlight: map[types.UID]bool{}, retryAt: map[types.UID]time.Time{}}
}

// run starts an action for each detached pod that has to go back to its ReplicaSet. It also drops the outdated entries of retryAt.
func (r *restorer) run(s *step) {
	previousRetryAt := r.retryAt
	r.retryAt = map[types.UID]time.Time{}
	for _, pod := range sortedPods(s.view.Released()) {
		if r.inFlight[pod.UID] || !s.needsRestore(pod) {
			continue
		}
		if retryAt := previousRetryAt[pod.UID]; !s.reachedOrRequeue(retryAt) {
			r.retryAt[pod.UID] = retryAt
			continue
		}
		r.startAction(s, pod)
	}
}

// needsRestore reports whether a detached pod should be given back to its ReplicaSet now. If the pod's eviction was attempted recently, it
// returns false and schedules a step to check again.
func (s *step) needsRestore(pod *corev1.Pod) bool {
	if isTerminating(pod) || s.drainAwaitsSuccessorOf(pod) {
		return false
	}
	// Wait for a recent eviction to take effect. If a pod is restored while it is being evicted, its ReplicaSet may also delete the successor.
	if s.evictions.inFlight[pod.UID] {
		return false
	}
	return s.reachedOrRequeue(s.evictions.expiresAt[pod.UID])
}

// drainAwaitsSuccessorOf reports whether the pod's node is being drained, and the drain still expects a successor for the pod.
func (s *step) drainAwaitsSuccessorOf(pod *corev1.Pod) bool {
	dr := s.drains[pod.Spec.NodeName]
	if dr == nil || !dr.listedInFeed {
		return false
	}
	return !dr.successorCreationTimedOut(pod, s.now) && !s.workloads.isScaledToZero(pod)
}

// startAction starts a Restore action, which gives a detached pod back to its ReplicaSet. If the ReplicaSet has been deleted, it starts a
// Discard action to evict the pod instead.
func (r *restorer) startAction(s *step, pod *corev1.Pod) {
	r.inFlight[pod.UID] = true
	verb := Restore
	// Someone may have copied the annotation to an ordinary pod. Such a pod must not be evicted, so check its controller too.
	if originalReplicaSet(pod) == nil && slices.ContainsFunc(pod.OwnerReferences, isTemporaryController) {
		verb = Discard
	}
	s.out.Actions = append(s.out.Actions, &Action{
		Verb:        verb,
		Node:        &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: pod.Spec.NodeName}},
		Pods:        []*corev1.Pod{pod},
		Instruction: &Instruction{},
	})
}

// handleResult records the result of a Restore or Discard action. The restorer waits until retryAt even after a success, because the view
// may not show the change yet.
func (r *restorer) handleResult(action *Action, retryAt time.Time) {
	uid := action.Pods[0].UID
	delete(r.inFlight, uid)
	r.retryAt[uid] = retryAt
}
