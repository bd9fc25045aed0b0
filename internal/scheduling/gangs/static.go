package gangs

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
)

// staticFit says whether a pending member has room on a node that is not managed. The planner does not know these nodes.
type staticFit int

const (
	needsNode staticFit = iota
	// mayFitStatic: it has rules that are not checked here. It gets a new node if there is one, but the gang does not wait for that.
	mayFitStatic
	// fitsStatic: it gets no new node.
	fitsStatic
)

// findStaticRoom sets member.static. All gangs see the same room, as one that cannot start must not keep it from the others. When a gang
// takes the room, the others ask for more nodes.
func (p *pass) findStaticRoom(g *gang) {
	if g.topologyKey != "" || g.minMember == 1 {
		return // the new nodes may be in another domain, or the scheduler has tried each pod alone
	}
	nodes := slices.Clone(p.staticRoom())
	candidates := slices.DeleteFunc(slices.Clone(g.pending), func(m *member) bool { return m.Need == "" || m.Profile.Group != nil })
	proposed := takeProposed(nodes, candidates)
	if g.missing() <= 1 {
		return
	}
	fitting := takeFirstFit(nodes, candidates)
	if proposed+len(fitting) >= g.missing() {
		return // the gang would have started, so the scheduler has a rule that is unknown here
	}
	for _, m := range fitting {
		m.static = fitsStatic
		if m.hasUncheckedRules() {
			m.static = mayFitStatic
		}
	}
}

// takeProposed gives the members the nodes that Volcano names, and returns how many got one.
func takeProposed(nodes []capacity.Template, members []*member) (count int) {
	for _, m := range members {
		name := proposedNode(m.pod)
		if name == "" {
			continue
		}
		i := slices.IndexFunc(nodes, func(n capacity.Template) bool { return n.Name == name })
		if i >= 0 && take(&nodes[i], m, requestsOf(m)) {
			m.static = fitsStatic
			count++
		}
	}
	return count
}

// takeFirstFit returns the further members that fit. It skips the shapes for which the scheduler has found no more room.
func takeFirstFit(nodes []capacity.Template, members []*member) (fitting []*member) {
	failed := sets.New[string]()
	for _, m := range members {
		if failedOnAllNodes(m.pod) {
			failed.Insert(m.Need)
		}
	}
	next := map[string]int{} // by need, the first node that may have room
	for _, m := range members {
		if m.static == fitsStatic || failed.Has(m.Need) {
			continue
		}
		requests := requestsOf(m)
		for ; next[m.Need] < len(nodes); next[m.Need]++ {
			if take(&nodes[next[m.Need]], m, requests) {
				fitting = append(fitting, m)
				break
			}
		}
	}
	return fitting
}

func take(node *capacity.Template, m *member, requests capacity.Resources) bool {
	if !requests.Fits(node.Allocatable) || !m.Profile.MatchesLabels(node.Labels) || !capacity.Tolerates(m.Profile.Tolerations, node.Taints) {
		return false
	}
	node.Allocatable = node.Allocatable.Sub(requests)
	return true
}

// hasUncheckedRules includes volumes unless the pod has a request, which has their requirements.
func (m *member) hasUncheckedRules() bool {
	p := &m.Profile
	if len(p.AntiAffinity)+len(p.Avoids)+len(p.Joins)+len(p.Spread)+len(m.pod.Spec.ResourceClaims) > 0 {
		return true
	}
	return !m.Requested && slices.ContainsFunc(m.pod.Spec.Volumes, func(v corev1.Volume) bool { return capacity.ClaimOf(m.pod, &v) != "" })
}
