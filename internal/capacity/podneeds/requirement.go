package podneeds

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// fieldNodeName is the only node field that a node selector can use. In a Requirement it is treated like a label that new
// nodes do not have.
const fieldNodeName = "metadata.name"

func compareRequirements(a, b capacity.Requirement) int {
	return cmp.Or(
		cmp.Compare(a.Key, b.Key),
		cmp.Compare(a.Operator, b.Operator),
		slices.Compare(a.Values, b.Values),
	)
}

func compareRequirementSets(a, b []capacity.Requirement) int {
	return slices.CompareFunc(a, b, compareRequirements)
}

// canonicalRequirements sorts ANDed requirements and removes redundant ones. In requirements for one key are intersected,
// unless they have no value in common; NotIn requirements are united; Exists is dropped if there is an In.
func canonicalRequirements(reqs []capacity.Requirement) []capacity.Requirement {
	var out []capacity.Requirement
	in := map[string][]capacity.Requirement{}
	notIn := map[string][]string{}
	for _, r := range reqs {
		r = canonicalRequirement(r)
		switch r.Operator {
		case capacity.OperatorIn:
			in[r.Key] = append(in[r.Key], r)
		case capacity.OperatorNotIn:
			notIn[r.Key] = append(notIn[r.Key], r.Values...)
		default:
			out = append(out, r)
		}
	}
	out = slices.DeleteFunc(out, func(r capacity.Requirement) bool {
		return r.Operator == capacity.OperatorExists && len(in[r.Key]) > 0
	})
	for key, same := range in {
		common := same[0].Values
		for _, r := range same[1:] {
			common = intersect(common, r.Values)
		}
		if len(common) == 0 {
			out = append(out, same...)
			continue
		}
		out = append(out, capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: common})
	}
	for key, values := range notIn {
		out = append(out, capacity.Requirement{Key: key, Operator: capacity.OperatorNotIn, Values: sortedUnique(values)})
	}
	slices.SortFunc(out, compareRequirements)
	return slices.CompactFunc(out, func(a, b capacity.Requirement) bool { return compareRequirements(a, b) == 0 })
}

func canonicalRequirement(r capacity.Requirement) capacity.Requirement {
	r.Values = sortedUnique(r.Values)
	if r.Operator == capacity.OperatorExists || r.Operator == capacity.OperatorDoesNotExist {
		r.Values = nil
	}
	return r
}

// sortedUnique returns a copy, or nil if there are no values.
func sortedUnique(values []string) []string {
	out := append([]string(nil), values...)
	slices.Sort(out)
	return slices.Compact(out)
}

// intersect expects sorted values.
func intersect(a, b []string) []string {
	var both []string
	for _, v := range a {
		if _, found := slices.BinarySearch(b, v); found {
			both = append(both, v)
		}
	}
	return both
}

// requirementSetsOf returns the ORed sets of ANDed requirements from a pod's nodeSelector and required node affinity. Nil:
// every node matches.
func requirementSetsOf(spec *corev1.PodSpec) [][]capacity.Requirement {
	var base []capacity.Requirement
	for key, value := range spec.NodeSelector {
		base = append(base, capacity.Requirement{Key: key, Operator: capacity.OperatorIn, Values: []string{value}})
	}
	selector := nodeAffinityOf(spec).RequiredDuringSchedulingIgnoredDuringExecution
	if selector == nil {
		if len(base) == 0 {
			return nil
		}
		return [][]capacity.Requirement{base}
	}
	sets := TermsOf(selector)
	if len(sets) == 0 {
		// A selector without valid terms matches no node.
		sets = [][]capacity.Requirement{{{Key: fieldNodeName, Operator: capacity.OperatorIn, Values: []string{""}}}}
	}
	for i := range sets {
		sets[i] = append(sets[i], base...)
	}
	return sets
}

// TermsOf returns a selector as ORed sets of ANDed requirements on a new node. Empty terms are left out, as they match no node.
func TermsOf(selector *corev1.NodeSelector) [][]capacity.Requirement {
	var sets [][]capacity.Requirement
	for i := range selector.NodeSelectorTerms {
		if term := &selector.NodeSelectorTerms[i]; len(term.MatchExpressions)+len(term.MatchFields) > 0 {
			sets = append(sets, requirementsOfTerm(term))
		}
	}
	return sets
}

func nodeAffinityOf(spec *corev1.PodSpec) corev1.NodeAffinity {
	if spec.Affinity == nil || spec.Affinity.NodeAffinity == nil {
		return corev1.NodeAffinity{}
	}
	return *spec.Affinity.NodeAffinity
}

func requirementsOfTerm(term *corev1.NodeSelectorTerm) []capacity.Requirement {
	var reqs []capacity.Requirement
	for _, e := range slices.Concat(term.MatchExpressions, term.MatchFields) {
		if e.Key == fieldNodeName && e.Operator == capacity.OperatorNotIn {
			continue // a new node has another name
		}
		reqs = append(reqs, capacity.Requirement{Key: e.Key, Operator: e.Operator, Values: e.Values})
	}
	return reqs
}

// canonicalSets sorts ORed sets and removes duplicates. It returns nil if a set has no requirements, as every node then matches.
func canonicalSets(sets [][]capacity.Requirement) [][]capacity.Requirement {
	out := make([][]capacity.Requirement, 0, len(sets))
	for _, s := range sets {
		c := canonicalRequirements(s)
		if len(c) == 0 {
			return nil
		}
		out = append(out, c)
	}
	slices.SortFunc(out, compareRequirementSets)
	return slices.CompactFunc(out, func(a, b []capacity.Requirement) bool { return compareRequirementSets(a, b) == 0 })
}
