package capacity

import (
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/model/eviction"
)

// A pod is pinned if its node selector or affinity matches no machine. If a saving gave its room on a static node to other pods, no launch
// could help it, and Drover never drains a static node. So savings leave the room that pinned pods have had lately.

// pinnedMemory is how long that room is left. It covers a daily load, and a daily CronJob.
const pinnedMemory = 25 * time.Hour

// selectivePods are the pods of one row on a static node, if the row selects nodes.
type selectivePods struct {
	profile *Profile
	// running is their number, and peak the highest since peakAt.
	running, peak int32
	peakAt        time.Time
	// endByThemselves: they belong to Jobs, so they may return although none is left.
	endByThemselves bool
	// services are the workloads of the other pods.
	services sets.Set[eviction.Workload]
}

// recordSelectivePods updates node.selective of a static node.
func (r *Rollup) recordSelectivePods(now time.Time, n *node) {
	if !n.selectiveIsCurrent {
		n.countSelectivePods()
	}
	for _, s := range n.selective {
		if s.running >= s.peak || now.Sub(s.peakAt) > pinnedMemory {
			s.peak = s.running
			s.peakAt = now
		}
	}
	maps.DeleteFunc(n.selective, func(id string, s *selectivePods) bool {
		maps.DeleteFunc(s.services, func(w eviction.Workload, _ sets.Empty) bool { return !r.evictions.isKnown(w) })
		workloadIsGone := r.rows[id] == nil && !s.endByThemselves && !r.evictions.anyWithoutReadyPod(s.services)
		return s.peak == 0 || workloadIsGone
	})
}

// isKnown reports whether a workload has a Ready pod, or is a Deployment or StatefulSet that exists.
func (e *evictions) isKnown(w eviction.Workload) bool {
	_, exists := e.scales[w]
	return exists || len(e.serving[w]) > 0
}

// anyWithoutReadyPod reports whether one of the workloads has no Ready pod, as after it was scaled to zero.
func (e *evictions) anyWithoutReadyPod(workloads sets.Set[eviction.Workload]) bool {
	for w := range workloads {
		if len(e.serving[w]) == 0 {
			return true
		}
	}
	return false
}

func (n *node) countSelectivePods() {
	n.selectiveIsCurrent = true
	for _, s := range n.selective {
		s.running = 0
	}
	for _, p := range n.pods {
		if p.terminal || p.row == nil || len(p.row.profile.Requirements) == 0 {
			continue
		}
		if n.selective == nil {
			n.selective = map[string]*selectivePods{}
		}
		s := entryOf(n.selective, p.row.id, selectivePods{profile: &p.row.profile, services: sets.New[eviction.Workload]()})
		s.running++
		if p.terms.EndsByItself() {
			s.endByThemselves = true
		} else {
			s.services.Insert(p.terms.Workload)
		}
	}
}

// pinnedCheck remembers which rows are pinned, by ID.
type pinnedCheck struct {
	nodes map[string]*node
	known map[string]bool
}

// freeForSavings returns the free room of a static node, without what its pinned pods lack of their peak.
func (c pinnedCheck) freeForSavings(n *node) Resources {
	free := n.free()
	for id, s := range n.selective {
		if s.peak == s.running || !c.isPinned(id, s.profile) {
			continue
		}
		for range s.peak - s.running {
			free = free.Sub(s.profile.Resources)
			free[corev1.ResourcePods]--
		}
	}
	return free
}

func (c pinnedCheck) isPinned(id string, p *Profile) bool {
	if pinned, known := c.known[id]; known {
		return pinned
	}
	for _, n := range c.nodes {
		if n.managed() && p.MatchesLabels(n.labels) {
			c.known[id] = false
			return false
		}
	}
	c.known[id] = true
	return true
}
