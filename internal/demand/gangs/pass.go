package gangs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
)

// pass is one call of Apply.
type pass struct {
	Result
	tracker    *Tracker
	rollup     *podneeds.Rollup
	staticRoom func() []podneeds.Template
	quotas     map[string]*quota
	// seenRoom is for the next pass.
	seenRoom map[Key]*seenRoom
}

func newPass(t *Tracker, r *podneeds.Rollup) *pass {
	return &pass{
		Result:  Result{Held: map[*corev1.Pod]Hold{}, Warnings: map[*corev1.Pod]string{}},
		tracker: t, rollup: r, staticRoom: sync.OnceValue(r.StaticRoom), quotas: map[string]*quota{}, seenRoom: map[Key]*seenRoom{},
	}
}

type member struct {
	podneeds.PodDemand
	pod    *corev1.Pod
	static staticFit
}

func isBooked(m *member) bool { return m.Booked }

// ownGroup is the name of the group that the pod has without its PodGroup, for example by its affinity. It may be empty.
func (m *member) ownGroup() string {
	if m.Profile.Group == nil {
		return ""
	}
	return m.Profile.Group.Name
}

// gang is a PodGroup with its pods. Its minimum may be 1, and is 0 if it cannot be read.
type gang struct {
	podGroup
	key Key
	// members has all pods, the oldest first. bound and pending lack those that have ended, are terminating or are gated.
	members, bound, pending []*member
	succeeded               int
	quotas                  []*quota
	boundRequests           capacity.Resources
	// hasPending stays set if holdSpares removes all pending members.
	hasPending bool
	// unseen is an object that has to be read first; nil if there is none.
	unseen *Key
}

// missing is how many pending members have to start together. It is negative if more than the minimum have started.
func (g *gang) missing() int { return g.minMember - len(g.bound) - g.succeeded }

// together reports whether the members depend on each other for their nodes.
func (g *gang) together() bool { return g.minMember > 1 || (g.topologyKey != "" && len(g.members) > 1) }

func byAge(a, b *member) int {
	return cmp.Or(a.pod.CreationTimestamp.Compare(b.pod.CreationTimestamp.Time), cmp.Compare(a.pod.Namespace, b.pod.Namespace),
		cmp.Compare(a.pod.Name, b.pod.Name))
}

// gangs returns the gangs that are not settled, in the order in which they get quota.
func (p *pass) gangs() []*gang {
	var open []*gang
	for key, pods := range p.tracker.groups {
		if key == (Key{}) { // their annotation was removed
			for pod := range pods {
				p.rollup.SetGangMember(nameOf(pod), podneeds.GangMember{})
			}
			continue
		}
		g, settled := p.tracker.settled[key]
		if !settled {
			g = p.newGang(key, pods)
			open = append(open, &g)
		}
		if key.Kind != nativeGroup && (g.hasPending || g.boundRequests[corev1.ResourcePods] > 0) {
			p.readObjects(&g)
		}
	}
	slices.SortFunc(open, func(a, b *gang) int {
		x := a.members[0]
		y := b.members[0]
		return cmp.Or(podneeds.CompareBools(b.enqueued, a.enqueued), cmp.Compare(y.Profile.Priority, x.Profile.Priority), byAge(x, y))
	})
	return open
}

func (p *pass) newGang(key Key, pods sets.Set[*corev1.Pod]) gang {
	g := gang{key: key}
	for pod := range pods {
		g.members = append(g.members, &member{PodDemand: p.rollup.DemandOf(nameOf(pod)), pod: pod})
	}
	g.sortMembers()
	g.hasPending = len(g.pending) > 0
	g.boundRequests = requestsOf(g.bound...)
	return g
}

func (g *gang) sortMembers() {
	slices.SortFunc(g.members, byAge)
	for _, m := range g.members {
		switch {
		case m.pod.Status.Phase == corev1.PodSucceeded:
			g.succeeded++
		case podneeds.IsTerminal(m.pod), m.pod.DeletionTimestamp != nil, len(m.pod.Spec.SchedulingGates) > 0:
		case m.pod.Spec.NodeName != "":
			g.bound = append(g.bound, m)
		default:
			g.pending = append(g.pending, m)
		}
	}
}

func (p *pass) readObjects(g *gang) {
	o, ok := p.read(g, g.key)
	if !ok {
		return
	}
	g.podGroup = o.group
	p.readQuotas(g)
	g.topologyKey = cmp.Or(g.members[0].pod.Annotations[demand.AnnotationSameTopology], g.topologyKey, p.labelOfLevel(g))
	if g.topologyKey != "" && len(validation.IsQualifiedName(g.topologyKey)) > 0 {
		p.warn(g, fmt.Sprintf("the topology key %q of %s is ignored, as it is no valid label", g.topologyKey, g.key))
		g.topologyKey = ""
	}
}

// labelOfLevel returns the node label of KAI's required level, which may be an alias.
func (p *pass) labelOfLevel(g *gang) string {
	if g.level == "" || g.topology == "" {
		return g.level
	}
	o, ok := p.read(g, Key{Kind: kaiTopology, Name: g.topology})
	if !ok && !strings.Contains(g.level, "/") {
		return "" // probably an alias, which no node has
	}
	return cmp.Or(o.labels[g.level], g.level)
}

// read returns an object that the gang depends on. If that is not possible, it returns false, and an object that has at most an error.
func (p *pass) read(g *gang, key Key) (object, bool) {
	o, seen := p.tracker.find(key)
	if !seen && !p.tracker.consulted.Has(key) {
		p.Unseen = append(p.Unseen, key)
	}
	p.tracker.consulted.Insert(key)
	switch {
	case !seen:
		g.unseen = new(key)
	case key.Kind == volcanoQueue && isUnreadable(o.err):
		return object{err: o.err}, false // see readQuotas
	case o.err != nil:
		p.warn(g, fmt.Sprintf("%s cannot be read, so Drover plans without it: %v", key, o.err))
	default:
		return o, true
	}
	return object{}, false
}

func (p *pass) warn(g *gang, message string) {
	for _, m := range g.pending {
		p.Warnings[m.pod] = message
	}
}

func (p *pass) hold(cause Cause, message string, members ...*member) {
	for _, m := range members {
		p.Held[m.pod] = Hold{Cause: cause, Message: message}
	}
}

func (p *pass) held(m *member) bool {
	_, held := p.Held[m.pod]
	return held
}

// decide sets the GangMember of the gang's pods. A booking keeps its rows, as Kueue's check has launched the nodes for them.
func (p *pass) decide(g *gang) {
	var minCounts map[string]int
	if !slices.ContainsFunc(g.members, isBooked) {
		p.holdSpares(g)
		minCounts = p.minCounts(g, p.admit(g))
	}
	for _, m := range g.members {
		next := podneeds.GangMember{Withheld: p.held(m)}
		if g.together() {
			next.Gang = g.key.Name
			next.MinCount = int32(minCounts[m.ownGroup()])
			next.TopologyKey = g.topologyKey
		}
		p.rollup.SetGangMember(nameOf(m.pod), next)
	}
}

// admit returns the pending members that can start. It holds all that are to get no new node.
func (p *pass) admit(g *gang) []*member {
	switch refusal := g.kaiRefusal(); {
	case len(g.pending) == 0:
	case g.unseen != nil:
		p.hold(Waiting, g.unseen.String()+" has not been read yet", g.pending...)
	case refusal != "":
		p.hold(Refused, fmt.Sprintf("the scheduler refuses PodGroup %s: %s", g.key.Name, refusal), g.pending...)
	case len(g.pending) < g.missing():
		p.holdIncomplete(g)
	default:
		return p.withinQuota(g, p.placeable(g))
	}
	return nil
}

func (p *pass) holdIncomplete(g *gang) {
	pods := len(g.pending) + len(g.bound) + g.succeeded
	p.hold(Refused, fmt.Sprintf("PodGroup %s starts with %d pods, and has %d", g.key.Name, g.minMember, pods), g.pending...)
}

// placeable returns the pending members that have a request or need none. Requests are written one by one, and some pods get none. So it
// returns no member until there are enough.
func (p *pass) placeable(g *gang) []*member {
	p.findStaticRoom(g)
	var found []*member
	for _, m := range g.pending {
		switch {
		case m.static == fitsStatic:
			p.hold(HasRoom, "the pod fits on a node that is not Drover's, and waits for the rest of PodGroup "+g.key.Name, m)
		case !m.Requested && (g.together() || len(g.quotas) > 0):
			p.hold(Waiting, "the pod has no request", m)
		}
		if m.Requested || m.static != needsNode {
			found = append(found, m)
		}
	}
	if g.together() && len(found) < g.missing() {
		const format = "PodGroup %s needs nodes for %d pods at once, and only %d have a request or fit on a node; see the events of the others"
		p.hold(Waiting, fmt.Sprintf(format, g.key.Name, g.missing(), len(found)), g.pending...)
		return nil
	}
	return found
}

// minCounts returns how many members need a place on managed nodes, by ownGroup. The planner places each of these groups separately.
func (p *pass) minCounts(g *gang, admitted []*member) map[string]int {
	counts := map[string]int{}
	for _, m := range g.bound {
		if m.Counted {
			counts[m.ownGroup()]++
		}
	}
	spare := len(admitted) - g.missing()
	for _, m := range admitted {
		if p.held(m) {
			continue
		}
		counts[m.ownGroup()]++
		if m.static == mayFitStatic {
			spare++
		}
	}
	minCounts := map[string]int{}
	for _, m := range g.members {
		least := g.minMember // the planner requires no more members than the roll-up has
		if len(admitted) > 0 {
			least = counts[m.ownGroup()] - spare
		}
		minCounts[m.ownGroup()] = max(least, 1)
	}
	return minCounts
}
