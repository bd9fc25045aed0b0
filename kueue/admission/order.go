package admission

import (
	"cmp"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// This file has the order in which workloads get capacity.

func byQueueOrder(a, b *item) int {
	return cmp.Or(cmp.Compare(b.w.Priority, a.w.Priority), a.w.Queued.Compare(b.w.Queued), cmp.Compare(a.w.Name, b.w.Name))
}

// rankOf returns 0 for a workload that has its place by priority, and more for those that come before all of these: one that was evicted for a
// lost node, a launch that is under way, one for which the dispatcher has reserved stock, and one that moves to other flavors.
func rankOf(it *waiter, now time.Time) (rank int) {
	for _, first := range []bool{it.w.resumes(now), it.underWay(), it.w.dispatched, it.course.goesFirst(now)} {
		rank *= 2
		if first && !it.away {
			rank++
		}
	}
	return rank
}

// resumes reports whether the workload comes first because a lost node has interrupted it. That lasts for the time of one launch.
func (w *Workload) resumes(now time.Time) bool {
	return w.interrupted && now.Before(w.Reserved.Add(w.Config.LaunchTimeout.Duration))
}

// isOld reports whether a workload comes before the others of its priority, as it may collect. In a StrictFIFO queue only the age counts,
// so that no gang overtakes a single pod.
func isOld(it *item, now time.Time) bool {
	if it.w.strictQueue != "" {
		return !now.Before(it.w.collectsFrom())
	}
	return it.w.mayCollect(now) || it.course.Turn != nil
}

// strictQueue returns the name of a ClusterQueue if it is StrictFIFO.
func (c *cluster) strictQueue(name string) string {
	if cq := c.queues[name]; cq != nil && cq.Spec.QueueingStrategy == kueue.StrictFIFO {
		return name
	}
	return ""
}

// blockQueue closes the nodes that a workload of a StrictFIFO queue waits for to the later workloads of that queue, and reports whether it has.
// One that would not fit even when the running pods have ended blocks nothing.
func blockQueue(check string, w *Workload, h *history, a *assessment, world World) bool {
	if w.strictQueue == "" || w.hasPods || a.outlook != noCapacity || a.never {
		return false
	}
	if prospectOf(check, w, world).suffices(a) {
		h.fitted = world.Now
	}
	if !h.hasFitted(world.Now) {
		return false
	}
	closeIn(w.strictQueue, check, w, a, world)
	return true
}
