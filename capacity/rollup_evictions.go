package capacity

import (
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/model/eviction"
)

// evictions has what the survey needs besides a pod itself, to tell whether the pod may be evicted. Each change costs O(1).
type evictions struct {
	store   *eviction.Store
	cluster eviction.Cluster
	// serving has the Ready pods of each workload that has one, in no order.
	serving map[eviction.Workload][]*pod
	// down has the replicas that are not available, with the time from which they are broken.
	down map[eviction.Workload]map[*pod]time.Time
	// single are the StatefulSets with one replica. After a scale-down, their other pods end one by one.
	single sets.Set[eviction.Workload]
	// degraded are the workloads that had indispensable pods in the last survey.
	degraded sets.Set[eviction.Workload]
	// version changes when a pod stays or weighs differently.
	version uint64
}

func newEvictions() evictions {
	store := eviction.NewStore()
	return evictions{store: store, cluster: store.Cluster(), serving: map[eviction.Workload][]*pod{},
		single: sets.New[eviction.Workload](), down: map[eviction.Workload]map[*pod]time.Time{}}
}

// set replaces the terms of a pod. Those of a deleted pod are the zero value.
func (e *evictions) set(p *pod, next eviction.Pod) {
	same := p.terms.SameTerms(&next)
	if same && p.terms.Ready == next.Ready {
		return
	}
	stayed := e.stays(p)
	if p.terms.Serves() {
		e.leave(p)
	}
	p.terms = next
	if next.Serves() {
		e.join(p)
	}
	if p.node != nil && (!same || e.stays(p) != stayed) {
		e.version++
	}
}

func (e *evictions) join(p *pod) {
	pods := append(e.serving[p.terms.Workload], p)
	e.serving[p.terms.Workload] = pods
	p.servingIndex = len(pods) - 1
	if len(pods) == 2 {
		e.lastChanged(pods[0])
	}
}

func (e *evictions) leave(p *pod) {
	pods := e.serving[p.terms.Workload]
	last := len(pods) - 1
	pods[p.servingIndex] = pods[last]
	pods[p.servingIndex].servingIndex = p.servingIndex
	pods[last] = nil
	if last == 0 {
		delete(e.serving, p.terms.Workload)
		return
	}
	e.serving[p.terms.Workload] = pods[:last]
	if last == 1 {
		e.lastChanged(pods[0])
	}
}

// lastChanged is for a pod that becomes the last Ready pod of its workload, or stops being that, through the change of another pod.
func (e *evictions) lastChanged(p *pod) {
	if p.terms.NoSuccessor(e.cluster) == "" {
		return
	}
	e.version++
	if p.node != nil {
		p.node.survey = nil
	}
}

// stays reports whether the pod must not be evicted to save money.
func (e *evictions) stays(p *pod) bool {
	last := len(e.serving[p.terms.Workload]) == 1 || e.single.Has(p.terms.Workload)
	return p.terms.Stays(e.cluster, p.terms.Serves() && last) != ""
}

// setSingle records whether a StatefulSet is to have one replica, and reports whether that changes the terms of its pods.
func (e *evictions) setSingle(w eviction.Workload, single bool) (changed bool) {
	changed = e.single.Has(w) != single && len(e.serving[w]) > 1
	e.single.Delete(w)
	if single {
		e.single.Insert(w)
	}
	return changed
}
