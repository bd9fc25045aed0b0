package kubectl

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/removal/drain"
)

// suspectHostSpreads records the workloads whose spread may be the reason why no saving removes a node.
func (c *comparison) suspectHostSpreads(node *corev1.Node) {
	for _, pod := range c.pods[node.Name] {
		workload := workloadOf(pod)
		if at, known := slices.BinarySearch(c.hostSpreads, workload); !known && drain.CountsDrainedNodes(pod) {
			c.hostSpreads = slices.Insert(c.hostSpreads, at, workload)
		}
	}
}

// noteHostSpreads names the suspected workloads, if a plan in which their spreads honour taints costs less and serves as many pods.
func (p *Plan) noteHostSpreads(o *objects, replan func(*objects) *Plan) {
	if len(p.hostSpreads) == 0 {
		return
	}
	honouring := replan(o.withPods(func(pod *corev1.Pod) *corev1.Pod {
		if _, suspected := slices.BinarySearch(p.hostSpreads, workloadOf(pod)); suspected {
			pod = pod.DeepCopy()
			honorTaints(&pod.Spec)
		}
		return pod
	}))
	cost := honouring.Drover.Total.CostPerHour
	if cost < p.Drover.Total.CostPerHour && honouring.Waiting >= p.Waiting {
		p.Notes = append(p.Notes, fmt.Sprintf("Pods of %s have %s. With nodeTaintsPolicy: Honor in their constraints, the planned cost is %.2f.",
			firstOf(p.hostSpreads, 3), hostSpread, cost))
	}
}
