package podneeds

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// This file finds the pods that their workload cannot spare.

// creationTime is how long a controller may take to create its pods.
const creationTime = 30 * time.Second

func (e *evictions) noteOutage(p *pod, object *corev1.Pod) {
	workload := p.terms.Workload
	at := eviction.BrokenAt(object)
	if at.IsZero() && e.short.Has(workload) {
		e.version++
	}
	if at.IsZero() || p.terminal || workload.Kind == "" || p.terms.EndsByItself() {
		return
	}
	if e.down[workload] == nil {
		e.down[workload] = map[*pod]time.Time{}
	}
	e.down[workload][p] = at
}

func (e *evictions) forgetOutage(p *pod) {
	delete(e.down[p.terms.Workload], p)
	if len(e.down[p.terms.Workload]) == 0 {
		delete(e.down, p.terms.Workload)
	}
}

// shortages is what one survey knows about the workloads that lack replicas.
type shortages struct {
	budgets *budgetIndex
	// lasting has the pods that have to stay because replicas are broken or missing.
	lasting map[*pod]eviction.Shortage
	// current has the health of each workload that has a Ready pod and lacks another. Its starting pods count as broken.
	current map[eviction.Workload]*eviction.Health
	// movable has the pods of lasting that may leave at a deadline without a drain: no other pod of their workload starts, or is on their node.
	movable sets.Set[*pod]
	// incomplete is evictions.incomplete.
	incomplete map[eviction.Workload]time.Time
	// unhealthy counts the pods of each budget that are not Ready. A budget may select several workloads.
	unhealthy map[*policyv1.PodDisruptionBudget]int32
}

func (e *evictions) shortages(budgets *budgetIndex, now time.Time) *shortages {
	s := &shortages{budgets: budgets, lasting: map[*pod]eviction.Shortage{}, current: map[eviction.Workload]*eviction.Health{},
		unhealthy: map[*policyv1.PodDisruptionBudget]int32{}, movable: sets.New[*pod]()}
	e.findIncomplete(now)
	s.incomplete = e.incomplete
	for workload := range sets.KeySet(e.down).Union(sets.KeySet(e.incomplete)) {
		hasReadyPod := len(e.serving[workload]) > 0
		for p, brokenAt := range e.down[workload] {
			budget := budgets.of(p)
			if budget != nil {
				s.unhealthy[budget]++
			}
			if !hasReadyPod && !now.Before(brokenAt) && needsAll(budget) { // no successor starts first for a pod that is not Ready
				s.lasting[p] = eviction.ShortOfBudget
			}
		}
		if hasReadyPod {
			s.addReadyPods(e, workload, now)
		}
	}
	e.short = sets.New[eviction.Workload]()
	for p := range s.lasting {
		e.short.Insert(p.terms.Workload)
	}
	return s
}

// findIncomplete updates e.incomplete.
func (e *evictions) findIncomplete(now time.Time) {
	last := e.incomplete
	e.incomplete = map[eviction.Workload]time.Time{}
	for workload, s := range e.scales {
		ready := len(e.serving[workload])
		if ready == 0 || ready+len(e.down[workload]) >= int(s.replicas) {
			continue
		}
		since, known := last[workload]
		if !known {
			since = e.surveyedAt
		}
		e.incomplete[workload] = since
	}
	e.surveyedAt = now
}

func (s *shortages) addReadyPods(e *evictions, workload eviction.Workload, now time.Time) {
	serving := e.serving[workload]
	down := e.down[workload]
	current := eviction.Health{Rollout: e.cluster.RolloutOf(workload), Budget: s.budgets.of(serving[0]), Pods: len(serving) + len(down), Settled: true}
	if scale, known := e.scales[workload]; known {
		current.Rollout.Replicas = &scale.replicas
		current.Rollout.Ordered = scale.ordered
	}
	newest := slices.MaxFunc(serving, func(a, b *pod) int { return cmp.Compare(a.created, b.created) })
	current.NewestReady = newest.replica().Created
	lasting := current
	lasting.Settled = now.Sub(e.incomplete[workload]) >= creationTime
	for p, brokenAt := range down {
		current.AddBroken(p.replica())
		if now.Before(brokenAt) {
			lasting.Starting++
		} else {
			lasting.AddBroken(p.replica())
		}
	}
	s.current[workload] = &current
	onNode := layoutOf(serving).nodes
	for _, p := range serving {
		draining := p.node != nil && p.node.draining // its drain knows how long to wait for a slow successor
		if shortage := lasting.Shortage(p.replica()); shortage != "" && !draining {
			s.lasting[p] = shortage
		}
		if s.lasting[p].EndsAtDeadline() && lasting.Starting == 0 && onNode[p.node] == 1 {
			s.movable.Insert(p)
		}
	}
}

// countIndispensable counts the pods of a node that their workload or their budget cannot spare now, because other pods are missing.
func (s *shortages) countIndispensable(n *node) (count int32) {
	if len(s.current)+len(s.unhealthy) == 0 {
		return 0
	}
	for _, p := range n.pods {
		if s.isIndispensable(p) {
			count++
		}
	}
	return count
}

func (s *shortages) isIndispensable(p *pod) bool {
	if !p.terms.Serves() {
		return s.lasting[p] != "" && eviction.NeedsOnePod(s.budgets.of(p))
	}
	health := s.current[p.terms.Workload]
	if health == nil && len(s.unhealthy) == 0 {
		return false
	}
	budget := s.budgets.of(p)
	if _, lacksPods := s.incomplete[p.terms.Workload]; !lacksPods && needsAll(budget) && !eviction.NeedsOnePod(budget) {
		return false // the budget would block even if all pods were Ready
	}
	if health != nil && health.Shortage(p.replica()) != "" && !s.movable.Has(p) {
		return true
	}
	return s.unhealthy[budget] > 0 && budget.Status.ExpectedPods-s.unhealthy[budget] <= budget.Status.DesiredHealthy
}

func (p *pod) replica() eviction.Replica {
	r := eviction.Replica{Name: p.key.Name, Created: time.Unix(p.created, 0), Terms: &p.terms}
	if p.node != nil {
		r.Node = p.node.name
	}
	return r
}
