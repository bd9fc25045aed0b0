package fit

import (
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/podset"
)

// OnStaticNode is the podneeds.StaticFit that Drover uses. With it, Node.Fits decides about the room for savings, as it does for drains.
func OnStaticNode(static *podneeds.StaticNode, residents *podneeds.PodSummary) func(*podneeds.PodSummary) bool {
	n := Cluster{}.New(static.ID, static.Labels, static.Taints, static.Free)
	var pod Pod // all calls reuse it, as there may be one for each need
	pod.setSummary(residents)
	n.note(&pod, 1) // their requests are already subtracted from Free
	return func(moving *podneeds.PodSummary) bool {
		pod.setSummary(moving)
		pods, _ := n.Fits(&pod)
		return pods > 0
	}
}

func (p *Pod) setSummary(s *podneeds.PodSummary) {
	*p = Pod{Profile: s.Profile}
	if len(s.Sets)+len(s.Repels) == 0 {
		return
	}
	p.who = &identity{sets: s.Sets}
	for _, t := range s.Repels {
		p.who.repels = append(p.who.repels, term{topologyKey: t.TopologyKey, Selector: podset.Selector{Set: t.Set}, kind: antiAffinityTerm})
	}
}
