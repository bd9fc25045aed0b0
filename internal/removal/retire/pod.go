package retire

import (
	"maps"
	"math"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

const (
	// costUnit is the saving per hour and pod that lowers the deletion cost by one.
	costUnit = 1e-5
	// costTolerance is the factor by which the cost of a pod may be off before it is written again. A node that loses its pods one by one
	// then needs at most two writes for each pod.
	costTolerance = 2
)

// DeletionCost returns the deletion cost of a pod as the ReplicaSet controller reads it: 0 if there is none.
func DeletionCost(pod *corev1.Pod) int32 {
	value, ok := pod.Annotations[corev1.PodDeletionCost]
	if !ok {
		return 0
	}
	cost, err := strconv.ParseInt(value, 10, 32)
	if err != nil {
		return 0
	}
	return int32(cost)
}

// costFor returns the deletion cost for the pods of a retiring node. The more the node saves for each pod that is left, the lower it is.
func costFor(savingPerHour float64, pods int) int32 {
	return -int32(min(max(1, math.Round(savingPerHour/float64(max(1, pods))/costUnit)), math.MaxInt32))
}

// setByUser reports whether the pod has a deletion cost that is not Drover's.
func setByUser(pod *corev1.Pod) bool {
	cost, ok := pod.Annotations[corev1.PodDeletionCost]
	return ok && !steered(pod, cost)
}

// steered reports whether Drover has written this cost to the pod.
func steered(pod *corev1.Pod, cost string) bool {
	ours, ok := pod.Annotations[fleetv1alpha1.AnnotationDeletionCost]
	return ok && ours == cost
}

// overruled reports whether someone else has erased or changed the cost that Drover has written.
func overruled(pod *corev1.Pod) bool {
	return PodMarked(pod) && !steered(pod, pod.Annotations[corev1.PodDeletionCost])
}

// PodMarked reports whether Drover has written to the pod, and has not removed that.
func PodMarked(pod *corev1.Pod) bool {
	_, ok := pod.Annotations[fleetv1alpha1.AnnotationDeletionCost]
	return ok
}

// active reports whether a ReplicaSet counts the pod.
func active(pod *corev1.Pod) bool { return pod.DeletionTimestamp == nil && !podneeds.IsTerminal(pod) }

// Change is what a write does to the deletion cost of a pod. The constants are in the order in which the budget is spent, after urgent writes.
type Change int

const (
	// Set gives a cost to a pod that has none.
	Set Change = iota
	// Update replaces a cost that is far off.
	Update
	// Remove removes Drover's annotation, and the cost unless a user has changed it.
	Remove
)

func (c Change) String() string { return [...]string{"set", "update", "remove"}[c] }

// PodWrite changes the deletion cost of a pod. It is valid only for this version of the pod: a user may set a cost at any time.
type PodWrite struct {
	Pod    *corev1.Pod
	Change Change
	// urgent is true for a cost that the pod must not have although its node retires. It could spoil a scale-down, so it is removed first.
	urgent bool
	// Cost is the new cost, or the one that is removed.
	Cost int32
}

// steer returns the write that gives the pod about this cost, if it needs one. The pod has no cost of a user.
func steer(pod *corev1.Pod, cost int32) (PodWrite, bool) {
	has := DeletionCost(pod)
	if has >= 0 {
		return PodWrite{Pod: pod, Change: Set, Cost: cost}, true
	}
	return PodWrite{Pod: pod, Change: Update, Cost: cost}, !within(costTolerance, -float64(has), -float64(cost))
}

// Result returns the pod after the write. It shares all but its annotations with the pod before.
func (w PodWrite) Result() *corev1.Pod {
	pod := *w.Pod
	pod.Annotations = make(map[string]string, len(w.Pod.Annotations)+2)
	maps.Copy(pod.Annotations, w.Pod.Annotations)
	if w.Change != Remove {
		cost := strconv.Itoa(int(w.Cost))
		pod.Annotations[corev1.PodDeletionCost] = cost
		pod.Annotations[fleetv1alpha1.AnnotationDeletionCost] = cost
		return &pod
	}
	if !setByUser(w.Pod) {
		delete(pod.Annotations, corev1.PodDeletionCost)
	}
	delete(pod.Annotations, fleetv1alpha1.AnnotationDeletionCost)
	return &pod
}
