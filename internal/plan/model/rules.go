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
	// Self: the pods that have the rule are in the set.
	Self bool
	// Others are the pods of the set that have no places in the plan, by domain.
	Others map[string]int32
	// only is the demand of a set that has exactly one, as most have. Counting its pods needs no map.
	only *Demand
	// running is the result of runningIn; nil until then.
	running sets.Set[string]
}

// Term is a set and a topology key.
type Term struct {
	*PodSet
	Key string
}

// PodSet has the demands whose places a rule counts.
type PodSet struct {
	// Name is that of the roll-up, if DaemonSets may be in the set.
	Name    string
	Demands map[*Demand]bool
}

// Spread is a hard spread constraint.
type Spread struct {
	Rule
	podneeds.Spread
}

// Rules are the required rules between the pods of a demand and other pods.
type Rules struct {
	// Spreads has the hard constraints by domain, and HostSpread the strictest combination of those by host name, or nil.
	Spreads    []*Spread
	HostSpread *Spread
	// Avoids includes host ports, and the anti-affinity that other pods have to these.
	Avoids, Joins []Rule
	// within are the sets that have all of its pending pods.
	within []string
	// Counted are the terms of rules by domain, of any demand, that count its pods.
	Counted []Term
	// near are those of them that are no spreads. A spread has its own counts.
	near []Term
	// TiedToHost: a rule by host name limits or counts its pods. TiedToDomain: a rule by another topology key does.
	TiedToHost, TiedToDomain bool
	// onlyProvenDaemons: anti-affinity does not apply to Expected DaemonSets, as it would leave no pool.
	onlyProvenDaemons bool
}

// Ruled reports whether the pods have a required rule.
func (r *Rules) Ruled() bool { return r.SpreadHard() || len(r.Avoids)+len(r.Joins) > 0 }

// SpreadHard reports whether the pods have a spread constraint with DoNotSchedule.
func (r *Rules) SpreadHard() bool { return len(r.Spreads) > 0 || r.HostSpread != nil }

// JoinsByHost reports whether the pods have to share a node with certain others.
func (r *Rules) JoinsByHost() bool {
	return slices.ContainsFunc(r.Joins, func(r Rule) bool { return r.Key == HostnameKey })
}

// allSpreads returns spreads and HostSpread.
func (r *Rules) allSpreads() []*Spread {
	if r.HostSpread == nil {
		return r.Spreads
	}
	return append(slices.Clip(r.Spreads), r.HostSpread)
}

// on returns how many pods of the set the host has.
func (r *Rule) on(h *Host) (n int32) {
	if r.Key == HostnameKey && !h.Added() {
		n = r.Others[h.Machine.ID]
	}
	if r.only != nil {
		return n + h.PodsOf(r.only)
	}
	for _, l := range h.Loads {
		if r.Demands[l.Demand] {
			n += l.Pods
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
	related map[setName][]*Demand
	// avoidedBy has the topology keys of all anti-affinity, by set.
	avoidedBy map[string][]string
	// foreign has the terms that pods outside of their set have.
	foreign map[podneeds.PodTerm]bool
	sets    map[setName]*PodSet
	terms   map[Term]bool
}

type setName struct {
	relation
	name string
	key  string // for owners
	// headroom: the set includes it. The scheduler does not count headroom, so only the rules of headroom do.
	headroom bool
}

// setRules sets the rules of all demands.
func setRules(demands []*Demand) {
	b := ruleBook{
		related:   map[setName][]*Demand{},
		avoidedBy: map[string][]string{},
		foreign:   map[podneeds.PodTerm]bool{},
		sets:      map[setName]*PodSet{},
		terms:     map[Term]bool{},
	}
	selectedBy := make([][]podneeds.Membership, len(demands))
	for i, d := range demands {
		selectedBy[i] = b.enter(d)
	}
	for i, d := range demands {
		b.addSpreads(d)
		b.addTerms(d, selectedBy[i])
	}
	setNear(demands)
	for _, d := range demands {
		slices.Sort(d.DomainKeys)
		d.DomainKeys = slices.Compact(d.DomainKeys)
	}
}

func setNear(demands []*Demand) {
	known := map[Term]bool{}
	for _, d := range demands {
		for _, r := range slices.Concat(d.Avoids, d.Joins) {
			if r.Key == HostnameKey || known[r.Term] {
				continue
			}
			known[r.Term] = true
			for other := range r.Demands {
				other.near = append(other.near, r.Term)
			}
		}
	}
}

// enter records which sets have pods of d, and returns them. If the roll-up does not say otherwise, these include the sets
// of its own hard spread constraints, and of affinity and anti-affinity to itself.
func (b ruleBook) enter(d *Demand) []podneeds.Membership {
	relate := func(n setName) { b.related[n] = append(b.related[n], d) }
	avoid := func(t podneeds.PodTerm) {
		relate(setName{relation: owners, name: t.Set, key: t.TopologyKey})
		if !slices.Contains(b.avoidedBy[t.Set], t.TopologyKey) {
			b.avoidedBy[t.Set] = append(b.avoidedBy[t.Set], t.TopologyKey)
		}
	}
	sets := slices.Clip(d.Sets)
	own := func(name string) {
		if !slices.ContainsFunc(sets, func(m podneeds.Membership) bool { return m.Set == name }) {
			sets = append(sets, podneeds.Membership{Set: name, Pods: d.Count, Pending: d.Pending})
		}
	}
	for _, s := range d.Profile.Spread {
		if s.Set != "" && s.WhenUnsatisfiable != corev1.ScheduleAnyway {
			own(s.Set)
		}
	}
	for _, a := range d.Profile.AntiAffinity {
		own(a.Set)
		avoid(podneeds.PodTerm(a))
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
		if m.Pods >= d.Count || (d.Pending > 0 && m.Pending >= d.Pending) {
			d.within = append(d.within, m.Set)
		}
	}
	return sets
}

func (b ruleBook) set(d *Demand, n setName) *PodSet {
	demands := b.related[n]
	n.headroom = d.Headroom > 0
	if b.sets[n] == nil {
		s := &PodSet{Demands: make(map[*Demand]bool, len(demands))}
		if n.relation != owners {
			s.Name = n.name
		}
		for _, other := range demands {
			if n.headroom || other.Headroom == 0 {
				s.Demands[other] = true
			}
		}
		b.sets[n] = s
	}
	return b.sets[n]
}

// rule returns a rule of d, and ties the pods that it counts to their domains.
func (b ruleBook) rule(d *Demand, t Term, others map[string]int32) Rule {
	tie := func(d *Demand) {
		if t.Key == HostnameKey {
			d.TiedToHost = true
		} else {
			d.TiedToDomain = true
			d.DomainKeys = append(d.DomainKeys, t.Key)
		}
	}
	tie(d)
	if !b.terms[t] {
		b.terms[t] = true
		for other := range t.Demands {
			tie(other)
			if t.Key != HostnameKey {
				other.Counted = append(other.Counted, t)
			}
		}
	}
	r := Rule{Term: t, Self: t.Demands[d], Others: others}
	if len(t.Demands) == 1 {
		for only := range t.Demands {
			r.only = only
		}
	}
	return r
}

func (b ruleBook) addSpreads(d *Demand) {
	for _, c := range d.Profile.Spread {
		c.MaxSkew = max(1, c.MaxSkew)
		if c.WhenUnsatisfiable == corev1.ScheduleAnyway {
			continue
		}
		counted := &PodSet{Demands: map[*Demand]bool{d: true}}
		if c.Set != "" {
			counted = b.set(d, setName{relation: allPods, name: c.Set})
		}
		switch s := (&Spread{Rule: b.rule(d, Term{PodSet: counted, Key: c.TopologyKey}, d.Elsewhere[c.TopologyKey]), Spread: c}); {
		case s.Key != HostnameKey:
			d.Spreads = append(d.Spreads, s)
		case d.HostSpread == nil:
			d.HostSpread = s
		default: // only a request without a pod can have two
			d.HostSpread.MaxSkew = min(d.HostSpread.MaxSkew, s.MaxSkew)
			d.HostSpread.MinDomains = max(d.HostSpread.MinDomains, s.MinDomains)
		}
	}
}

// addTerms adds the affinity and anti-affinity. If a term by host name selects only some pods of a need, all of them are avoided: that
// costs at most a node. By domain it could leave no place at all, so Need.Others counts these pods.
func (b ruleBook) addTerms(d *Demand, selectedBy []podneeds.Membership) {
	var own []podneeds.PodTerm
	avoid := func(t podneeds.PodTerm, others map[string]int32) {
		n := setName{relation: allPods, name: t.Set}
		if t.TopologyKey == HostnameKey {
			n.relation = somePods
		}
		own = append(own, t)
		d.Avoids = append(d.Avoids, b.rule(d, Term{PodSet: b.set(d, n), Key: t.TopologyKey}, others))
	}
	for _, a := range d.Profile.AntiAffinity {
		if t := podneeds.PodTerm(a); len(d.Sets) > 0 || t.TopologyKey == HostnameKey {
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
			selects := slices.Contains(d.within, m.Set) || (key == HostnameKey && m.Pods > 0)
			if t := (podneeds.PodTerm{TopologyKey: key, Set: m.Set}); selects && (b.foreign[t] || !slices.Contains(own, t)) {
				d.Avoids = append(d.Avoids, b.rule(d, Term{PodSet: b.set(d, setName{relation: owners, name: m.Set, key: key}), Key: key}, nil))
			}
		}
	}
	for _, key := range mathutil.SortedKeys(d.Barred) {
		pods := map[string]int32{}
		for _, domain := range d.Barred[key] {
			pods[domain] = 1
		}
		d.Avoids = append(d.Avoids, b.rule(d, Term{PodSet: &PodSet{}, Key: key}, pods))
	}
	for _, t := range d.Profile.Joins {
		d.Joins = append(d.Joins, b.rule(d, Term{PodSet: b.set(d, setName{relation: allPods, name: t.Set}), Key: t.TopologyKey}, d.Others[t]))
	}
}
