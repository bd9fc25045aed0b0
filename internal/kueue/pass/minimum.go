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

// shrinking is how long a workload waits for all of its pods if its quota follows the stock. If a launch fails meanwhile, the quota falls,
// and Kueue admits the job again with fewer pods. That is better than pods that stay pending.
const shrinking = time.Minute

// mayShrink reports whether a workload of the check still waits for all of its pods.
func (c *cluster) mayShrink(w *assess.Workload, queue string) bool {
	follows := c.queues[queue] != nil && c.queues[queue].Annotations[shares.AnnotationFollows] == "true"
	return follows && w.Retries == 0 && c.Now.Sub(w.Reserved) < shrinking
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

// holdOptional takes the capacity that the further pods of a workload will use, except for so many that have a node. Once the workload has
// passed and has no booking, holdAdmitted does that.
func holdOptional(w *assess.Workload, bound int32, world assess.World) {
	var further []nodefit.PodSet
	for _, set := range w.Concerned() { // Kueue allows a minimum in only one
		if set.Optional > bound {
			pods := set.OnNodes(w.Config.AtomicProvisioning)
			pods.Count = set.Optional - bound
			further = append(further, pods)
		}
	}
	if len(further) == 0 {
		return
	}
	withoutPromise := *w
	withoutPromise.Key += "/optional" // the promised nodes are for the minimum
	assess.NewHolder(&withoutPromise, further, world).HoldAll()
}

// holdBeyondBooking is holdOptional for a workload whose minimum the class has booked.
func (r *round) holdBeyondBooking(w *assess.Workload, b booking.Booked, world assess.World) {
	if !slices.ContainsFunc(w.PodSets, func(set assess.PodSet) bool { return set.Optional > 0 }) {
		return
	}
	var bound int32
	for _, pod := range r.cluster.podsByWorkload()[w.UID] {
		if pod.Spec.NodeName != "" {
			bound++
		}
	}
	// Those of the minimum that the booking holds no more are among them.
	for _, set := range w.Concerned() {
		bound -= set.Count
	}
	for _, set := range b.PodSets {
		bound += set.Count
	}
	holdOptional(w, max(0, bound), world)
}
