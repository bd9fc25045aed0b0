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
// no label has to change, and Services still select the pod. The ReplicaSet stays an owner, so the pod is deleted with it.
//
// The new controller is the Deployment, which keeps the numbers of a PodDisruptionBudget right. Without one it is the node. setOwner is the
// controller of the ReplicaSet; nil if it has none.
func MarkReleased(pod *corev1.Pod, setOwner *metav1.OwnerReference, node *corev1.Node) {
	holder := metav1.OwnerReference{APIVersion: "v1", Kind: "Node", Name: node.Name, UID: node.UID, Controller: ptr.To(true)}
	if setOwner != nil && setOwner.Kind == "Deployment" {
		holder.APIVersion, holder.Kind, holder.Name, holder.UID = setOwner.APIVersion, setOwner.Kind, setOwner.Name, setOwner.UID
	}
	set := metav1.GetControllerOfNoCopy(pod)
	set.Controller = ptr.To(false)
	metav1.SetMetaDataAnnotation(&pod.ObjectMeta, fleetv1alpha1.AnnotationReleased, set.Name)
	pod.OwnerReferences = append(pod.OwnerReferences, holder)
}

// MarkRestored undoes MarkReleased. If the ReplicaSet then has a pod too many, it deletes one that is not Ready first.
func MarkRestored(pod *corev1.Pod) {
	name := pod.Annotations[fleetv1alpha1.AnnotationReleased]
	delete(pod.Annotations, fleetv1alpha1.AnnotationReleased)
	pod.OwnerReferences = slices.DeleteFunc(pod.OwnerReferences, func(o metav1.OwnerReference) bool {
		return ptr.Deref(o.Controller, false) && (o.Kind == "Deployment" || o.Kind == "Node")
	})
	for i, o := range pod.OwnerReferences {
		if o.Kind == "ReplicaSet" && o.Name == name && metav1.GetControllerOfNoCopy(pod) == nil {
			pod.OwnerReferences[i].Controller = ptr.To(true)
		}
	}
}

// Released reports whether the pod has the marks of MarkReleased.
func Released(pod *corev1.Pod) bool { return pod.Annotations[fleetv1alpha1.AnnotationReleased] != "" }

// restorer gives released pods back to their ReplicaSets. It goes by the pods and not by the drains, so that it also finds a pod whose
// node has lost its taint, whoever removed it.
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
		if dr := s.drains[pod.Spec.NodeName]; terminating(pod) || r.busy[pod.UID] || dr != nil && dr.listed && !dr.unsucceeded(pod, s.now) {
			continue
		}
		if at := before[pod.UID]; !s.reached(at) {
			r.retryAt[pod.UID] = at
			continue
		}
		r.busy[pod.UID] = true
		s.out.Actions = append(s.out.Actions, &Action{Verb: Restore, Pods: []*corev1.Pod{pod}, Instruction: &Instruction{},
			Node: &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: pod.Spec.NodeName}}})
	}
}

// finish takes the result of a Restore. The pause also follows a success, as the view may not show it yet.
func (r *restorer) finish(a *Action, retryAt time.Time) {
	delete(r.busy, a.Pods[0].UID)
	r.retryAt[a.Pods[0].UID] = retryAt
}
