package podsets

import (
	"cmp"

	corev1 "k8s.io/api/core/v1"
	schedulingv1 "k8s.io/api/scheduling/v1"
	"k8s.io/utils/ptr"
)

// Priorities are the PriorityClasses by name. The global default also has the empty name.
type Priorities map[string]*schedulingv1.PriorityClass

// PrioritiesOf indexes the classes.
func PrioritiesOf(classes []schedulingv1.PriorityClass) Priorities {
	out := Priorities{}
	for i := range classes {
		out[classes[i].Name] = &classes[i]
		if classes[i].GlobalDefault {
			out[""] = &classes[i]
		}
	}
	return out
}

// Of returns the priority that pods of a spec will have, and whether they may preempt.
func (p Priorities) Of(spec *corev1.PodSpec) (priority int32, preempts bool) {
	class := cmp.Or(p[spec.PriorityClassName], &schedulingv1.PriorityClass{})
	policy := cmp.Or(spec.PreemptionPolicy, class.PreemptionPolicy)
	return ptr.Deref(spec.Priority, class.Value), policy == nil || *policy != corev1.PreemptNever
}
