package podindex

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	operator "k8s.io/apimachinery/pkg/selection"
)

// A selection has the parts of a label selector that an index can answer. It selects at least the pods that the selector does.
type selection struct {
	// namespaces is empty if the selector selects nothing.
	namespaces []string
	// requirements all hold for each selected pod.
	requirements []requirement
}

// A requirement says that a label has one of the values.
type requirement struct {
	key    string
	values []string
}

func selectionOf(selector *metav1.LabelSelector, namespaces ...string) selection {
	if selector == nil {
		return selection{}
	}
	s := selection{namespaces: namespaces}
	for key, value := range selector.MatchLabels {
		s.requirements = append(s.requirements, requirement{key: key, values: []string{value}})
	}
	for _, e := range selector.MatchExpressions {
		if e.Operator == metav1.LabelSelectorOpIn {
			s.requirements = append(s.requirements, requirement{key: e.Key, values: e.Values})
		}
	}
	return s
}

func selectionOfParsed(selector labels.Selector, namespace string) selection {
	s := selection{namespaces: []string{namespace}}
	parsed, _ := selector.Requirements()
	for _, r := range parsed {
		if r.Operator() == operator.In || r.Operator() == operator.Equals {
			s.requirements = append(s.requirements, requirement{key: r.Key(), values: r.ValuesUnsorted()})
		}
	}
	return s
}

// selectionOfTerm returns the selection of one of the pod's affinity terms.
func selectionOfTerm(pod *corev1.Pod, term *corev1.PodAffinityTerm) selection {
	switch {
	case term.NamespaceSelector != nil:
		return selectionOf(term.LabelSelector, metav1.NamespaceAll)
	case len(term.Namespaces) > 0:
		return selectionOf(term.LabelSelector, term.Namespaces...)
	default:
		return selectionOf(term.LabelSelector, pod.Namespace)
	}
}

// smallestCover returns buckets that together have all selected pods. It uses the requirement whose buckets have the smallest size.
func (s selection) smallestCover(size func(bucket) int) []bucket {
	if len(s.requirements) == 0 {
		return s.bucketsFor(requirement{key: everyPodKey, values: []string{""}})
	}
	var smallest []bucket
	smallestSize := 0
	for i, r := range s.requirements {
		buckets := s.bucketsFor(r)
		total := 0
		for _, b := range buckets {
			total += size(b)
		}
		if i == 0 || total < smallestSize {
			smallest = buckets
			smallestSize = total
		}
	}
	return smallest
}

func (s selection) bucketsFor(r requirement) []bucket {
	var buckets []bucket
	for _, namespace := range s.namespaces {
		for _, value := range r.values {
			buckets = append(buckets, bucket{namespace: namespace, key: r.key, value: value})
		}
	}
	return buckets
}

// requiredTerms returns the required terms of the pod's affinity and anti-affinity.
func requiredTerms(pod *corev1.Pod) (terms []*corev1.PodAffinityTerm) {
	for _, affinity := range affinitiesOf(pod) {
		for i := range affinity.RequiredDuringSchedulingIgnoredDuringExecution {
			terms = append(terms, &affinity.RequiredDuringSchedulingIgnoredDuringExecution[i])
		}
	}
	return terms
}

// preferredTerms returns the preferred terms of the pod's affinity and anti-affinity.
func preferredTerms(pod *corev1.Pod) (terms []*corev1.PodAffinityTerm) {
	for _, affinity := range affinitiesOf(pod) {
		for i := range affinity.PreferredDuringSchedulingIgnoredDuringExecution {
			terms = append(terms, &affinity.PreferredDuringSchedulingIgnoredDuringExecution[i].PodAffinityTerm)
		}
	}
	return terms
}

// affinitiesOf returns the pod's affinity to pods and its anti-affinity, which have the same fields.
func affinitiesOf(pod *corev1.Pod) (affinities []*corev1.PodAffinity) {
	if pod.Spec.Affinity == nil {
		return nil
	}
	if a := pod.Spec.Affinity.PodAffinity; a != nil {
		affinities = append(affinities, a)
	}
	if a := pod.Spec.Affinity.PodAntiAffinity; a != nil {
		affinities = append(affinities, (*corev1.PodAffinity)(a))
	}
	return affinities
}
