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
	floor := int64(math.MaxInt32)
	for _, count := range pods {
		floor = min(floor, count)
	}
	if len(pods) < int(s.MinDomains) {
		floor = 0
	}
	most := floor + int64(s.MaxSkew)
	if t.selects(p.who) {
		most--
	}
	allowed := make(map[string]bool, len(pods))
	for domain, count := range pods {
		if count <= most {
			allowed[domain] = true
		}
	}
	return allowed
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
