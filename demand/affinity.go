package demand

import (
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
)

// affinity describes the pods that the pod's required affinity selects. As in the scheduler, these match all of its terms. It returns nil
// if a term has a namespaceSelector, as namespaces are not read.
//
// The result has domains only if the pod matches its own terms and one of the selected pods is on a static node. The autoscaler knows the
// domains of its own nodes, and gets those of other pods with each roll-up, as they may move.
func (j *Judge) affinity(pod *corev1.Pod) []capacity.Affinity {
	if j.Pods == nil || pod.Spec.Affinity == nil || pod.Spec.Affinity.PodAffinity == nil {
		return nil
	}
	terms := pod.Spec.Affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	target, known := targetOf(pod, terms)
	if !known {
		return nil
	}
	selected, err := j.selected(pod, target)
	if err != nil {
		return nil
	}
	itself := target.namespaces.Has(pod.Namespace) && target.matches(pod.Labels)
	expected := slices.ContainsFunc(selected, func(other *corev1.Pod) bool {
		return capacity.IsDaemonPod(other) || (!itself && other.Spec.NodeName == "" && other.DeletionTimestamp == nil)
	}) || (!itself && j.mayHaveDaemon(target))
	bound := slices.DeleteFunc(selected, func(other *corev1.Pod) bool { return other.Spec.NodeName == "" })
	var nodes []*corev1.Node
	var static bool
	if itself {
		nodes, static = j.nodesOf(bound)
	}
	out := make([]capacity.Affinity, len(terms))
	for i := range terms {
		out[i] = (capacity.Affinity{Matched: len(bound) > 0, Expected: expected})
		if static && !expected {
			out[i].Domains = domains(nodes, terms[i].TopologyKey)
		}
	}
	return out
}

// target describes the pods that match all terms of an affinity.
type target struct {
	namespaces sets.Set[string]
	selectors  []labels.Selector
}

// targetOf returns false if the terms cannot be evaluated here.
func targetOf(pod *corev1.Pod, terms []corev1.PodAffinityTerm) (t target, known bool) {
	for i := range terms {
		selector, err := metav1.LabelSelectorAsSelector(terms[i].LabelSelector)
		if err != nil || terms[i].NamespaceSelector != nil {
			return target{}, false
		}
		own := sets.New(terms[i].Namespaces...)
		if own.Len() == 0 {
			own.Insert(pod.Namespace)
		}
		if i > 0 {
			own = own.Intersection(t.namespaces)
		}
		t.namespaces = own
		t.selectors = append(t.selectors, selector)
	}
	return t, true
}

func (t target) matches(podLabels map[string]string) bool {
	return !slices.ContainsFunc(t.selectors, func(s labels.Selector) bool { return !s.Matches(labels.Set(podLabels)) })
}

// selected returns the other pods of the target that have not ended.
func (j *Judge) selected(pod *corev1.Pod, t target) (selected []*corev1.Pod, err error) {
	for ns := range t.namespaces {
		pods, err := j.Pods(ns)
		if err != nil {
			return nil, err
		}
		for _, other := range pods {
			if !capacity.IsTerminal(other) && other.UID != pod.UID && t.matches(other.Labels) {
				selected = append(selected, other)
			}
		}
	}
	return selected, nil
}

// mayHaveDaemon reports whether a DaemonSet may create pods of the target. It has none while no node matches it.
func (j *Judge) mayHaveDaemon(t target) bool {
	return j.DaemonSets != nil && slices.ContainsFunc(t.namespaces.UnsortedList(), func(ns string) bool {
		list, err := j.DaemonSets(ns)
		return err != nil || slices.ContainsFunc(list, func(ds *appsv1.DaemonSet) bool { return t.matches(ds.Spec.Template.Labels) })
	})
}

// maxDomains bounds the values of a requirement. With more domains there is none.
const maxDomains = 100

// nodesOf returns the nodes of the pods. static: at least one of them is not the autoscaler's.
func (j *Judge) nodesOf(pods []*corev1.Pod) (nodes []*corev1.Node, static bool) {
	if j.Node == nil {
		return nil, false
	}
	names := sets.New[string]()
	for _, pod := range pods {
		names.Insert(pod.Spec.NodeName)
	}
	for name := range names {
		if node, err := j.Node(name); err == nil {
			nodes = append(nodes, node)
			static = static || !capacity.IsManaged(node.Labels)
		}
	}
	return nodes, static
}

// domains returns the nodes' values of a label, sorted; nil if there are more than maxDomains.
func domains(nodes []*corev1.Node, key string) []string {
	values := sets.New[string]()
	for _, node := range nodes {
		if value, ok := node.Labels[key]; ok {
			values.Insert(value)
		}
	}
	if values.Len() > maxDomains {
		return nil
	}
	return sets.List(values)
}
