package fit

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/podset"
)

// identity is what rules between pods depend on. A profile does not have it.
type identity struct {
	namespace     string
	labels        map[string]string
	repels, joins []term
	spreads       []corev1.TopologySpreadConstraint
	// terminating is set only by Cluster.Node. A drain passes a terminating pod to Cluster.Pod in place of its successor.
	terminating bool
	// sets is set only for a podneeds.PodSummary, which has no labels. It has the sets of the terms that select the pods.
	sets sets.Set[string]
}

// term is a term of required affinity or anti-affinity, or the selector of a spread constraint.
type term struct {
	topologyKey string
	podset.Selector
	kind termKind
}

type termKind int

const (
	antiAffinityTerm termKind = iota
	affinityTerm
	spreadTerm
)

func identityOf(pod *corev1.Pod) *identity {
	who := &identity{namespace: pod.Namespace, labels: pod.Labels, spreads: pod.Spec.TopologySpreadConstraints}
	if a := pod.Spec.Affinity; a != nil && a.PodAntiAffinity != nil {
		for _, t := range a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution {
			who.repels = append(who.repels, term{topologyKey: t.TopologyKey, Selector: podset.OfTerm(&t, &pod.ObjectMeta), kind: antiAffinityTerm})
		}
	}
	if a := pod.Spec.Affinity; a != nil && a.PodAffinity != nil {
		terms := a.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution
		for _, t := range terms {
			who.joins = append(who.joins, term{topologyKey: t.TopologyKey, Selector: podset.OfAll(terms, &pod.ObjectMeta), kind: affinityTerm})
		}
	}
	return who
}

// selects leaves terms that depend on the labels of namespaces to the scheduler: in doubt, it lets the pod fit.
func (t *term) selects(who *identity) bool {
	if who.sets != nil {
		return who.sets.Has(t.Set)
	}
	if t.kind == affinityTerm {
		return t.MaySelect(who.namespace, who.labels)
	}
	return t.Selects(who.namespace, nil, who.labels)
}

// MeetsAffinity reports whether the node is near the pods that the pod's required affinity selects. Fits does not check that, as the
// result depends on the order in which pods are placed. It is true unless the node is from Together and the pod from Cluster.Pod.
func (n *Node) MeetsAffinity(p *Pod) bool {
	if p.who == nil || n.crowd == nil {
		return true
	}
	first := n.crowd.isFirst(p.who)
	for i := range p.who.joins {
		t := &p.who.joins[i]
		domain, has := n.domain(t.topologyKey)
		if !has || (!first && n.crowd.selected(t)[domain] == 0) {
			return false
		}
	}
	return true
}

// isFirst reports whether the pod's affinity selects the pod itself, and no term finds another one. The scheduler places such a pod anywhere.
func (c *crowd) isFirst(who *identity) bool {
	for i := range who.joins {
		if t := &who.joins[i]; len(c.selected(t)) > 0 || !t.selects(who) {
			return false
		}
	}
	return true
}

// guest is an entry in the log of a node's pods. pods is negative if they have left.
type guest struct {
	*identity
	pods int64
}

// repels reports whether anti-affinity of the pod, or that of a pod on or near the node, keeps the pod off it.
func (n *Node) repels(who *identity) bool {
	var conflicts int64
	for _, g := range n.guests {
		if n.keepsOut(g.identity, who) || n.keepsOut(who, g.identity) {
			conflicts += g.pods
		}
	}
	return conflicts > 0 || (n.crowd != nil && n.crowd.repels(n, who))
}

// keepsOut reports whether a pod on the node has anti-affinity that applies to another one there.
func (n *Node) keepsOut(owner, other *identity) bool {
	for i := range owner.repels {
		if _, applies := n.domain(owner.repels[i].topologyKey); applies && owner.repels[i].selects(other) {
			return true
		}
	}
	return false
}

// crowd counts the pods of nodes that are together, for terms that depend on more than one node.
type crowd struct {
	nodes  []*Node
	byTerm map[termID]*tally
	index  podset.Index[*tally]
}

type termID struct {
	topologyKey, set string
	kind             termKind
}

// tally counts by domain the pods that a term selects, and those that have the term.
type tally struct {
	term
	selected, owners map[string]int64
}

// gather makes the nodes one crowd.
func gather(nodes []*Node) {
	c := &crowd{nodes: nodes, byTerm: map[termID]*tally{}, index: podset.Index[*tally]{}}
	for _, n := range nodes {
		n.crowd = c
		n.guests = slices.Clip(n.guests)
		for _, g := range n.guests {
			c.addOwners(n, g)
		}
	}
}

// tally returns the tally of a term. Its selected pods are counted when they are first asked for.
func (c *crowd) tally(t *term) *tally {
	key := termID{topologyKey: t.topologyKey, set: t.Set, kind: t.kind}
	if c.byTerm[key] == nil {
		c.byTerm[key] = &tally{term: *t, owners: map[string]int64{}}
		c.index.Add(c.byTerm[key], t.Selector)
	}
	return c.byTerm[key]
}

// wideDomain returns the node's domain of a term, unless that is the node itself.
func (n *Node) wideDomain(t *term) (string, bool) {
	value, has := n.Labels[t.topologyKey]
	return value, has && t.topologyKey != corev1.LabelHostname
}

func (c *crowd) add(n *Node, g guest) {
	c.addOwners(n, g)
	for t := range c.index.Candidates(g.namespace, g.labels) {
		if t.selected != nil {
			t.add(n, g)
		}
	}
}

func (c *crowd) addOwners(n *Node, g guest) {
	for i := range g.repels {
		if domain, ok := n.wideDomain(&g.repels[i]); ok {
			c.tally(&g.repels[i]).owners[domain] += g.pods
		}
	}
}

func (t *tally) add(n *Node, g guest) {
	if t.kind == spreadTerm && g.terminating {
		return // the scheduler counts such a pod only for affinity and anti-affinity
	}
	if t.selects(g.identity) {
		if domain, ok := n.domain(t.topologyKey); ok {
			t.selected[domain] += g.pods
			if t.selected[domain] == 0 {
				delete(t.selected, domain)
			}
		}
	}
}

func (c *crowd) selected(of *term) map[string]int64 {
	t := c.tally(of)
	if t.selected == nil {
		t.selected = map[string]int64{}
		for _, n := range c.nodes {
			for _, g := range n.guests {
				t.add(n, g)
			}
		}
	}
	return t.selected
}

func (c *crowd) repels(n *Node, who *identity) bool {
	for i := range who.repels {
		if domain, ok := n.wideDomain(&who.repels[i]); ok && c.selected(&who.repels[i])[domain] > 0 {
			return true
		}
	}
	for t := range c.index.Candidates(who.namespace, who.labels) {
		if domain, ok := n.wideDomain(&t.term); ok && t.owners[domain] > 0 && t.selects(who) {
			return true
		}
	}
	return false
}
