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

// sharedLimits describes the limits of all offerings.
type sharedLimits struct {
	// left is what the other workloads leave.
	left limits.Budget
	// varying are the names of the limits of which the nodes of some offering use different amounts.
	varying sets.Set[string]
}

func (s *stock) readLimits() sharedLimits {
	shared := sharedLimits{left: limits.Budget{}, varying: sets.New[string]()}
	for _, o := range s.offerings {
		shared.left.Include(o.Limits)
		for _, l := range o.Limits {
			if l.Varies {
				shared.varying.Insert(l.Name)
			}
		}
	}
	for _, o := range s.offerings {
		if len(o.Limits) > 0 {
			shared.left.Take(o.Limits, 0, s.takenByOthers(o))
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

// allowed returns how many more nodes of an offering the trial may take within the limits, and the name of the tightest limit.
func (s *stock) allowed(o *Offering) (nodes int32, limit string) {
	if len(o.Limits) == 0 {
		return math.MaxInt32, ""
	}
	nodes, limit = s.limitsLeft().Allows(o.Limits, s.takenByOthers(o)+s.nodes[o.Name])
	return max(nodes, s.ownReservation[o.Name]-s.nodes[o.Name]), limit
}

// countNewNodes counts empty nodes of an offering as taken by the trial.
func (s *stock) countNewNodes(o *Offering, nodes int32) {
	if len(o.Limits) > 0 {
		s.budget = maps.Clone(s.limitsLeft())
		s.budget.Take(o.Limits, s.takenByOthers(o)+s.nodes[o.Name], nodes)
	}
	s.nodes[o.Name] += nodes
}

// varyingLimit names a limit of the offering of which no share can be reserved; empty if there is none. The autoscaler chooses the zone of a node,
// so any launch under such a limit may use more of it than was counted.
func (s *stock) varyingLimit(o *Offering) string {
	for _, l := range o.Limits {
		if l.Varies || (l.PerNode > 0 && s.shared().varying.Has(l.Name)) {
			return l.Name
		}
	}
	return ""
}

// bestOrder returns the offerings in the order in which to take nodes for so many pods, and how many of the pods fit then. That is the given
// order, unless it spends a shared limit on nodes that hold too few pods.
func (s *stock) bestOrder(set *PodSet, offerings []*Offering, wanted int64) ([]*Offering, int64) {
	if len(offerings) < 2 || !slices.ContainsFunc(offerings, func(o *Offering) bool { return len(o.Limits) > 0 }) {
		return offerings, s.room(set, offerings...)
	}
	pods := s.roomInOrder(set, offerings, wanted)
	if pods >= wanted {
		return offerings, pods
	}
	byYield := slices.SortedStableFunc(slices.Values(offerings), func(a, b *Offering) int { return cmp.Compare(s.yield(set, b), s.yield(set, a)) })
	if more := s.roomInOrder(set, byYield, wanted); more > pods {
		return byYield, more
	}
	return offerings, pods
}

// roomInOrder returns how many of the wanted pods fit if each offering gets as many as it can. It takes nothing.
func (s *stock) roomInOrder(set *PodSet, offerings []*Offering, wanted int64) (pods int64) {
	trial := *s
	trial.left = maps.Clone(s.left)
	trial.nodes = maps.Clone(s.nodes)
	for _, o := range offerings {
		if n := min(wanted-pods, trial.room(set, o)); n > 0 {
			trial.take(set, o, int32(n))
			pods += n
		}
	}
	return pods
}

// yield returns how many pods the limits would allow if all were spent on nodes of one offering.
func (s *stock) yield(set *PodSet, o *Offering) float64 {
	each, _ := o.Node().Fits(set.OnOffering())
	return s.limitsLeft().Yield(o.Limits, each)
}

// maxLimitsNamed keeps a message short if each offering has a limit of its own.
const maxLimitsNamed = 3

// limitText names the limits that leave an offering no more nodes than its count does; empty if there are none. The limit of the first offering
// alone may not be the one to raise.
func (s *stock) limitText(offerings []*Offering) string {
	var names []string
	for _, o := range offerings {
		nodes, limit := s.allowed(o)
		if limit != "" && nodes <= max(o.Count-s.takenByOthers(o), 0) && !slices.Contains(names, limit) {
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

// AtLimit reports whether a limit allows no further node of the offering.
func (o *Offering) AtLimit() bool {
	return slices.ContainsFunc(o.Limits, func(l fleetv1alpha1.OfferingLimit) bool { return podneeds.NodesWithinLimit(l) == 0 })
}
