package model

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Shape is what the cluster's pods can distinguish about a node. Nodes with equal shapes share one object.
type Shape struct {
	*Class
	Key string
	// Capacity is the node's allocatable resources. Room is what its DaemonSets leave of them. certain is what the DaemonSets leave that are not Expected.
	Capacity, Room, certain Vector
}

// Class is the part of a shape that does not depend on the size of the node. Most offerings share a few classes.
type Class struct {
	// Index numbers the classes of pools and machines.
	Index int
	// Labels are those of its first node. The other nodes meet the same requirements, and have the same values of topology keys.
	Labels     map[string]string
	Taints     []corev1.Taint
	softTaints []corev1.Taint
	zone       string
	matches    []Match // a cache, by Need.Index
	// running and expected are the requests of its DaemonSets.
	running, expected []Vector
	// ports are the host ports of its DaemonSets, as sets of anti-affinity. The value is false if the DaemonSet is only Expected.
	ports map[string]bool
	// daemons has the rules of all its DaemonSets, and proven those of the DaemonSets that are not Expected.
	daemons, proven daemonRules
}

// daemonRules has the sets with pods of some DaemonSets, and the sets that the anti-affinity of these excludes.
type daemonRules struct{ sets, avoids []string }

func (r *daemonRules) add(d *podneeds.Daemon) {
	r.sets = append(r.sets, d.Sets...)
	for _, t := range d.Avoids {
		r.avoids = append(r.avoids, t.Set)
	}
}

// Match is whether labels, taints and topology keys allow pods on a node.
type Match int32

// The matches, from the worst to the best.
const (
	NotComputed Match = iota
	LacksLabels
	HasTaint
	LacksTopologyKeys
	// Withheld: the node is static, and must not get the pods.
	Withheld
	// Refused: the scheduler has said that it rejects such nodes. Pods that were bound before may run there.
	Refused
	// Accepted is the lowest match of nodes that accept the pods. Higher ones have a rank and a score: see preference.go.
	Accepted
)

// failed returns the rule that refuses the pods, if there is one.
func (m Match) failed() Check { return failedChecks[min(m, Accepted)] }

var failedChecks = [Accepted + 1]Check{
	LacksLabels: CheckLabels, HasTaint: CheckTaints, LacksTopologyKeys: CheckTopologyKeys, Withheld: CheckTaints, Refused: CheckExclusions,
}

// Shapes creates the shapes of a problem.
type Shapes struct {
	space   *ResourceSpace
	daemons []podneeds.Daemon
	needs   int
	// keys are the label keys that a need or a DaemonSet uses. Shapes ignore all others.
	keys    []*labelKey
	known   map[string]*Shape
	classes map[string]*Class
	buffer  []byte
	// onlyCertain: Expected DaemonSets take no room.
	onlyCertain bool
}

func newShapes(space *ResourceSpace, needs []*Need, daemons []podneeds.Daemon, pools int) *Shapes {
	return &Shapes{
		space: space, daemons: daemons, needs: len(needs), keys: labelKeys(needs, daemons),
		known: make(map[string]*Shape, pools), classes: map[string]*Class{},
	}
}

// Of returns the shape of nodes with these taints, resources and labels. Later layers of labels override earlier ones.
// It is fast for known shapes, as thousands of machines have few different ones.
func (s *Shapes) Of(taints []corev1.Taint, capacity Vector, layers ...map[string]string) *Shape {
	b := s.buffer[:0]
	for _, key := range s.keys {
		if v, ok := lookUp(layers, key.name); ok {
			b = append(append(b, key.canonicalValue(v)...), 1)
		}
		b = append(b, 0)
	}
	for _, t := range taints {
		b = append(append(append(b, t.Key...), 1), t.Value...)
		b = append(append(append(b, 1), t.Effect...), 0)
	}
	c := s.classes[string(b)]
	if c == nil {
		c = s.newClass(MergeLabels(layers), taints)
		s.classes[string(b)] = c
	}
	for _, v := range capacity {
		b = binary.AppendVarint(b, v)
	}
	s.buffer = b
	shape := s.known[string(b)]
	if shape == nil {
		shape = &Shape{Class: c, Key: string(b), Capacity: capacity}
		shape.subtractDaemons()
		if s.onlyCertain {
			shape.Room = shape.certain
		}
		s.known[shape.Key] = shape
	}
	return shape
}

// ignoreExpected gives the room of Expected DaemonSets to pods, also in shapes that are created later.
func (s *Shapes) ignoreExpected() {
	s.onlyCertain = true
	for _, shape := range s.known {
		shape.Room = shape.certain
	}
}

func (s *Shapes) newClass(labels map[string]string, taints []corev1.Taint) *Class {
	c := &Class{Index: len(s.classes), Labels: labels, Taints: taints, zone: labels[corev1.LabelTopologyZone], matches: make([]Match, s.needs),
		ports: map[string]bool{}}
	c.softTaints = softTaintsIn(taints)
	for _, d := range s.daemons {
		if !d.RunsOn(labels, taints) {
			continue
		}
		for _, a := range d.AntiAffinity {
			if a.TopologyKey == HostnameKey {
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
func (shape *Shape) subtractDaemons() {
	shape.certain = slices.Clone(shape.Capacity)
	for _, request := range shape.running {
		shape.certain.subtract(request)
	}
	shape.Room = shape.certain
	if len(shape.expected) == 0 {
		return
	}
	shape.Room = slices.Clone(shape.certain)
	half := slices.Clone(shape.Capacity)
	for i := range half {
		half[i] /= 2
	}
	smallestFirst := func(a, b Vector) int {
		return cmp.Or(cmp.Compare(size(a, shape.Capacity), size(b, shape.Capacity)), slices.Compare(a, b))
	}
	for _, request := range slices.SortedFunc(slices.Values(shape.expected), smallestFirst) {
		if request.Within(half) {
			half.subtract(request)
			shape.Room.subtract(request)
		}
	}
}

// AcceptsPods reports whether labels, taints and exclusions allow new pods of the need. Searches use it to skip shapes before they call Admits.
func (shape *Shape) AcceptsPods(need *Need) bool { return shape.Match(need) >= Accepted }

// Match returns how the labels and taints of the nodes suit pods of the need.
func (shape *Shape) Match(need *Need) Match {
	if m := shape.matches[need.Index]; m != NotComputed {
		return m
	}
	return shape.computeMatch(need)
}

func (shape *Shape) computeMatch(need *Need) Match {
	m := &shape.matches[need.Index]
	switch {
	case !need.Profile.MatchesLabels(shape.Labels):
		*m = LacksLabels
	case !podneeds.Tolerates(need.Profile.Tolerations, shape.Taints):
		*m = HasTaint
	case !shape.hasKeys(need):
		*m = LacksTopologyKeys
	case shape.isExcluded(need):
		*m = Refused
	default:
		*m = need.matchOfAccepted(shape.Class)
	}
	return shape.matches[need.Index]
}

func (shape *Shape) hasKeys(need *Need) bool {
	return shape.hasSpreadKeys(need) && !slices.ContainsFunc(need.Unit.SameDomain, func(r capacity.Requirement) bool {
		v, ok := shape.Labels[r.Key]
		return !ok || (len(r.Values) > 0 && !slices.Contains(r.Values, v))
	})
}

// isExcluded reports whether the scheduler has said that it rejects such nodes for pods of the need.
func (shape *Shape) isExcluded(need *Need) bool {
	return slices.ContainsFunc(need.Profile.Exclusions, func(r podneeds.Exclusion) bool {
		return (len(r.Offerings) == 0 || slices.Contains(r.Offerings, shape.Labels[offeringKey])) && capacity.MatchesAll(r.Requirements, shape.Labels)
	})
}

// portUsers reports which DaemonSets use a host port that the need's pods ask for: one that certainly runs, or an Expected one.
func (shape *Shape) portUsers(need *Need) (certain, expected bool) {
	for _, a := range need.Profile.AntiAffinity {
		if runs, has := shape.ports[a.Set]; has && a.TopologyKey == HostnameKey {
			certain = certain || runs
			expected = expected || !runs
		}
	}
	return certain, expected
}

// DomainFor returns the shape's values of the topology keys that the unit has to share; empty if there are none.
func (shape *Shape) DomainFor(unit *Unit) (values string) {
	if len(unit.SameDomain) == 1 {
		return shape.Labels[unit.SameDomain[0].Key]
	}
	for _, r := range unit.SameDomain {
		values += shape.Labels[r.Key] + "\x00"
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

// MergeLabels returns the labels of all layers. Later layers override earlier ones.
func MergeLabels(layers []map[string]string) map[string]string {
	all := map[string]string{}
	for _, labels := range layers {
		maps.Copy(all, labels)
	}
	return all
}
