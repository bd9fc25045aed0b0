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
	// ruleKeys are the topology keys of the rules that count the set, so that newRule ties its needs only once for each key.
	ruleKeys []string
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

// ruleResolver resolves the names of the roll-up's sets to needs.
type ruleResolver map[string]*namedSet

// namedSet has the needs that relate to a set of the roll-up.
type namedSet struct {
	// allPods has the needs whose pods are all in the set. somePods has those with at least one pod there. A plan does not know which places of a
	// need these pods have.
	allPods, somePods relatedNeeds
	avoiders          []*avoiders
}

// avoiders are the needs that have an anti-affinity to a set, by one topology key.
type avoiders struct {
	relatedNeeds
	key string
	// foreign is true if the pods of one of them are outside of the set.
	foreign bool
}

// relatedNeeds are needs from which a PodSet is made when the first rule counts them.
type relatedNeeds struct {
	name                          string // for PodSet.Name
	needs                         []*Need
	withHeadroom, withoutHeadroom *PodSet
}

func (r *relatedNeeds) add(need *Need) { r.needs = append(r.needs, need) }

// countedBy returns the set that the rules of a need count. The scheduler does not count headroom, so only the rules of headroom do.
func (r *relatedNeeds) countedBy(need *Need) *PodSet {
	set := &r.withoutHeadroom
	if need.Headroom > 0 {
		set = &r.withHeadroom
	}
	if *set != nil {
		return *set
	}
	members := make(map[*Need]bool, len(r.needs))
	for _, other := range r.needs {
		if need.Headroom > 0 || other.Headroom == 0 {
			members[other] = true
		}
	}
	*set = &PodSet{Name: r.name, Needs: members}
	return *set
}

func (b ruleResolver) set(name string) *namedSet {
	set := b[name]
	if set == nil {
		set = &namedSet{allPods: relatedNeeds{name: name}, somePods: relatedNeeds{name: name}}
		b[name] = set
	}
	return set
}

func (b ruleResolver) avoidersOf(t podneeds.PodTerm) *avoiders {
	set := b.set(t.Set)
	for _, known := range set.avoiders {
		if known.key == t.TopologyKey {
			return known
		}
	}
	added := &avoiders{key: t.TopologyKey}
	set.avoiders = append(set.avoiders, added)
	return added
}

// setRules sets the rules of all needs.
func setRules(needs []*Need) {
	memberships := 0
	for _, need := range needs {
		memberships += len(need.Sets)
	}
	b := make(ruleResolver, memberships)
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
		b.avoidersOf(podneeds.PodTerm(a)).add(need)
	}
	for _, t := range need.Profile.Avoids {
		avoiding := b.avoidersOf(t)
		avoiding.foreign = true
		avoiding.add(need)
	}
	for _, t := range need.Profile.Joins {
		if hasSelfAffinity(&need.Profile) {
			own(t.Set)
		}
	}
	for _, m := range sets {
		set := b.set(m.Set)
		if m.Pods >= need.Count {
			set.allPods.add(need)
		}
		if m.Pods > 0 {
			set.somePods.add(need)
		}
		if m.Pods >= need.Count || (need.Pending > 0 && m.Pending >= need.Pending) {
			need.memberOf = append(need.memberOf, m.Set)
		}
	}
	return sets
}

// newRule returns a rule of the need, and ties the pods that it counts to their domains.
func newRule(need *Need, t Term, others map[string]int32) Rule {
	tie := func(need *Need) {
		if t.Key == HostnameKey {
			need.TiedToNode = true
		} else {
			need.TiedToDomain = true
			need.DomainKeys = append(need.DomainKeys, t.Key)
		}
	}
	tie(need)
	if set := t.PodSet; !slices.Contains(set.ruleKeys, t.Key) {
		set.ruleKeys = append(set.ruleKeys, t.Key)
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
		var counted *PodSet
		if c.Set == "" {
			counted = &PodSet{Needs: map[*Need]bool{need: true}}
		} else {
			counted = b.set(c.Set).allPods.countedBy(need)
		}
		rule := newRule(need, Term{PodSet: counted, Key: c.TopologyKey}, need.Elsewhere[c.TopologyKey])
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
		avoided := &b.set(t.Set).allPods
		if t.TopologyKey == HostnameKey {
			avoided = &b.set(t.Set).somePods
		}
		own = append(own, t)
		need.AntiAffinities = append(need.AntiAffinities, newRule(need, Term{PodSet: avoided.countedBy(need), Key: t.TopologyKey}, others))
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
		for _, others := range b.set(m.Set).avoiders {
			selects := slices.Contains(need.memberOf, m.Set) || (others.key == HostnameKey && m.Pods > 0)
			t := podneeds.PodTerm{TopologyKey: others.key, Set: m.Set}
			if selects && (others.foreign || !slices.Contains(own, t)) {
				need.AntiAffinities = append(need.AntiAffinities, newRule(need, Term{PodSet: others.countedBy(need), Key: others.key}, nil))
			}
		}
	}
	for _, key := range mathutil.SortedKeys(need.Barred) {
		pods := map[string]int32{}
		for _, domain := range need.Barred[key] {
			pods[domain] = 1
		}
		need.AntiAffinities = append(need.AntiAffinities, newRule(need, Term{PodSet: &PodSet{}, Key: key}, pods))
	}
	for _, t := range need.Profile.Joins {
		joined := b.set(t.Set).allPods.countedBy(need)
		need.Affinities = append(need.Affinities, newRule(need, Term{PodSet: joined, Key: t.TopologyKey}, need.Others[t]))
	}
}
