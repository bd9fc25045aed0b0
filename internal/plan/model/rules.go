package model

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// Rule counts the pods of a set in each domain of a topology key.
type Rule struct {
	Term
	// MatchesSelf is true if the pods that have the rule are in the set.
	MatchesSelf bool
	// Others are the pods of the set that have no places in the plan, by domain.
	Others map[string]int32
	// only is the need of a set that has exactly one, as most have. Counting its pods needs no map.
	only *Need
	// running is the result of domainsWithRunningPods; nil until then.
	running sets.Set[string]
}

// Term is a set and a topology key.
type Term struct {
	*PodSet
	Key string
}

// PodSet has the needs whose places a rule counts.
type PodSet struct {
	// Name is the set's name in the roll-up. It is set only if DaemonSets may be in the set.
	Name  string
	Needs map[*Need]bool
}

// SpreadConstraint is a hard spread constraint.
type SpreadConstraint struct {
	Rule
	podneeds.Spread
}

// Rules are the required rules between the pods of a need and other pods.
type Rules struct {
	// DomainSpreads has the hard spread constraints by domain. HostnameSpread is the strictest combination of those by host name, or nil.
	DomainSpreads  []*SpreadConstraint
	HostnameSpread *SpreadConstraint
	// AntiAffinities includes host ports, and the anti-affinity that other pods have to these pods.
	AntiAffinities, Affinities []Rule
	// memberOf has the sets that contain all pending pods of the need.
	memberOf []string
	// CountedBy has the terms of all rules by domain that count the need's pods, also the rules of other needs.
	CountedBy []Term
	// affinityTerms has those of CountedBy that are no spread constraints. A spread constraint has its own counts.
	affinityTerms []Term
	// TiedToNode is true if a rule by host name limits or counts the pods. TiedToDomain is true if a rule by another topology key does.
	TiedToNode, TiedToDomain bool
	// onlyProvenDaemons is true if anti-affinity ignores Expected DaemonSets, because it would otherwise exclude all pools.
	onlyProvenDaemons bool
}

// HasOwnRules reports whether the pods have a required rule.
func (r *Rules) HasOwnRules() bool {
	return r.HasHardSpread() || len(r.AntiAffinities)+len(r.Affinities) > 0
}

// HasHardSpread reports whether the pods have a spread constraint with DoNotSchedule.
func (r *Rules) HasHardSpread() bool { return len(r.DomainSpreads) > 0 || r.HostnameSpread != nil }

// HasHostnameAffinity reports whether the pods have to share a node with certain others.
func (r *Rules) HasHostnameAffinity() bool {
	return slices.ContainsFunc(r.Affinities, func(r Rule) bool { return r.Key == HostnameKey })
}

// allSpreads returns DomainSpreads, followed by HostnameSpread.
func (r *Rules) allSpreads() []*SpreadConstraint {
	if r.HostnameSpread == nil {
		return r.DomainSpreads
	}
	return append(slices.Clip(r.DomainSpreads), r.HostnameSpread)
}

// podsOn returns how many pods of the set the node has.
func (r *Rule) podsOn(node *Node) (n int32) {
	if r.Key == HostnameKey && !node.IsNew() {
		n = r.Others[node.Machine.ID]
	}
	if r.only != nil {
		return n + node.PodsOf(r.only)
	}
	for _, count := range node.PodCounts {
		if r.Needs[count.Need] {
			n += count.Pods
		}
	}
	return n
}

// relation is how the needs of a set relate to a term of the roll-up.
type relation int

const (
	// allPods: the term selects all of their pods.
	allPods relation = iota
	// somePods: it selects at least one. A plan does not know which places of a need these have.
	somePods
	// owners: they have the term as anti-affinity.
	owners
)

// ruleResolver resolves the names of sets to needs.
type ruleResolver struct {
	related map[setName][]*Need
	// avoidedBy has the topology keys of all anti-affinity, by set.
	avoidedBy map[string][]string
	// foreign has the terms of anti-affinity that belong to pods outside of the term's set.
	foreign map[podneeds.PodTerm]bool
	sets    map[setName]*PodSet
	terms   map[Term]bool
}

type setName struct {
	relation
	name string
	key  string // for owners
	// headroom is true if the set includes headroom. The scheduler does not count headroom, so only the rules of headroom do.
	headroom bool
}

// setRules sets the rules of all needs.
func setRules(needs []*Need) {
	memberships := 0
	for _, need := range needs {
		memberships += len(need.Sets)
	}
	b := ruleResolver{
		related:   make(map[setName][]*Need, 2*memberships), // most sets have all pods of a need, and so also some
		avoidedBy: make(map[string][]string, memberships),
		foreign:   map[podneeds.PodTerm]bool{},
		sets:      make(map[setName]*PodSet, memberships),
		terms:     make(map[Term]bool, memberships),
	}
	selectedBy := make([][]podneeds.Membership, len(needs))
	for i, need := range needs {
		selectedBy[i] = b.addMemberships(need)
	}
	for i, need := range needs {
		b.addSpreads(need)
		b.addTerms(need, selectedBy[i])
	}
	setAffinityTerms(needs)
	for _, need := range needs {
		slices.Sort(need.DomainKeys)
		need.DomainKeys = slices.Compact(need.DomainKeys)
	}
}

func setAffinityTerms(needs []*Need) {
	known := map[Term]bool{}
	for _, need := range needs {
		for _, r := range slices.Concat(need.AntiAffinities, need.Affinities) {
			if r.Key == HostnameKey || known[r.Term] {
				continue
			}
			known[r.Term] = true
			for other := range r.Needs {
				other.affinityTerms = append(other.affinityTerms, r.Term)
			}
		}
	}
}

// addMemberships records which sets contain pods of the need, and returns them. Unless the roll-up says otherwise, the pods are in the sets of their
// own hard spread constraints, and of their affinity and anti-affinity to themselves.
func (b ruleResolver) addMemberships(need *Need) []podneeds.Membership {
	relate := func(n setName) { b.related[n] = append(b.related[n], need) }
	avoid := func(t podneeds.PodTerm) {
		relate(setName{relation: owners, name: t.Set, key: t.TopologyKey})
		if !slices.Contains(b.avoidedBy[t.Set], t.TopologyKey) {
			b.avoidedBy[t.Set] = append(b.avoidedBy[t.Set], t.TopologyKey)
		}
	}
	sets := slices.Clip(need.Sets)
	own := func(name string) {
		if !slices.ContainsFunc(sets, func(m podneeds.Membership) bool { return m.Set == name }) {
			sets = append(sets, podneeds.Membership{Set: name, Pods: need.Count, Pending: need.Pending})
		}
	}
	for _, s := range need.Profile.Spread {
		if s.Set != "" && s.WhenUnsatisfiable != corev1.ScheduleAnyway {
			own(s.Set)
		}
	}
	for _, a := range need.Profile.AntiAffinity {
		own(a.Set)
		avoid(podneeds.PodTerm(a))
	}
	for _, t := range need.Profile.Avoids {
		b.foreign[t] = true
		avoid(t)
	}
	for _, t := range need.Profile.Joins {
		if hasSelfAffinity(&need.Profile) {
			own(t.Set)
		}
	}
	for _, m := range sets {
		if m.Pods >= need.Count {
			relate(setName{relation: allPods, name: m.Set})
		}
		if m.Pods > 0 {
			relate(setName{relation: somePods, name: m.Set})
		}
		if m.Pods >= need.Count || (need.Pending > 0 && m.Pending >= need.Pending) {
			need.memberOf = append(need.memberOf, m.Set)
		}
	}
	return sets
}

func (b ruleResolver) set(need *Need, n setName) *PodSet {
	needs := b.related[n]
	n.headroom = need.Headroom > 0
	if b.sets[n] == nil {
		s := &PodSet{Needs: make(map[*Need]bool, len(needs))}
		if n.relation != owners {
			s.Name = n.name
		}
		for _, other := range needs {
			if n.headroom || other.Headroom == 0 {
				s.Needs[other] = true
			}
		}
		b.sets[n] = s
	}
	return b.sets[n]
}

// rule returns a rule of the need, and ties the pods that it counts to their domains.
func (b ruleResolver) rule(need *Need, t Term, others map[string]int32) Rule {
	tie := func(need *Need) {
		if t.Key == HostnameKey {
			need.TiedToNode = true
		} else {
			need.TiedToDomain = true
			need.DomainKeys = append(need.DomainKeys, t.Key)
		}
	}
	tie(need)
	if !b.terms[t] {
		b.terms[t] = true
		for other := range t.Needs {
			tie(other)
			if t.Key != HostnameKey {
				other.CountedBy = append(other.CountedBy, t)
			}
		}
	}
	r := Rule{Term: t, MatchesSelf: t.Needs[need], Others: others}
	if len(t.Needs) == 1 {
		for only := range t.Needs {
			r.only = only
		}
	}
	return r
}

func (b ruleResolver) addSpreads(need *Need) {
	for _, c := range need.Profile.Spread {
		c.MaxSkew = max(1, c.MaxSkew)
		if c.WhenUnsatisfiable == corev1.ScheduleAnyway {
			continue
		}
		counted := &PodSet{Needs: map[*Need]bool{need: true}}
		if c.Set != "" {
			counted = b.set(need, setName{relation: allPods, name: c.Set})
		}
		rule := b.rule(need, Term{PodSet: counted, Key: c.TopologyKey}, need.Elsewhere[c.TopologyKey])
		s := &SpreadConstraint{Rule: rule, Spread: c}
		switch {
		case s.Key != HostnameKey:
			need.DomainSpreads = append(need.DomainSpreads, s)
		case need.HostnameSpread == nil:
			need.HostnameSpread = s
		default: // only a request without a pod can have two
			need.HostnameSpread.MaxSkew = min(need.HostnameSpread.MaxSkew, s.MaxSkew)
			need.HostnameSpread.MinDomains = max(need.HostnameSpread.MinDomains, s.MinDomains)
		}
	}
}

// addTerms adds the need's affinity and anti-affinity. If a term by host name selects only some pods of another need, it avoids all of them, which
// costs at most a node. For a term by domain that could leave no place at all, so Need.Others counts these pods instead.
func (b ruleResolver) addTerms(need *Need, selectedBy []podneeds.Membership) {
	var own []podneeds.PodTerm
	avoid := func(t podneeds.PodTerm, others map[string]int32) {
		n := setName{relation: allPods, name: t.Set}
		if t.TopologyKey == HostnameKey {
			n.relation = somePods
		}
		own = append(own, t)
		need.AntiAffinities = append(need.AntiAffinities, b.rule(need, Term{PodSet: b.set(need, n), Key: t.TopologyKey}, others))
	}
	for _, a := range need.Profile.AntiAffinity {
		if t := podneeds.PodTerm(a); len(need.Sets) > 0 || t.TopologyKey == HostnameKey {
			avoid(t, need.Others[t])
		} else {
			avoid(t, need.Elsewhere[t.TopologyKey])
		}
	}
	for _, t := range need.Profile.Avoids {
		avoid(t, need.Others[t])
	}
	for _, m := range selectedBy {
		for _, key := range b.avoidedBy[m.Set] {
			selects := slices.Contains(need.memberOf, m.Set) || (key == HostnameKey && m.Pods > 0)
			t := podneeds.PodTerm{TopologyKey: key, Set: m.Set}
			if selects && (b.foreign[t] || !slices.Contains(own, t)) {
				others := b.set(need, setName{relation: owners, name: m.Set, key: key})
				need.AntiAffinities = append(need.AntiAffinities, b.rule(need, Term{PodSet: others, Key: key}, nil))
			}
		}
	}
	for _, key := range mathutil.SortedKeys(need.Barred) {
		pods := map[string]int32{}
		for _, domain := range need.Barred[key] {
			pods[domain] = 1
		}
		need.AntiAffinities = append(need.AntiAffinities, b.rule(need, Term{PodSet: &PodSet{}, Key: key}, pods))
	}
	for _, t := range need.Profile.Joins {
		need.Affinities = append(need.Affinities, b.rule(need, Term{PodSet: b.set(need, setName{relation: allPods, name: t.Set}), Key: t.TopologyKey},
			need.Others[t]))
	}
}
