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

// MarkReleased takes a pod out of its ReplicaSet, which then creates a successor. The ReplicaSet ignores pods with another controller, so
// no label has to change, and Services still select the pod. The ReplicaSet stays an owner, for MarkRestored.
//
// The new controller is the Deployment or Rollout, which keeps the numbers of a PodDisruptionBudget right, and takes the pod with it when it is
// deleted. Without one it is the node. setOwner is the controller of the ReplicaSet; nil if it has none.
func MarkReleased(pod *corev1.Pod, setOwner *metav1.OwnerReference, node *corev1.Node) {
	holder := metav1.OwnerReference{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID, Controller: ptr.To(true)}
	if setOwner != nil && (setOwner.Kind == "Deployment" || setOwner.Kind == "Rollout") {
		holder.APIVersion = setOwner.APIVersion
		holder.Kind = setOwner.Kind
		holder.Name = setOwner.Name
		holder.UID = setOwner.UID
	}
	set := metav1.GetControllerOfNoCopy(pod)
	set.Controller = ptr.To(false)
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, fleetv1alpha1.AnnotationReleased, set.Name)
	pod.OwnerReferences = append(pod.OwnerReferences, holder)
}

// MarkRestored undoes MarkReleased. If the ReplicaSet then has a pod too many, it deletes one that is not Ready first.
func MarkRestored(pod *corev1.Pod) {
	pod.OwnerReferences = slices.DeleteFunc(pod.OwnerReferences, holds)
	if set := releasedFrom(pod); set != nil && metav1.GetControllerOfNoCopy(pod) == nil {
		set.Controller = ptr.To(true)
	}
	delete(pod.Annotations, fleetv1alpha1.AnnotationReleased)
}

// releasedFrom returns the reference to the ReplicaSet of a released pod. It is nil after the ReplicaSet was deleted: the garbage
// collector then removes only the reference, as long as the pod's other owner exists.
func releasedFrom(pod *corev1.Pod) *metav1.OwnerReference {
	for i, o := range pod.OwnerReferences {
		if o.Kind == "ReplicaSet" && o.Name == pod.Annotations[fleetv1alpha1.AnnotationReleased] {
			return &pod.OwnerReferences[i]
		}
	}
	return nil
}

// Released reports whether the pod has the marks of MarkReleased.
func Released(pod *corev1.Pod) bool { return pod.Annotations[fleetv1alpha1.AnnotationReleased] != "" }

// holds reports whether an owner is a controller that MarkReleased sets.
func holds(o metav1.OwnerReference) bool {
	return ptr.Deref(o.Controller, false) && (o.Kind == "Deployment" || o.Kind == "Rollout" || o.Kind == "Node")
}

// restorer gives released pods back to their ReplicaSets. It goes by the pods and not by the drains, so that it also finds a pod whose
// node has lost its taint, also if another program has removed it.
type restorer struct {
	// busy has the pods whose Restore has no result yet. retryAt has those whose last one has ended.
	busy    map[types.UID]bool
	retryAt map[types.UID]time.Time
}

func newRestorer() restorer {
	return restorer{busy: map[types.UID]bool{}, retryAt: map[types.UID]time.Time{}}
}

// run restores the released pods that no drain is going to evict.
func (r *restorer) run(s *step) {
	before := r.retryAt
	r.retryAt = map[types.UID]time.Time{}
	for _, pod := range sortedPods(s.view.Released()) {
		dr := s.drains[pod.Spec.NodeName]
		awaitsSuccessor := dr != nil && dr.listed && !dr.unsucceeded(pod, s.now) && !s.workloads.scaledToZero(pod)
		if terminating(pod) || r.busy[pod.UID] || awaitsSuccessor {
			continue
		}
		// If a pod is restored while it is evicted, its ReplicaSet may delete the successor, too.
		if s.leaving.running[pod.UID] || !s.reached(s.leaving.until[pod.UID]) {
			continue
		}
		if at := before[pod.UID]; !s.reached(at) {
			r.retryAt[pod.UID] = at
			continue
		}
		r.busy[pod.UID] = true
		verb := Restore
		if releasedFrom(pod) == nil && slices.ContainsFunc(pod.OwnerReferences, holds) { // a copy of the annotation gets no pod evicted
			verb = Discard
		}
		s.out.Actions = append(s.out.Actions, &Action{Verb: verb, Pods: []*corev1.Pod{pod}, Instruction: &Instruction{},
			Node: &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: pod.Spec.NodeName}}})
	}
}

// finish takes the result of an action. The pause also follows a success, as the view may not show it yet.
func (r *restorer) finish(a *Action, retryAt time.Time) {
	delete(r.busy, a.Pods[0].UID)
	r.retryAt[a.Pods[0].UID] = retryAt
}
