package plan

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// shape is what the cluster's pods can distinguish about a node. Nodes with equal shapes share one object.
type shape struct {
	*class
	key string
	// capacity is before DaemonSets are subtracted, and room after. For certain, only DaemonSets that are not Expected are subtracted.
	capacity, room, certain vector
}

// class is the part of a shape that does not depend on the size of the node. Most offerings share a few classes.
type class struct {
	// labels are those of its first node. The other nodes meet the same requirements, and have the same values of topology keys.
	labels  map[string]string
	taints  []corev1.Taint
	matches []match // a cache, by demand.index
	// running and expected are the requests of its DaemonSets.
	running, expected []vector
	// ports are the host ports of its DaemonSets, as sets of anti-affinity. The value is false if the DaemonSet is only Expected.
	ports map[string]bool
	// daemons has the rules of all its DaemonSets, and proven those of the DaemonSets that are not Expected.
	daemons, proven daemonRules
}

// daemonRules has the sets with pods of some DaemonSets, and the sets that the anti-affinity of these excludes.
type daemonRules struct{ sets, avoids []string }

func (r *daemonRules) add(d *capacity.Daemon) {
	r.sets = append(r.sets, d.Sets...)
	for _, t := range d.Avoids {
		r.avoids = append(r.avoids, t.Set)
	}
}

// match is whether labels, taints and topology keys allow pods on a node.
type match int8

const (
	notComputed match = iota
	lacksLabels
	hasTaint
	lacksTopologyKeys
	// refused: the scheduler has said that it rejects such nodes. Pods that were bound before may run there.
	refused
	accepted
	preferred
)

// failed returns the rule that refuses the pods, if there is one.
func (m match) failed() check { return failedChecks[m] }

var failedChecks = [preferred + 1]check{lacksLabels: checkLabels, hasTaint: checkTaints, lacksTopologyKeys: checkTopologyKeys, refused: checkExclusions}

// shapes creates the shapes of a problem.
type shapes struct {
	space   *resourceSpace
	daemons []capacity.Daemon
	demands int
	// keys are the label keys that a need or a DaemonSet uses. Shapes ignore all others.
	keys    []*labelKey
	known   map[string]*shape
	classes map[string]*class
	buffer  []byte
	// onlyCertain: Expected DaemonSets take no room.
	onlyCertain bool
}

func newShapes(space *resourceSpace, demands []*demand, daemons []capacity.Daemon, pools int) *shapes {
	return &shapes{
		space: space, daemons: daemons, demands: len(demands), keys: labelKeys(demands, daemons),
		known: make(map[string]*shape, pools), classes: map[string]*class{},
	}
}

// of returns the shape of nodes with these taints, resources and labels. Later layers of labels override earlier ones.
// It is fast for known shapes, as thousands of machines have few different ones.
func (s *shapes) of(taints []corev1.Taint, capacity vector, layers ...map[string]string) *shape {
	b := s.buffer[:0]
	for _, key := range s.keys {
		if v, ok := lookUp(layers, key.name); ok {
			b = append(append(b, key.standIn(v)...), 1)
		}
		b = append(b, 0)
	}
	for _, t := range taints {
		b = append(append(append(b, t.Key...), 1), t.Value...)
		b = append(append(append(b, 1), t.Effect...), 0)
	}
	c := s.classes[string(b)]
	if c == nil {
		c = s.newClass(mergeLabels(layers), taints)
		s.classes[string(b)] = c
	}
	for _, v := range capacity {
		b = binary.AppendVarint(b, v)
	}
	s.buffer = b
	sh := s.known[string(b)]
	if sh == nil {
		sh = &shape{class: c, key: string(b), capacity: capacity}
		if sh.subtractDaemons(); s.onlyCertain {
			sh.room = sh.certain
		}
		s.known[sh.key] = sh
	}
	return sh
}

// ignoreExpected gives the room of Expected DaemonSets to pods, also in shapes that are created later.
func (s *shapes) ignoreExpected() {
	s.onlyCertain = true
	for _, sh := range s.known {
		sh.room = sh.certain
	}
}

// dropIdlePreferences removes the preferences of d if all nodes that accept its pods meet them, or none does. They would only keep the pods
// from being packed with others.
func (s *shapes) dropIdlePreferences(d *demand) {
	if len(d.Profile.Preferences) == 0 {
		return
	}
	found := map[match]bool{}
	for _, c := range s.classes {
		found[(&shape{class: c}).match(d)] = true
	}
	if found[accepted] && found[preferred] {
		return
	}
	d.Profile.Preferences = nil
	for _, c := range s.classes {
		c.matches[d.index] = notComputed
	}
}

func (s *shapes) newClass(labels map[string]string, taints []corev1.Taint) *class {
	c := &class{labels: labels, taints: taints, matches: make([]match, s.demands), ports: map[string]bool{}}
	for _, d := range s.daemons {
		if !d.RunsOn(labels, taints) {
			continue
		}
		for _, a := range d.AntiAffinity {
			if a.TopologyKey == hostnameKey {
				c.ports[a.Set] = c.ports[a.Set] || !d.Expected
			}
		}
		c.daemons.add(&d)
		if request, _ := s.space.request(d.Resources); d.Expected {
			c.expected = append(c.expected, request)
		} else {
			c.running = append(c.running, request)
			c.proven.add(&d)
		}
	}
	return c
}

// subtractDaemons sets the shape's room. DaemonSets that are only Expected get at most half of a node, the smallest first,
// as a quota may refuse their pods.
func (sh *shape) subtractDaemons() {
	sh.certain = slices.Clone(sh.capacity)
	for _, request := range sh.running {
		sh.certain.subtract(request)
	}
	if sh.room = sh.certain; len(sh.expected) == 0 {
		return
	}
	sh.room = slices.Clone(sh.certain)
	half := slices.Clone(sh.capacity)
	for i := range half {
		half[i] /= 2
	}
	smallestFirst := func(a, b vector) int {
		return cmp.Or(cmp.Compare(size(a, sh.capacity), size(b, sh.capacity)), slices.Compare(a, b))
	}
	for _, request := range slices.SortedFunc(slices.Values(sh.expected), smallestFirst) {
		if request.within(half) {
			half.subtract(request)
			sh.room.subtract(request)
		}
	}
}

func (sh *shape) acceptsPods(d *demand) bool { return sh.match(d) >= accepted }

func (sh *shape) match(d *demand) match {
	if m := sh.matches[d.index]; m != notComputed {
		return m
	}
	return sh.computeMatch(d)
}

func (sh *shape) computeMatch(d *demand) match {
	switch m := &sh.matches[d.index]; {
	case !d.Profile.MatchesLabels(sh.labels):
		*m = lacksLabels
	case !capacity.Tolerates(d.Profile.Tolerations, sh.taints):
		*m = hasTaint
	case !sh.hasKeys(d):
		*m = lacksTopologyKeys
	case sh.refuses(d):
		*m = refused
	case slices.ContainsFunc(d.Profile.Preferences, func(set []capacity.Requirement) bool { return capacity.MatchesAll(set, sh.labels) }):
		*m = preferred
	default:
		*m = accepted
	}
	return sh.matches[d.index]
}

func (sh *shape) hasKeys(d *demand) bool {
	return sh.hasSpreadKeys(d) && !slices.ContainsFunc(d.unit.same, func(r capacity.Requirement) bool {
		v, ok := sh.labels[r.Key]
		return !ok || len(r.Values) > 0 && !slices.Contains(r.Values, v)
	})
}

// refuses reports whether the scheduler has said that it rejects such nodes for pods of d.
func (sh *shape) refuses(d *demand) bool {
	return slices.ContainsFunc(d.Profile.Exclusions, func(r capacity.Exclusion) bool {
		return (len(r.Offerings) == 0 || slices.Contains(r.Offerings, sh.labels[offeringKey])) && capacity.MatchesAll(r.Requirements, sh.labels)
	})
}

// portUsers reports which DaemonSets use a host port that pods of d need: one that certainly runs, or an Expected one.
func (sh *shape) portUsers(d *demand) (certain, expected bool) {
	for _, a := range d.Profile.AntiAffinity {
		if runs, has := sh.ports[a.Set]; has && a.TopologyKey == hostnameKey {
			certain, expected = certain || runs, expected || !runs
		}
	}
	return certain, expected
}

// together returns the shape's values of the topology keys that the unit has to share; empty if there are none.
func (sh *shape) together(u *unit) (values string) {
	if len(u.same) == 1 {
		return sh.labels[u.same[0].Key]
	}
	for _, r := range u.same {
		values += sh.labels[r.Key] + "\x00"
	}
	return values
}

// lookUp returns a label from the last layer that has it.
func lookUp(layers []map[string]string, key string) (value string, ok bool) {
	for i := len(layers) - 1; i >= 0 && !ok; i-- {
		value, ok = layers[i][key]
	}
	return value, ok
}

func mergeLabels(layers []map[string]string) map[string]string {
	all := map[string]string{}
	for _, labels := range layers {
		maps.Copy(all, labels)
	}
	return all
}
