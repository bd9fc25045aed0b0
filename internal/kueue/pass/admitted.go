package pass

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file finds the pods that admitted workloads lack. They get capacity before any workload that waits.

// recreation is how long a pod that is gone is expected to be created again. A Job waits at least 10 s before it replaces one.
const recreation = 2 * time.Minute

// admitted is a workload that has passed the check, or has got its nodes from the class.
type admitted struct {
	*item
	// lacking are its pods without a working node, each set restricted to the topology domain of the others.
	lacking []nodefit.PodSet
	// absent counts the lacking pods that do not exist, and present has the node of each pod that has a working one, by pod set.
	absent  int32
	present map[string][]*corev1.Node
	seen    podsSeen
	// short is by how many pods it is incomplete, and changed when that last changed.
	short   int32
	changed time.Time
	// offeredSince is since when there has been capacity for a lacking pod; zero: there is none.
	offeredSince time.Time
	// unusedSince is since when it has held room that no pod takes; zero: it holds none.
	unusedSince time.Time
	// evicted: it has no pods and no admission at the moment.
	evicted bool
}

// podsSeen is the most that passes have seen of the pods of one admission.
type podsSeen int

const (
	noPods podsSeen = iota
	somePods
	// allPods were on working nodes at the same time.
	allPods
)

// readAdmitted returns the admitted workloads by key, including those that Kueue has evicted for a lost node and is about to queue again.
func (r *round) readAdmitted() map[string]*admitted {
	out := make(map[string]*admitted, len(r.admitted))
	seen := make(map[types.UID]bool, len(r.queue.passed)+len(r.queue.waiting))
	for _, it := range slices.Concat(r.queue.passed, r.admittedByClass()) {
		if seen[it.w.UID] && !it.holds {
			continue // by another of its checks
		}
		seen[it.w.UID] = seen[it.w.UID] || slices.ContainsFunc(it.w.PodSets, func(set assess.PodSet) bool { return set.Concerned })
		a := &admitted{}
		if last := r.admitted[it.w.Key]; last != nil && last.w.Reserved.Equal(it.w.Reserved) {
			a = last
		}
		a.item = it
		a.count(r.cluster, r.now)
		out[it.w.Key] = a
	}
	for _, it := range r.queue.waiting {
		seen[it.w.UID] = true
	}
	for key, a := range r.admitted {
		if _, present := seen[a.w.UID]; !present && r.returnsSoon(a.object) {
			a.lacking = a.podSets()
			a.evicted = true
			a.offeredSince = time.Time{}
			out[key] = a
		}
	}
	return out
}

// admittedByClass returns the running workloads whose ProvisioningRequest holds nothing any more.
func (r *round) admittedByClass() (items []*item) {
	if r.cluster.Class == nil {
		return nil
	}
	holds := map[types.UID]bool{}
	for _, b := range r.booked {
		if b.Workload != nil {
			holds[b.Workload.UID] = true
		}
	}
	for i := range r.cluster.Workloads {
		wl := &r.cluster.Workloads[i]
		state, _ := workloads.ConsumedBy(wl)
		if state == nil || !workloads.Reserved(wl) || holds[wl.UID] {
			continue
		}
		it := &item{object: wl, check: string(state.Name), state: state, passedAt: state.LastTransitionTime.Time}
		it.w = r.cluster.workload(wl, checkOf(r.cluster, &flavorfallback.Course{Check: it.check, Class: true}), state)
		if parentOf(wl) != "" {
			r.awaitPodsOfVariant(it)
		}
		it.pods = r.cluster.podsByWorkload()[wl.UID]
		items = append(items, it)
	}
	return items
}

// returnsSoon reports whether an interrupted workload is between its eviction and its next turn.
func (r *round) returnsSoon(known *kueue.Workload) bool {
	wl := r.cluster.workloadByName()[types.NamespacedName{Namespace: known.Namespace, Name: known.Name}]
	if wl == nil || wl.UID != known.UID || !workloads.Interrupted(wl) || apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadFinished) {
		return false
	}
	for _, c := range wl.Status.Conditions {
		until := c.LastTransitionTime.Add(flavorfallback.Transit)
		if c.Type == kueue.WorkloadEvicted && c.Status == metav1.ConditionTrue && wl.Status.Admission != nil {
			until = c.LastTransitionTime.Add(recreation) // its pods are stopping
		}
		if (c.Type == kueue.WorkloadEvicted || c.Type == kueue.WorkloadQuotaReserved) && r.now.Before(until) {
			r.againAt(until)
			return true
		}
	}
	return false
}

// holdBooked takes the capacity that the class has booked.
func (r *round) holdBooked(world assess.World) {
	read := make([]assess.Workload, len(r.booked))
	for i, b := range r.booked {
		var w assess.Workload
		if b.Workload != nil && workloads.Reserved(b.Workload) {
			w = r.cluster.workload(b.Workload, checkOf(r.cluster, &flavorfallback.Course{Class: true}), &kueue.AdmissionCheckState{})
		}
		read[i] = w
		if resumes(&w, r.now) {
			contest(&w, world)
		}
		if b.Preempts() && workloads.Reserved(b.Workload) {
			assess.NewHolder(&w, b.PodSets, world).HoldAll()
			continue
		}
		held := []nodefit.Placement{reserveBooked(world.Taken.For("", b.PodSets).Ready(), b.Holding)}
		nodefit.Return(held)
		world.Taken.Add(ledger.Hold{Kind: ledger.Launching, Room: held})
		if b.Workload != nil {
			r.noteUnused(b.Workload, unusedHold{nodes: nodefit.NodesOf(held), until: b.Expires})
		}
	}
	for i, b := range r.booked { // last, as these pods would take the nodes of other bookings
		r.holdBeyondBooking(&read[i], b, world)
	}
}

// reserveBooked takes the booked nodes. If the scheduler has given some to other pods, it takes any, as the booked pods will.
func reserveBooked(free *nodefit.Room, h nodefit.Holding) nodefit.Placement {
	held := free.Hold(h)
	var lacking int32
	for _, set := range h.PodSets {
		lacking += set.Count
	}
	for _, share := range nodefit.Shares([]nodefit.Placement{held}) {
		lacking -= share.Pods
	}
	if lacking == 0 {
		return held
	}
	held.GiveBack()
	return free.Hold(nodefit.Holding{PodSets: h.PodSets})
}

// holdAdmitted takes the capacity for the pods that admitted workloads lack.
func (r *round) holdAdmitted(world assess.World) {
	incomplete := slices.DeleteFunc(slices.Collect(maps.Values(r.admitted)), func(a *admitted) bool { return len(a.lacking) == 0 })
	// The scheduler serves higher priorities first, and the ledger gives upcoming nodes to the oldest promise.
	slices.SortFunc(incomplete, func(a, b *admitted) int {
		return cmp.Or(cmp.Compare(b.w.PodPriority, a.w.PodPriority), a.state.LastTransitionTime.Compare(b.state.LastTransitionTime.Time),
			podneeds.CompareBools(len(b.promised) > 0, len(a.promised) > 0), cmp.Compare(a.w.Key, b.w.Key))
	})
	for _, a := range incomplete {
		if a.evicted || resumes(&a.w, r.now) {
			contest(&a.w, world)
		}
		h := assess.NewHolder(&a.w, a.lacking, world)
		h.Replaces = a.seen == allPods || !a.holds
		if !a.holds && !a.patient(h.HasAny, r.now) {
			continue
		}
		nodes, beyond := h.HoldAll()
		r.noteUnused(a.object, a.followUnused(nodes, beyond, r.now))
	}
}

// patient reports whether capacity is still held for the lacking pods. If they leave some unused for promiseTimeout, they wait for
// something else.
func (a *admitted) patient(offered func() bool, now time.Time) bool {
	if !a.offeredSince.IsZero() && now.Sub(a.offeredSince) >= a.w.Config.PromiseTimeout.Duration {
		return false
	}
	if offered() {
		a.offeredSince = timeutil.Earliest(a.offeredSince, now)
	} else {
		a.offeredSince = time.Time{}
	}
	return true
}
