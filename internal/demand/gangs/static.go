package gangs

import (
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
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
	if g.topologyKey != "" || g.inOneDomain || g.minMember <= 1 {
		return // the new nodes may be in another domain, or the scheduler has tried each pod alone
	}
	nodes := slices.Clone(p.staticRoom())
	candidates := slices.DeleteFunc(slices.Clone(g.pending), func(m *member) bool { return m.Need == "" || m.sharesDomain() })
	seen := p.tracker.seenRoom[g.key]
	if seen == nil || g.missing() <= 0 {
		seen = &seenRoom{proposed: map[place]int{}}
	}
	seen.addProposals(candidates)
	proposed := seen.takeProposed(nodes, candidates)
	if g.missing() <= 0 {
		return
	}
	p.seenRoom[g.key] = seen
	fitting := takeFirstFit(nodes, candidates)
	if proposed+len(fitting) < g.missing() {
		seen.missing = g.missing()
	} else if g.missing() >= seen.missing {
		return // all seem to fit, yet the scheduler binds none: it has a rule that is unknown here
	}
	if p.doubts(g, seen, len(fitting)) {
		return
	}
	for _, m := range fitting {
		m.static = fitsStatic
		if m.hasUncheckedRules() {
			m.static = mayFitStatic
		}
	}
}

// seenRoom is kept until a gang has started. The scheduler updates and binds the members one by one, and may swap their nodes. Meanwhile
// the pods alone would show too little room, which would cause a launch.
type seenRoom struct {
	// proposed has the most members that Volcano has proposed for each place at a time.
	proposed map[place]int
	// missing is gang.missing when the gang last needed a managed node.
	missing int
	// metSince is since when it has all the managed nodes that it asks for. doubted is the most room that it has then failed to use.
	metSince time.Time
	doubted  int
}

type place struct{ need, node string }

func (s *seenRoom) addProposals(members []*member) {
	now := map[place]int{}
	for _, m := range members {
		if node := proposedNode(m.pod); node != "" {
			at := place{need: m.Need, node: node}
			now[at]++
			s.proposed[at] = max(s.proposed[at], now[at])
		}
	}
}

// takeProposed gives the proposed places that are still free to members of their shape, and returns how many got one.
func (s *seenRoom) takeProposed(nodes []podneeds.Template, members []*member) (count int) {
	if len(s.proposed) == 0 {
		return 0
	}
	left := maps.Clone(s.proposed)
	next := map[string]int{} // by need, the first node that may have a place
	for _, m := range members {
		for ; next[m.Need] < len(nodes); next[m.Need]++ {
			node := &nodes[next[m.Need]]
			at := place{need: m.Need, node: node.Name}
			if left[at] > 0 && take(node, m, requestsOf(m)) {
				left[at]--
				m.static = fitsStatic
				count++
				break
			}
		}
	}
	return count
}

// takeFirstFit returns the further members that fit. It skips the shapes for which the scheduler has found no more room.
func takeFirstFit(nodes []podneeds.Template, members []*member) (fitting []*member) {
	failed := failedNeeds(members)
	next := map[string]int{} // by need, the first node that may have room
	for _, m := range members {
		if m.static == fitsStatic || failed.Has(m.Need) {
			continue
		}
		requests := requestsOf(m)
		for ; next[m.Need] < len(nodes); next[m.Need]++ {
			if take(&nodes[next[m.Need]], m, requests) {
				fitting = append(fitting, m)
				if slices.ContainsFunc(m.Profile.AntiAffinity, isByHost) {
					next[m.Need]++
				}
				break
			}
		}
	}
	return fitting
}

func isByHost(a podneeds.AntiAffinity) bool { return a.TopologyKey == corev1.LabelHostname }

func take(node *podneeds.Template, m *member, requests capacity.Resources) bool {
	if !requests.Fits(node.Allocatable) || !m.Profile.MatchesLabels(node.Labels) || !podneeds.Tolerates(m.Profile.Tolerations, node.Taints) {
		return false
	}
	node.Allocatable = node.Allocatable.Sub(requests)
	return true
}

func (m *member) sharesDomain() bool {
	return m.Profile.Group != nil && m.Profile.Group.TopologyKey != ""
}

// hasUncheckedRules includes volumes unless the pod has a request, which has their requirements.
func (m *member) hasUncheckedRules() bool {
	p := &m.Profile
	byDomain := slices.ContainsFunc(p.AntiAffinity, func(a podneeds.AntiAffinity) bool { return !isByHost(a) })
	if byDomain || len(p.Avoids)+len(p.Joins)+len(p.Spread)+len(m.pod.Spec.ResourceClaims) > 0 {
		return true
	}
	return !m.Requested && slices.ContainsFunc(m.pod.Spec.Volumes, func(v corev1.Volume) bool { return podneeds.ClaimOf(m.pod, &v) != "" })
}
