package fit

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/podset"
)

// SpreadDomains returns the domains in which a hard spread constraint of p allows p, given the pods on all nodes that are together with n.
// The domain of the host name is the node's name. Nodes for which gone returns true are not counted. It returns none unless the node is
// from Together and the pod from Cluster.Pod.
func (n *Node) SpreadDomains(p *Pod, s podneeds.Spread, gone func(node string) bool) map[string]bool {
	skew := n.SkewOf(p, s, gone)
	if skew == nil {
		return nil
	}
	most := skew.Most()
	allowed := make(map[string]bool, len(skew.pods))
	for domain, count := range skew.pods {
		if count <= most {
			allowed[domain] = true
		}
	}
	return allowed
}

// Skew counts the pods of one hard spread constraint by domain.
type Skew struct {
	constraint podneeds.Spread
	pods       map[string]int64
	// own is 1 if the constraint counts the pod that has it, and otherwise 0.
	own int64
}

// SkewOf returns the counts for SpreadDomains; nil if that returns none.
func (n *Node) SkewOf(p *Pod, s podneeds.Spread, gone func(node string) bool) *Skew {
	if p.who == nil || n.crowd == nil {
		return nil
	}
	at := slices.IndexFunc(p.who.spreads, func(c corev1.TopologySpreadConstraint) bool {
		return c.TopologyKey == s.TopologyKey && c.WhenUnsatisfiable == s.WhenUnsatisfiable
	})
	if at < 0 {
		return nil
	}
	t := &term{
		topologyKey: corev1.LabelHostname,
		Selector:    podset.OfSpread(&p.who.spreads[at], &metav1.ObjectMeta{Namespace: p.who.namespace, Labels: p.who.labels}),
		kind:        spreadTerm,
	}
	byNode := n.crowd.selected(t)
	pods := map[string]int64{}
	for _, other := range n.crowd.nodes {
		if domain, _ := other.domain(s.TopologyKey); other.countsFor(p, s) && !gone(other.Name) {
			pods[domain] += byNode[other.Name]
		}
	}
	skew := &Skew{constraint: s, pods: pods}
	if t.selects(p.who) {
		skew.own = 1
	}
	return skew
}

// Most returns how many pods a domain may have at most to get another one.
func (s *Skew) Most() int64 {
	floor := int64(math.MaxInt32)
	for _, count := range s.pods {
		floor = min(floor, count)
	}
	if len(s.pods) < int(s.constraint.MinDomains) {
		floor = 0
	}
	return floor + int64(s.constraint.MaxSkew) - s.own
}

// Include counts the domain of a node, even if that is not together with the others.
func (s *Skew) Include(n *Node) {
	domain, labelled := n.domain(s.constraint.TopologyKey)
	if _, known := s.pods[domain]; labelled && !known {
		s.pods[domain] = 0
	}
}

// Allows reports whether the node has a domain, and that has no more pods than a result of Most.
func (s *Skew) Allows(n *Node, most int64) bool {
	domain, labelled := n.domain(s.constraint.TopologyKey)
	return labelled && s.pods[domain] <= most
}

// Add counts one more of the pods on a node that Allows it.
func (s *Skew) Add(n *Node) {
	domain, _ := n.domain(s.constraint.TopologyKey)
	s.pods[domain] += s.own
}

// countsFor reports whether the scheduler counts the node for a hard spread constraint of p.
func (n *Node) countsFor(p *Pod, s podneeds.Spread) bool {
	for _, other := range p.Spread {
		if _, labelled := n.domain(other.TopologyKey); !labelled && other.WhenUnsatisfiable == corev1.DoNotSchedule {
			return false
		}
	}
	return (s.IgnoreAffinity || p.MatchesLabels(n.Labels)) && (!s.HonorTaints || podneeds.Tolerates(p.Tolerations, n.Taints))
}
