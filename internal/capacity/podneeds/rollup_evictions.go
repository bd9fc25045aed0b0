package podneeds

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// evictions has what the survey needs besides a pod itself, to tell whether the pod may be evicted. Each change costs O(1).
type evictions struct {
	store   *eviction.Store
	cluster eviction.Cluster
	// serving has the Ready pods of each workload that has one, in no order.
	serving map[eviction.Workload][]*pod
	// listings has what the last survey has said about these workloads.
	listings listings
	// down has the replicas that are not available, with the time from which they are broken.
	down map[eviction.Workload]map[*pod]time.Time
	// scales has the Deployments and StatefulSets that state their replicas.
	scales map[eviction.Workload]scale
	// selectHost are the Deployments and StatefulSets whose template selects a host name.
	selectHost sets.Set[eviction.Workload]
	// incomplete has the workloads with too few pods in the last survey, each with the time of the last survey before that began.
	incomplete map[eviction.Workload]time.Time
	surveyedAt time.Time
	// short are the workloads that had no pod to spare in the last survey.
	short sets.Set[eviction.Workload]
	// version changes when a pod stays or weighs differently, or widens a service that has few nodes.
	version uint64
}

// scale is what a workload's object says about the number of its pods.
type scale struct {
	replicas int32
	ordered  bool
}

func newEvictions() evictions {
	store := eviction.NewStore()
	return evictions{store: store, cluster: store.Cluster(), serving: map[eviction.Workload][]*pod{}, listings: newListings(),
		scales: map[eviction.Workload]scale{}, selectHost: sets.New[eviction.Workload](), down: map[eviction.Workload]map[*pod]time.Time{}}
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
	e.listings.forget(p.terms.Workload)
	pods := append(e.serving[p.terms.Workload], p)
	e.serving[p.terms.Workload] = pods
	p.servingIndex = len(pods) - 1
	if len(pods) == 2 {
		e.lastChanged(pods[0])
	}
	if addsListedMachine(pods[:len(pods)-1], p) {
		e.version++
	}
}

func (e *evictions) leave(p *pod) {
	e.listings.forget(p.terms.Workload)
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
	last := len(e.serving[p.terms.Workload]) == 1 || e.isSingle(p.terms.Workload)
	return p.terms.Stays(e.cluster, p.terms.Serves() && last) != ""
}

// isSingle reports whether a StatefulSet is to have one replica. After a scale-down, its other pods end one by one.
func (e *evictions) isSingle(w eviction.Workload) bool {
	return !w.Replicated() && e.scales[w].replicas == 1
}

// setScale records the replicas of a workload, and reports whether that changes the terms of its pods. replicas is nil if they are unknown.
func (e *evictions) setScale(w eviction.Workload, replicas *int32, ordered bool) (changed bool) {
	wasSingle := e.isSingle(w)
	last := e.scales[w]
	delete(e.scales, w)
	if replicas != nil {
		e.scales[w] = scale{replicas: *replicas, ordered: ordered}
	}
	if e.scales[w] != last && e.short.Has(w) {
		e.version++
	}
	return e.isSingle(w) != wasSingle && len(e.serving[w]) > 1
}

// setTemplate records whether a workload selects a host name, and reports whether that is a change. template is nil for a deleted workload.
func (e *evictions) setTemplate(w eviction.Workload, template *corev1.PodSpec) (changed bool) {
	before := e.selectHost.Has(w)
	e.selectHost.Delete(w)
	if eviction.SelectsHost(template) {
		e.selectHost.Insert(w)
	}
	return e.selectHost.Has(w) != before
}

// isTiedToHost reports whether the row of a pod may lack a host name that its successor would select, too.
func (e *evictions) isTiedToHost(p *pod) bool {
	return p.terms.DependsOnKueue() && e.selectHost.Has(p.terms.Workload)
}
