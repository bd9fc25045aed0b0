package podneeds

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/podspread"
)

// PodSummary describes several pods as one, for a StaticFit: the pods of a need, or all pods of a static node.
type PodSummary struct {
	// Profile has only the host ports if the pods are those of a node.
	Profile Profile
	// Sets are the sets that have at least one of the pods. It is not nil.
	Sets sets.Set[string]
	// Repels is the required anti-affinity that at least one of the pods has.
	Repels []PodTerm
}

// StaticFit returns the check of whether a pod fits on a static node beside its residents. Pass fit.OnStaticNode. It is a parameter
// because package fit imports this package.
type StaticFit func(node *StaticNode, residents *PodSummary) func(*PodSummary) bool

// summaryOfResidents describes the pods of a node.
func summaryOfResidents(n *node) *PodSummary {
	s := &PodSummary{Sets: sets.New[string]()}
	for _, p := range n.pods {
		if p.terminal {
			continue
		}
		for _, set := range p.in {
			s.Sets.Insert(set.Set)
		}
		s.Repels = append(s.Repels, p.repels...)
		for _, a := range p.footprint().AntiAffinity {
			if isPort(a) {
				s.Profile.AntiAffinity = append(s.Profile.AntiAffinity, a)
			}
		}
	}
	s.Repels = canonicalTerms(s.Repels)
	return s
}

// summaryOfRow describes the pods of a row. A hard spread by host name counts as anti-affinity: a node without pods that the spread
// counts allows maxSkew pods, whatever the other nodes have.
func summaryOfRow(w *row) *PodSummary {
	s := &PodSummary{Profile: w.profile, Sets: sets.New[string](), Repels: repelling(w.profile.AntiAffinity, w.profile.Avoids)}
	for share := range w.shares {
		s.Sets.Insert(share.set.Set)
	}
	for _, spread := range w.profile.Spread {
		if isHardByHost(spread) {
			s.Repels = append(s.Repels, PodTerm{TopologyKey: corev1.LabelHostname, Set: spread.Set})
		}
	}
	return s
}

func isHardByHost(s Spread) bool { return s.hard() && s.TopologyKey == corev1.LabelHostname }

// dependsOnResidents reports whether other pods can keep these pods off a node that has room for them.
func (s *PodSummary) dependsOnResidents() bool {
	return len(s.Profile.AntiAffinity)+len(s.Sets)+len(s.Repels) > 0
}

// staticRules has the checks of a drain that a StaticFit cannot make. They depend on other nodes, or on facts that the roll-up lacks. In
// doubt they refuse a pod.
type staticRules struct {
	// narrowing has, by the ID of a need, the machines whose pods may narrow their workload when they move.
	narrowing map[string][]departure
	// movingVolumes counts the volumes of all pods on machines.
	movingVolumes int64
	// withVolumes has the IDs of the needs of which at least one pod has a volume.
	withVolumes sets.Set[string]
	attachLimit func(node string) int32
}

func newStaticRules(r *Rollup, running []*Need, attachLimit func(node string) int32) *staticRules {
	rules := &staticRules{attachLimit: attachLimit, narrowing: map[string][]departure{}, withVolumes: sets.New[string]()}
	for _, n := range running {
		if w := r.rows[n.ID]; w != nil {
			rules.addVolumes(w)
		}
	}
	for _, pods := range r.evictions.serving {
		if slices.ContainsFunc(pods, func(p *pod) bool { return p.wish.Nodes && p.node.managed() }) && mayNarrow(pods) {
			rules.addWorkload(pods)
		}
	}
	return rules
}

// addVolumes counts the volumes of a row's pods. Need.Volumes would not do, because it is 0 if few of the pods have any.
func (r *staticRules) addVolumes(w *row) {
	for volumes, pods := range w.volumes {
		r.movingVolumes += int64(volumes) * int64(pods)
		r.withVolumes.Insert(w.id)
	}
}

// departure is the move of all pods of a workload off one machine.
type departure struct {
	podspread.Move
	from *node
	// workload has the places of the workload before the move. need has only those of one need on machines, which the planner knows.
	workload, need layout
}

// addWorkload takes the Ready pods of a workload that has to keep its zones, or a second node.
func (r *staticRules) addWorkload(pods []*pod) {
	workload := layoutOf(pods)
	byNeed := map[*row][]*pod{}
	for _, p := range pods {
		if w := p.countedIn(); w != nil && p.node.managed() {
			byNeed[w] = append(byNeed[w], p)
		}
	}
	for w, pods := range byNeed {
		need := layoutOf(pods)
		for from := range need.nodes {
			if from.draining && pods[0].wish.Default {
				continue // the drain keeps only the width that it has begun with, which may be one node
			}
			move := podspread.Move{Rules: pods[0].wish, Before: podspread.Width{Zones: len(workload.zones), Nodes: len(workload.nodes)}}
			move.Others = workload.widthWithout(from)
			if move.Narrows(podspread.Place{}) {
				r.narrowing[w.id] = append(r.narrowing[w.id], departure{Move: move, from: from, workload: workload, need: need})
			}
		}
	}
}

func (l layout) widthWithout(n *node) podspread.Width {
	width := podspread.Width{Zones: len(l.zones), Nodes: len(l.nodes) - 1}
	if !l.hasOthersIn(n.zone(), n) {
		width.Zones--
	}
	return width
}

// hasOthersIn reports whether a zone has pods on other nodes than one.
func (l layout) hasOthersIn(zone string, n *node) bool {
	if zone == n.zone() {
		return l.zones[zone] > l.nodes[n]
	}
	return l.zones[zone] > 0
}

// narrowsUnseen reports whether the move to a static node narrows the workload because of pods that the planner does not know.
func (d departure) narrowsUnseen(to *node) bool {
	place := podspread.Place{NewZone: !d.workload.hasOthersIn(to.zone(), d.from), NewNode: d.workload.nodes[to] == 0}
	return d.Narrows(place) && !d.need.hasOthersIn(to.zone(), d.from)
}

// on returns the check of whether a node refuses the pods of a need.
func (r *staticRules) on(n *node) func(*Need) bool {
	// The planner does not count the volumes of a static node, so the node has to be able to attach all that could move there.
	attachesAll := volumesOn(n)+r.movingVolumes <= int64(r.attachLimit(n.name))
	narrows := func(d departure) bool { return d.narrowsUnseen(n) }
	return func(need *Need) bool {
		exceedsAttachLimit := r.withVolumes.Has(need.ID) && !attachesAll
		return exceedsAttachLimit || hasUnknownRule(&need.Profile) || slices.ContainsFunc(r.narrowing[need.ID], narrows)
	}
}

// hasUnknownRule reports whether the roll-up lacks what a check of the pods would need: the free devices of a static node, the rule behind
// an exclusion, the selector of a spread, or the members of a group that run on static nodes.
func hasUnknownRule(p *Profile) bool {
	lacksSelector := func(s Spread) bool { return isHardByHost(s) && s.Set == "" }
	return p.Devices != nil || p.Group != nil || len(p.Exclusions) > 0 || slices.ContainsFunc(p.Spread, lacksSelector)
}

// volumesOn counts the claims of a node's pods. A claim that several pods share counts for each.
func volumesOn(n *node) (volumes int64) {
	for _, p := range n.pods {
		if !p.terminal {
			volumes += int64(len(p.terms.Claims())) + int64(p.ephemeralVolumes)
		}
	}
	return volumes
}
