package admission

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/fit"
	"github.com/drover-sh/drover/kueue/internal/ledger"
	"github.com/drover-sh/drover/kueue/internal/podsets"
	"github.com/drover-sh/drover/kueue/internal/room"
)

// This file finds room that other pods have to leave first: those that are terminating, and those that the scheduler would preempt.

// overdue is how long after its grace period a pod is still expected to end.
const overdue = time.Minute

// priorityOf returns the priority that pods of a spec will have, and whether they may preempt.
func (c *cluster) priorityOf(spec *corev1.PodSpec) (priority int32, preempts bool) {
	class := cmp.Or(c.priorities[spec.PriorityClassName], &schedulingv1.PriorityClass{})
	policy := cmp.Or(spec.PreemptionPolicy, class.PreemptionPolicy)
	return ptr.Deref(spec.Priority, class.Value), policy == nil || *policy != corev1.PreemptNever
}

// prioritiesOf returns the classes by name. The global default also has the empty name.
func prioritiesOf(classes []schedulingv1.PriorityClass) map[string]*schedulingv1.PriorityClass {
	out := map[string]*schedulingv1.PriorityClass{}
	for i := range classes {
		out[classes[i].Name] = &classes[i]
		if classes[i].GlobalDefault {
			out[""] = &classes[i]
		}
	}
	return out
}

// readPriority sets what the pods of the workload can preempt.
func (c *cluster) readPriority(w *Workload, sets []podsets.Set) {
	w.podPriority = math.MaxInt32
	w.preempts = true
	for i := range sets {
		if !w.PodSets[i].Concerned {
			continue
		}
		priority, preempts := c.priorityOf(&sets[i].Template.Spec)
		w.podPriority = min(w.podPriority, priority)
		// With Topology Aware Scheduling, Kueue starts pods only where there is room.
		w.preempts = w.preempts && preempts && !c.hasTopology(sets[i].Assignment)
	}
}

// vacated implements ledger.Nodes.Vacated.
func (c *cluster) vacated(priority int32, now time.Time) []*fit.Node {
	leaves := func(pod *corev1.Pod) bool {
		switch {
		case pod.Spec.NodeName == "" || capacity.IsTerminal(pod) || belongsToNode(pod):
			return false
		case pod.DeletionTimestamp != nil:
			return now.Before(pod.DeletionTimestamp.Add(overdue))
		}
		return ptr.Deref(pod.Spec.Priority, 0) < priority
	}
	if !slices.ContainsFunc(c.Pods, leaves) {
		return nil
	}
	return c.readyWith(func(pod *corev1.Pod) bool { return !leaves(pod) })
}

// belongsToNode reports whether a pod is created on the same node again.
func belongsToNode(pod *corev1.Pod) bool {
	owner := metav1.GetControllerOfNoCopy(pod)
	return owner != nil && (owner.Kind == "DaemonSet" || owner.Kind == "Node")
}

// afterOthers returns what a workload with the assessment a gets when other pods have left; nil if it has capacity now, or none then.
//
// It waits for terminating pods, such as those that Kueue has preempted for it. If these are not enough and its pods can preempt the rest, it
// has to be admitted, as the scheduler preempts only for pods that exist.
func afterOthers(w *Workload, a *assessment, world World) *assessment {
	if a.outlook != noCapacity || a.never || a.reason == reasonVolumeUnusable || w.dispatched {
		return nil
	}
	world.wary = true
	if a.declined || a.reason == reasonLaunchTimeout {
		world.Hints = nil // the launch has shown that the counts do not help
	}
	view := world.taken.For(w.strictQueue, w.forRoom(w.concerned()))
	need := needs(w.concerned()[0])
	if then := attemptOn(view.Vacated(ledger.Lowest), w, world); then != nil {
		then.outlook = noCapacity
		then.reason = reasonPodsTerminating
		then.text = need + "it waits for the room of terminating pods"
		return then
	}
	if !w.preempts {
		return nil
	}
	then := attemptOn(view.Vacated(w.podPriority), w, world)
	if then != nil {
		then.outlook = certainStock
		then.reason = reasonPreempting
		then.text = fmt.Sprintf("%sits pods have priority %d, and can preempt enough others", need, w.podPriority)
	}
	return then
}

// attemptOn returns the assessment of a workload on vacated nodes and the stock; nil if they are not enough.
func attemptOn(vacated *room.Room, w *Workload, world World) *assessment {
	if len(room.Members(vacated)) == 0 {
		return nil
	}
	s := newStock(w, world)
	s.hopeful = true
	if a := attempt(s, vacated); a.outlook != noCapacity {
		return &a
	}
	return nil
}

func (c *cluster) hasTopology(a *kueue.PodSetAssignment) bool {
	for _, name := range a.Flavors {
		if flavor := c.flavors[string(name)]; flavor != nil && flavor.Spec.TopologyName != nil {
			return true
		}
	}
	return false
}
