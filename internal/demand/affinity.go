package demand

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// maxDomains is the maximum number of topology domains in the node requirement for a pod affinity. If there are more, the requirement is omitted.
const maxDomains = 100

// describeAffinity returns one entry for each term of the pod's required pod affinity. The entry describes the pods that the affinity
// selects. As in the scheduler, a pod is selected only if it matches all terms.
//
// It returns nil if the affinity cannot be evaluated. That includes terms with a namespaceSelector, because the Judge does not read Namespaces.
func (j *Judge) describeAffinity(pod *corev1.Pod) []podneeds.Affinity {
	hasPodAffinity := pod.Spec.Affinity != nil && pod.Spec.Affinity.PodAffinity != nil
	if j.Pods == nil || !hasPodAffinity {
		return nil
	}
	terms := pod.Spec.Affinity.PodAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	selector, ok := newAffinitySelector(pod, terms)
	if !ok {
		return nil
	}
	selected, err := j.listSelectedPods(pod, selector)
	if err != nil {
		return nil
	}
	selectsItself := selector.namespaces.Has(pod.Namespace) && selector.matchesLabels(pod.Labels)
	expectedOnNewNode := j.expectsSelectedPodOnNewNode(selector, selected, selectsItself)
	boundPods := slices.DeleteFunc(selected, func(other *corev1.Pod) bool { return other.Spec.NodeName == "" })

	// List the topology domains only if the affinity selects the pod itself, and a selected pod runs on a node that Drover does not manage.
	// The autoscaler already knows the domains of its own nodes. If the affinity selects only other pods, those pods may move, so each
	// roll-up reports their current domains instead.
	var nodes []*corev1.Node
	if selectsItself {
		nodes = j.nodesOf(boundPods)
	}
	needsDomains := !expectedOnNewNode && slices.ContainsFunc(nodes, isUnmanagedNode)

	affinities := make([]podneeds.Affinity, len(terms))
	for i := range terms {
		affinities[i] = podneeds.Affinity{Matched: len(boundPods) > 0, Expected: expectedOnNewNode}
		if needsDomains {
			affinities[i].Domains = topologyDomains(nodes, terms[i].TopologyKey)
		}
	}
	return affinities
}

// affinitySelector selects the pods that match all terms of a required pod affinity.
type affinitySelector struct {
	// namespaces is the intersection of the namespaces of all terms.
	namespaces sets.Set[string]
	// labelSelectors has the label selector of each term.
	labelSelectors []labels.Selector
}

// newAffinitySelector combines the pod's affinity terms. It returns false if a term has an invalid labelSelector, or has a namespaceSelector.
func newAffinitySelector(pod *corev1.Pod, terms []corev1.PodAffinityTerm) (selector affinitySelector, ok bool) {
	for i := range terms {
		labelSelector, err := metav1.LabelSelectorAsSelector(terms[i].LabelSelector)
		if err != nil || terms[i].NamespaceSelector != nil {
			return affinitySelector{}, false
		}
		namespaces := sets.New(terms[i].Namespaces...)
		if namespaces.Len() == 0 {
			namespaces.Insert(pod.Namespace)
		}
		if i > 0 {
			namespaces = namespaces.Intersection(selector.namespaces)
		}
		selector.namespaces = namespaces
		selector.labelSelectors = append(selector.labelSelectors, labelSelector)
	}
	return selector, true
}

// matchesLabels reports whether the labels match the label selectors of all terms.
func (s affinitySelector) matchesLabels(podLabels map[string]string) bool {
	for _, labelSelector := range s.labelSelectors {
		if !labelSelector.Matches(labels.Set(podLabels)) {
			return false
		}
	}
	return true
}

// listSelectedPods returns the pods that the selector matches, except for the given pod itself and pods that have succeeded or failed.
func (j *Judge) listSelectedPods(pod *corev1.Pod, selector affinitySelector) ([]*corev1.Pod, error) {
	var selected []*corev1.Pod
	for namespace := range selector.namespaces {
		pods, err := j.Pods(namespace)
		if err != nil {
			return nil, err
		}
		for _, other := range pods {
			if podneeds.IsTerminal(other) || other.UID == pod.UID {
				continue
			}
			if selector.matchesLabels(other.Labels) {
				selected = append(selected, other)
			}
		}
	}
	return selected, nil
}

// expectsSelectedPodOnNewNode reports whether a pod that satisfies the affinity may start on a new node. That is the case if a selected pod
// belongs to a DaemonSet. If the affinity selects only other pods, it is also the case if a selected pod is pending, or a DaemonSet matches.
func (j *Judge) expectsSelectedPodOnNewNode(selector affinitySelector, selected []*corev1.Pod, selectsItself bool) bool {
	if slices.ContainsFunc(selected, podneeds.IsDaemonPod) {
		return true
	}
	if selectsItself {
		return false
	}
	return slices.ContainsFunc(selected, isWaitingForNode) || j.mayHaveMatchingDaemonSet(selector)
}

func isWaitingForNode(pod *corev1.Pod) bool {
	return pod.Spec.NodeName == "" && pod.DeletionTimestamp == nil
}

// mayHaveMatchingDaemonSet reports whether a DaemonSet may create pods that the selector matches. Checking existing pods is not enough,
// because a DaemonSet has no pods until a suitable node exists. If listing the DaemonSets fails, the result is true.
func (j *Judge) mayHaveMatchingDaemonSet(selector affinitySelector) bool {
	if j.DaemonSets == nil {
		return false
	}
	for namespace := range selector.namespaces {
		daemonSets, err := j.DaemonSets(namespace)
		if err != nil {
			return true
		}
		for _, daemonSet := range daemonSets {
			if selector.matchesLabels(daemonSet.Spec.Template.Labels) {
				return true
			}
		}
	}
	return false
}

// nodesOf returns the nodes that the pods are bound to, without duplicates. It skips nodes that cannot be read.
func (j *Judge) nodesOf(pods []*corev1.Pod) []*corev1.Node {
	if j.Node == nil {
		return nil
	}
	names := sets.New[string]()
	for _, pod := range pods {
		names.Insert(pod.Spec.NodeName)
	}
	var nodes []*corev1.Node
	for name := range names {
		if node, err := j.Node(name); err == nil {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// isUnmanagedNode reports whether the node does not belong to Drover's autoscaler.
func isUnmanagedNode(node *corev1.Node) bool { return !podneeds.IsManaged(node.Labels) }

// topologyDomains returns the distinct values of the topologyKey label on the nodes, sorted. It returns nil if there are more than maxDomains.
func topologyDomains(nodes []*corev1.Node, topologyKey string) []string {
	values := sets.New[string]()
	for _, node := range nodes {
		if value, ok := node.Labels[topologyKey]; ok {
			values.Insert(value)
		}
	}
	if values.Len() > maxDomains {
		return nil
	}
	return sets.List(values)
}
