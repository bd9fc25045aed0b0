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
	// Capacity is before DaemonSets are subtracted, and room after. For certain, only DaemonSets that are not Expected are subtracted.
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
	matches    []Match // a cache, by Demand.Index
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
	demands int
	// keys are the label keys that a need or a DaemonSet uses. Shapes ignore all others.
	keys    []*labelKey
	known   map[string]*Shape
	classes map[string]*Class
	buffer  []byte
	// onlyCertain: Expected DaemonSets take no room.
	onlyCertain bool
}

func newShapes(space *ResourceSpace, demands []*Demand, daemons []podneeds.Daemon, pools int) *Shapes {
	return &Shapes{
		space: space, daemons: daemons, demands: len(demands), keys: labelKeys(demands, daemons),
		known: make(map[string]*Shape, pools), classes: map[string]*Class{},
	}
}

// Of returns the shape of nodes with these taints, resources and labels. Later layers of labels override earlier ones.
// It is fast for known shapes, as thousands of machines have few different ones.
func (s *Shapes) Of(taints []corev1.Taint, capacity Vector, layers ...map[string]string) *Shape {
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
		c = s.newClass(MergeLabels(layers), taints)
		s.classes[string(b)] = c
	}
	for _, v := range capacity {
		b = binary.AppendVarint(b, v)
	}
	s.buffer = b
	sh := s.known[string(b)]
	if sh == nil {
		sh = &Shape{Class: c, Key: string(b), Capacity: capacity}
		sh.subtractDaemons()
		if s.onlyCertain {
			sh.Room = sh.certain
		}
		s.known[sh.Key] = sh
	}
	return sh
}

// ignoreExpected gives the room of Expected DaemonSets to pods, also in shapes that are created later.
func (s *Shapes) ignoreExpected() {
	s.onlyCertain = true
	for _, sh := range s.known {
		sh.Room = sh.certain
	}
}

func (s *Shapes) newClass(labels map[string]string, taints []corev1.Taint) *Class {
	c := &Class{Index: len(s.classes), Labels: labels, Taints: taints, zone: labels[corev1.LabelTopologyZone], matches: make([]Match, s.demands),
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
func (sh *Shape) subtractDaemons() {
	sh.certain = slices.Clone(sh.Capacity)
	for _, request := range sh.running {
		sh.certain.subtract(request)
	}
	sh.Room = sh.certain
	if len(sh.expected) == 0 {
		return
	}
	sh.Room = slices.Clone(sh.certain)
	half := slices.Clone(sh.Capacity)
	for i := range half {
		half[i] /= 2
	}
	smallestFirst := func(a, b Vector) int {
		return cmp.Or(cmp.Compare(size(a, sh.Capacity), size(b, sh.Capacity)), slices.Compare(a, b))
	}
	for _, request := range slices.SortedFunc(slices.Values(sh.expected), smallestFirst) {
		if request.Within(half) {
			half.subtract(request)
			sh.Room.subtract(request)
		}
	}
}

// AcceptsPods reports whether labels, taints and exclusions allow new pods of d. Searches use it to skip shapes before they call Admits.
func (sh *Shape) AcceptsPods(d *Demand) bool { return sh.Match(d) >= Accepted }

// Match returns how the labels and taints of the nodes suit pods of d.
func (sh *Shape) Match(d *Demand) Match {
	if m := sh.matches[d.Index]; m != NotComputed {
		return m
	}
	return sh.computeMatch(d)
}

func (sh *Shape) computeMatch(d *Demand) Match {
	switch m := &sh.matches[d.Index]; {
	case !d.Profile.MatchesLabels(sh.Labels):
		*m = LacksLabels
	case !podneeds.Tolerates(d.Profile.Tolerations, sh.Taints):
		*m = HasTaint
	case !sh.hasKeys(d):
		*m = LacksTopologyKeys
	case sh.refuses(d):
		*m = Refused
	default:
		*m = d.matchOfAccepted(sh.Class)
	}
	return sh.matches[d.Index]
}

func (sh *Shape) hasKeys(d *Demand) bool {
	return sh.hasSpreadKeys(d) && !slices.ContainsFunc(d.Unit.Same, func(r capacity.Requirement) bool {
		v, ok := sh.Labels[r.Key]
		return !ok || (len(r.Values) > 0 && !slices.Contains(r.Values, v))
	})
}

// refuses reports whether the scheduler has said that it rejects such nodes for pods of d.
func (sh *Shape) refuses(d *Demand) bool {
	return slices.ContainsFunc(d.Profile.Exclusions, func(r podneeds.Exclusion) bool {
		return (len(r.Offerings) == 0 || slices.Contains(r.Offerings, sh.Labels[offeringKey])) && capacity.MatchesAll(r.Requirements, sh.Labels)
	})
}

// portUsers reports which DaemonSets use a host port that pods of d need: one that certainly runs, or an Expected one.
func (sh *Shape) portUsers(d *Demand) (certain, expected bool) {
	for _, a := range d.Profile.AntiAffinity {
		if runs, has := sh.ports[a.Set]; has && a.TopologyKey == HostnameKey {
			certain = certain || runs
			expected = expected || !runs
		}
	}
	return certain, expected
}

// Together returns the shape's values of the topology keys that the unit has to share; empty if there are none.
func (sh *Shape) Together(u *Unit) (values string) {
	if len(u.Same) == 1 {
		return sh.Labels[u.Same[0].Key]
	}
	for _, r := range u.Same {
		values += sh.Labels[r.Key] + "\x00"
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
