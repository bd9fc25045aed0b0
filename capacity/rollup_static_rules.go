package capacity

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
)

// staticRules checks the rules that depend on the pods of a static node, as the planner does not know these pods. In doubt it refuses a
// pod. The planner itself checks the rules by other topology keys than the host name.
type staticRules struct {
	rows map[string]*row
	// lastOtherNode has, for a static node, the IDs of the needs whose workload would run only there after a move.
	lastOtherNode map[*node]sets.Set[string]
}

func newStaticRules(r *Rollup) *staticRules {
	rules := &staticRules{rows: r.rows, lastOtherNode: map[*node]sets.Set[string]{}}
	for _, pods := range r.evictions.serving {
		for _, p := range pods {
			if p.wish.Nodes && p.node.managed() {
				rules.addWorkload(pods)
				break
			}
		}
	}
	return rules
}

// addWorkload takes the Ready pods of a workload that has to stay on two nodes. If they run on several machines, the planner sees to that.
func (r *staticRules) addWorkload(pods []*pod) {
	nodes := layoutOf(pods).nodes
	if len(nodes) != 2 {
		return
	}
	for n := range nodes {
		if !n.static() {
			continue
		}
		for _, p := range pods {
			if w := p.countedIn(); w != nil {
				r.lastOtherNode[n] = sets.New(w.id).Union(r.lastOtherNode[n])
			}
		}
	}
}

// on returns the check of whether a node refuses the pods of a need.
func (r *staticRules) on(n *node) func(*Need) bool {
	pods := neighborsOn(n)
	return func(need *Need) bool {
		p := &need.Profile
		// The roll-up knows neither the free devices of a static node, nor the rule behind an exclusion.
		unknown := p.Devices != nil || len(p.Exclusions) > 0
		return unknown || r.lastOtherNode[n].Has(need.ID) || pods.excludedBy(p) || pods.exclude(r.rows[need.ID])
	}
}

// neighbors is what rules by host name can know about the pods of a node.
type neighbors struct {
	// sets have one of the pods. repelled are the sets to which one has anti-affinity.
	sets, repelled sets.Set[string]
	// ports are their host ports, on any address.
	ports sets.Set[string]
}

func neighborsOn(n *node) neighbors {
	x := neighbors{sets: sets.New[string](), repelled: sets.New[string](), ports: sets.New[string]()}
	for _, p := range n.pods {
		if p.terminal {
			continue
		}
		for _, set := range p.in {
			x.sets.Insert(set.Set)
		}
		for _, t := range p.repels {
			if t.TopologyKey == corev1.LabelHostname {
				x.repelled.Insert(t.Set)
			}
		}
		for _, a := range p.footprint().AntiAffinity {
			if isPort(a) {
				x.ports.Insert(portOnAnyAddress(a))
			}
		}
	}
	return x
}

func portOnAnyAddress(a AntiAffinity) string {
	port, _, _ := strings.Cut(a.Set, PortAddress)
	return port
}

// excludedBy reports whether a rule of the profile keeps its pods away from the neighbors. A hard spread allows only a node without pods
// that it counts, because there it allows maxSkew pods whatever the other nodes have.
func (x neighbors) excludedBy(p *Profile) bool {
	selects := func(t PodTerm) bool { return t.TopologyKey == corev1.LabelHostname && x.sets.Has(t.Set) }
	conflicts := func(a AntiAffinity) bool {
		return selects(PodTerm(a)) || (isPort(a) && x.ports.Has(portOnAnyAddress(a)))
	}
	mayCount := func(s Spread) bool {
		return s.hard() && s.TopologyKey == corev1.LabelHostname && (s.Set == "" || x.sets.Has(s.Set))
	}
	return slices.ContainsFunc(p.AntiAffinity, conflicts) || slices.ContainsFunc(p.Avoids, selects) || slices.ContainsFunc(p.Spread, mayCount)
}

// exclude reports whether a neighbor has anti-affinity to a pod of the row.
func (x neighbors) exclude(w *row) bool {
	if w == nil || x.repelled.Len() == 0 {
		return false
	}
	for share := range w.shares {
		if x.repelled.Has(share.set.Set) {
			return true
		}
	}
	return false
}
