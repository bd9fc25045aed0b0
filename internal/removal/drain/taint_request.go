package drain

import (
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podspread"
)

// taintRequestTimeout limits how long nodes stay tainted while a successor waits to be scheduled. The taints must not stay for long,
// because they also keep other pods away.
const taintRequestTimeout = 5 * time.Minute

// taintRequest asks for steering taints while one pod moves. The taints keep the pod's successor away from the nodes that would leave its
// workload in fewer zones, or on a single node.
type taintRequest struct {
	pod *corev1.Pod
	// nodesToTaint is the set of nodes that the successor has to avoid. It is empty if the scheduler avoids such nodes even without taints.
	nodesToTaint sets.Set[string]
	// destinationSlots lists the nodes that the successor may go to, and how many pods like it fit on each. It is nil for a request that
	// was taken over from an earlier Drainer, because its destinations are unknown.
	destinationSlots map[string]int64
	// initiallyBound is the set of the workload's pods that already had a node when the request was made.
	initiallyBound sets.Set[types.UID]
	startedAt      time.Time
	// lastActivityAt is the last time that the move was seen to be in progress: the pod was terminating, or its workload had a pending pod.
	lastActivityAt time.Time
	// successorDueAt is the earliest time at which the controller can create the successor. taintRequestTimeout counts from this time.
	successorDueAt time.Time
}

func newTaintRequest(s *step, pod *corev1.Pod, nodesToTaint sets.Set[string], destinationSlots map[string]int64) *taintRequest {
	initiallyBound := sets.New[types.UID]()
	for _, sibling := range s.workloads.podsOf(eviction.WorkloadOf(pod)) {
		if sibling.Spec.NodeName != "" {
			initiallyBound.Insert(sibling.UID)
		}
	}
	return &taintRequest{
		pod:              pod,
		nodesToTaint:     nodesToTaint,
		destinationSlots: destinationSlots,
		initiallyBound:   initiallyBound,
		startedAt:        s.now,
		successorDueAt:   s.now,
	}
}

// hasUntaintedDestination reports whether the successor still has a node to go to if the given nodes are tainted. movingPodCount is the
// number of pods that compete for the room, including this successor.
func (r *taintRequest) hasUntaintedDestination(tainted sets.Set[string], movingPodCount int) bool {
	if r.destinationSlots == nil {
		return r.nodesToTaint.IsSuperset(tainted) // any other tainted node could be one of the unknown destinations
	}
	var allSlots, untaintedSlots int64
	for node, slots := range r.destinationSlots {
		allSlots += slots
		if !tainted.Has(node) {
			untaintedSlots += slots
		}
	}
	noDestinationTainted := untaintedSlots == allSlots
	return noDestinationTainted || untaintedSlots > int64(movingPodCount)
}

func allNodesToTaint(requests []*taintRequest) sets.Set[string] {
	nodes := sets.New[string]()
	for _, r := range requests {
		maps.Copy(nodes, r.nodesToTaint)
	}
	return nodes
}

// canRunTogether reports whether the requests can be active at the same time. Together they must not taint too many nodes, and each
// successor must still have an untainted node to go to.
func canRunTogether(requests ...*taintRequest) bool {
	tainted := allNodesToTaint(requests)
	if tainted.Len() == 0 {
		return true
	}
	if tainted.Len() > podspread.MaxSteered {
		return false
	}
	for _, r := range requests {
		if !r.hasUntaintedDestination(tainted, len(requests)) {
			return false
		}
	}
	return true
}

// hasTimedOut reports whether to drop the request because the successor was not created in time, or was not scheduled in time.
func (r *taintRequest) hasTimedOut(now time.Time) bool {
	creationTimedOut := now.Sub(timeutil.Latest(r.startedAt, r.lastActivityAt)) >= podCreationTimeout
	bindingTimedOut := now.Sub(r.successorDueAt) >= taintRequestTimeout
	return creationTimedOut || bindingTimedOut
}

// observePods checks the workload's pods to see how far the move has progressed, and updates the request's timestamps. It reports whether
// the successor has been bound to a node.
//
// A newly bound pod counts as the successor only if the controller has had the chance to replace the old pod. Otherwise it is just another
// replica.
func (r *taintRequest) observePods(s *step) (successorBound bool) {
	workload := eviction.WorkloadOf(r.pod)
	newPodBound := false
	successorCanExist := true
	for _, pod := range s.workloads.podsOf(workload) {
		isOldPod := pod.UID == r.pod.UID
		switch {
		case pod.Spec.NodeName == "": // this may be the successor
			r.lastActivityAt = s.now
		case !r.initiallyBound.Has(pod.UID):
			newPodBound = true
		case isOldPod && !isTerminating(pod): // the old pod has not been evicted yet
			successorCanExist = Released(pod)
		case isOldPod: // the old pod is terminating
			r.lastActivityAt = s.now
			if !workload.Replicated() { // the controller creates the successor only after this pod is gone
				successorCanExist = false
				r.successorDueAt = timeutil.Earliest(s.now, pod.DeletionTimestamp.Time)
			}
		}
	}
	return newPodBound && successorCanExist
}
