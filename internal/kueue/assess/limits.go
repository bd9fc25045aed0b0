package assess

import (
	"cmp"
	"maps"
	"math"
	"slices"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// This file has the limits that offerings share. Each count is within them, but the nodes of one offering leave less for the others.

// limitsLeft returns what the other workloads leave of each limit, by name. The hints are written one by one, so the lowest figure counts.
func (s *stock) limitsLeft() map[string]float64 {
	left := map[string]float64{}
	for _, h := range s.hints {
		for _, l := range h.Limits {
			if have, known := left[l.Name]; !known || l.Left < have {
				left[l.Name] = l.Left
			}
		}
	}
	for _, h := range s.hints {
		for _, l := range h.Limits {
			left[l.Name] -= float64(s.promised(h)) * l.PerNode
		}
	}
	return left
}

// allowed returns how many more nodes of a hint the trial may take within the limits, and the name of the tightest limit.
func (s *stock) allowed(h *Hint) (nodes int32, limit string) {
	nodes = math.MaxInt32
	for _, l := range h.Limits {
		if n := podneeds.NodesWithin(s.unused()[l.Name]-s.spent[l.Name], l.PerNode); n < nodes {
			nodes = n
			limit = l.Name
		}
	}
	return max(nodes, s.own[h.Name]-s.nodes[h.Name]), limit
}

// open counts empty nodes of a hint as taken by the trial.
func (s *stock) open(h *Hint, nodes int32) {
	s.nodes[h.Name] += nodes
	for _, l := range h.Limits {
		s.spent[l.Name] += float64(nodes) * l.PerNode
	}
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
	trial.spent = maps.Clone(s.spent)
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
	nodes := float64(math.MaxInt32)
	for _, l := range h.Limits {
		if l.PerNode > 0 {
			nodes = min(nodes, l.Left/l.PerNode)
		}
	}
	return nodes * float64(each)
}

// limitText names the limit that leaves one of the hints no more nodes than its count does; empty if there is none.
func (s *stock) limitText(hints []*Hint) string {
	for _, h := range hints {
		if nodes, limit := s.allowed(h); limit != "" && nodes <= max(h.Count-s.promised(h), 0) {
			return " (limit: " + limit + ")"
		}
	}
	return ""
}

// AtLimit reports whether a limit allows no further node of the hint.
func (h *Hint) AtLimit() bool {
	return slices.ContainsFunc(h.Limits, func(l fleetv1alpha1.OfferingLimit) bool { return podneeds.NodesWithin(l.Left, l.PerNode) == 0 })
}
