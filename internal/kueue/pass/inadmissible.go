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
	"github.com/drover-sh/drover/internal/kueue/reservationmark"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// FindInadmissible returns the workloads whose back-off must not end, because they could not start. For a moment, a new node may count both as a
// node and in the stock. So a workload stays inadmissible until it has been able to start for the time settle. next is when the result may
// change without an event.
func FindInadmissible(s *Snapshot, m *Memory) (inadmissible map[types.UID]bool, next time.Time) {
	c := sync.OnceValue(func() *cluster { return newCluster(s, m) })
	before := m.admissibleSince
	m.admissibleSince = map[types.UID]*time.Time{}
	inadmissible = map[types.UID]bool{}
	for _, wl := range workloads.SentBack(s.Workloads) {
		since := before[wl.UID]
		switch {
		case workloads.QueuedAgainAt(wl).IsZero():
			continue
		case c().isInadmissible(wl):
			since = nil
		case !workloads.IsInadmissible(wl):
			continue
		case since == nil || s.Now.Sub(*since) < settle:
			since = cmp.Or(since, new(s.Now))
			next = timeutil.Earliest(next, since.Add(settle))
		default:
			continue
		}
		m.admissibleSince[wl.UID] = since
		inadmissible[wl.UID] = true
	}
	return inadmissible, next
}

// isInadmissible reports whether a workload should stay out of its queue. That is so if it is still too large for all nodes and offerings. It is
// also so if Kueue may preempt for it, although it could not start even if all other workloads were gone.
func (c *cluster) isInadmissible(wl *kueue.Workload) bool {
	fallbackState := c.fallbackStateOf(wl)
	k := checkOf(c, &fallbackState)
	queue := c.queues[fallbackState.Queue]
	if k == nil || k.Problem != "" || queue == nil || !usesCheck(queue, fallbackState.Check) || fallbackState.LocalQueue != wl.Spec.QueueName {
		return false
	}
	if !fallbackState.TooLarge && !flavors.Preempts(queue) {
		return false
	}
	it := itemWithoutQuota(c, wl, k, fallbackState)
	if it.w.Dispatched || !it.phase.BacksOff() {
		return false
	}
	if c.isStillTooLarge(it) {
		return true
	}
	if !flavors.Preempts(queue) || parentOf(wl) != "" {
		return false
	}
	choices := c.choicesIn(fallbackState.Queue, it).allowed
	quota := flavors.QuotaOf(queue)
	free := slices.IndexFunc(choices, func(choice flavors.Choice) bool { return quota.Free(wl, choice) })
	switch {
	case len(choices) == 0:
		return false
	case free == 0 && k.Config.Mode == fleetv1alpha1.CapacityCheckProvision:
		return false // its requests may get it the machines of other clusters
	case fallbackState.Ignored() && queue.Spec.CohortName == "":
		assigned := max(free, 0) // Kueue assigns the first choice with free quota
		choices = choices[assigned : assigned+1]
	}
	mayStartIn := func(choice flavors.Choice) bool {
		w := movedTo(c, it, &fallbackState, choice)
		a := assess.Of(smallest(&w, wl), c.withoutWorkloads())
		return !a.LacksCapacity() || a.Reason == assess.ReasonHintsStale || a.OnUnknownStock()
	}
	return !slices.ContainsFunc(choices, mayStartIn)
}

// isStillTooLarge reports whether a workload has backed off because a pod was too large, and no choice of flavors has got a node or an offering
// for it since. It treats stale and new offerings as up to date.
func (c *cluster) isStillTooLarge(it *item) bool {
	return it.fallbackState.TooLarge && c.isTooLargeForAll(it, &it.fallbackState)
}

func (c *cluster) isTooLargeForAll(it *item, fallbackState *flavorfallback.State) bool {
	world := c.withoutWorkloads()
	world.Nodes = c.nodeTemplates()
	world.Offerings = slices.Clone(world.Offerings)
	for i := range world.Offerings {
		world.Offerings[i].ObservedAt = c.Now
		world.Offerings[i].CreatedAt = time.Time{}
	}
	choices := c.choicesIn(fallbackState.Queue, it).allowed
	tooLarge := false
	for _, choice := range choices {
		reason := assess.Of(new(movedTo(c, it, fallbackState, choice)), world).Reason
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
		i := slices.IndexFunc(out.PodSets, func(set assess.PodSet) bool { return set.Name == string(spec.Name) })
		if i >= 0 && spec.MinCount != nil {
			out.PodSets[i].Count = min(out.PodSets[i].Count, *spec.MinCount)
		}
	}
	return &out
}

// outlastsKueue reports whether a pod is of a service that Kueue cannot preempt.
func (c *cluster) outlastsKueue(pod *corev1.Pod) bool {
	return pod.Labels[podsets.LabelPodSet] == "" && !reservationmark.IsMarked(pod) && c.owners().IsService(pod)
}

func usesCheck(queue *kueue.ClusterQueue, check string) bool {
	strategy := ptr.Deref(queue.Spec.AdmissionChecksStrategy, kueue.AdmissionChecksStrategy{})
	return slices.ContainsFunc(strategy.AdmissionChecks, func(rule kueue.AdmissionCheckStrategyRule) bool { return string(rule.Name) == check })
}
