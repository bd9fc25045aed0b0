package pass

import (
	"cmp"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/promisemark"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// FindDormant returns the workloads whose back-off must not end. A new node and its place in the stock may both count for a
// moment, so a workload that was hopeless stays dormant until that has been over for settle.
// next is when the result may change without an event.
func FindDormant(s *Snapshot, m *Memory) (dormant map[types.UID]bool, next time.Time) {
	c := sync.OnceValue(func() *cluster { return newCluster(s, m) })
	before := m.hopefulSince
	m.hopefulSince = map[types.UID]*time.Time{}
	dormant = map[types.UID]bool{}
	for _, wl := range workloads.SentBack(s.Workloads) {
		since := before[wl.UID]
		switch {
		case workloads.QueuedAgainAt(wl).IsZero():
			continue
		case c().hopeless(wl):
			since = nil
		case !workloads.IsDormant(wl):
			continue
		case since == nil || s.Now.Sub(*since) < settle:
			since = cmp.Or(since, new(s.Now))
			next = timeutil.Earliest(next, since.Add(settle))
		default:
			continue
		}
		m.hopefulSince[wl.UID] = since
		dormant[wl.UID] = true
	}
	return dormant, next
}

// hopeless reports whether it is better to keep a workload out of its queue. That is so if it is still too large for all nodes and offerings. It is
// also so if Kueue may preempt for it, and it could not start even if all other workloads were gone.
func (c *cluster) hopeless(wl *kueue.Workload) bool {
	course := c.courseOf(wl)
	k := checkOf(c, &course)
	queue := c.queues[course.Queue]
	if k == nil || k.Problem != "" || queue == nil || !usesCheck(queue, course.Check) || course.LocalQueue != wl.Spec.QueueName {
		return false
	}
	if !course.TooLarge && !flavors.Preempts(queue) {
		return false
	}
	it := restingItem(c, wl, k, course)
	if it.w.Dispatched || !it.phase.BacksOff() {
		return false
	}
	if c.isStillTooLarge(it) {
		return true
	}
	if !flavors.Preempts(queue) || parentOf(wl) != "" {
		return false
	}
	choices := c.choicesIn(course.Queue, it).allowed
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
		a := assess.Of(smallest(new(movedTo(c, it, &course, choice)), wl), c.bare())
		return !a.Lacks() || a.Reason == assess.ReasonHintsStale || a.OnUnknownStock()
	})
}

// isStillTooLarge reports whether a workload has backed off because a pod was too large, and no choice of flavors has got a node or an
// offering for it since. Hints that are stale or new are no reason to doubt that.
func (c *cluster) isStillTooLarge(it *item) bool {
	return it.course.TooLarge && c.isTooLargeForAll(it, &it.course)
}

func (c *cluster) isTooLargeForAll(it *item, course *flavorfallback.Course) bool {
	world := c.bare()
	world.Nodes = c.nodeTemplates()
	world.Hints = slices.Clone(world.Hints)
	for i := range world.Hints {
		world.Hints[i].Observed = c.Now
		world.Hints[i].Created = time.Time{}
	}
	choices := c.choicesIn(course.Queue, it).allowed
	tooLarge := false
	for _, choice := range choices {
		reason := assess.Of(new(movedTo(c, it, course, choice)), world).Reason
		if reason != assess.ReasonPodTooLarge && reason != assess.ReasonNoOffering {
			return false
		}
		tooLarge = tooLarge || reason == assess.ReasonPodTooLarge
	}
	return tooLarge
}

// smallest returns the workload with the fewest pods with which Kueue admits it.
func smallest(w *assess.Workload, wl *kueue.Workload) *assess.Workload {
	out := *w
	out.PodSets = slices.Clone(w.PodSets)
	for _, spec := range wl.Spec.PodSets {
		if i := slices.IndexFunc(out.PodSets, func(set assess.PodSet) bool { return set.Name == string(spec.Name) }); i >= 0 && spec.MinCount != nil {
			out.PodSets[i].Count = min(out.PodSets[i].Count, *spec.MinCount)
		}
	}
	return &out
}

// outlastsKueue reports whether a pod is of a service that Kueue cannot preempt.
func (c *cluster) outlastsKueue(pod *corev1.Pod) bool {
	return pod.Labels[podsets.LabelPodSet] == "" && !promisemark.Promised(pod) && c.owners().IsService(pod)
}

func usesCheck(queue *kueue.ClusterQueue, check string) bool {
	strategy := ptr.Deref(queue.Spec.AdmissionChecksStrategy, kueue.AdmissionChecksStrategy{})
	return slices.ContainsFunc(strategy.AdmissionChecks, func(rule kueue.AdmissionCheckStrategyRule) bool { return string(rule.Name) == check })
}
