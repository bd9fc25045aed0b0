package kubectl

import (
	"cmp"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// droverScheduler is the name of Drover's scheduler in the chart.
const droverScheduler = "drover-scheduler"

func schedulerOf(pod *corev1.Pod) string {
	return cmp.Or(pod.Spec.SchedulerName, corev1.DefaultSchedulerName)
}

// knownSchedulers returns the two usual names, and the schedulers that have bound or tried a pod. No object lists the schedulers of a cluster.
func (o *objects) knownSchedulers() sets.Set[string] {
	names := sets.New(corev1.DefaultSchedulerName, droverScheduler)
	for _, pod := range all[*corev1.Pod](o) {
		if pod.Spec.NodeName != "" || conditions.IsUnschedulable(pod) {
			names.Insert(schedulerOf(pod))
		}
	}
	return names
}

// waitsForClaim reports whether a claim of the pod does not exist yet. A scheduler does not try a pod before its ResourceClaims exist.
func waitsForClaim(d podneeds.Decision) bool {
	return d.Reason == podneeds.ReasonClaimPending || d.Reason == podneeds.ReasonResourceClaimMissing
}

// misnamedScheduler is the reason for a pod whose scheduler is not among knownSchedulers.
func misnamedScheduler(pod *corev1.Pod) string {
	return fmt.Sprintf("no pod shows that a scheduler named %q runs: check spec.schedulerName", schedulerOf(pod))
}

// explainUntried gives the remedy for a pod that its scheduler has not tried.
func (s *clusterSnapshot) explainUntried(w *Why, pod *corev1.Pod, d podneeds.Decision) {
	name := schedulerOf(pod)
	known := s.knownSchedulers()
	if !known.Has(name) && seesAll[*corev1.Pod](s.objects) {
		want[*corev1.Pod](s.objects, selection{})
		w.add("remedy", "Check spec.schedulerName: no pod shows that a scheduler named %q runs. Other names are %s.", name, firstOf(sets.List(known), maxRows))
		return
	}
	if waitsForClaim(d) {
		return
	}
	if machines, _ := s.machines(s.judge.Profile(pod).ID()); len(machines) > 0 { // the scheduler may hold the pod back for that node
		s.explainUpcoming(w, machines[0])
		return
	}
	if s.isOverdue(pod) {
		w.add("remedy", "The scheduler %s may be down: check that it runs, and read its log.", name)
		return
	}
	w.add("remedy", "If this lasts, check that the scheduler %s runs, and read its log.", name)
}

// isOverdue reports whether a running scheduler would usually have tried the pod by now.
func (s *clusterSnapshot) isOverdue(pod *corev1.Pod) bool {
	const usualWait = 30 * time.Second
	return s.now.Sub(pod.CreationTimestamp.Time) > usualWait
}

// adviceOnScheduler says what to change if a pod has no request because of its scheduler.
func adviceOnScheduler(pod *corev1.Pod) string {
	name := schedulerOf(pod)
	if name == droverScheduler {
		return "If that lasts, read the log of drover-scheduler."
	}
	return fmt.Sprintf("If Drover does not serve %s, set schedulerName: %s in the pod, or add %[1]s to backstop.schedulerNames.", name, droverScheduler)
}
