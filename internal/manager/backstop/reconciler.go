package backstop

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/preemption"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/pending"
	"github.com/drover-sh/drover/internal/demand/read"
)

// +kubebuilder:rbac:groups="",resources=pods;nodes;persistentvolumeclaims;persistentvolumes,verbs=list;watch
// +kubebuilder:rbac:groups=apps,resources=daemonsets,verbs=list;watch
// +kubebuilder:rbac:groups=storage.k8s.io,resources=storageclasses,verbs=list;watch
// +kubebuilder:rbac:groups=resource.k8s.io,resources=resourceclaims;resourceslices;deviceclasses,verbs=list;watch
// +kubebuilder:rbac:groups=fleet.lucy.sh,namespace=fleet-system,resources=availablecapacities;upcomingnodes,verbs=list;watch

// Reconciler passes unschedulable pods to the writer. It has no state.
type Reconciler struct {
	Reader client.Reader
	Writer *demand.Writer
	// Serves returns whether the back-stop is responsible for a pod.
	Serves func(*corev1.Pod) bool
	// Delay is how long a pod has to be unschedulable, or its node missing. Until then, the plugin can write a request.
	Delay time.Duration
	// NoPlugin are the schedulers without the plugin. There is no Delay for their pods, nor for any while there are no nodes.
	NoPlugin []string
	Clock    clock.PassiveClock

	// alsoServes is Options.AlsoServes. It may be nil.
	alsoServes func(context.Context, *corev1.Pod) (bool, error)
}

var _ reconcile.Reconciler = &Reconciler{}

// Reconcile passes a pod to the writer if it has been unschedulable, or its node missing, for Delay. It requeues the pod, as
// AvailableCapacity changes.
func (r *Reconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	pod := &corev1.Pod{}
	if err := r.Reader.Get(ctx, req.NamespacedName, pod); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	since, waits := waitsSince(pod)
	if !waits || !r.mayServe(pod) {
		return ctrl.Result{}, nil
	}
	if !r.Serves(pod) {
		served, err := r.askAlsoServes(ctx, pod)
		if err != nil {
			return ctrl.Result{}, err
		}
		if !served {
			return ctrl.Result{RequeueAfter: r.soon(since)}, nil // no event of the pod shows that the answer has changed
		}
	}
	if left := r.Delay - r.Clock.Since(since); left > 0 && !r.withoutPlugin(pod) {
		return ctrl.Result{RequeueAfter: max(left, minDelay)}, nil
	}
	if pod.Spec.NodeName != "" {
		return ctrl.Result{}, r.warnWithoutNode(ctx, pod)
	}
	if left := r.waitForVictims(pod); left > 0 {
		return ctrl.Result{RequeueAfter: left}, nil
	}
	r.Writer.Enqueue(pod, podneeds.RejectionsOfMessage(conditions.SchedulerMessage(pod)))
	if a := pod.Spec.Affinity; a != nil && a.PodAffinity != nil && len(a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution) > 0 {
		// The pods that it selects are often created a moment later.
		return ctrl.Result{RequeueAfter: r.soon(since)}, nil
	}
	return ctrl.Result{RequeueAfter: r.again()}, nil
}

// waitForVictims returns how much longer the pod waits for preempted pods to stop. It needs no new node until then.
func (r *Reconciler) waitForVictims(pod *corev1.Pod) time.Duration {
	if pod.Status.NominatedNodeName == "" {
		return 0
	}
	victims, _ := read.Pods(r.Reader, client.MatchingFields{victimIndex: pod.Status.NominatedNodeName}) // after an error, the pod does not wait
	return preemption.WaitEnd(pod, victims).Sub(r.Clock.Now())
}

// mayServe reports whether the back-stop serves a pod, or has to ask alsoServes.
func (r *Reconciler) mayServe(pod *corev1.Pod) bool {
	return r.Serves(pod) || (r.alsoServes != nil && pod.Spec.NodeName == "")
}

// askAlsoServes limits the time of the call, which may wait for a cache.
func (r *Reconciler) askAlsoServes(ctx context.Context, pod *corev1.Pod) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, read.Timeout)
	defer cancel()
	return r.alsoServes(ctx, pod)
}

// noNodes is the scheduler's message in a cluster without nodes. It calls no plugins then.
const noNodes = "no nodes available to schedule pods"

// withoutPlugin reports whether no plugin writes a request for the pod. A nominated pod does not need one yet: it waits for preempted pods, or
// for a node that was launched for it.
func (r *Reconciler) withoutPlugin(pod *corev1.Pod) bool {
	return pod.Spec.NodeName == "" && pod.Status.NominatedNodeName == "" &&
		(slices.Contains(r.NoPlugin, pod.Spec.SchedulerName) || conditions.SchedulerMessage(pod) == noNodes)
}

// warnWithoutNode passes the pod to the writer if its node does not exist. The writer then writes an event.
func (r *Reconciler) warnWithoutNode(ctx context.Context, pod *corev1.Pod) error {
	err := r.Reader.Get(ctx, client.ObjectKey{Name: pod.Spec.NodeName}, &corev1.Node{})
	if apierrors.IsNotFound(err) {
		r.Writer.Enqueue(pod, nil)
		return nil
	}
	return err
}

// recheck is the requeue delay of unschedulable pods. There are no events for them, as failed attempts do not change the pod.
const recheck = time.Minute

// firstRecheck is the first such delay for a pod that depends on other objects.
const firstRecheck = 2 * time.Second

// soon returns a requeue delay that doubles from firstRecheck up to recheck, for a pod that has waited since the given time.
func (r *Reconciler) soon(since time.Time) time.Duration {
	return min(max(r.Clock.Since(since), firstRecheck), r.again())
}

func (r *Reconciler) again() time.Duration { return max(recheck, r.Delay) }

// waitsSince returns since when the pod has been unschedulable, or its node missing; false if it is neither.
func waitsSince(pod *corev1.Pod) (time.Time, bool) {
	if c := pending.Unschedulable(pod); c != nil {
		return c.LastTransitionTime.Time, true
	}
	return pod.CreationTimestamp.Time, pod.Spec.NodeName != "" && pod.DeletionTimestamp == nil && !podneeds.IsTerminal(pod) && unstarted(pod)
}

// unstarted reports whether a pod with a node was created with spec.nodeName and no kubelet has started it. A binding and the kubelet both
// set the condition PodScheduled.
func unstarted(pod *corev1.Pod) bool {
	return pod.Status.Phase != corev1.PodRunning && !conditions.PodHas(pod, corev1.PodScheduled)
}

// predicate selects the pods to reconcile. It also removes bound and deleted pods from the writer. Reconcile cannot do that, as it gets
// only the name of a deleted pod, not the UID.
func (r *Reconciler) predicate() predicate.Predicate {
	selected := func(obj client.Object) bool {
		pod, ok := obj.(*corev1.Pod)
		if !ok {
			return false
		}
		_, waits := waitsSince(pod)
		if pod.Spec.NodeName != "" && !waits {
			r.Writer.Bound(pod)
		}
		return waits && r.mayServe(pod)
	}
	return predicate.Funcs{
		CreateFunc: func(e event.CreateEvent) bool { return selected(e.Object) },
		UpdateFunc: func(e event.UpdateEvent) bool { return selected(e.ObjectNew) && !isRetryOfPreemptor(e) },
		DeleteFunc: func(e event.DeleteEvent) bool {
			r.Writer.Forget(e.Object.GetUID())
			return false
		},
		GenericFunc: func(e event.GenericEvent) bool { return selected(e.Object) },
	}
}

// isRetryOfPreemptor reports whether an unschedulable pod was updated, and keeps its nomination. The scheduler tries such a pod whenever
// one of its victims has stopped. A reconcile at that moment could find the last victim gone and the pod not yet bound, and would request a
// node. The pod is already requeued for the end of its wait.
func isRetryOfPreemptor(e event.UpdateEvent) bool {
	oldPod, oldOK := e.ObjectOld.(*corev1.Pod)
	newPod, newOK := e.ObjectNew.(*corev1.Pod)
	if !oldOK || !newOK || oldPod.UID != newPod.UID {
		return false
	}
	before := preemption.AsPreemptor(oldPod)
	after := preemption.AsPreemptor(newPod)
	return before != nil && after != nil && before.Node == after.Node
}
