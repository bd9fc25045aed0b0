package kubectl

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/wellknown"
)

// architectures are the CPU architectures of new nodes in a plan without NodePools. A container image may not support an architecture that
// no node has, so only pods that require it get such a node. The zero value allows all architectures.
type architectures struct {
	// present are those of the cluster's nodes, and added are those that only pending pods require.
	present, added sets.Set[string]
	// requiring are these pods.
	requiring sets.Set[*corev1.Pod]
}

func architecturesOf(nodes []*corev1.Node, pending []*corev1.Pod, list *prices) architectures {
	a := architectures{present: sets.New[string](), added: sets.New[string](), requiring: sets.New[*corev1.Pod]()}
	for _, node := range nodes {
		if name := node.Labels[corev1.LabelArchStable]; name != "" {
			a.present.Insert(name)
		}
	}
	if len(a.present) == 0 || list.nodePools != nil {
		return architectures{}
	}
	for _, pod := range pending {
		allowed := list.architecturesFor(pod)
		if len(allowed.Intersection(a.present)) == 0 {
			a.added = a.added.Union(allowed)
			a.requiring.Insert(pod)
		}
	}
	return a
}

// allows reports whether the plan may launch the instance type.
func (a architectures) allows(t *instanceType) bool {
	name := t.Labels[corev1.LabelArchStable]
	return len(a.present) == 0 || a.present.Has(name) || a.added.Has(name)
}

// requirementsOf keeps a pending pod off the architectures that were added for other pods. For running pods, see sameHardware.
func (a architectures) requirementsOf(pod *corev1.Pod) []capacity.Requirement {
	if len(a.added) == 0 || a.requiring.Has(pod) {
		return nil
	}
	return []capacity.Requirement{{Key: corev1.LabelArchStable, Operator: capacity.OperatorIn, Values: sets.List(a.present)}}
}

// architecturesFor returns the architectures of the instance types that the pod's node selector and affinity do not rule out.
func (p *prices) architecturesFor(pod *corev1.Pod) sets.Set[string] {
	allowed := sets.New[string]()
	terms := podneeds.ProfileOfPod(pod).Sets()
	for i := range p.types {
		if t := &p.types[i]; !t.priced && slices.ContainsFunc(terms, t.mayMeet) {
			allowed.Insert(t.Labels[corev1.LabelArchStable])
		}
	}
	return allowed
}

// mayMeet ignores requirements for labels that the type does not have, as a node may get them from its zone or pool.
func (t *instanceType) mayMeet(requirements []capacity.Requirement) bool {
	for _, r := range requirements {
		value, has := t.Labels[wellknown.Standard(r.Key)]
		if has && !r.Matches(map[string]string{r.Key: value}) {
			return false
		}
	}
	return true
}
