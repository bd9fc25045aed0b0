package drain

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/removal"
)

// NeedsTolerations reports whether the node has a taint of Drover for which its pods need eviction.AddDrainTolerations.
func NeedsTolerations(node *corev1.Node, instructions []*Instruction) bool {
	id := ReclaimOf(node)
	if id == "" {
		return Closed(node)
	}
	return !slices.ContainsFunc(instructions, func(i *Instruction) bool { return i.ID == id && !i.NeedsTolerations() })
}

// NeedsTolerations reports whether pods have to stay on their node until it is their turn. Other drains, such as after an interruption,
// evict all pods as soon as their budgets allow, and must not wait for further writes.
func (i *Instruction) NeedsTolerations() bool { return i.Obeys(removal.Rollout) }

// LacksTolerations reports whether the pod is bound, would have to leave its node in a drain, and has not got the tolerations yet.
func LacksTolerations(pod *corev1.Pod) bool {
	staysUntilEvicted := pod.Spec.NodeName != "" && Evictable(pod) && !isTerminating(pod)
	return staysUntilEvicted && !eviction.HasDrainTolerations(pod)
}
