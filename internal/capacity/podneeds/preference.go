package podneeds

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// This file has the parts of a profile that rank the nodes on which a pod can run.

// maxWeight is the highest weight of a preferred node affinity.
const maxWeight = 100

// setPreferences sets OrderedTerms, Preferences and LighterPreferences. The other fields have to be set, as the order of terms and the
// lighter preferences are left out if the profile would be too large with them.
func (p *Profile) setPreferences(spec *corev1.PodSpec) {
	affinity := nodeAffinityOf(spec)
	all := preferencesOf(affinity.PreferredDuringSchedulingIgnoredDuringExecution)
	for _, term := range all {
		if term.Weight == all[0].Weight {
			p.Preferences = append(p.Preferences, term.Requirements)
		} else {
			p.LighterPreferences = append(p.LighterPreferences, term)
		}
	}
	if required := affinity.RequiredDuringSchedulingIgnoredDuringExecution; required != nil && len(required.NodeSelectorTerms) > 1 {
		p.OrderedTerms = atMost(maxAlternatives, canonicalOrder(slices.DeleteFunc(TermsOf(required), ranksNoNewNode)))
	}
	if len(p.OrderedTerms)+len(p.LighterPreferences) > 0 && p.Size() > MaxNeedSize-reservedSize {
		p.OrderedTerms = nil
		p.LighterPreferences = nil
	}
}

// preferencesOf returns the heaviest terms that can rank new nodes, in canonical form.
func preferencesOf(terms []corev1.PreferredSchedulingTerm) (all []Preference) {
	for i := range terms {
		set := canonicalRequirements(requirementsOfTerm(&terms[i].Preference))
		if terms[i].Weight > 0 && !ranksNoNewNode(set) {
			all = append(all, Preference{Weight: min(terms[i].Weight, maxWeight), Requirements: set})
		}
	}
	return atMost(maxAlternatives, canonicalPreferences(all))
}

// ranksNoNewNode reports whether all new nodes meet a set, or none does.
func ranksNoNewNode(set []capacity.Requirement) bool {
	byName := func(r capacity.Requirement) bool { return r.Key == fieldNodeName || r.Key == corev1.LabelHostname }
	return len(set) == 0 || slices.ContainsFunc(set, byName) || checkRequirements(set, false) != nil
}

// canonicalPreferences sorts terms, the heaviest first, and removes duplicates.
func canonicalPreferences(in []Preference) (out []Preference) {
	for _, term := range in {
		out = append(out, Preference{Weight: term.Weight, Requirements: canonicalRequirements(term.Requirements)})
	}
	compare := func(a, b Preference) int {
		return cmp.Or(cmp.Compare(b.Weight, a.Weight), compareRequirementSets(a.Requirements, b.Requirements))
	}
	slices.SortFunc(out, compare)
	return slices.CompactFunc(out, func(a, b Preference) bool { return compare(a, b) == 0 })
}

// canonicalOrder removes repeated terms. It returns nil for a single one, which ranks no nodes.
func canonicalOrder(terms [][]capacity.Requirement) (out [][]capacity.Requirement) {
	for _, term := range terms {
		set := canonicalRequirements(term)
		if !slices.ContainsFunc(out, func(earlier []capacity.Requirement) bool { return compareRequirementSets(earlier, set) == 0 }) {
			out = append(out, set)
		}
	}
	if len(out) < 2 {
		return nil
	}
	return out
}

func (t *Preference) check() error {
	if t.Weight < 1 || t.Weight > maxWeight {
		return invalid("weight", "%d: must be from 1 to %d", t.Weight, maxWeight)
	}
	return checkRequirements(t.Requirements, false)
}

// PreferencesByWeight returns the sets of all preferences, with one entry for each weight, the heaviest first. The profile has to be canonical.
func (p *Profile) PreferencesByWeight() (levels [][][]capacity.Requirement) {
	if len(p.Preferences) > 0 {
		levels = append(levels, p.Preferences)
	}
	for i, term := range p.LighterPreferences {
		if i == 0 || term.Weight != p.LighterPreferences[i-1].Weight {
			levels = append(levels, nil)
		}
		levels[len(levels)-1] = append(levels[len(levels)-1], term.Requirements)
	}
	return levels
}

// AllPreferences returns the sets of all preferences, the heaviest first.
func (p *Profile) AllPreferences() [][]capacity.Requirement {
	return slices.Concat(p.PreferencesByWeight()...)
}
