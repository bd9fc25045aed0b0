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

// A requirement says that a pod is in one of the buckets, which have no namespace yet.
type requirement []bucket

func oneOf(key string, values ...string) requirement {
	r := make(requirement, len(values))
	for i, value := range values {
		r[i] = bucket{key: key, value: value}
	}
	return r
}

func exists(key string) requirement { return requirement{{key: key, anyValue: true}} }

func selectionOf(selector *metav1.LabelSelector, namespaces ...string) selection {
	if selector == nil {
		return selection{}
	}
	s := selection{namespaces: namespaces}
	for key, value := range selector.MatchLabels {
		s.requirements = append(s.requirements, oneOf(key, value))
	}
	for _, e := range selector.MatchExpressions {
		switch e.Operator {
		case metav1.LabelSelectorOpIn:
			s.requirements = append(s.requirements, oneOf(e.Key, e.Values...))
		case metav1.LabelSelectorOpExists:
			s.requirements = append(s.requirements, exists(e.Key))
		}
	}
	return s
}

func selectionOfParsed(selector labels.Selector, namespace string) selection {
	s := selection{namespaces: []string{namespace}}
	parsed, _ := selector.Requirements()
	for _, r := range parsed {
		if r.Operator() == operator.In || r.Operator() == operator.Equals {
			s.requirements = append(s.requirements, oneOf(r.Key(), r.ValuesUnsorted()...))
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

// smallestCover returns buckets that together have all selected pods, and the sum of their sizes. It uses the requirement with the smallest sum.
func (s selection) smallestCover(sizeOf func(bucket) int) (smallest []bucket, smallestSize int) {
	requirements := s.requirements
	if len(requirements) == 0 {
		requirements = []requirement{exists(everyPodKey)}
	}
	for i, r := range requirements {
		buckets := s.bucketsFor(r)
		size := 0
		for _, b := range buckets {
			size += sizeOf(b)
		}
		if i == 0 || size < smallestSize {
			smallest = buckets
			smallestSize = size
		}
	}
	return smallest, smallestSize
}

func (s selection) bucketsFor(r requirement) []bucket {
	var buckets []bucket
	for _, namespace := range s.namespaces {
		for _, b := range r {
			b.namespace = namespace
			buckets = append(buckets, b)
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
