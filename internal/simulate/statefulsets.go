package simulate

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
)

// statefulSet is the controller of a StatefulSet. There is at most one pod of each ordinal, including one that is stopping.
type statefulSet struct {
	w      *workload
	object *appsv1.StatefulSet
	pods   map[int]*pod
}

func newStatefulSet(w *workload) *statefulSet {
	s := &statefulSet{w: w, pods: map[int]*pod{}, object: &appsv1.StatefulSet{
		ObjectMeta: metav1.ObjectMeta{Namespace: w.namespace(), Name: w.Name},
		Spec:       appsv1.StatefulSetSpec{Replicas: &w.replicas, Selector: &metav1.LabelSelector{MatchLabels: w.Template.Labels}},
	}}
	s.object.Spec.PodManagementPolicy = w.PodManagementPolicy
	s.object.Spec.Template = w.Template
	w.store(s.object)
	return s
}

// sync creates missing pods from the lowest ordinal. Then it deletes surplus ones, and then outdated ones, from the highest ordinal.
func (s *statefulSet) sync() {
	s.w.c.rollup.UpsertStatefulSet(s.object) // its replicas change in place, without an event
	maps.DeleteFunc(s.pods, func(_ int, p *pod) bool { return isGone(p) })
	ordered := s.w.PodManagementPolicy != appsv1.ParallelPodManagement
	hash := revisionHash(s.w.Name, s.w.rollouts)
	allReady := true
	for i := range s.w.Replicas {
		if s.pods[i] == nil {
			s.create(i, hash)
		}
		allReady = allReady && s.pods[i] != nil && s.pods[i].phase == ready
		if ordered && !allReady {
			return
		}
	}
	for _, i := range slices.Backward(slices.Sorted(maps.Keys(s.pods))) {
		switch p := s.pods[i]; {
		case i >= s.w.Replicas:
			s.w.c.deletePod(p)
			if ordered {
				return
			}
		case p.Labels[appsv1.ControllerRevisionHashLabelKey] != hash:
			s.w.c.deletePod(p)
			return
		case p.phase != ready:
			return
		}
	}
}

// create creates the pod of an ordinal and its missing claims, unless a pod of an earlier StatefulSet still has its name.
func (s *statefulSet) create(ordinal int, hash string) {
	c := s.w.c
	name := fmt.Sprintf("%s-%d", s.w.Name, ordinal)
	if c.faults.hasIn(podsRefused, s.object.Namespace) || c.pod(types.NamespacedName{Namespace: s.object.Namespace, Name: name}) != nil {
		return
	}
	for _, template := range s.w.VolumeClaimTemplates {
		claim := template.DeepCopy()
		claim.Namespace = s.object.Namespace
		claim.Name = template.Name + "-" + name
		claim.Status.Phase = corev1.ClaimPending
		if _, exists := get[*corev1.PersistentVolumeClaim](c.objects, claim.Namespace, claim.Name); !exists {
			c.objects.set(claim)
		}
	}
	s.pods[ordinal] = c.newPod(s.w, newRevision(s.object, appsv1.SchemeGroupVersion.WithKind(kindStatefulSet), s.w.templateOf(name), labels.Set{
		appsv1.ControllerRevisionHashLabelKey: hash, appsv1.StatefulSetPodNameLabel: name, appsv1.PodIndexLabel: strconv.Itoa(ordinal),
	}), name)
}

// templateOf returns the template with the volumes of the claim templates for one pod.
func (w *Workload) templateOf(pod string) *corev1.PodTemplateSpec {
	t := w.Template.DeepCopy()
	for _, claim := range w.VolumeClaimTemplates {
		t.Spec.Volumes = append(slices.DeleteFunc(t.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == claim.Name }),
			corev1.Volume{Name: claim.Name, VolumeSource: corev1.VolumeSource{
				PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name + "-" + pod}}})
	}
	return t
}
