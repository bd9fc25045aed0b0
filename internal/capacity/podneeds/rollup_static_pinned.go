package podneeds

import (
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/digest"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// A pod is pinned if its node selector or affinity matches no machine. If a saving gave its room on a static node to other pods, no launch
// could help it, and Drover never drains a static node. So savings leave the room that pinned pods have had lately, and
// room for their rollouts.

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
	// surge is true if they belong to a Deployment or ReplicaSet, whose rollout starts a new pod before an old one ends.
	surge bool
	// services are the workloads of the pods that do not belong to Jobs.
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
		s.surge = s.surge || p.terms.Workload.Replicated()
		if p.terms.EndsByItself() {
			s.endByThemselves = true
		} else {
			s.services.Insert(p.terms.Workload)
		}
	}
}

// pinnedCheck finds the room that pinned pods need.
type pinnedCheck struct {
	nodes map[string]*node
	// known says which rows are pinned, by ID.
	known map[string]bool
	// surgePods has an entry for each node selector and affinity of pinned Deployments. It has the largest requests among their pods.
	surgePods map[string]*Profile
}

func newPinnedCheck(nodes map[string]*node) pinnedCheck {
	c := pinnedCheck{nodes: nodes, known: map[string]bool{}, surgePods: map[string]*Profile{}}
	for _, n := range nodes {
		for id, s := range n.selective {
			if s.surge && c.isPinned(id, s.profile) {
				c.addSurgePod(s.profile)
			}
		}
	}
	return c
}

func (c pinnedCheck) addSurgePod(p *Profile) {
	var key digest.Encoder
	for _, set := range p.Sets() {
		encodeRequirements(&key, set)
	}
	largest := entryOf(c.surgePods, string(key), Profile{Requirements: p.Requirements, Alternatives: p.Alternatives, Resources: capacity.Resources{}})
	raiseTo(largest.Resources, p.Resources)
}

// raiseTo sets each resource in amounts to at least its value in least.
func raiseTo(amounts, least capacity.Resources) {
	for name, amount := range least {
		amounts[name] = max(amounts[name], amount)
	}
}

// freeForSavings returns the free room of a static node, without the room that pinned pods need to return to their peak, and to roll out.
func (c pinnedCheck) freeForSavings(n *node) capacity.Resources {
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
	return free.Sub(c.roomForRollouts(n))
}

// roomForRollouts returns the room for the largest surge pod that can run on a node. That is enough for all rollouts, because they can take
// turns. Each such node keeps this room, because the scheduler does not know about it, and may fill it on some of them.
func (c pinnedCheck) roomForRollouts(n *node) capacity.Resources {
	room := capacity.Resources{}
	for _, p := range c.surgePods {
		if p.MatchesLabels(n.labels) {
			raiseTo(room, p.Resources)
			room[corev1.ResourcePods] = 1
		}
	}
	return room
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
