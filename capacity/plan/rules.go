package plan

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
)

// rule counts the pods of a set in each domain of a topology key.
type rule struct {
	term
	// self: the pods that have the rule are in the set.
	self bool
	// others are the pods of the set that have no places in the plan, by domain.
	others map[string]int32
	// running is the result of runningIn; nil until then.
	running sets.Set[string]
}

// term is a set and a topology key.
type term struct {
	*set
	key string
}

// set has the demands whose places a rule counts.
type set struct {
	// name is that of the roll-up, if DaemonSets may be in the set.
	name    string
	demands map[*demand]bool
}

// spread is a hard spread constraint.
type spread struct {
	rule
	capacity.Spread
}

// rules are the required rules between the pods of a demand and other pods.
type rules struct {
	// spreads has the hard constraints by domain, and hostSpread the strictest combination of those by host name, or nil.
	spreads    []*spread
	hostSpread *spread
	// avoids includes host ports, and the anti-affinity that other pods have to these.
	avoids, joins []rule
	// within are the sets that have all of its pending pods.
	within []string
	// counted are the terms of avoids and joins by domain, of any demand, that count its pods.
	counted []term
	// tiedToHost: a rule by host name limits or counts its pods. tiedToDomain: a rule by another topology key does.
	tiedToHost, tiedToDomain bool
	// onlyProvenDaemons: anti-affinity does not apply to Expected DaemonSets, as it would leave no pool.
	onlyProvenDaemons bool
}

// ruled reports whether the pods have a required rule.
func (r *rules) ruled() bool { return r.spreadHard() || len(r.avoids)+len(r.joins) > 0 }

func (r *rules) spreadHard() bool { return len(r.spreads) > 0 || r.hostSpread != nil }

func (r *rules) joinsByHost() bool {
	return slices.ContainsFunc(r.joins, func(r rule) bool { return r.key == hostnameKey })
}

// allSpreads returns spreads and hostSpread.
func (r *rules) allSpreads() []*spread {
	if r.hostSpread == nil {
		return r.spreads
	}
	return append(slices.Clip(r.spreads), r.hostSpread)
}

// on returns how many pods of the set the host has.
func (r *rule) on(h *host) (n int32) {
	if r.key == hostnameKey && !h.added() {
		n = r.others[h.machine.id]
	}
	for _, l := range h.loads {
		if r.demands[l.demand] {
			n += l.pods
		}
	}
	return n
}

// relation is how the demands of a set relate to a term of the roll-up.
type relation int

const (
	// allPods: the term selects all of their pods.
	allPods relation = iota
	// somePods: it selects at least one. A plan does not know which places of a need these have.
	somePods
	// owners: they have the term as anti-affinity.
	owners
)

// ruleBook resolves the names of sets to demands.
type ruleBook struct {
	related map[setName][]*demand
	// avoidedBy has the topology keys of all anti-affinity, by set.
	avoidedBy map[string][]string
	// foreign has the terms that pods outside of their set have.
	foreign map[capacity.PodTerm]bool
	sets    map[setName]*set
	terms   map[term]bool
}

type setName struct {
	relation
	name string
	key  string // for owners
	// headroom: the set includes it. The scheduler does not count headroom, so only the rules of headroom do.
	headroom bool
}

// setRules sets the rules of all demands.
func setRules(demands []*demand) {
	b := ruleBook{map[setName][]*demand{}, map[string][]string{}, map[capacity.PodTerm]bool{}, map[setName]*set{}, map[term]bool{}}
	selectedBy := make([][]capacity.Membership, len(demands))
	for i, d := range demands {
		selectedBy[i] = b.enter(d)
	}
	for i, d := range demands {
		b.addSpreads(d)
		b.addTerms(d, selectedBy[i])
	}
	for _, d := range demands {
		slices.Sort(d.domainKeys)
		d.domainKeys = slices.Compact(d.domainKeys)
	}
}

// enter records which sets have pods of d, and returns them. If the roll-up does not say otherwise, these include the sets
// of its own hard spread constraints, and of affinity and anti-affinity to itself.
func (b ruleBook) enter(d *demand) []capacity.Membership {
	relate := func(n setName) { b.related[n] = append(b.related[n], d) }
	avoid := func(t capacity.PodTerm) {
		relate(setName{relation: owners, name: t.Set, key: t.TopologyKey})
		if !slices.Contains(b.avoidedBy[t.Set], t.TopologyKey) {
			b.avoidedBy[t.Set] = append(b.avoidedBy[t.Set], t.TopologyKey)
		}
	}
	sets := slices.Clip(d.Sets)
	own := func(name string) {
		if !slices.ContainsFunc(sets, func(m capacity.Membership) bool { return m.Set == name }) {
			sets = append(sets, capacity.Membership{Set: name, Pods: d.Count, Pending: d.Pending})
		}
	}
	for _, s := range d.Profile.Spread {
		if s.Set != "" && s.WhenUnsatisfiable != corev1.ScheduleAnyway {
			own(s.Set)
		}
	}
	for _, a := range d.Profile.AntiAffinity {
		own(a.Set)
		avoid(capacity.PodTerm(a))
	}
	for _, t := range d.Profile.Avoids {
		b.foreign[t] = true
		avoid(t)
	}
	for _, t := range d.Profile.Joins {
		if joinsItself(&d.Profile) {
			own(t.Set)
		}
	}
	for _, m := range sets {
		if m.Pods >= d.Count {
			relate(setName{relation: allPods, name: m.Set})
		}
		if m.Pods > 0 {
			relate(setName{relation: somePods, name: m.Set})
		}
		if m.Pods >= d.Count || d.Pending > 0 && m.Pending >= d.Pending {
			d.within = append(d.within, m.Set)
		}
	}
	return sets
}

func (b ruleBook) set(d *demand, n setName) *set {
	demands := b.related[n]
	if n.headroom = d.Headroom > 0; b.sets[n] == nil {
		s := &set{demands: make(map[*demand]bool, len(demands))}
		if n.relation != owners {
			s.name = n.name
		}
		for _, other := range demands {
			if n.headroom || other.Headroom == 0 {
				s.demands[other] = true
			}
		}
		b.sets[n] = s
	}
	return b.sets[n]
}

// rule returns a rule of d, and ties the pods that it counts to their domains.
func (b ruleBook) rule(d *demand, t term, others map[string]int32) rule {
	tie := func(d *demand) {
		if t.key == hostnameKey {
			d.tiedToHost = true
		} else {
			d.tiedToDomain, d.domainKeys = true, append(d.domainKeys, t.key)
		}
	}
	if tie(d); !b.terms[t] {
		b.terms[t] = true
		for other := range t.demands {
			if tie(other); t.key != hostnameKey {
				other.counted = append(other.counted, t)
			}
		}
	}
	return rule{term: t, self: t.demands[d], others: others}
}

func (b ruleBook) addSpreads(d *demand) {
	for _, c := range d.Profile.Spread {
		if c.MaxSkew = max(1, c.MaxSkew); c.WhenUnsatisfiable == corev1.ScheduleAnyway {
			continue
		}
		counted := &set{demands: map[*demand]bool{d: true}}
		if c.Set != "" {
			counted = b.set(d, setName{relation: allPods, name: c.Set})
		}
		switch s := (&spread{b.rule(d, term{counted, c.TopologyKey}, d.Elsewhere[c.TopologyKey]), c}); {
		case s.key != hostnameKey:
			d.spreads = append(d.spreads, s)
		case d.hostSpread == nil:
			d.hostSpread = s
		default: // only a request without a pod can have two
			d.hostSpread.MaxSkew, d.hostSpread.MinDomains = min(d.hostSpread.MaxSkew, s.MaxSkew), max(d.hostSpread.MinDomains, s.MinDomains)
		}
	}
}

// addTerms adds the affinity and anti-affinity. If a term by host name selects only some pods of a need, all of them are avoided: that
// costs at most a node. By domain it could leave no place at all, so Need.Others counts these pods.
func (b ruleBook) addTerms(d *demand, selectedBy []capacity.Membership) {
	var own []capacity.PodTerm
	avoid := func(t capacity.PodTerm, others map[string]int32) {
		n := setName{relation: allPods, name: t.Set}
		if t.TopologyKey == hostnameKey {
			n.relation = somePods
		}
		own, d.avoids = append(own, t), append(d.avoids, b.rule(d, term{b.set(d, n), t.TopologyKey}, others))
	}
	for _, a := range d.Profile.AntiAffinity {
		if t := capacity.PodTerm(a); len(d.Sets) > 0 || t.TopologyKey == hostnameKey {
			avoid(t, d.Others[t])
		} else {
			avoid(t, d.Elsewhere[t.TopologyKey])
		}
	}
	for _, t := range d.Profile.Avoids {
		avoid(t, d.Others[t])
	}
	for _, m := range selectedBy {
		for _, key := range b.avoidedBy[m.Set] {
			selects := slices.Contains(d.within, m.Set) || key == hostnameKey && m.Pods > 0
			if t := (capacity.PodTerm{TopologyKey: key, Set: m.Set}); selects && (b.foreign[t] || !slices.Contains(own, t)) {
				d.avoids = append(d.avoids, b.rule(d, term{b.set(d, setName{relation: owners, name: m.Set, key: key}), key}, nil))
			}
		}
	}
	for _, key := range sorted(d.Barred) {
		pods := map[string]int32{}
		for _, domain := range d.Barred[key] {
			pods[domain] = 1
		}
		d.avoids = append(d.avoids, b.rule(d, term{&set{}, key}, pods))
	}
	for _, t := range d.Profile.Joins {
		d.joins = append(d.joins, b.rule(d, term{b.set(d, setName{relation: allPods, name: t.Set}), t.TopologyKey}, d.Others[t]))
	}
}
