package watchgroup

import (
	"context"
	"slices"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	k8slabels "k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/types"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/sharding"
)

// CacheOptions returns the options of the coordinator's cache. Of Leases and Pods, it has only those of members, which have the group's
// label, and of a Pod only whether its containers run and are ready.
func CacheOptions() cache.Options {
	exists, err := k8slabels.NewRequirement(lbv1alpha1.LabelWatchGroup, selection.Exists, nil)
	utilruntime.Must(err)
	members := k8slabels.NewSelector().Add(*exists)
	return cache.Options{
		DefaultTransform: cache.TransformStripManagedFields(),
		ByObject: map[client.Object]cache.ByObject{
			&coordinationv1.Lease{}: {Label: members},
			&corev1.Pod{}:           {Label: members, Transform: stripPod},
			// The coordinator may read only this one.
			&admissionregistrationv1.MutatingWebhookConfiguration{}: {
				Field: fields.OneTermEqualSelector(metav1.ObjectNameField, WebhookConfigurationName),
			},
		},
	}
}

func stripPod(obj any) (any, error) {
	pod, ok := obj.(*corev1.Pod)
	if !ok {
		return obj, nil
	}
	kept := &corev1.Pod{TypeMeta: pod.TypeMeta, ObjectMeta: metav1.ObjectMeta{
		Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID, ResourceVersion: pod.ResourceVersion,
		DeletionTimestamp: pod.DeletionTimestamp,
		Labels:            map[string]string{lbv1alpha1.LabelWatchGroup: pod.Labels[lbv1alpha1.LabelWatchGroup]},
	}}
	if ready := conditions.OfPod(pod, corev1.PodReady); ready != nil {
		kept.Status.Conditions = []corev1.PodCondition{*ready}
	}
	for _, c := range pod.Status.ContainerStatuses {
		kept.Status.ContainerStatuses = append(kept.Status.ContainerStatuses, corev1.ContainerStatus{
			Name:                 c.Name,
			State:                corev1.ContainerState{Terminated: c.State.Terminated},
			LastTerminationState: corev1.ContainerState{Terminated: c.LastTerminationState.Terminated},
		})
	}
	return kept, nil
}

func request(namespace, group string) reconcile.Request {
	return reconcile.Request{NamespacedName: types.NamespacedName{Namespace: namespace, Name: group}}
}

// groupByName returns the group of a Lease or a slice, and groupByLabel that of a Pod.
func groupByName(_ context.Context, o client.Object) []reconcile.Request {
	if group := groupOf(o.GetName()); group != "" {
		return []reconcile.Request{request(o.GetNamespace(), group)}
	}
	return nil
}

func groupByLabel(_ context.Context, o client.Object) []reconcile.Request {
	return []reconcile.Request{request(o.GetNamespace(), o.GetLabels()[lbv1alpha1.LabelWatchGroup])}
}

// The following predicates also record what the tracker has to know of an event.

func (ts *trackers) sliceEvents() predicate.Predicate {
	return predicate.NewPredicateFuncs(func(o client.Object) bool {
		if t := ts.known(request(o.GetNamespace(), groupOf(o.GetName())).NamespacedName); t != nil {
			t.sawSlice(o.GetResourceVersion())
		}
		return true
	})
}

// leaseEvents ignores renewals.
func (ts *trackers) leaseEvents(now func() sharding.Instant) predicate.Predicate {
	record := func(o client.Object) *coordinationv1.Lease {
		lease, ok := o.(*coordinationv1.Lease)
		if !ok {
			return nil
		}
		key := request(lease.GetNamespace(), groupOf(lease.GetName())).NamespacedName
		if t := ts.known(key); t != nil {
			member, _ := memberOf(key.Name, lease.Name)
			t.saw(recordOf(member, lease, lbv1alpha1.DefaultLeaseDuration), now())
		}
		return lease
	}
	return predicate.Funcs{
		CreateFunc: func(e event.CreateEvent) bool { return record(e.Object) != nil },
		UpdateFunc: func(e event.UpdateEvent) bool {
			lease := record(e.ObjectNew)
			before, ok := e.ObjectOld.(*coordinationv1.Lease)
			return ok && lease != nil && (holder(lease) != holder(before) || slices.ContainsFunc([]string{
				lbv1alpha1.AnnotationPodName, lbv1alpha1.AnnotationPodUID, lbv1alpha1.AnnotationContainer, lbv1alpha1.AnnotationWeight,
			}, func(key string) bool { return lease.Annotations[key] != before.Annotations[key] }))
		},
	}
}

// podEvents ignores updates that change neither the status nor whether the Pod is being deleted. The cache has only the part of the status
// that counts.
func (ts *trackers) podEvents() predicate.Predicate {
	return predicate.Funcs{
		UpdateFunc: func(e event.UpdateEvent) bool {
			before, ok := e.ObjectOld.(*corev1.Pod)
			pod, ok2 := e.ObjectNew.(*corev1.Pod)
			return !ok || !ok2 || !equality.Semantic.DeepEqual(before.Status, pod.Status) ||
				(before.DeletionTimestamp == nil) != (pod.DeletionTimestamp == nil)
		},
		DeleteFunc: func(e event.DeleteEvent) bool {
			pod, ok := e.Object.(*corev1.Pod)
			if t := ts.known(request(e.Object.GetNamespace(), e.Object.GetLabels()[lbv1alpha1.LabelWatchGroup]).NamespacedName); ok && t != nil {
				t.sawEnd(pod)
			}
			return true
		},
	}
}
