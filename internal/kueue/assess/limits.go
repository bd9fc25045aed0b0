package assess

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/limits"
)

// This file has the limits that offerings share. Each count is within them, but the nodes of one offering leave less for the others.

// sharedLimits describes the limits of all hints.
type sharedLimits struct {
	// left is what the other workloads leave.
	left limits.Budget
	// varying are the names of the limits of which the nodes of some hint use different amounts.
	varying sets.Set[string]
}

func (s *stock) readLimits() sharedLimits {
	shared := sharedLimits{left: limits.Budget{}, varying: sets.New[string]()}
	for _, h := range s.hints {
		shared.left.Include(h.Limits)
		for _, l := range h.Limits {
			if l.Varies {
				shared.varying.Insert(l.Name)
			}
		}
	}
	for _, h := range s.hints {
		if len(h.Limits) > 0 {
			shared.left.Take(h.Limits, 0, s.promised(h))
		}
	}
	return shared
}

// limitsLeft returns what the other workloads and the trial leave of the limits. The caller must not change it.
func (s *stock) limitsLeft() limits.Budget {
	if s.budget == nil {
		return s.shared().left
	}
	return s.budget
}

// allowed returns how many more nodes of a hint the trial may take within the limits, and the name of the tightest limit.
func (s *stock) allowed(h *Hint) (nodes int32, limit string) {
	if len(h.Limits) == 0 {
		return math.MaxInt32, ""
	}
	nodes, limit = s.limitsLeft().Allows(h.Limits, s.promised(h)+s.nodes[h.Name])
	return max(nodes, s.own[h.Name]-s.nodes[h.Name]), limit
}

// open counts empty nodes of a hint as taken by the trial.
func (s *stock) open(h *Hint, nodes int32) {
	if len(h.Limits) > 0 {
		s.budget = maps.Clone(s.limitsLeft())
		s.budget.Take(h.Limits, s.promised(h)+s.nodes[h.Name], nodes)
	}
	s.nodes[h.Name] += nodes
}

// varyingLimit names a limit of the hint of which no share can be promised; empty if there is none. The autoscaler chooses the zone of a
// node, so any launch under such a limit may use more of it than was counted.
func (s *stock) varyingLimit(h *Hint) string {
	for _, l := range h.Limits {
		if l.Varies || (l.PerNode > 0 && s.shared().varying.Has(l.Name)) {
			return l.Name
		}
	}
	return ""
}

// bestOrder returns the hints in the order in which to take nodes for so many pods, and how many of the pods fit then. That is the given
// order, unless it spends a shared limit on nodes that hold too few pods.
func (s *stock) bestOrder(set *PodSet, hints []*Hint, wanted int64) ([]*Hint, int64) {
	if len(hints) < 2 || !slices.ContainsFunc(hints, func(h *Hint) bool { return len(h.Limits) > 0 }) {
		return hints, s.room(set, hints...)
	}
	pods := s.roomInOrder(set, hints, wanted)
	if pods >= wanted {
		return hints, pods
	}
	thrifty := slices.SortedStableFunc(slices.Values(hints), func(a, b *Hint) int { return cmp.Compare(s.yield(set, b), s.yield(set, a)) })
	if more := s.roomInOrder(set, thrifty, wanted); more > pods {
		return thrifty, more
	}
	return hints, pods
}

// roomInOrder returns how many of the wanted pods fit if each hint gets as many as it can. It takes nothing.
func (s *stock) roomInOrder(set *PodSet, hints []*Hint, wanted int64) (pods int64) {
	trial := *s
	trial.left = maps.Clone(s.left)
	trial.nodes = maps.Clone(s.nodes)
	for _, h := range hints {
		if n := min(wanted-pods, trial.room(set, h)); n > 0 {
			trial.take(set, h, int32(n))
			pods += n
		}
	}
	return pods
}

// yield returns how many pods the limits would allow if all were spent on nodes of one hint.
func (s *stock) yield(set *PodSet, h *Hint) float64 {
	each, _ := h.Node().Fits(set.OnHint())
	return s.limitsLeft().Yield(h.Limits, each)
}

// maxLimitsNamed keeps a message short if each offering has a limit of its own.
const maxLimitsNamed = 3

// limitText names the limits that leave a hint no more nodes than its count does; empty if there are none. The limit of the first hint
// alone may not be the one to raise.
func (s *stock) limitText(hints []*Hint) string {
	var names []string
	for _, h := range hints {
		nodes, limit := s.allowed(h)
		if limit != "" && nodes <= max(h.Count-s.promised(h), 0) && !slices.Contains(names, limit) {
			names = append(names, limit)
		}
		if len(names) == maxLimitsNamed {
			break
		}
	}
	if len(names) == 0 {
		return ""
	}
	return " (limit: " + strings.Join(names, ", and ") + ")"
}

// AtLimit reports whether a limit allows no further node of the hint.
func (h *Hint) AtLimit() bool {
	return slices.ContainsFunc(h.Limits, func(l fleetv1alpha1.OfferingLimit) bool { return podneeds.NodesWithinLimit(l) == 0 })
}
