package pass

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/phase"
	"github.com/drover-sh/drover/internal/kueue/reservationmark"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// queue has the workloads of the checks: the waiting ones in the order of decision, those that have passed, and those without quota for
// which the fallback looks for capacity.
type queue struct{ waiting, passed, withoutQuota []*item }

// inOrder returns the waiting workloads and the workloads without quota, in the order of the queue.
func (q *queue) inOrder() []*item {
	return slices.SortedStableFunc(slices.Values(slices.Concat(q.waiting, q.withoutQuota)), byQueueOrder)
}

// item is a workload and one of its checks.
type item struct {
	object        *kueue.Workload
	check         string
	checkState    *kueue.AdmissionCheckState
	w             assess.Workload
	fallbackState flavorfallback.State
	// phase is the result of the last pass, until this pass has decided about the workload. Without quota, w has no pod sets.
	phase phase.Phase
	// request is the ProvisioningRequest of a waiting workload of the class; nil for other workloads.
	request *booking.Waiting

	// These are set if the workload has passed: its pods, how many pods of each set have no node yet, whether the check waits for them, and
	// whether it has a reservation for them.
	pods                       []*corev1.Pod
	missing                    map[string]int32
	awaitsPods, hasReservation bool
	// reservedStock is the stock that was reserved when it passed, and passedAt is when that reservation began.
	passedAt      time.Time
	reservedStock ledger.Stock
}

// readQueue returns the workloads of the checks that have quota.
func readQueue(c *cluster) *queue {
	q := &queue{}
	for _, check := range c.Checks {
		for i := range c.Workloads {
			wl := &c.Workloads[i]
			state := workloads.StateOf(wl, check.Object.Name)
			if state == nil || workloads.IsParent(wl) || (!workloads.HasActiveQuota(wl) && !reservationContinues(wl, state)) {
				continue
			}
			it := &item{object: wl, check: check.Object.Name, checkState: state, fallbackState: c.fallbackStateOf(wl)}
			it.w = c.workload(wl, check, it.checkState)
			switch ready := state.State == kueue.CheckStateReady; {
			case state.State == kueue.CheckStatePending, ready && it.w.AwaitedCheck != "":
				q.waiting = append(q.waiting, it)
			case ready:
				it.phase = phase.Passed
				it.passedAt = c.passedAt(wl, state)
				q.passed = append(q.passed, it)
			}
		}
	}
	q.dropReplaced()
	slices.SortStableFunc(q.waiting, byQueueOrder)
	q.findPods(c, c.Now)
	return q
}

func (q *queue) waitingByCheck() map[string]int {
	counts := map[string]int{}
	for _, it := range q.waiting {
		if it.checkState.State == kueue.CheckStatePending {
			counts[it.check]++
		}
	}
	return counts
}

// findPods assigns pods to the workloads that have passed, and counts those without a node. Ended pods count as having a node, and pods of
// an earlier admission are ignored. The check waits for pods until all have a node, Kueue reports them as ready, or the reservation times out.
// It reads the reservation and does not ask workloads.Owners, as only the reservation shows the check and the admission.
func (q *queue) findPods(c *cluster, now time.Time) {
	passed := make(map[string]*item, 2*len(q.passed)) // by annotation and workload
	for _, it := range q.passed {
		it.missing = map[string]int32{}
		for _, set := range it.w.ConcernedSets() {
			it.missing[set.Name] = set.Count
		}
		if it.elastic() {
			it.findAddedPods(c.elastic)
			continue
		}
		passed[reservationmark.Annotation(it.w.ReservationID(it.check))+"/"+string(it.w.UID)] = it
		passed[reservationmark.EarlierAnnotation(it.check)+"/"+string(it.w.UID)] = it
	}
	for _, pod := range c.Pods {
		if pod.DeletionTimestamp != nil {
			continue
		}
		for name, m := range reservationmark.OfPod(pod) {
			it := passed[name+"/"+string(m.Workload)]
			if it == nil || m.QuotaReservedAt != it.w.QuotaReservedAt.Unix() || workloads.IsOfOtherJob(pod, it.object) {
				continue
			}
			it.pods = append(it.pods, pod)
			if pod.Spec.NodeName != "" && it.missing[m.PodSet] > 0 {
				it.missing[m.PodSet]--
			}
		}
	}
	for _, it := range q.passed {
		it.forgetDeleted(c)
		ready := apimeta.IsStatusConditionTrue(it.object.Status.Conditions, kueue.WorkloadPodsReady)
		for _, missing := range it.missing {
			it.awaitsPods = it.awaitsPods || (missing > 0 && !ready && it.reservationExpiry().After(now))
		}
		reservation := c.reservationOf(it)
		it.reservedStock = reservation.nodes
		it.hasReservation = reservation.exists && it.awaitsPods
	}
}

// storedReservation is the result of reservationmark.ReadNodes.
type storedReservation struct {
	nodes  ledger.Stock
	exists bool
}

func (c *cluster) reservationOf(it *item) *storedReservation {
	cached := c.cachedWorkloadOf(it.object)
	return readOnce(c, cached, &cached.reservations, it.check, string(it.object.Status.Admission.ClusterQueue), func() (p storedReservation) {
		p.nodes, p.exists = reservationmark.ReadNodes(it.checkState.PodSetUpdates, it.w.ReservationID(it.check))
		return p
	})
}

// reservationExpiry returns when the workload's reservation times out.
func (it *item) reservationExpiry() time.Time {
	return it.passedAt.Add(it.w.Config.PromiseTimeout.Duration)
}

// reservations returns the reservations of workloads that have passed, and the keys of those that wait only for this check.
// A reservation that has ended has no nodes.
func (q *queue) reservations() (reservations []ledger.Reservation, waiting map[string]bool) {
	reservations = make([]ledger.Reservation, 0, len(q.passed))
	for _, it := range q.passed {
		reservation := ledger.Reservation{
			Key: it.w.Key, Since: it.checkState.LastTransitionTime.Time,
			Admitted: apimeta.IsStatusConditionTrue(it.object.Status.Conditions, kueue.WorkloadAdmitted),
		}
		if it.hasReservation {
			reservation.Nodes = it.reservedStock
		}
		reservations = append(reservations, reservation)
	}
	waiting = make(map[string]bool, len(q.waiting))
	for _, it := range q.waiting {
		waiting[it.w.Key] = it.w.AwaitedCheck == ""
	}
	return reservations, waiting
}

// reservedRoom returns the room for the pods without a node, of the workloads that have passed. It names no nodes, as the scheduler may choose
// other nodes than the ones that had room.
func (q *queue) reservedRoom() []nodefit.ReservedRoom {
	var out []nodefit.ReservedRoom
	for _, it := range q.passed {
		if !it.hasReservation {
			continue
		}
		sets := it.podSets()
		for i, set := range it.w.ConcernedSets() {
			sets[i].Count = it.missing[set.Name]
		}
		out = append(out, nodefit.ReservedRoom{PodSets: sets})
	}
	return out
}

// podSets returns the workload's pod sets for placement on nodes.
func (it *item) podSets() []nodefit.PodSet { return it.w.ForRoom(it.w.ConcernedSets()) }
