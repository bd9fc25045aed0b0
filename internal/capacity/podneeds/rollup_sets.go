package podneeds

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/podset"
)

// Limits of the sets that the rules of one namespace name. Each set takes memory for all pods that it selects.
const (
	maxLocalSets = 4096
	maxWideSets  = 256 // sets that can have pods of other namespaces
)

// allowance identifies one of these limits.
type allowance struct {
	namespace string
	wide      bool
}

func allowanceFor(namespace string, s podset.Selector) allowance {
	return allowance{namespace: namespace, wide: !s.Within(namespace)}
}

func (a allowance) limit() int {
	if a.wide {
		return maxWideSets
	}
	return maxLocalSets
}

// podSets is the part of a Rollup that knows the sets of hard rules between pods: which pods they have, and where these are.
type podSets struct {
	byID      map[string]*podSet
	selectors podset.Index[*podSet]
	pods      podIndex
	// held counts the references of each namespace, by set.
	held map[allowance]counter[string]
	// namespaces has the labels of the namespaces that are known.
	namespaces map[string]map[string]string
	// version grows whenever a count changes.
	version uint64
}

// podSet exists while a rule of a pod or of a template names it.
type podSet struct {
	podset.Selector
	anchors []podset.Anchor
	refs    int
	// bound counts its pods by node.
	bound map[party]counter[*node]
	// repelling counts, by node, the pods that have anti-affinity to it.
	repelling map[repellent]counter[*node]
}

// party is what decides whether the planner can locate a bound pod without help.
type party struct {
	row         *row     // the row that counts the pod, if its node is managed
	daemon      objectID // its DaemonSet, if it has one and its node is managed
	terminating bool
}

type repellent struct {
	party
	topologyKey string
}

// rowShare identifies a count of a row's pods in a set.
type rowShare struct {
	set *podSet
	rowPart
}

// rowPart is how a row counts a pod.
type rowPart struct {
	pending bool
	// unrequested: the pod counts only while the pods of its queue do; see waiting.
	unrequested bool
	queue       queue
}

// presence is how a pod is counted in each of its sets.
type presence struct {
	row *row // nil if no row counts the pod
	rowPart
	// own is the row of the pod's own profile, if row has a hard rule.
	own   *row
	node  *node // nil unless the scheduler counts the pod on a node
	party party
}

// member is the part of a pod that podSets owns.
type member struct {
	// in are the sets that have the pod, and named those that its rules name.
	in, named []*podSet
	repels    []PodTerm
	presence  presence
}

func newPodSets(pods map[types.NamespacedName]*pod) *podSets {
	return &podSets{byID: map[string]*podSet{}, selectors: podset.Index[*podSet]{}, namespaces: map[string]map[string]string{},
		held: map[allowance]counter[string]{}, pods: podIndex{all: pods, indexed: sets.Set[anchorKind]{}, pods: map[podset.Anchor]sets.Set[*pod]{}}}
}

// hold returns the sets of the selectors, and adds references that release removes. A new set costs O(its pods).
// It leaves out sets above the limits of the namespace whose rules these are.
func (x *podSets) hold(namespace string, selectors []podset.Selector) (held []*podSet) {
	for _, selector := range selectors {
		a := allowanceFor(namespace, selector)
		if x.held[a][selector.Set] == 0 && len(x.held[a]) >= a.limit() {
			continue
		}
		addTo(x.held, a, selector.Set, 1)
		s := x.byID[selector.Set]
		if s == nil {
			s = &podSet{Selector: selector, bound: map[party]counter[*node]{}, repelling: map[repellent]counter[*node]{}}
			x.byID[s.Set] = s
			s.anchors = x.selectors.Add(s, selector)
			x.eachPodOf(s, func(p *pod) {
				p.in = append(p.in, s)
				p.presence.add(s, 1)
			})
		}
		s.refs++
		held = append(held, s)
	}
	return held
}

// fullNamespaces returns an error for each namespace whose further sets hold leaves out, sorted.
func (x *podSets) fullNamespaces() (full []*FieldError) {
	for a, held := range x.held {
		if len(held) >= a.limit() {
			problem := fmt.Sprintf("the hard scheduling constraints of namespace %s have %d selectors of one kind, which is the limit: further ones are ignored",
				a.namespace, len(held))
			full = append(full, &FieldError{Field: "selectors", Problem: problem})
		}
	}
	slices.SortFunc(full, func(a, b *FieldError) int { return cmp.Compare(a.Problem, b.Problem) })
	return full
}

func (x *podSets) release(namespace string, held []*podSet) {
	for _, s := range held {
		addTo(x.held, allowanceFor(namespace, s.Selector), s.Set, -1)
		s.refs--
		if s.refs > 0 {
			continue
		}
		x.eachPodOf(s, func(p *pod) {
			p.in = slices.DeleteFunc(p.in, func(other *podSet) bool { return other == s })
			p.presence.add(s, -1)
		})
		x.selectors.Remove(s, s.anchors)
		delete(x.byID, s.Set)
	}
}

// eachPodOf is for a set that appears or disappears.
func (x *podSets) eachPodOf(s *podSet, f func(*pod)) {
	x.version++
	for _, a := range s.anchors {
		for p := range x.pods.with(a) {
			if s.Selects(p.key.Namespace, x.namespaces[p.key.Namespace], p.labels) {
				f(p)
			}
		}
	}
}

// followsJobs reports whether a required affinity selects only pods that run to completion. All its terms name one set.
func (x *podSets) followsJobs(joins []PodTerm) (follows bool) {
	s := x.byID[joins[0].Set]
	if s == nil {
		return false
	}
	for _, a := range s.anchors {
		for p := range x.pods.with(a) {
			if p.presence.node == nil || !slices.Contains(p.in, s) {
				continue
			}
			if !p.terms.EndsByItself() {
				return false
			}
			follows = true
		}
	}
	return follows
}

// selecting returns the sets that have pods with these labels.
func (x *podSets) selecting(namespace string, labels map[string]string) (in []*podSet) {
	for s := range x.selectors.Candidates(namespace, labels) {
		if s.Selects(namespace, x.namespaces[namespace], labels) {
			in = append(in, s)
		}
	}
	return in
}

// add is for a new pod, which has its labels already.
func (x *podSets) add(p *pod) {
	x.pods.add(p)
	p.in = x.selecting(p.key.Namespace, p.labels)
}

// update sets the labels and the rules of a pod.
func (x *podSets) update(p *pod, labels map[string]string, rules *podRules) {
	if !maps.Equal(p.labels, labels) {
		x.pods.remove(p)
		p.labels = labels
		x.pods.add(p)
		x.rematch(p)
	}
	p.labels = labels // so that the previous version of the pod can be freed
	if p.terminal {
		rules = &podRules{} // the scheduler ignores the pod
	}
	last := p.named
	p.named = x.hold(p.key.Namespace, rules.selectors)
	repels := slices.DeleteFunc(rules.repels(), func(t PodTerm) bool { return !slices.Contains(p.named, x.byID[t.Set]) })
	if !slices.Equal(repels, p.repels) {
		x.count(p, -1)
		p.repels = repels
		x.count(p, 1)
	}
	x.release(p.key.Namespace, last)
}

func (x *podSets) rematch(p *pod) {
	x.count(p, -1)
	p.in = x.selecting(p.key.Namespace, p.labels)
	x.count(p, 1)
}

// remove is for a pod that the Rollup has forgotten.
func (x *podSets) remove(p *pod) {
	x.count(p, -1)
	x.pods.remove(p)
	x.release(p.key.Namespace, p.named)
}

// place replaces the presence of a pod.
func (x *podSets) place(p *pod, next presence) {
	if p.presence != next {
		x.count(p, -1)
		p.presence = next
		x.count(p, 1)
	}
}

// setNamespace sets the labels of a namespace; nil if it is gone.
func (x *podSets) setNamespace(name string, labels map[string]string) {
	if maps.Equal(x.namespaces[name], labels) {
		return
	}
	x.namespaces[name] = labels
	if labels == nil {
		delete(x.namespaces, name)
	}
	if len(x.byID) > 0 {
		x.version++ // the sets of a DaemonSet may change
		for p := range x.pods.with(podset.Anchor{Namespace: name}) {
			x.rematch(p)
		}
	}
}

// count adds a pod n times to the counts of its sets, and of those that it has anti-affinity to.
func (x *podSets) count(p *pod, n int32) {
	at := &p.presence
	if len(p.in)+len(p.repels) > 0 || at.own != nil {
		x.version++
	}
	if at.own != nil {
		at.row.origins.add(at.own, n)
	}
	for _, s := range p.in {
		at.add(s, n)
	}
	if at.node != nil {
		for _, t := range p.repels {
			addTo(x.byID[t.Set].repelling, repellent{party: at.party, topologyKey: t.TopologyKey}, at.node, n)
		}
	}
}

func (at *presence) add(s *podSet, n int32) {
	if at.row != nil {
		at.row.shares.add(rowShare{set: s, rowPart: at.rowPart}, n)
	}
	if at.node != nil {
		addTo(s.bound, at.party, at.node, n)
	}
}

// addTo adds to one of several counters. Empty counters are removed.
func addTo[G, K comparable](counters map[G]counter[K], group G, key K, n int32) {
	if counters[group] == nil {
		counters[group] = counter[K]{}
	}
	counters[group].add(key, n)
	if len(counters[group]) == 0 {
		delete(counters, group)
	}
}

// currentPresence derives the presence of a pod from how it is counted.
func (p *pod) currentPresence() (at presence) {
	at.row = p.countedIn()
	if at.row != nil {
		at.pending = p.node == nil && !p.ended
	} else if p.listed.unrequested {
		at.row = p.listed.row
		at.rowPart = rowPart{pending: true, unrequested: true, queue: p.listed.queue}
	}
	if at.row != nil && at.row.hasRules && !at.unrequested {
		at.own = p.row
	}
	if p.node != nil && !p.terminal {
		at.node = p.node
		at.party.terminating = p.terminating
		if p.node.managed() {
			at.party.row = at.row
			at.party.daemon = p.daemonSet
		}
	}
	return at
}

// countedIn returns the row that counts the pod or its request; nil if there is none.
func (p *pod) countedIn() *row {
	counted := p.counted.row
	for _, req := range p.owner.requests {
		if counted == nil {
			counted = req.counted.row
		}
	}
	return counted
}
