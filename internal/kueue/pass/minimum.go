package pass

import (
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/shares"
)

// This file has the jobs that accept fewer pods than they have. The check waits only for their minimum. It cannot lower the count that Kueue
// has assigned, so the other pods are created, too, and ask for nodes themselves.

// shrinking is how long a workload waits for all of its pods if its quota follows the stock. If a launch fails meanwhile, the quota falls,
// and Kueue admits the job again with fewer pods. That is better than pods that stay pending.
const shrinking = time.Minute

// countMinimum reduces the pod sets of a waiting workload to their minCount. A gang needs all of its pods, Kueue places all pods of a flavor
// with a topology, and the dispatcher has reserved stock for all.
func (c *cluster) countMinimum(w *assess.Workload, wl *kueue.Workload, queue string) {
	follows := c.queues[queue] != nil && c.queues[queue].Annotations[shares.AnnotationFollows] == "true"
	mayShrink := follows && w.Retries == 0 && c.Now.Sub(w.Reserved) < shrinking
	if w.Dispatched || mayShrink {
		return
	}
	for i := range w.PodSets {
		set := &w.PodSets[i]
		spec := podsets.Named(wl, set.Name)
		if spec.MinCount == nil || set.Gang() || set.PlacedByKueue {
			continue
		}
		set.Optional = max(0, set.Count-max(*spec.MinCount, 1))
		set.Count -= set.Optional
	}
}

// holdOptional takes the capacity that the further pods of a workload will use, which has just passed. Later passes do that in holdAdmitted.
func (t *turn) holdOptional() {
	var further []nodefit.PodSet
	for _, set := range t.w.Concerned() {
		if set.Optional > 0 {
			pods := set.OnNodes(t.w.Config.AtomicProvisioning)
			pods.Count = set.Optional
			further = append(further, pods)
		}
	}
	if len(further) == 0 {
		return
	}
	withoutPromise := t.w
	withoutPromise.Key += "/optional" // the promised nodes are for the minimum
	assess.NewHolder(&withoutPromise, further, t.world).HoldAll()
}
