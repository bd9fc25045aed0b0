package capacity

import (
	"cmp"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// setOfNothing is the set of all selectors that can select no pod.
const setOfNothing = "none"

// podSelector selects a set of pods: those that match all of its clauses.
type podSelector struct {
	// set is a hash of the clauses. It is the same for all kinds of rules.
	set     string
	clauses []clause
}

// clause selects pods by their labels, in the namespaces that it names or selects.
type clause struct {
	pods       labels.Selector
	namespaces []string
	// byLabels selects further namespaces. It is nil if there is no namespaceSelector.
	byLabels labels.Selector
}

// selectorOf returns the selector of a term of the pod.
func selectorOf(term *corev1.PodAffinityTerm, pod *metav1.ObjectMeta) podSelector {
	c := clause{pods: parseSelector(withLabelKeys(term, pod.Labels)), namespaces: sortedUnique(term.Namespaces)}
	if _, selectable := c.pods.Requirements(); !selectable {
		return podSelector{setOfNothing, []clause{c}}
	}
	var e encoder
	e.selector(c.pods)
	if term.NamespaceSelector != nil {
		c.byLabels = parseSelector(term.NamespaceSelector)
		e.text("selected")
		e.selector(c.byLabels)
	} else if len(c.namespaces) == 0 {
		c.namespaces = []string{pod.Namespace}
	}
	for _, n := range c.namespaces {
		e.text(n)
	}
	return podSelector{e.sum(), []clause{c}}
}

// spreadSelectorOf returns the selector of a spread constraint. The scheduler counts no pods for an empty one.
func spreadSelectorOf(c *corev1.TopologySpreadConstraint, pod *metav1.ObjectMeta) podSelector {
	s := selectorOf(&corev1.PodAffinityTerm{LabelSelector: c.LabelSelector, MatchLabelKeys: c.MatchLabelKeys}, pod)
	if s.clauses[0].pods.Empty() {
		return selectorOf(&corev1.PodAffinityTerm{}, pod)
	}
	return s
}

// selectorOfAll returns the selector of the pods that match all terms. There has to be at least one.
func selectorOfAll(terms []corev1.PodAffinityTerm, pod *metav1.ObjectMeta) podSelector {
	var each []podSelector
	for i := range terms {
		each = append(each, selectorOf(&terms[i], pod))
	}
	slices.SortFunc(each, func(a, b podSelector) int { return cmp.Compare(a.set, b.set) })
	if each = slices.CompactFunc(each, func(a, b podSelector) bool { return a.set == b.set }); len(each) == 1 {
		return each[0]
	}
	var all podSelector
	var e encoder
	for _, s := range each {
		e.text(s.set)
		all.clauses = append(all.clauses, s.clauses...)
	}
	all.set = e.sum()
	return all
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

// selector encodes a selector independently of the order of its parts.
func (e *encoder) selector(s labels.Selector) {
	reqs, selectable := s.Requirements()
	if !selectable {
		e.count(-1)
		return
	}
	texts := make([]string, 0, len(reqs))
	for i := range reqs {
		texts = append(texts, reqs[i].String())
	}
	e.texts(sortedUnique(texts))
}

// selects reports whether a pod is in the set. namespaceLabels is nil if they are unknown: then the namespace has only its name.
func (s podSelector) selects(namespace string, namespaceLabels, podLabels map[string]string) bool {
	for i := range s.clauses {
		c := &s.clauses[i]
		if !c.pods.Matches(labels.Set(podLabels)) {
			return false
		}
		if slices.Contains(c.namespaces, namespace) {
			continue
		}
		if c.byLabels == nil {
			return false
		}
		if namespaceLabels == nil {
			namespaceLabels = map[string]string{corev1.LabelMetadataName: namespace}
		}
		if !c.byLabels.Matches(labels.Set(namespaceLabels)) {
			return false
		}
	}
	return true
}

// maySelect reports whether the pod is in the set for some labels of its namespace.
func (s podSelector) maySelect(pod *metav1.ObjectMeta) bool {
	return !slices.ContainsFunc(s.clauses, func(c clause) bool {
		return !c.pods.Matches(labels.Set(pod.Labels)) || !slices.Contains(c.namespaces, pod.Namespace) && !c.needsNamespaceLabels() &&
			!podSelector{clauses: []clause{c}}.selects(pod.Namespace, nil, pod.Labels)
	})
}

// needsNamespaceLabels reports whether the clause selects namespaces by other labels than their name.
func (c clause) needsNamespaceLabels() bool {
	if c.byLabels == nil {
		return false
	}
	reqs, _ := c.byLabels.Requirements()
	return slices.ContainsFunc(reqs, func(r labels.Requirement) bool { return r.Key() != corev1.LabelMetadataName })
}

// SelectsItself reports whether a term selects the pod that has it. A namespaceSelector is compared with the namespace's
// name only, as its other labels are not known here.
func SelectsItself(term *corev1.PodAffinityTerm, pod *corev1.Pod) bool {
	return selectorOf(term, &pod.ObjectMeta).selects(pod.Namespace, nil, pod.Labels)
}
