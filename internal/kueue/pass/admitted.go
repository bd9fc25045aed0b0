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
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file finds the pods that admitted workloads lack. They get capacity before any workload that waits.

// recreationTimeout is how long a pod that is gone is expected to be created again. A Job waits at least 10 s before it replaces one.
const recreationTimeout = 2 * time.Minute

// admitted is a workload that has passed the check, or has got its nodes from the class.
type admitted struct {
	*item
	// lacking are its pods without a working node, each set restricted to the topology domain of the others.
	lacking []nodefit.PodSet
	// absent counts the lacking pods that do not exist, and present has the node of each pod that has a working one, by pod set.
	absent  int32
	present map[string][]*corev1.Node
	seen    podsSeen
	// incomplete is how many of its pods have no working node or do not exist. changedAt is when that number last changed.
	incomplete int32
	changedAt  time.Time
	// offeredSince is since when there has been capacity for a lacking pod; zero: there is none.
	offeredSince time.Time
	// unusedSince is since when it has had reserved room that no pod takes; zero: it has none.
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
func (p *pass) readAdmitted() map[string]*admitted {
	out := make(map[string]*admitted, len(p.admitted))
	seen := make(map[types.UID]bool, len(p.queue.passed)+len(p.queue.waiting))
	for _, it := range slices.Concat(p.queue.passed, p.admittedByClass()) {
		if seen[it.w.UID] && !it.hasReservation {
			continue // another of its checks covers it
		}
		hasConcernedSets := slices.ContainsFunc(it.w.PodSets, func(set assess.PodSet) bool { return set.Concerned })
		seen[it.w.UID] = seen[it.w.UID] || hasConcernedSets
		a := &admitted{}
		if last := p.admitted[it.w.Key]; last != nil && last.w.QuotaReservedAt.Equal(it.w.QuotaReservedAt) {
			a = last
		}
		a.item = it
		a.count(p.cluster, p.now)
		out[it.w.Key] = a
	}
	for _, it := range p.queue.waiting {
		seen[it.w.UID] = true
	}
	for key, a := range p.admitted {
		if _, present := seen[a.w.UID]; !present && p.returnsSoon(a.object) {
			a.lacking = a.podSets()
			a.evicted = true
			a.offeredSince = time.Time{}
			out[key] = a
		}
	}
	return out
}

// admittedByClass returns the running workloads whose ProvisioningRequest reserves nothing any more.
func (p *pass) admittedByClass() (items []*item) {
	if p.cluster.Class == nil {
		return nil
	}
	hasBooking := map[types.UID]bool{}
	for _, b := range p.booked {
		if b.Workload != nil {
			hasBooking[b.Workload.UID] = true
		}
	}
	for i := range p.cluster.Workloads {
		wl := &p.cluster.Workloads[i]
		state, _ := workloads.ConsumedBy(wl)
		if state == nil || !workloads.HasActiveQuota(wl) || hasBooking[wl.UID] {
			continue
		}
		it := &item{object: wl, check: string(state.Name), checkState: state, passedAt: state.LastTransitionTime.Time}
		it.w = p.cluster.workload(wl, checkOf(p.cluster, &flavorfallback.State{Check: it.check, Class: true}), state)
		if parentOf(wl) != "" {
			p.awaitPodsOfVariant(it)
		}
		it.pods = p.cluster.podsByWorkload()[wl.UID]
		items = append(items, it)
	}
	return items
}

// returnsSoon reports whether an interrupted workload is evicted, and is about to get quota again.
func (p *pass) returnsSoon(known *kueue.Workload) bool {
	wl := p.cluster.workloadByName()[types.NamespacedName{Namespace: known.Namespace, Name: known.Name}]
	if wl == nil || wl.UID != known.UID {
		return false
	}
	if !workloads.Interrupted(wl) || apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadFinished) {
		return false
	}
	for _, c := range wl.Status.Conditions {
		until := c.LastTransitionTime.Add(flavorfallback.TransitTimeout)
		if c.Type == kueue.WorkloadEvicted && c.Status == metav1.ConditionTrue && wl.Status.Admission != nil {
			until = c.LastTransitionTime.Add(recreationTimeout) // its pods are stopping
		}
		if (c.Type == kueue.WorkloadEvicted || c.Type == kueue.WorkloadQuotaReserved) && p.now.Before(until) {
			p.requeueAt(until)
			return true
		}
	}
	return false
}

// assumeBooked enters the capacity of each booked ProvisioningRequest in the ledger, so that no waiting workload gets it.
func (p *pass) assumeBooked(world assess.World) {
	owners := make([]assess.Workload, len(p.booked)) // empty for a booking without a workload that has quota
	for i, b := range p.booked {
		if b.Workload != nil && workloads.HasActiveQuota(b.Workload) {
			owners[i] = p.cluster.workload(b.Workload, checkOf(p.cluster, &flavorfallback.State{Class: true}), &kueue.AdmissionCheckState{})
		}
		p.assumeBooking(&owners[i], b, world)
	}
	// Further pods come last, as they would take the nodes of other bookings.
	for i, b := range p.booked {
		p.assumeBeyondBooking(&owners[i], b, world)
	}
}

func (p *pass) assumeBooking(owner *assess.Workload, b booking.Booked, world assess.World) {
	if resumes(owner, p.now) {
		markContended(owner, world)
	}
	// A request whose pods preempt others has no booked nodes.
	if b.Preempts() && workloads.HasActiveQuota(b.Workload) {
		assess.NewAdmittedPlacer(owner, b.PodSets, world).AssumeAll()
		return
	}
	reserved := []nodefit.Placement{reserveBooked(world.Taken.For("", b.PodSets).Ready(), b.ReservedRoom)}
	// reserveBooked only had to choose the nodes. The ledger subtracts their capacity itself.
	nodefit.GiveBackAll(reserved)
	world.Taken.Assume(ledger.Assumption{Kind: ledger.Launching, Room: reserved})
	if b.Workload != nil {
		p.noteUnused(b.Workload, unusedReservation{nodes: nodefit.NodesOf(reserved), until: b.Expires})
	}
}

// reserveBooked takes the booked nodes. If the scheduler has given some to other pods, it takes any, as the booked pods will.
func reserveBooked(free *nodefit.Room, booked nodefit.ReservedRoom) nodefit.Placement {
	reserved := free.TakeReserved(booked)
	var lacking int32
	for _, set := range booked.PodSets {
		lacking += set.Count
	}
	for _, share := range nodefit.Shares([]nodefit.Placement{reserved}) {
		lacking -= share.Pods
	}
	if lacking == 0 {
		return reserved
	}
	reserved.GiveBack()
	return free.TakeReserved(nodefit.ReservedRoom{PodSets: booked.PodSets})
}

// assumeAdmitted assumes capacity for the pods that admitted workloads lack.
func (p *pass) assumeAdmitted(world assess.World) {
	incomplete := slices.DeleteFunc(slices.Collect(maps.Values(p.admitted)), func(a *admitted) bool { return len(a.lacking) == 0 })
	// The scheduler serves higher priorities first, and the ledger gives upcoming nodes to the oldest reservation.
	slices.SortFunc(incomplete, func(a, b *admitted) int {
		return cmp.Or(
			cmp.Compare(b.w.PodPriority, a.w.PodPriority),
			a.checkState.LastTransitionTime.Compare(b.checkState.LastTransitionTime.Time),
			podneeds.CompareBools(len(b.reservedStock) > 0, len(a.reservedStock) > 0),
			cmp.Compare(a.w.Key, b.w.Key),
		)
	})
	for _, a := range incomplete {
		if a.evicted || resumes(&a.w, p.now) {
			markContended(&a.w, world)
		}
		placer := assess.NewAdmittedPlacer(&a.w, a.lacking, world)
		placer.Replaces = a.seen == allPods || !a.hasReservation
		if !a.hasReservation && !a.stillWaitsForPods(placer.HasRoomForAny, p.now) {
			continue
		}
		nodes, extraStock := placer.AssumeAll()
		p.noteUnused(a.object, a.updateUnused(nodes, extraStock, p.now))
	}
}

// stillWaitsForPods reports whether capacity is still kept for the lacking pods. If they have left available capacity unused for promiseTimeout,
// they must be waiting for something else.
func (a *admitted) stillWaitsForPods(offered func() bool, now time.Time) bool {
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
