package plan

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/apart"
)

// hostnameKey is the topology key with one domain for each node.
const hostnameKey = corev1.LabelHostname

// demand is a Need, prepared for planning.
type demand struct {
	capacity.Need
	index     int // in problem.demands
	unit      *unit
	request   vector
	unoffered corev1.ResourceName // a requested resource that no node has
	dims      []int               // the indexes of the requested resources
	size      float64
	// price is the least cost of one pod. prices has it for the nodes of each tier and higher ones; 0 if there are none.
	price  float64
	prices []float64
	// vacant is the part of price for room that the pods leave to others, as they repel each other.
	vacant float64
	rules
	// soft are the topology keys of the soft spread constraints, except the host name. They include the zone if there is any constraint.
	soft []string
	// domainKeys are the topology keys of soft, of its rules, and of rules that count its pods, each once and without the host name.
	domainKeys []string
	wish       apart.Wish
}

func newDemand(n *capacity.Need, space *resourceSpace, largest vector) *demand {
	d := &demand{Need: *n, dims: make([]int, 0, len(largest))}
	d.Count = max(0, d.Count)
	d.Pending = min(max(0, d.Pending), d.Count)
	d.Headroom = min(max(0, d.Headroom), d.Count-d.Pending)
	if d.request, d.unoffered = space.request(n.Profile.Resources); d.unoffered != "" {
		d.request[unofferedIndex] = n.Profile.Resources[d.unoffered]
	}
	for i, v := range d.request {
		if v > 0 {
			d.dims = append(d.dims, i)
		}
	}
	d.size = size(d.request, largest)
	for _, s := range n.Profile.Spread {
		for _, key := range []string{s.TopologyKey, corev1.LabelTopologyZone} {
			if s.WhenUnsatisfiable == corev1.ScheduleAnyway && key != hostnameKey && !slices.Contains(d.soft, key) {
				d.soft = append(d.soft, key)
			}
		}
	}
	d.domainKeys = slices.Clone(d.soft)
	d.wish = apart.WishOf(n.Profile.Spread, n.Profile.AntiAffinity)
	return d
}

// mostOnNode returns how many pods of d their anti-affinity to each other allows on a node.
func (d *demand) mostOnNode() int32 {
	for i := range d.avoids {
		if d.avoids[i].self {
			return 1
		}
	}
	return manyPods
}

// priceOn returns the least cost of a pod on nodes that may replace the host.
func (d *demand) priceOn(h *host) float64 { return cmp.Or(d.prices[h.tier], d.price) }

// domainsOf returns the domains of h for these topology keys, and those in which pods of d have to stay because of their group.
func (d *demand) domainsOf(h *host, keys ...string) (w where) {
	for _, key := range keys {
		w = w.with(key, h.shape.labels[key])
	}
	for _, r := range d.unit.same {
		w = w.with(r.Key, h.shape.labels[r.Key])
	}
	return w
}

// unit is a set of needs that are placed together: those of a group, or a single need.
type unit struct {
	demands  []*demand
	same     []capacity.Requirement
	sameHost bool
	total    int32
	minCount int32
	priority int32
	size     float64
}

// newUnits returns a unit for each group, and for each need without one. They are sorted by priority, then gangs first, as
// they have the fewest possible places, then by size, then by ID.
func newUnits(demands map[string]*demand) (units []*unit) {
	groups := map[string]*unit{}
	for _, id := range sorted(demands) {
		d := demands[id]
		g := d.Profile.Group
		if g != nil {
			d.unit = groups[g.Name]
		}
		if d.unit == nil {
			d.unit = &unit{priority: d.Profile.Priority}
			units = append(units, d.unit)
		}
		if g != nil {
			groups[g.Name] = d.unit
		}
		d.unit.add(d)
	}
	for _, u := range units {
		slices.SortStableFunc(u.demands, func(a, b *demand) int { return cmp.Compare(b.size, a.size) })
	}
	slices.SortStableFunc(units, func(a, b *unit) int {
		return cmp.Or(cmp.Compare(b.priority, a.priority), trueFirst(a.gang(), b.gang()), cmp.Compare(b.size, a.size))
	})
	return units
}

func (u *unit) add(d *demand) {
	if g := d.Profile.Group; g != nil {
		u.minCount = max(u.minCount, g.MinCount)
		if g.TopologyKey != "" {
			u.addSame(capacity.Requirement{Key: g.TopologyKey, Operator: capacity.OperatorSame})
		}
	}
	for _, r := range d.Profile.Requirements {
		if r.Operator == capacity.OperatorSame {
			u.addSame(r)
		}
	}
	u.priority, u.size, u.total = max(u.priority, d.Profile.Priority), max(u.size, d.size), saturate(int64(u.total)+int64(d.Count))
	u.demands = append(u.demands, d)
}

func (u *unit) addSame(r capacity.Requirement) {
	switch i := slices.IndexFunc(u.same, func(s capacity.Requirement) bool { return s.Key == r.Key }); {
	case r.Key == hostnameKey:
		u.sameHost = true
	case i < 0:
		u.same = append(u.same, r)
	case len(u.same[i].Values) == 0:
		u.same[i].Values = r.Values
	case len(r.Values) > 0:
		u.same[i].Values = slices.DeleteFunc(slices.Clone(u.same[i].Values), func(v string) bool { return !slices.Contains(r.Values, v) })
		if len(u.same[i].Values) == 0 {
			u.same[i].Values = []string{""} // no node has it: two needs of the group contradict each other
		}
	}
}

func (u *unit) gang() bool { return u.minCount > 0 || len(u.same) > 0 || u.sameHost }

func (u *unit) isHeadroom() bool { return u.demands[0].Headroom > 0 }

// required is how many members need a place before any of them gets one. Members that run elsewhere are not part of the
// demand, so a gang can be smaller than its minimum here.
func (u *unit) required() int32 { return min(u.minCount, u.total) }
