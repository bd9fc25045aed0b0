package sharednodes

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	corelisters "k8s.io/client-go/listers/core/v1"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/capacity/conditions"
)

// tracker follows what other schedulers nominate and bind, and what that means for this scheduler's pending pods. It is safe for concurrent
// use.
type tracker struct {
	pods  corelisters.PodLister
	clock clock.PassiveClock

	mu sync.Mutex
	// profiles has the names of this scheduler's profiles.
	profiles sets.Set[string]

	// nominated has the pods of other schedulers that are nominated for a node. A pod that is bound to that node stays until the
	// scheduler's snapshot has it, because its room would otherwise look free for a moment.
	nominated map[types.UID]*corev1.Pod
	// endedNominations counts the nominations whose room has become free.
	endedNominations uint64
	// boundAt has the times at which the tracker saw the bindings of other schedulers. The condition PodScheduled has only whole seconds.
	boundAt map[types.UID]time.Time
	// lastVictimAt has the time at which the tracker last saw a preempted pod, by node.
	lastVictimAt map[string]time.Time

	// rejected has this scheduler's pending pods that a nomination has kept off a node.
	rejected map[types.UID]*corev1.Pod
	// preemptors has this scheduler's pods that are nominated for a node.
	preemptors map[types.UID]*corev1.Pod
	// newcomers has, by the UID of a preemptor, the last pod that another scheduler has bound to the preemptor's node.
	newcomers map[types.UID]*corev1.Pod
	// records has an entry for each pending pod for which PostFilter has run.
	records map[types.UID]*preemptionRecord
}

func newTracker(pods corelisters.PodLister, clock clock.PassiveClock) *tracker {
	return &tracker{
		pods:         pods,
		clock:        clock,
		profiles:     sets.New[string](),
		nominated:    map[types.UID]*corev1.Pod{},
		boundAt:      map[types.UID]time.Time{},
		lastVictimAt: map[string]time.Time{},
		rejected:     map[types.UID]*corev1.Pod{},
		preemptors:   map[types.UID]*corev1.Pod{},
		newcomers:    map[types.UID]*corev1.Pod{},
		records:      map[types.UID]*preemptionRecord{},
	}
}

func (t *tracker) addProfile(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.profiles.Insert(name)
}

// setPod handles a new or changed pod, and returns the pods to retry.
func (t *tracker) setPod(pod *corev1.Pod, isNewlyBound bool) []*corev1.Pod {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.records) > 0 && conditions.IsPreempted(pod) {
		t.lastVictimAt[pod.Spec.NodeName] = t.clock.Now()
	}
	if t.profiles.Has(pod.Spec.SchedulerName) {
		t.setOwnPod(pod)
		return nil
	}
	before := t.nominated[pod.UID]
	retry := t.setNomination(pod)
	isNewlyNominated := t.nominated[pod.UID] != nil && (before == nil || claimedNode(before) != claimedNode(pod))
	if !isNewlyBound && !isNewlyNominated {
		return retry
	}
	// Do not let a preemptor wait for its remaining victims if its room is already lost.
	preemptors := t.preemptorsOn(claimedNode(pod))
	if isNewlyBound {
		t.boundAt[pod.UID] = t.clock.Now()
		for _, preemptor := range preemptors {
			t.newcomers[preemptor.UID] = pod
		}
	}
	return append(retry, preemptors...)
}

func (t *tracker) setOwnPod(pod *corev1.Pod) {
	switch {
	case pod.Spec.NodeName != "":
		t.forgetOwnPod(pod.UID)
	case pod.Status.NominatedNodeName != "":
		t.preemptors[pod.UID] = pod
		if record := t.records[pod.UID]; record != nil {
			record.node = pod.Status.NominatedNodeName
		}
	default:
		delete(t.preemptors, pod.UID)
	}
}

func (t *tracker) forgetOwnPod(uid types.UID) {
	delete(t.rejected, uid)
	delete(t.preemptors, uid)
	delete(t.newcomers, uid)
	delete(t.records, uid)
	if len(t.records) == 0 {
		clear(t.lastVictimAt)
	}
}

func (t *tracker) preemptorsOn(nodeName string) []*corev1.Pod {
	var pods []*corev1.Pod
	for _, pod := range t.preemptors {
		if pod.Status.NominatedNodeName == nodeName {
			pods = append(pods, pod)
		}
	}
	return pods
}

// newcomerOf returns the last pod that another scheduler has bound to the preemptor's node. It is nil if there is none, or if it is gone.
func (t *tracker) newcomerOf(preemptor *corev1.Pod) *corev1.Pod {
	t.mu.Lock()
	defer t.mu.Unlock()
	newcomer := t.newcomers[preemptor.UID]
	if newcomer == nil {
		return nil
	}
	cached, err := t.pods.Pods(newcomer.Namespace).Get(newcomer.Name)
	if err != nil || cached.UID != newcomer.UID {
		return nil
	}
	return newcomer
}

// setNomination updates the nomination of another scheduler's pod. If that frees room, it returns the pods to retry.
func (t *tracker) setNomination(pod *corev1.Pod) (retry []*corev1.Pod) {
	if last := t.nominated[pod.UID]; last != nil && claimedNode(last) != claimedNode(pod) {
		retry = t.endNomination(pod.UID)
	}
	isPending := pod.Spec.NodeName == ""
	if claimedNode(pod) != "" && (isPending || t.nominated[pod.UID] != nil) {
		t.nominated[pod.UID] = pod
	}
	return retry
}

// claimedNode returns the node that the pod is bound to or nominated for. It is empty for a pod that is being deleted.
func claimedNode(pod *corev1.Pod) string {
	if pod.DeletionTimestamp != nil {
		return ""
	}
	return cmp.Or(pod.Spec.NodeName, pod.Status.NominatedNodeName)
}

// endNomination removes a nomination, and returns the pods to retry.
func (t *tracker) endNomination(uid types.UID) []*corev1.Pod {
	delete(t.nominated, uid)
	t.endedNominations++
	retry := slices.Collect(maps.Values(t.rejected))
	clear(t.rejected)
	return retry
}

// deletePod handles the deletion of a pod, and returns the pods to retry.
func (t *tracker) deletePod(uid types.UID) []*corev1.Pod {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.forgetOwnPod(uid)
	delete(t.boundAt, uid)
	if t.nominated[uid] == nil {
		return nil
	}
	return t.endNomination(uid)
}

// nominations are the nominations of other schedulers at one moment.
type nominations struct {
	byNode map[string][]*corev1.Pod
	// ended is tracker.endedNominations at that moment.
	ended uint64
}

// nominationsAgainst returns the nominations that the pod has to respect: those of pods with the same or a higher priority. It drops the
// bound pods for which isInSnapshot returns true.
func (t *tracker) nominationsAgainst(pod *corev1.Pod, isInSnapshot func(*corev1.Pod) bool) nominations {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.nominated) == 0 {
		return nominations{}
	}
	byNode := map[string][]*corev1.Pod{}
	for uid, other := range t.nominated {
		if other.Spec.NodeName != "" && isInSnapshot(other) {
			delete(t.nominated, uid)
		} else if corev1helpers.PodPriority(other) >= corev1helpers.PodPriority(pod) {
			byNode[claimedNode(other)] = append(byNode[claimedNode(other)], other)
		}
	}
	return nominations{byNode: byNode, ended: t.endedNominations}
}

// markRejected records that one of the nominations has kept the pod off a node, so that the pod is retried when a nomination ends. It
// returns true if one has already ended. The caller then has to retry the pod.
func (t *tracker) markRejected(pod *corev1.Pod, seen nominations) (outdated bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.isPending(pod) {
		t.rejected[pod.UID] = pod
	}
	return seen.ended != t.endedNominations
}

// isPending reports whether the cache still has the pod without a node. Otherwise the event that would remove the pod from the tracker may
// have passed.
func (t *tracker) isPending(pod *corev1.Pod) bool {
	cached, err := t.pods.Pods(pod.Namespace).Get(pod.Name)
	return err == nil && cached.UID == pod.UID && cached.Spec.NodeName == ""
}
