package podneeds

import (
	"cmp"
	"slices"
	"sort"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podspread"
)

// This file finds the pods that a saving cannot move, because the scheduler might narrow their workload and no taint would prevent that.
// The planner knows neither the pods on static nodes nor the rules of a single pod, and would launch nodes for them in vain.

// takes reports whether the scheduler might send a pod to the node. It avoids a retiring one.
func (n *node) takes(p *Profile) bool {
	return !n.cordoned && !n.retiring && p.Resources.Fits(n.free()) && Tolerates(p.Tolerations, n.taints) && p.MatchesLabels(n.labels)
}

func (n *node) free() capacity.Resources {
	if n.room != nil {
		return n.room
	}
	free := capacity.ResourcesOf(n.allocatable)
	for _, p := range n.pods {
		if !p.terminal {
			free = free.Sub(p.footprint().Resources)
			free[corev1.ResourcePods]--
		}
	}
	n.room = free
	return free
}

// footprint returns a profile with the requests and the host ports of a pod on a node.
func (p *pod) footprint() *Profile {
	switch {
	case p.row != nil:
		return &p.row.profile
	case p.daemon != nil:
		return &p.daemon.profile
	case p.takes != nil:
		return p.takes
	}
	return &Profile{}
}

// layout counts the Ready pods of a workload.
type layout struct {
	zones map[string]int32
	nodes map[*node]int32
}

func layoutOf(pods []*pod) layout {
	l := layout{zones: map[string]int32{}, nodes: map[*node]int32{}}
	for _, p := range pods {
		if p.node != nil {
			l.zones[p.node.zone()]++
			l.nodes[p.node]++
		}
	}
	return l
}

func (n *node) zone() string { return n.labels[corev1.LabelTopologyZone] }

func (l layout) moveOf(p *pod) podspread.Move {
	before := podspread.Width{Zones: len(l.zones), Nodes: len(l.nodes)}
	others := before
	if l.zones[p.node.zone()] == 1 {
		others.Zones--
	}
	if l.nodes[p.node] == 1 {
		others.Nodes--
	}
	return podspread.Move{Rules: p.wish, Before: before, Others: others}
}

// othersIn counts the pods in a zone, without one of them.
func (l layout) othersIn(zone string, p *pod) int32 {
	if zone == p.node.zone() {
		return l.zones[zone] - 1
	}
	return l.zones[zone]
}

// place returns another node as a place for a pod, and whether its hard rules are sure to allow that.
func (l layout) place(p *pod, n *node) (place podspread.Place, allowed bool) {
	inZone := l.othersIn(n.zone(), p)
	profile := &p.row.profile
	skewed := slices.ContainsFunc(profile.Spread, func(s Spread) bool {
		near := inZone
		if s.TopologyKey == corev1.LabelHostname {
			near = l.nodes[n]
		}
		return s.WhenUnsatisfiable == corev1.DoNotSchedule && near >= s.MaxSkew
	})
	repelled := len(profile.AntiAffinity) > 0 && l.nodes[n] > 0
	return podspread.Place{NewZone: inZone == 0, NewNode: l.nodes[n] == 0}, !skewed && !repelled
}

// steeringCheck judges the pods of one survey.
type steeringCheck struct {
	running *running
	// nodes has, by zone, those that may be an obstacle: the static ones, or all if they are too many to taint. Those with most free cpu come first.
	nodes map[string][]*node
}

func (r *Rollup) newSteeringCheck() *steeringCheck {
	c := &steeringCheck{running: &r.running, nodes: map[string][]*node{}}
	for _, n := range r.nodes {
		if n.static() || (n.known && len(r.nodes) > podspread.MaxSteered) {
			c.nodes[n.zone()] = append(c.nodes[n.zone()], n)
		}
	}
	for _, nodes := range c.nodes {
		slices.SortFunc(nodes, func(a, b *node) int { return cmp.Compare(b.freeCPU(), a.freeCPU()) })
	}
	return c
}

func (n *node) freeCPU() int64 { return n.free()[corev1.ResourceCPU] }

// withCPUFor returns those of the sorted nodes that have enough cpu for a pod. That keeps the search short in a full cluster.
func withCPUFor(p *pod, nodes []*node) []*node {
	cpu := p.row.profile.Resources[corev1.ResourceCPU]
	return nodes[:sort.Search(len(nodes), func(i int) bool { return nodes[i].freeCPU() < cpu })]
}

// unsteerable reports whether the successor of a pod might go to a node from which it cannot be steered away.
func (c *steeringCheck) unsteerable(p *pod, l layout) bool {
	move := l.moveOf(p)
	options := move.Options(p.row.profile.Tolerations)
	reaches := c.reachOf(p)
	obstructs := func(n *node) bool {
		if n == p.node || !reaches(n) || !n.takes(&p.row.profile) {
			return false
		}
		if place, allowed := l.place(p, n); allowed {
			options.Add(place, nil, n.static())
		}
		return options.Obstacle() != ""
	}
	for n := range l.nodes {
		if obstructs(n) {
			return true
		}
	}
	for zone, nodes := range c.nodes {
		tempts := move.Tempts(podspread.Place{NewZone: l.othersIn(zone, p) == 0, NewNode: true})
		if tempts && slices.ContainsFunc(withCPUFor(p, nodes), func(n *node) bool { return l.nodes[n] == 0 && obstructs(n) }) {
			return true
		}
	}
	return false
}

// reachOf returns whether a node can use the volumes of a pod. As in a drain, an unknown volume ties the pod to its zone.
func (c *steeringCheck) reachOf(p *pod) func(*node) bool {
	volumes := c.running.volumesOf(p)
	if len(volumes) < len(p.terms.Claims()) {
		return func(n *node) bool { return n.zone() == p.node.zone() }
	}
	profile := Profile{}.WithVolumes(volumes)
	return func(n *node) bool { return profile.MatchesLabels(n.labels) }
}

// canSteerAllPods reports whether the manager could taint all nodes that take pods, and no pod tolerates that taint.
func (r *Rollup) canSteerAllPods() bool {
	open := 0
	for _, n := range r.nodes {
		if n.cordoned || n.retiring {
			continue
		}
		open++
		if n.static() || open > podspread.MaxSteered {
			return false
		}
	}
	for _, w := range r.rows {
		if podspread.IgnoresSteering(w.profile.Tolerations) {
			return false
		}
	}
	return true
}

// unsteerable returns the pods whose successors might go to a node from which they cannot be steered away.
func (r *Rollup) unsteerable() sets.Set[*pod] {
	if r.canSteerAllPods() {
		return nil
	}
	check := sync.OnceValue(r.newSteeringCheck)
	atRisk := func(p *pod) bool { return p.wish.Nodes && p.node.managed() && !p.node.draining }
	out := sets.New[*pod]()
	for _, pods := range r.evictions.serving {
		if !slices.ContainsFunc(pods, atRisk) || !mayNarrow(pods) {
			continue
		}
		l := layoutOf(pods)
		for _, p := range pods {
			if atRisk(p) && l.moveOf(p).Tempts(podspread.Place{}) && check().unsteerable(p, l) {
				out.Insert(p)
			}
		}
	}
	return out
}
