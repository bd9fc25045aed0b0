package pass

import (
	"slices"
	"strings"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/reservationmark"
)

// countAdded reduces the pod sets of an elastic job that has grown to the pods that it adds.
func (c *cluster) countAdded(w *assess.Workload, wl *kueue.Workload, state *kueue.AdmissionCheckState) {
	w.Replaces = podsets.Replaces(wl)
	if !w.Replaces {
		return
	}
	started := c.elastic.Started(wl)
	if state.State == kueue.CheckStateReady {
		// The added pods may have started too. The reservation has the numbers from before.
		started = map[string]int32{}
		for _, u := range state.PodSetUpdates {
			if m, _ := reservationmark.Read(u.Annotations[reservationmark.Annotation(w.ReservationID(string(state.Name)))]); m.Started > 0 {
				started[string(u.Name)] = m.Started
			}
		}
	}
	w.HasPods = len(started) > 0
	for i := range w.PodSets {
		set := w.Edit(i)
		set.Started = min(started[set.Name], set.Count)
		set.Count -= set.Started
		if w.HasPods {
			// Kueue does not give tolerations to the pods of a job that runs. They keep the tolerations from its start, which are in the
			// template.
			set.DropExtraTolerations()
		}
	}
}

// reservationContinues reports whether a finished workload keeps its reservation. It does if its job has grown again, which may happen before
// the pods have their nodes. The next workload of the job does not count these pods.
func reservationContinues(wl *kueue.Workload, state *kueue.AdmissionCheckState) bool {
	return podsets.Replaced(wl) && wl.Status.Admission != nil && state.State == kueue.CheckStateReady &&
		apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted)
}

// dropReplaced removes the finished workloads of jobs that have ended or were stopped: no later workload counts on their reservation.
func (q *queue) dropReplaced() {
	running := map[types.NamespacedName]bool{}
	for _, it := range slices.Concat(q.waiting, q.passed) {
		if it.w.HasPods && !podsets.Replaced(it.object) {
			running[podsets.JobOf(it.object)] = true
		}
	}
	q.passed = slices.DeleteFunc(q.passed, func(it *item) bool { return podsets.Replaced(it.object) && !running[podsets.JobOf(it.object)] })
}

// elastic reports whether the workload is one of several of its job. Their pods all have the reservation annotation of the first.
func (it *item) elastic() bool { return it.w.Replaces || podsets.Replaced(it.object) }

// findAddedPods assigns to a workload of an elastic job the pods that follow those which were started before it.
func (it *item) findAddedPods(jobs *podsets.Elastic) {
	for _, set := range it.w.ConcernedSets() {
		pods, exist := jobs.Pods(it.object, set.Name)
		pods = pods[min(len(pods), int(set.Started)):]
		pods = pods[:min(len(pods), int(set.Count))]
		if exist && podsets.Replaced(it.object) {
			// Pods that have not started by now belong to the next workload.
			pods = slices.DeleteFunc(pods, podsets.Gated)
			it.missing[set.Name] = int32(len(pods))
		}
		for _, pod := range pods {
			if pod.Spec.NodeName != "" {
				it.missing[set.Name]--
			}
		}
		it.pods = append(it.pods, pods...)
	}
}

// podsRunText ends the message of a workload that waits because its pods run.
const podsRunText = "; the job's other pods run, so it keeps its quota and waits"

// keepPods returns a decision that stops no pods. Every decision passes through it before it is written.
//
// When an elastic job grows, Kueue finishes its old Workload as soon as the new one has quota. If the new one then loses the quota, by
// Retry, Rejected or deactivation, Kueue deletes all pods of the job. So it stays Pending, whatever the reason and however long.
// So does a partial group, to which Kueue would give no new quota.
func keepPods(w *assess.Workload, d Decision) Decision {
	mustKeepQuota := w.HasPods || w.PartialGroup
	if !mustKeepQuota || !d.releasesQuota() {
		return d
	}
	why, _ := messages.CutPause(d.Message)
	why, _, _ = strings.Cut(why, releasedText)
	if w.PartialGroup {
		return pending(w, d.Reason, why+"; "+partialGroupText)
	}
	return Decision{State: kueue.CheckStatePending, Reason: d.Reason, Message: why + podsRunText}
}
