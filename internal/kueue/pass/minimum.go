package pass

import (
	"slices"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/shares"
)

// This file has the jobs that accept fewer pods than they have. The check and the class wait only for their minimum. They cannot lower the count
// that Kueue has assigned, so the other pods are created, too, and ask for nodes themselves.

// shrinkTimeout is how long a workload waits for all of its pods if its quota follows the stock. If a launch fails meanwhile, the quota falls,
// and Kueue admits the job again with fewer pods. That is better than pods that stay pending.
const shrinkTimeout = time.Minute

// mayShrink reports whether a workload of the check still waits for all of its pods.
func (c *cluster) mayShrink(w *assess.Workload, queue string) bool {
	follows := c.queues[queue] != nil && c.queues[queue].Annotations[shares.AnnotationFollows] == "true"
	return follows && w.Retries == 0 && c.Now.Sub(w.QuotaReservedAt) < shrinkTimeout
}

// countMinimum reduces the pod sets of a waiting workload to their minCount. In a flavor with a topology, Kueue needs a place for all pods.
func countMinimum(w *assess.Workload, wl *kueue.Workload) {
	for i := range w.PodSets {
		set := &w.PodSets[i]
		optional := podsets.Optional(wl, podsets.Named(wl, set.Name), set.Count)
		if optional != 0 && !set.PlacedByKueue {
			set = w.Edit(i)
			set.Optional = optional
			set.Count -= optional
		}
	}
}

// assumeOptional assumes capacity for the pods of a workload beyond its minimum. alreadyBound is how many of these pods have a node. Once the
// workload has passed and has no booking, assumeAdmitted does this instead.
func assumeOptional(w *assess.Workload, alreadyBound int32, world assess.World) {
	var further []nodefit.PodSet
	for _, set := range w.ConcernedSets() { // Kueue allows a minimum in only one
		if set.Optional > alreadyBound {
			pods := set.OnNodes(w.Config.AtomicProvisioning)
			pods.Count = set.Optional - alreadyBound
			further = append(further, pods)
		}
	}
	if len(further) == 0 {
		return
	}
	withoutReservation := *w
	withoutReservation.Key += "/optional" // the reserved nodes are for the minimum
	assess.NewAdmittedPlacer(&withoutReservation, further, world).AssumeAll()
}

// assumeBeyondBooking is assumeOptional for a workload whose minimum the class has booked.
func (p *pass) assumeBeyondBooking(w *assess.Workload, b booking.Booked, world assess.World) {
	if !slices.ContainsFunc(w.PodSets, func(set assess.PodSet) bool { return set.Optional > 0 }) {
		return
	}
	var bound int32
	for _, pod := range p.cluster.podsByWorkload()[w.UID] {
		if pod.Spec.NodeName != "" {
			bound++
		}
	}
	// Subtract the pods of the minimum that have a node. The booking has only the others.
	for _, set := range w.ConcernedSets() {
		bound -= set.Count
	}
	for _, set := range b.PodSets {
		bound += set.Count
	}
	assumeOptional(w, max(0, bound), world)
}
