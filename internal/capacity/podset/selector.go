// Package podset selects pods like the scheduler does for spread constraints, affinity and anti-affinity, and names each selected set
// by a hash. It never reads objects. Start reading at Selector.
package podset

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/internal/capacity/digest"
)

// Nothing is the set of all selectors that can select no pod.
const Nothing = "none"

// Selector selects a set of pods: those that match all of its clauses.
type Selector struct {
	// Set is a hash of the clauses. It is the same for all kinds of rules.
	Set     string
	clauses []clause
}

// clause selects pods by their labels, in the namespaces that it names or selects.
type clause struct {
	pods       labels.Selector
	namespaces []string
	// byLabels selects further namespaces. It is nil if there is no namespaceSelector.
	byLabels labels.Selector
}

// OfTerm returns the selector of a term of the pod.
func OfTerm(term *corev1.PodAffinityTerm, pod *metav1.ObjectMeta) Selector {
	c := clause{pods: parseSelector(withLabelKeys(term, pod.Labels)), namespaces: sortedUnique(term.Namespaces)}
	if _, selectable := c.pods.Requirements(); !selectable {
		return Selector{Set: Nothing, clauses: []clause{c}}
	}
	var e digest.Encoder
	encode(&e, c.pods)
	if term.NamespaceSelector != nil {
		c.byLabels = parseSelector(term.NamespaceSelector)
		e.Text("selected")
		encode(&e, c.byLabels)
	} else if len(c.namespaces) == 0 {
		c.namespaces = []string{pod.Namespace}
	}
	for _, n := range c.namespaces {
		e.Text(n)
	}
	return Selector{Set: e.Sum(), clauses: []clause{c}}
}

// OfSpread returns the selector of a spread constraint. The scheduler counts no pods for an empty one.
func OfSpread(c *corev1.TopologySpreadConstraint, pod *metav1.ObjectMeta) Selector {
	s := OfTerm(&corev1.PodAffinityTerm{LabelSelector: c.LabelSelector, MatchLabelKeys: c.MatchLabelKeys}, pod)
	if s.clauses[0].pods.Empty() {
		return OfTerm(&corev1.PodAffinityTerm{}, pod)
	}
	return s
}

// OfAll returns the selector of the pods that match all terms. There has to be at least one.
func OfAll(terms []corev1.PodAffinityTerm, pod *metav1.ObjectMeta) Selector {
	var each []Selector
	for i := range terms {
		each = append(each, OfTerm(&terms[i], pod))
	}
	slices.SortFunc(each, func(a, b Selector) int { return cmp.Compare(a.Set, b.Set) })
	each = slices.CompactFunc(each, func(a, b Selector) bool { return a.Set == b.Set })
	if len(each) == 1 {
		return each[0]
	}
	var all Selector
	var e digest.Encoder
	for _, s := range each {
		e.Text(s.Set)
		all.clauses = append(all.clauses, s.clauses...)
	}
	all.Set = e.Sum()
	return all
}

// InNamespace returns a selector of pods in one namespace. Its set has no name.
func InNamespace(namespace string, s *metav1.LabelSelector) Selector {
	return Selector{clauses: []clause{{pods: parseSelector(s), namespaces: []string{namespace}}}}
}

// withLabelKeys returns the term's selector with the pod's values of matchLabelKeys and mismatchLabelKeys. The API server adds them to
// the selectors of pods, depending on its version, and never to those of templates.
func withLabelKeys(term *corev1.PodAffinityTerm, own map[string]string) *metav1.LabelSelector {
	if term.LabelSelector == nil || len(term.MatchLabelKeys)+len(term.MismatchLabelKeys) == 0 {
		return term.LabelSelector
	}
	s := term.LabelSelector.DeepCopy()
	add := func(keys []string, op metav1.LabelSelectorOperator) {
		for _, key := range keys {
			if value, has := own[key]; has && !slices.ContainsFunc(s.MatchExpressions, func(r metav1.LabelSelectorRequirement) bool {
				return r.Key == key && r.Operator == op && len(r.Values) == 1
			}) {
				s.MatchExpressions = append(s.MatchExpressions, metav1.LabelSelectorRequirement{Key: key, Operator: op, Values: []string{value}})
			}
		}
	}
	add(term.MatchLabelKeys, metav1.LabelSelectorOpIn)
	add(term.MismatchLabelKeys, metav1.LabelSelectorOpNotIn)
	return s
}

// parseSelector returns a selector that selects nothing if s is nil or invalid.
func parseSelector(s *metav1.LabelSelector) labels.Selector {
	selector, err := metav1.LabelSelectorAsSelector(s)
	if err != nil {
		return labels.Nothing()
	}
	return selector
}

// encode encodes a selector independently of the order of its parts.
func encode(e *digest.Encoder, s labels.Selector) {
	reqs, selectable := s.Requirements()
	if !selectable {
		e.Count(-1)
		return
	}
	texts := make([]string, 0, len(reqs))
	for i := range reqs {
		texts = append(texts, reqs[i].String())
	}
	e.Texts(sortedUnique(texts))
}

// Selects reports whether a pod is in the set. namespaceLabels is nil if they are unknown: then the namespace has only its name.
func (s Selector) Selects(namespace string, namespaceLabels, podLabels map[string]string) bool {
	for i := range s.clauses {
		c := &s.clauses[i]
		if !c.covers(namespace, namespaceLabels) || !c.pods.Matches(labels.Set(podLabels)) {
			return false
		}
	}
	return true
}

// Covers reports whether pods of the namespace can be in the set. namespaceLabels is as in Selects.
func (s Selector) Covers(namespace string, namespaceLabels map[string]string) bool {
	return !slices.ContainsFunc(s.clauses, func(c clause) bool { return !c.covers(namespace, namespaceLabels) })
}

// Within reports whether the set can have only pods of the namespace, whatever the labels of namespaces are.
func (s Selector) Within(namespace string) bool {
	return s.Set == Nothing ||
		slices.ContainsFunc(s.clauses, func(c clause) bool { return c.byLabels == nil && slices.Equal(c.namespaces, []string{namespace}) })
}

func (c clause) covers(namespace string, namespaceLabels map[string]string) bool {
	if named := slices.Contains(c.namespaces, namespace); named || c.byLabels == nil {
		return named
	}
	if namespaceLabels == nil {
		namespaceLabels = map[string]string{corev1.LabelMetadataName: namespace}
	}
	return c.byLabels.Matches(labels.Set(namespaceLabels))
}

// MaySelect is Selects for callers that do not know the labels of namespaces. A clause that depends on them applies to all namespaces.
func (s Selector) MaySelect(namespace string, podLabels map[string]string) bool {
	for i, c := range s.clauses {
		if !c.pods.Matches(labels.Set(podLabels)) ||
			(!c.needsNamespaceLabels() && !(Selector{clauses: s.clauses[i : i+1]}).Selects(namespace, nil, podLabels)) {
			return false
		}
	}
	return true
}

// needsNamespaceLabels reports whether the clause selects namespaces by other labels than their name.
func (c clause) needsNamespaceLabels() bool {
	if c.byLabels == nil {
		return false
	}
	reqs, _ := c.byLabels.Requirements()
	return slices.ContainsFunc(reqs, func(r labels.Requirement) bool { return r.Key() != corev1.LabelMetadataName })
}

func sortedUnique(values []string) []string {
	out := append([]string(nil), values...)
	slices.Sort(out)
	return slices.Compact(out)
}
