package dispatch

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/timeline"
)

// selector returns the labels by which the worker finds the nodes of the placement. Without them it uses any that fit, also those that are
// kept for another job. A selector restricts the pods for their whole life, so it has only what is needed: the domain of pods that have to
// share one, and while a job collects in the worker, all that tells the pools apart.
//
// There is none for an unknown stock or unknown devices, where the autoscaler has to try the other pools, or for an elastic job, which may
// outgrow its pools. There is none for a LeaderWorkerSet either: after its first group is admitted, nothing could lift the selector of the others.
func (o *option) selector(j *Job) (shared labels.Set) {
	w := o.worker
	first := j.Workloads[0]
	isLeaderWorkerSet := j.ID != string(first.UID)
	if o.unknown || o.guessed || podsets.IsElastic(first) || isLeaderWorkerSet {
		return nil
	}
	isInNoPool := func(node string) bool { return w.poolOf[node] == poolName{} }
	if slices.ContainsFunc(o.nodes, isInNoPool) {
		return nil
	}
	used := w.machinesFor(&o.placement)
	for _, from := range w.pools {
		if used[from.poolName] == 0 {
			continue
		}
		if shared == nil {
			shared = maps.Clone(from.node.Labels)
		}
		maps.DeleteFunc(shared, func(key, value string) bool { return from.node.Labels[key] != value })
	}
	keys := topologyKeys(o.sets)
	maps.DeleteFunc(shared, func(key, value string) bool {
		isNeeded := w.collects || slices.Contains(keys, key)
		excludesAPool := slices.ContainsFunc(w.pools, func(other *pool) bool { return other.node.Labels[key] != value })
		return !isNeeded || !excludesAPool
	})
	return shared
}

// assume takes the room for the option's pods, on the nodes with the given labels. launched are the machines that are launched for the pods, and
// end is when the pods are gone.
func (o *option) assume(nodes labels.Set, launched machines, end time.Time) {
	sets := slices.Clone(o.sets)
	for i := range sets {
		sets[i].Profile = podsets.Select(sets[i].Profile, nodes)
	}
	assumed := o.worker.assume(o.worker.free(sets, cmp.Or(o.borrowsUntil, timeline.Never)), nodefit.ReservedRoom{PodSets: sets}, time.Time{})
	o.worker.occupy(assumed, launched, end)
}
