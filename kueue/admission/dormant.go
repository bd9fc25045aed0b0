package admission

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/kueue/internal/courses"
	"github.com/drover-sh/drover/kueue/internal/flavors"
	"github.com/drover-sh/drover/kueue/internal/podsets"
	"github.com/drover-sh/drover/kueue/internal/workloads"
)

const dormantText = "it stays inactive until the known stock can carry it, as Kueue would preempt other workloads for it in vain"

// findDormant returns the workloads that stay inactive after their back-off. A new node and its place in the stock may both count for a
// moment, so a workload that was hopeless stays dormant until that has been over for settle.
func (r *round) findDormant(ctx context.Context) map[types.UID]bool {
	sentBack, err := r.workloads.SentBack(ctx)
	r.report(err)
	before := r.hopefulSince
	r.hopefulSince = map[types.UID]*time.Time{}
	dormant := map[types.UID]bool{}
	for _, wl := range sentBack {
		since, wasHopeless := before[wl.UID]
		due := workloads.QueuedAgainAt(wl)
		switch {
		case r.cluster.hopeless(wl, r.now):
			since = nil
		case !wasHopeless || due.IsZero() || courses.Of(wl).Moved.Equal(due): // a move has found capacity
			continue
		case since == nil || r.now.Sub(*since) < settle:
			since = cmp.Or(since, new(r.now))
			r.againAt(since.Add(settle))
		default:
			continue
		}
		r.hopefulSince[wl.UID] = since
		dormant[wl.UID] = !workloads.InBackoff(wl, r.now)
	}
	return dormant
}

// hopeless reports whether Kueue may preempt for an inactive workload that could not start even if all other workloads were gone.
func (c *cluster) hopeless(wl *kueue.Workload, now time.Time) bool {
	course := courses.Of(wl)
	k := checkOf(c, &course)
	queue := c.queues[course.Queue]
	if k == nil || k.Problem != "" || queue == nil || !flavors.Preempts(queue) || !usesCheck(queue, course.Check) || course.LocalQueue != wl.Spec.QueueName {
		return false
	}
	it := restingItem(c, wl, k, course)
	if it.w.dispatched || !it.paused(now) {
		return false
	}
	if c.bare == nil {
		c.bare = new(c.worldWith(c.readyWith(outlastsKueue), now))
	}
	q, _ := queueOf(c, course.Queue)
	choices, _ := choicesFor(q, it, &course)
	quota := flavors.QuotaOf(queue)
	free := slices.IndexFunc(choices, func(choice flavors.Choice) bool { return quota.Free(wl, choice) })
	switch {
	case len(choices) == 0:
		return false
	case free == 0 && k.Config.Mode == fleetv1alpha1.CapacityCheckProvision:
		return false // its requests may get it the machines of other clusters
	case course.Ignored() && queue.Spec.CohortName == "":
		choices = choices[max(free, 0):][:1] // the one that Kueue assigns
	}
	return !slices.ContainsFunc(choices, func(choice flavors.Choice) bool {
		a := assess(smallest(new(movedTo(c, it, &course, choice)), wl), *c.bare)
		return a.outlook != noCapacity || a.reason == ReasonHintsStale || a.onUnknownStock()
	})
}

// smallest returns the workload with the fewest pods with which Kueue admits it.
func smallest(w *Workload, wl *kueue.Workload) *Workload {
	out := *w
	out.PodSets = slices.Clone(w.PodSets)
	for _, spec := range wl.Spec.PodSets {
		if i := slices.IndexFunc(out.PodSets, func(set PodSet) bool { return set.Name == string(spec.Name) }); i >= 0 && spec.MinCount != nil {
			out.PodSets[i].Count = min(out.PodSets[i].Count, *spec.MinCount)
		}
	}
	return &out
}

// outlastsKueue reports whether a pod lasts, and Kueue cannot preempt it.
func outlastsKueue(pod *corev1.Pod) bool { return lasts(pod) && pod.Labels[podsets.LabelPodSet] == "" }

func usesCheck(queue *kueue.ClusterQueue, check string) bool {
	strategy := ptr.Deref(queue.Spec.AdmissionChecksStrategy, kueue.AdmissionChecksStrategy{})
	return slices.ContainsFunc(strategy.AdmissionChecks, func(rule kueue.AdmissionCheckStrategyRule) bool { return string(rule.Name) == check })
}
