package schedulers

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
)

// placement is the state of a cluster after a round. It checks the rules that the shapes have, without the code of a scheduler.
type placement struct {
	nodes  map[string]*corev1.Node
	podsOn map[string][]*corev1.Pod
	// placed are the bound pods of the round, and usedNodes their nodes.
	placed    []*corev1.Pod
	usedNodes sets.Set[string]
}

func newPlacement(nodes []*corev1.Node, pods []*corev1.Pod, ofRound sets.Set[types.UID]) *placement {
	p := &placement{nodes: map[string]*corev1.Node{}, podsOn: map[string][]*corev1.Pod{}, usedNodes: sets.New[string]()}
	for _, node := range nodes {
		p.nodes[node.Name] = node
	}
	for _, pod := range pods {
		node := pod.Spec.NodeName
		if node == "" {
			continue
		}
		p.podsOn[node] = append(p.podsOn[node], pod)
		if ofRound.Has(pod.UID) {
			p.placed = append(p.placed, pod)
			p.usedNodes.Insert(node)
		}
	}
	return p
}

// check returns the first broken rule.
func (p *placement) check() error {
	apps := sets.New[string]()
	for _, pod := range p.placed {
		checks := []func(*corev1.Pod) error{p.checkNode, p.checkResources, p.checkAntiAffinity}
		// The pods of a workload have the same constraints.
		if app := pod.Labels[labelApp]; !apps.Has(app) {
			apps.Insert(app)
			checks = append(checks, p.checkSpreads)
		}
		for _, check := range checks {
			if err := check(pod); err != nil {
				return fmt.Errorf("invalid placement of pod %s on node %s: %w", pod.Name, pod.Spec.NodeName, err)
			}
		}
	}
	return nil
}

func (p *placement) checkNode(pod *corev1.Pod) error {
	node := p.nodes[pod.Spec.NodeName]
	if node == nil {
		return errors.New("the node does not exist")
	}
	if selector := labels.SelectorFromSet(pod.Spec.NodeSelector); !selector.Matches(labels.Set(node.Labels)) {
		return fmt.Errorf("the node does not match %s", selector)
	}
	return nil
}

func (p *placement) checkResources(pod *corev1.Pod) error {
	pods := p.podsOn[pod.Spec.NodeName]
	for name, allocatable := range p.nodes[pod.Spec.NodeName].Status.Allocatable {
		var used resource.Quantity
		if name == corev1.ResourcePods {
			used.Set(int64(len(pods)))
		}
		for _, other := range pods {
			used.Add(other.Spec.Containers[0].Resources.Requests[name])
		}
		if used.Cmp(allocatable) > 0 {
			return fmt.Errorf("%s: the pods need %s of %s", name, &used, &allocatable)
		}
	}
	return nil
}

// checkAntiAffinity looks only at the pod's node, as all terms of the shapes are by host.
func (p *placement) checkAntiAffinity(pod *corev1.Pod) error {
	for _, other := range p.podsOn[pod.Spec.NodeName] {
		if other != pod && (repels(pod, other) || repels(other, pod)) {
			return fmt.Errorf("anti-affinity with pod %s", other.Name)
		}
	}
	return nil
}

func repels(pod, other *corev1.Pod) bool {
	if pod.Spec.Affinity == nil || pod.Spec.Affinity.PodAntiAffinity == nil {
		return false
	}
	selectsOther := func(term corev1.PodAffinityTerm) bool {
		return selectorOf(term.LabelSelector).Matches(labels.Set(other.Labels))
	}
	return slices.ContainsFunc(pod.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution, selectsOther)
}

func (p *placement) checkSpreads(pod *corev1.Pod) error {
	for _, constraint := range pod.Spec.TopologySpreadConstraints {
		if constraint.WhenUnsatisfiable != corev1.DoNotSchedule {
			continue
		}
		counts := p.countByDomain(constraint.TopologyKey, selectorOf(constraint.LabelSelector))
		if skew := slices.Max(counts) - slices.Min(counts); skew > constraint.MaxSkew {
			return fmt.Errorf("the skew by %s is %d", constraint.TopologyKey, skew)
		}
	}
	return nil
}

func (p *placement) countByDomain(key string, selector labels.Selector) []int32 {
	counts := map[string]int32{}
	for name, node := range p.nodes {
		var selected int32
		for _, pod := range p.podsOn[name] {
			if selector.Matches(labels.Set(pod.Labels)) {
				selected++
			}
		}
		counts[node.Labels[key]] += selected
	}
	return slices.Collect(maps.Values(counts))
}

// selectorOf converts a selector of the shapes. None has expressions.
func selectorOf(selector *metav1.LabelSelector) labels.Selector {
	return labels.SelectorFromSet(selector.MatchLabels)
}
