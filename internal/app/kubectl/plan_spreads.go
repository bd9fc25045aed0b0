package kubectl

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/removal/drain"
)

// leastDifference is the least difference between two costs that the text output shows.
const leastDifference = 0.01

// noteHostSpreads plans again as if the spreads on little used nodes honoured taints. If that costs less and serves as many pods, it names the
// workloads of the nodes that are then removed or filled.
func (p *Plan) noteHostSpreads(o *objects, replan func(*objects) *Plan) {
	suspects := spreadWorkloads(o, p.littleUsed)
	if len(suspects) == 0 {
		return
	}
	honouring := replan(o.withPods(func(pod *corev1.Pod) *corev1.Pod {
		if suspects.Has(workloadOf(pod)) {
			pod = pod.DeepCopy()
			honorTaints(&pod.Spec)
		}
		return pod
	}))
	cost := honouring.Drover.Total.CostPerHour
	if round(p.Drover.Total.CostPerHour-cost) < leastDifference || honouring.Waiting < p.Waiting {
		return
	}
	if causes := spreadWorkloads(o, p.littleUsed.Difference(honouring.littleUsed)); len(causes) > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("Pods of %s have %s. With nodeTaintsPolicy: Honor in their constraints, the planned cost is %.2f.",
			firstOf(sets.List(causes), 3), hostSpread, cost))
	}
}

// spreadWorkloads returns the workloads on some nodes that have a hard spread by host name which ignores taints.
func spreadWorkloads(o *objects, nodes sets.Set[string]) sets.Set[string] {
	workloads := sets.New[string]()
	for _, pod := range all[*corev1.Pod](o) {
		if nodes.Has(pod.Spec.NodeName) && drain.CountsDrainedNodes(pod) {
			workloads.Insert(workloadOf(pod))
		}
	}
	return workloads
}
