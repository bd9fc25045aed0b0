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

// Demand is a Need, prepared for planning.
type Demand struct {
	podneeds.Need
	Index int // in Problem.Demands
	byID  int // its position among the demands if they are sorted by ID
	Unit  *Unit
	Footprint
	Unoffered corev1.ResourceName // a requested resource that no node has
	Dims      []int               // the indexes of the requested resources
	Size      float64
	Rules
	// Soft are the topology keys of the soft spread constraints, except the host name. They include the zone if there is any constraint.
	Soft []string
	// DomainKeys are the topology keys of Soft, of its rules, and of rules that count its pods, each once and without the host name.
	DomainKeys  []string
	SpreadRules podspread.SpreadRules
	// ranking and scoring are its preferences for the rank and for the score.
	ranking, scoring preferences
	// ranks are the ranks of the machines and pools that accept its pods, sorted. It may be empty if they are all equal.
	ranks []int
	// byRank has its prices on nodes of each rank and higher ones, sorted by rank, if it is Ranked. Footprint is a copy of the last entry.
	byRank []rankedFootprint
}

func newDemand(n *podneeds.Need, space *ResourceSpace, largest Vector) *Demand {
	d := &Demand{Need: *n, Dims: make([]int, 0, len(largest))}
	d.Count = max(0, d.Count)
	d.Pending = min(max(0, d.Pending), d.Count)
	d.Headroom = min(max(0, d.Headroom), d.Count-d.Pending)
	d.Request, d.Unoffered = space.request(n.Profile.Resources)
	if d.Unoffered != "" {
		d.Request[UnofferedIndex] = n.Profile.Resources[d.Unoffered]
	}
	for i, v := range d.Request {
		if v > 0 {
			d.Dims = append(d.Dims, i)
		}
	}
	d.Size = size(d.Request, largest)
	for _, s := range n.Profile.Spread {
		for _, key := range []string{s.TopologyKey, corev1.LabelTopologyZone} {
			if s.WhenUnsatisfiable == corev1.ScheduleAnyway && key != HostnameKey && !slices.Contains(d.Soft, key) {
				d.Soft = append(d.Soft, key)
			}
		}
	}
	d.DomainKeys = slices.Clone(d.Soft)
	d.SpreadRules = podspread.RulesOf(n.Profile.Spread, n.Profile.AntiAffinity)
	d.setPreferences()
	return d
}

// mostOnNode returns how many pods of d their anti-affinity to each other allows on a node.
func (d *Demand) mostOnNode() int32 {
	for i := range d.Avoids {
		if d.Avoids[i].Self {
			return 1
		}
	}
	return ManyPods
}

// HasRules reports whether the demand has or is counted by a required rule between pods, other than a host port.
func (d *Demand) HasRules() bool {
	return d.SpreadHard() || len(d.Profile.Joins)+len(d.Profile.Avoids)+len(d.Sets) > 0
}

// DomainsOf returns the domains of h for these topology keys, and those in which pods of d have to stay because of their group.
func (d *Demand) DomainsOf(h *Host, keys ...string) (w Where) {
	for _, key := range keys {
		w = w.With(key, h.Shape.Labels[key])
	}
	for _, r := range d.Unit.Same {
		w = w.With(r.Key, h.Shape.Labels[r.Key])
	}
	return w
}

// Unit is a set of needs that are placed together: those of a group, or a single need.
type Unit struct {
	Demands  []*Demand
	Same     []capacity.Requirement
	SameHost bool
	Total    int32
	MinCount int32
	Priority int32
	size     float64
}

// newUnits returns a unit for each group, and for each need without one. They are sorted by priority, then gangs first, as
// they have the fewest possible places, then by size, then by ID.
func newUnits(demands map[string]*Demand) (units []*Unit) {
	groups := map[string]*Unit{}
	for i, id := range mathutil.SortedKeys(demands) {
		d := demands[id]
		d.byID = i
		g := d.Profile.Group
		if g != nil {
			d.Unit = groups[g.Name]
		}
		if d.Unit == nil {
			d.Unit = &Unit{Priority: d.Profile.Priority}
			units = append(units, d.Unit)
		}
		if g != nil {
			groups[g.Name] = d.Unit
		}
		d.Unit.add(d)
	}
	for _, u := range units {
		slices.SortStableFunc(u.Demands, func(a, b *Demand) int { return cmp.Compare(b.Size, a.Size) })
	}
	slices.SortStableFunc(units, func(a, b *Unit) int {
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), mathutil.TrueFirst(a.Gang(), b.Gang()), cmp.Compare(b.size, a.size))
	})
	return units
}

func (u *Unit) add(d *Demand) {
	if g := d.Profile.Group; g != nil {
		u.MinCount = max(u.MinCount, g.MinCount)
		if g.TopologyKey != "" {
			u.addSame(capacity.Requirement{Key: g.TopologyKey, Operator: capacity.OperatorSame})
		}
	}
	for _, r := range d.Profile.Requirements {
		if r.Operator == capacity.OperatorSame {
			u.addSame(r)
		}
	}
	u.Priority = max(u.Priority, d.Profile.Priority)
	u.size = max(u.size, d.Size)
	u.Total = mathutil.Saturate(int64(u.Total) + int64(d.Count))
	u.Demands = append(u.Demands, d)
}

func (u *Unit) addSame(r capacity.Requirement) {
	switch i := slices.IndexFunc(u.Same, func(s capacity.Requirement) bool { return s.Key == r.Key }); {
	case r.Key == HostnameKey:
		u.SameHost = true
	case i < 0:
		u.Same = append(u.Same, r)
	case len(u.Same[i].Values) == 0:
		u.Same[i].Values = r.Values
	case len(r.Values) > 0:
		u.Same[i].Values = slices.DeleteFunc(slices.Clone(u.Same[i].Values), func(v string) bool { return !slices.Contains(r.Values, v) })
		if len(u.Same[i].Values) == 0 {
			u.Same[i].Values = []string{""} // no node has it: two needs of the group contradict each other
		}
	}
}

// Gang reports whether the members depend on each other for their places.
func (u *Unit) Gang() bool { return u.MinCount > 0 || len(u.Same) > 0 || u.SameHost }

// IsHeadroom reports whether the unit is room that is kept free, and has no real pods.
func (u *Unit) IsHeadroom() bool { return u.Demands[0].Headroom > 0 }

// Required is how many members need a place before any of them gets one. Members that run elsewhere are not part of the
// demand, so a gang can be smaller than its minimum here.
func (u *Unit) Required() int32 { return min(u.MinCount, u.Total) }
