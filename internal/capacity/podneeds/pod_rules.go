package podneeds

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/podset"
)

// podRules are the rules between a pod and other pods, as a Profile has them.
type podRules struct {
	spread []Spread
	// apart is the required anti-affinity that selects the pod itself.
	apart         []AntiAffinity
	joins, avoids []PodTerm
	// together is the required affinity of a pod that matches all of its terms.
	together []corev1.PodAffinityTerm
	// selectors define the sets of the hard rules.
	selectors []podset.Selector
}

func rulesOf(pod *corev1.Pod) (r podRules) {
	r.addSpread(pod)
	r.addAntiAffinity(pod)
	r.addAffinity(pod)
	r.limit()
	return r
}

// limit removes the terms that a profile has no room for, and their selectors. The API server accepts thousands of terms in one pod.
func (r *podRules) limit() {
	if len(r.selectors) == 0 {
		return
	}
	r.apart = atMost(maxAntiAffinity, r.apart)
	r.joins = atMost(maxTerms, r.joins)
	r.avoids = atMost(maxTerms, r.avoids)
	kept := (&Profile{Spread: atMost(maxSpread, canonicalSpread(r.spread)), AntiAffinity: r.apart}).ownSets()
	for _, t := range slices.Concat(r.joins, r.avoids) {
		kept = append(kept, t.Set)
	}
	var selectors []podset.Selector
	for _, set := range sortedUnique(kept) {
		selectors = append(selectors, r.selectors[slices.IndexFunc(r.selectors, func(s podset.Selector) bool { return s.Set == set })])
	}
	r.selectors = selectors
}

func (r *podRules) addSpread(pod *corev1.Pod) {
	for i := range pod.Spec.TopologySpreadConstraints {
		c := &pod.Spec.TopologySpreadConstraints[i]
		selector := podset.OfSpread(c, &pod.ObjectMeta)
		s := Spread{TopologyKey: c.TopologyKey, MaxSkew: c.MaxSkew, WhenUnsatisfiable: c.WhenUnsatisfiable, Set: selector.Set,
			HonorTaints:    c.NodeTaintsPolicy != nil && *c.NodeTaintsPolicy == corev1.NodeInclusionPolicyHonor,
			IgnoreAffinity: c.NodeAffinityPolicy != nil && *c.NodeAffinityPolicy == corev1.NodeInclusionPolicyIgnore}
		if c.MinDomains != nil {
			s.MinDomains = *c.MinDomains
		}
		r.spread = append(r.spread, s)
		if s.hard() {
			r.selectors = append(r.selectors, selector)
		}
	}
	r.spread = append(r.spread, preferredSpreadOf(pod)...)
}

func (s Spread) hard() bool { return s.WhenUnsatisfiable != corev1.ScheduleAnyway }

// preferredSpreadOf converts preferred anti-affinity between pods of the same kind to soft spread constraints, unless the
// pod has a constraint for the topology key.
func preferredSpreadOf(pod *corev1.Pod) (out []Spread) {
	constraints := pod.Spec.TopologySpreadConstraints
	terms := podAntiAffinityOf(pod).PreferredDuringSchedulingIgnoredDuringExecution
	for i := range terms {
		term := &terms[i].PodAffinityTerm
		if s := podset.OfTerm(term, &pod.ObjectMeta); s.Selects(pod.Namespace, nil, pod.Labels) && !slices.ContainsFunc(constraints,
			func(c corev1.TopologySpreadConstraint) bool { return c.TopologyKey == term.TopologyKey }) {
			out = append(out, Spread{TopologyKey: term.TopologyKey, MaxSkew: 1, WhenUnsatisfiable: corev1.ScheduleAnyway, Set: s.Set})
		}
	}
	return atMost(max(0, maxSpread-len(constraints)), canonicalSpread(out))
}

func (r *podRules) addAntiAffinity(pod *corev1.Pod) {
	terms := podAntiAffinityOf(pod).RequiredDuringSchedulingIgnoredDuringExecution
	for i := range terms {
		s := podset.OfTerm(&terms[i], &pod.ObjectMeta)
		switch term := (PodTerm{TopologyKey: terms[i].TopologyKey, Set: s.Set}); {
		case s.Set == podset.Nothing:
			continue
		case s.Selects(pod.Namespace, nil, pod.Labels):
			r.apart = append(r.apart, AntiAffinity(term))
		default:
			r.avoids = append(r.avoids, term)
		}
		r.selectors = append(r.selectors, s)
	}
	r.avoids = canonicalTerms(r.avoids)
}

// addAffinity gives every term the same set, as the scheduler counts only pods that match all terms.
func (r *podRules) addAffinity(pod *corev1.Pod) {
	terms := requiredAffinity(pod)
	if len(terms) == 0 {
		return
	}
	s := podset.OfAll(terms, &pod.ObjectMeta)
	switch {
	case s.Selects(pod.Namespace, nil, pod.Labels):
		// The members of a gang have no Joins: the gang is placed as a whole.
		// There is no group if a template, which the API server has not validated, has no topology key.
		r.together = terms
		if g := groupOf(pod, r); g != nil && !strings.Contains(g.Name, "/"+groupPrefixAffinity) {
			return
		}
	case s.MaySelect(pod.Namespace, pod.Labels):
		return // The pod may be the first of its kind, depending on the labels of its namespace. As Joins, the terms would keep it from any node.
	}
	for i := range terms {
		r.joins = append(r.joins, PodTerm{TopologyKey: terms[i].TopologyKey, Set: s.Set})
	}
	r.joins = canonicalTerms(r.joins)
	r.selectors = append(r.selectors, s)
}

// repels returns all required anti-affinity.
func (r *podRules) repels() []PodTerm { return repelling(r.apart, r.avoids) }

// repelling returns the terms of both lists, without host ports.
func repelling(apart []AntiAffinity, avoids []PodTerm) []PodTerm {
	out := slices.Clone(avoids)
	for _, a := range apart {
		if !isPort(a) {
			out = append(out, PodTerm(a))
		}
	}
	return canonicalTerms(out)
}

// AntiAffinityOf returns the pod's host ports and those of its required anti-affinity terms that match its own labels. The other terms
// are the Avoids of its profile.
func AntiAffinityOf(pod *corev1.Pod) []AntiAffinity {
	var r podRules
	r.addAntiAffinity(pod)
	return append(hostPortsOf(&pod.Spec), r.apart...)
}

func podAntiAffinityOf(pod *corev1.Pod) corev1.PodAntiAffinity {
	if pod.Spec.Affinity == nil || pod.Spec.Affinity.PodAntiAffinity == nil {
		return corev1.PodAntiAffinity{}
	}
	return *pod.Spec.Affinity.PodAntiAffinity
}

// hasHardRules reports whether the profile has a hard rule between pods other than a host port or a group.
func (p *Profile) hasHardRules() bool {
	return len(p.Joins) > 0 || slices.ContainsFunc(p.Spread, Spread.hard) || len(repelling(p.AntiAffinity, p.Avoids)) > 0
}

// ownSets returns the sets that usually have the profile's own pods: those of its hard spread constraints and of AntiAffinity.
func (p *Profile) ownSets() (sets []string) {
	for _, s := range p.Spread {
		if s.hard() && s.Set != "" {
			sets = append(sets, s.Set)
		}
	}
	for _, a := range p.AntiAffinity {
		if !isPort(a) && a.Set != "" {
			sets = append(sets, a.Set)
		}
	}
	return sortedUnique(sets)
}

func atMost[T any](n int, list []T) []T { return list[:min(len(list), n)] }

// SelectsItself reports whether a term selects the pod that has it. A namespaceSelector is compared with the namespace's
// name only, as its other labels are not known here.
func SelectsItself(term *corev1.PodAffinityTerm, pod *corev1.Pod) bool {
	return podset.OfTerm(term, &pod.ObjectMeta).Selects(pod.Namespace, nil, pod.Labels)
}
