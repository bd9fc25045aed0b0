package drain

import (
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/ptr"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/model/eviction"
)

// This file checks that evicted pods are replaced before further ones go. It looks only at pods, so it need not know what keeps a successor
// from running.

// unknownReplicasFor bounds the wait for a controller whose replicas Drover cannot read. It may have been scaled down.
const unknownReplicasFor = 24 * time.Hour

// evictionSeries is a series of evictions from a workload. While successors are missing it outlasts the drains, or each attempt would cost a pod.
type evictionSeries struct {
	// earlier are the pods that the workload had before. evicted has some of them, with the time of their eviction.
	earlier sets.Set[types.UID]
	evicted map[types.UID]time.Time
	lastAt  time.Time
	// replicas is how many pods the workload had or wanted before, and unavailable how many of them were not available.
	replicas, unavailable int
}

// outcome is what has become of a workload's evictions.
type outcome struct {
	// successors are the new pods that are available now. unreplaced is how many more the evicted pods need.
	successors, unreplaced int
	// lacksPods: fewer pods exist than the workload wants. That also shows after a restart.
	lacksPods bool
	// failedOn has the nodes of the broken pods that are newer than all available ones. A restart does not hide them either.
	failedOn []string
}

// Reasons for a pause.
const (
	notCreated   = "its controller has not created all replicas, and a quota or an admission policy may forbid them"
	notAvailable = "the successor of an evicted pod is not available"
	notWorking   = "its newest pods do not become Ready"
)

// Pause tells the owner of a workload why a drain evicts no more of its pods.
type Pause struct {
	Owner  corev1.ObjectReference
	Node   string
	Reason string
}

// expectSuccessors notes pods whose eviction starts.
func (w *workloads) expectSuccessors(pods []*corev1.Pod) {
	for _, pod := range pods {
		terms := eviction.Of(pod)
		if !terms.Serves() {
			continue
		}
		if w.s.successions[terms.Workload] == nil {
			w.s.successions[terms.Workload] = w.newEvictionSeries(terms.Workload)
		}
		series := w.s.successions[terms.Workload]
		series.lastAt = w.s.now
		if series.earlier.Has(pod.UID) { // any other pod just stops to count as a successor
			series.evicted[pod.UID] = w.s.now
		}
		delete(w.outcomes, terms.Workload)
	}
}

func (w *workloads) newEvictionSeries(workload eviction.Workload) *evictionSeries {
	series := &evictionSeries{earlier: sets.New[types.UID](), evicted: map[types.UID]time.Time{}}
	rollout := w.cluster.RolloutOf(workload)
	living := int32(0)
	available := 0
	for _, pod := range w.podsOf(workload) {
		series.earlier.Insert(pod.UID)
		if !terminating(pod) && !Released(pod) {
			living++
		}
		if w.available(pod, rollout) {
			available++
		}
	}
	series.replicas = int(ptr.Deref(rollout.Replicas, living))
	series.unavailable = max(0, series.replicas-available)
	return series
}

func (w *workloads) outcomeOf(workload eviction.Workload) outcome {
	o, known := w.outcomes[workload]
	if known {
		return o
	}
	series := w.s.successions[workload]
	rollout := w.cluster.RolloutOf(workload)
	existing := int32(0)
	available := sets.New[types.UID]()
	for _, pod := range w.podsOf(workload) {
		if !terminating(pod) || !workload.Replicated() { // only a ReplicaSet replaces a pod that is still terminating
			existing++
		}
		if w.available(pod, rollout) {
			available.Insert(pod.UID)
		}
	}
	o.lacksPods = existing < ptr.Deref(rollout.Replicas, 0)
	o.failedOn = w.failedOn(workload, available)
	if series != nil {
		o.successors = available.Difference(series.earlier).Len()
		gone := sets.KeySet(series.evicted).Difference(available).Len() // an eviction may have failed
		replicas := int(ptr.Deref(rollout.Replicas, int32(series.replicas)))
		lost := replicas - available.Len() - series.unavailable // the workload may have been scaled down
		o.unreplaced = min(gone-o.successors, lost)
	}
	w.outcomes[workload] = o
	return o
}

func (w *workloads) failedOn(workload eviction.Workload, available sets.Set[types.UID]) (nodes []string) {
	var newest time.Time
	for _, pod := range w.podsOf(workload) {
		if available.Has(pod.UID) {
			newest = timeutil.Latest(newest, pod.CreationTimestamp.Time)
		}
	}
	for _, pod := range w.podsOf(workload) {
		if pod.Spec.NodeName != "" && !terminating(pod) && pod.CreationTimestamp.After(newest) && w.broken(pod) {
			nodes = append(nodes, pod.Spec.NodeName)
		}
	}
	return nodes
}

// newPodsFail reports whether several of them are on other nodes than this one, whose drain would replace its own. One may be a chance.
func (o outcome) newPodsFail(node string) bool {
	return len(slices.DeleteFunc(slices.Clone(o.failedOn), func(other string) bool { return other == node })) > 1
}

// forgetEvictionSeries removes those that no drain needs, and that lack no successor.
func (w *workloads) forgetEvictionSeries() {
	maps.DeleteFunc(w.s.successions, func(workload eviction.Workload, series *evictionSeries) bool {
		if !w.s.history[workload].neededAt.IsZero() {
			return false
		}
		expired := w.cluster.RolloutOf(workload).Replicas == nil && w.s.now.Sub(series.lastAt) >= unknownReplicasFor
		return expired || len(w.podsOf(workload)) == 0 || w.outcomeOf(workload).unreplaced <= 0
	})
	clear(w.outcomes)
}

// pauses returns why a drain may not evict a Ready pod, whatever its budget allows; empty if it may. While a successor is available, a drain
// waits only for the evictions from before its own start.
func (w *workloads) pauses(dr *drain, pod *corev1.Pod, workload eviction.Workload) string {
	o := w.outcomeOf(workload)
	if o.lacksPods {
		return notCreated
	}
	if o.newPodsFail(pod.Spec.NodeName) {
		return notWorking
	}
	if o.unreplaced <= 0 {
		return ""
	}
	excused := 0
	for uid, at := range w.s.successions[workload].evicted {
		repeated := uid == pod.UID && w.s.leaving.has(pod, w.s.now)
		if repeated || (o.successors > 0 && !at.Before(dr.startedAt)) {
			excused++
		}
	}
	if o.unreplaced > excused {
		return notAvailable
	}
	return ""
}

// overdue returns why a drain of the pod's node would wait in vain for its workload; empty if it might not.
func (w *workloads) overdue(pod *corev1.Pod, terms *eviction.Pod) string {
	rollout := w.cluster.RolloutOf(terms.Workload)
	if !terms.Serves() && !rollout.Ordered {
		return ""
	}
	pods := w.podsOf(terms.Workload)
	for _, other := range pods {
		if rollout.Precedes(other, pod) && w.broken(other) && other.Spec.NodeName != pod.Spec.NodeName {
			return waitsForOrder(other)
		}
	}
	if !terms.Serves() {
		return ""
	}
	var why string
	switch o := w.outcomeOf(terms.Workload); {
	case o.lacksPods && !rollout.Ordered: // an ordered set may wait for a pod that the drain would replace
		why = notCreated
	case o.newPodsFail(pod.Spec.NodeName):
		why = notWorking
	case o.unreplaced > 0 && w.s.now.Sub(w.s.successions[terms.Workload].lastAt) >= w.s.config.DrainDeadline.Duration:
		why = notAvailable
	default:
		return ""
	}
	limit := w.startLimit(pod) + rollout.MinReady
	if slices.ContainsFunc(pods, func(other *corev1.Pod) bool { return w.starts(other, pod.Spec.NodeName, limit) }) {
		return ""
	}
	return why
}

// outOfOrder returns why a StatefulSet that creates its pods in order might not get a pod back if this one went; empty if it would. Of two pods
// that leave together, the second would depend on the successor of the first.
func (w *workloads) outOfOrder(pod *corev1.Pod, terms *eviction.Pod, going map[types.UID]bool) string {
	rollout := w.cluster.RolloutOf(terms.Workload)
	if !rollout.Ordered {
		return ""
	}
	for _, other := range w.siblings(pod, terms) {
		leaves := going[other.UID] || w.s.leaving.evicted(other, w.s.now) || (terminating(other) && !w.broken(other))
		if leaves || (rollout.Precedes(other, pod) && !w.available(other, rollout)) {
			return waitsForOrder(other)
		}
	}
	return ""
}

func waitsForOrder(other *corev1.Pod) string {
	return fmt.Sprintf("it creates its pods in order, and pod %s is not available", other.Name)
}

// paused is a pod with the result of pauses, outOfOrder or overdue.
type paused struct {
	pod    *corev1.Pod
	reason string
}

func (p paused) String() string {
	return fmt.Sprintf("the workload of pod %s may lose no further pod: %s", nameOf(p.pod), p.reason)
}

// announce reports each pause once in a drain, after its controller has had time to act.
func (s *step) announce(dr *drain, pauses []paused) {
	before := dr.pausedSince
	dr.pausedSince = map[Pause]time.Time{}
	for _, p := range pauses {
		pause := Pause{Owner: ownerOf(p.pod, s.workloads.cluster), Node: dr.node.Name, Reason: p.reason}
		since := timeutil.Earliest(before[pause], s.now)
		dr.pausedSince[pause] = since
		if s.reached(since.Add(createdWithin)) && !slices.Contains(dr.announced, pause) {
			dr.announced = append(dr.announced, pause)
			s.out.Pauses = append(s.out.Pauses, pause)
		}
	}
}
