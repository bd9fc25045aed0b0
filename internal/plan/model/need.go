package model

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/podspread"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// HostnameKey is the topology key with one domain for each node.
const HostnameKey = corev1.LabelHostname

// Need is a set of pods with equal requirements: a podneeds.Need, prepared for planning.
type Need struct {
	podneeds.Need
	Index int // in Problem.Needs
	byID  int // in Problem.SortedByID
	Unit  *Unit
	Footprint
	Unoffered        corev1.ResourceName // a requested resource that no node has
	RequestedIndexes []int               // the indexes of the requested resources
	Size             float64
	Rules
	// SoftSpreadKeys are the topology keys of the soft spread constraints, except the host name. They include the zone if there is any such constraint.
	SoftSpreadKeys []string
	// DomainKeys are SoftSpreadKeys, and the topology keys of the need's rules and of rules that count its pods. It has each key once, and never the host name.
	DomainKeys  []string
	SpreadRules podspread.SpreadRules
	// ranking and scoring are its preferences for the rank and for the score.
	ranking, scoring preferences
	// ranks are the ranks of the machines and pools that accept its pods, sorted. It may be empty if they are all equal.
	ranks []int
	// byRank is set if the need has ranks. For each rank, in ascending order, it has the pods' footprint on nodes of that rank or a higher one.
	// Footprint is a copy of the last entry.
	byRank []rankedFootprint
}

func newNeed(n *podneeds.Need, space *ResourceSpace, largest Vector) *Need {
	need := &Need{Need: *n, RequestedIndexes: make([]int, 0, len(largest))}
	need.Count = max(0, need.Count)
	need.Pending = min(max(0, need.Pending), need.Count)
	need.Headroom = min(max(0, need.Headroom), need.Count-need.Pending)
	need.Request, need.Unoffered = space.request(n.Profile.Resources)
	if need.Unoffered != "" {
		need.Request[UnofferedIndex] = n.Profile.Resources[need.Unoffered]
	}
	for i, v := range need.Request {
		if v > 0 {
			need.RequestedIndexes = append(need.RequestedIndexes, i)
		}
	}
	need.Size = size(need.Request, largest)
	need.ordinary = space.isOrdinary(n, need.Request)
	for _, s := range n.Profile.Spread {
		for _, key := range []string{s.TopologyKey, corev1.LabelTopologyZone} {
			if s.WhenUnsatisfiable == corev1.ScheduleAnyway && key != HostnameKey && !slices.Contains(need.SoftSpreadKeys, key) {
				need.SoftSpreadKeys = append(need.SoftSpreadKeys, key)
			}
		}
	}
	need.DomainKeys = slices.Clone(need.SoftSpreadKeys)
	need.SpreadRules = podspread.RulesOf(n.Profile.Spread, n.Profile.AntiAffinity)
	need.setPreferences()
	return need
}

// maxPodsPerNode returns how many pods of the need their anti-affinity to each other allows on a node.
func (need *Need) maxPodsPerNode() int32 {
	for i := range need.AntiAffinities {
		if need.AntiAffinities[i].MatchesSelf {
			return 1
		}
	}
	return ManyPods
}

// AffectedByRules reports whether the need has or is counted by a required rule between pods, other than a host port.
func (need *Need) AffectedByRules() bool {
	return need.HasHardSpread() || len(need.Profile.Joins)+len(need.Profile.Avoids)+len(need.Sets) > 0
}

// DomainsOf returns a filter for the nodes that are in the same domains as the node: for the given topology keys, and for those that the need's group
// has to share.
func (need *Need) DomainsOf(node *Node, keys ...string) (filter NodeFilter) {
	for _, key := range keys {
		filter = filter.With(key, node.Shape.Labels[key])
	}
	for _, r := range need.Unit.SameDomain {
		filter = filter.With(r.Key, node.Shape.Labels[r.Key])
	}
	return filter
}

// Unit is a set of needs that are placed together: those of a group, or a single need.
type Unit struct {
	Needs      []*Need
	SameDomain []capacity.Requirement
	SameNode   bool
	Total      int32
	MinCount   int32
	Priority   int32
	size       float64
	// byID is the lowest Need.byID of its needs.
	byID int
}

// newUnits returns a unit for each group, and for each need without one. They are sorted by priority, then gangs first, as
// they have the fewest possible places, then by size, then by ID.
func newUnits(sortedByID []*Need) []*Unit {
	units := make([]*Unit, 0, len(sortedByID))
	groups := map[string]*Unit{}
	for i, need := range sortedByID {
		need.byID = i
		g := need.Profile.Group
		if g != nil {
			need.Unit = groups[g.Name]
		}
		if need.Unit == nil {
			need.Unit = &Unit{Priority: need.Profile.Priority, byID: i}
			units = append(units, need.Unit)
		}
		if g != nil {
			groups[g.Name] = need.Unit
		}
		need.Unit.add(need)
	}
	for _, unit := range units {
		slices.SortStableFunc(unit.Needs, func(a, b *Need) int { return cmp.Compare(b.Size, a.Size) })
	}
	slices.SortFunc(units, func(a, b *Unit) int { // a stable sort would take twice as long
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), mathutil.TrueFirst(a.IsGang(), b.IsGang()), cmp.Compare(b.size, a.size), a.byID-b.byID)
	})
	return units
}

func (unit *Unit) add(need *Need) {
	if g := need.Profile.Group; g != nil {
		unit.MinCount = max(unit.MinCount, g.MinCount)
		if g.TopologyKey != "" {
			unit.addSame(capacity.Requirement{Key: g.TopologyKey, Operator: capacity.OperatorSame})
		}
	}
	for _, r := range need.Profile.Requirements {
		if r.Operator == capacity.OperatorSame {
			unit.addSame(r)
		}
	}
	unit.Priority = max(unit.Priority, need.Profile.Priority)
	unit.size = max(unit.size, need.Size)
	unit.Total = mathutil.Saturate(int64(unit.Total) + int64(need.Count))
	unit.Needs = append(unit.Needs, need)
}

func (unit *Unit) addSame(r capacity.Requirement) {
	i := slices.IndexFunc(unit.SameDomain, func(s capacity.Requirement) bool { return s.Key == r.Key })
	switch {
	case r.Key == HostnameKey:
		unit.SameNode = true
	case i < 0:
		unit.SameDomain = append(unit.SameDomain, r)
	case len(unit.SameDomain[i].Values) == 0:
		unit.SameDomain[i].Values = r.Values
	case len(r.Values) > 0:
		unit.SameDomain[i].Values = slices.DeleteFunc(slices.Clone(unit.SameDomain[i].Values), func(v string) bool { return !slices.Contains(r.Values, v) })
		if len(unit.SameDomain[i].Values) == 0 {
			unit.SameDomain[i].Values = []string{""} // no node has it: two needs of the group contradict each other
		}
	}
}

// IsGang reports whether the members depend on each other for their places.
func (unit *Unit) IsGang() bool {
	return unit.MinCount > 0 || len(unit.SameDomain) > 0 || unit.SameNode
}

// IsHeadroom reports whether the unit is room that is kept free, and has no real pods.
func (unit *Unit) IsHeadroom() bool { return unit.Needs[0].Headroom > 0 }

// MinPods returns how many members need a place before any of them gets one. Members that run on other nodes are not among the needs, so a gang can
// be smaller than its minimum here.
func (unit *Unit) MinPods() int32 { return min(unit.MinCount, unit.Total) }
