package kubectl

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/removal/drain"
)

// leastDifference is the least difference between two costs that the text output shows.
const leastDifference = 0.01

// noteHostSpreads plans again as if all hard spreads by host name honoured taints, and adds a note if that costs less and serves as many pods.
func (p *Plan) noteHostSpreads(c *plannedCluster, list *prices, blocked blockers) {
	pods := slices.DeleteFunc(all[*corev1.Pod](c.objects), func(pod *corev1.Pod) bool { return !drain.CountsDrainedNodes(pod) })
	if len(pods) == 0 {
		return
	}
	c.progress.Show("planning again, with spreads that honor taints")
	honouring := planFrom(c.relaxed(honouredTaints), list, blocked)
	cost := honouring.Drover.Total.CostPerHour
	if round(p.Drover.Total.CostPerHour-cost) < leastDifference || honouring.Waiting < p.Waiting {
		return
	}
	workloads := workloadsOf(pods, p.littleUsed.Difference(honouring.littleUsed))
	p.Notes = append(p.Notes, fmt.Sprintf("Pods of %s have %s. With nodeTaintsPolicy: Honor in their constraints, the planned cost is %.2f.",
		firstOf(workloads, 3), hostSpread, cost))
}

// workloadsOf returns the workloads of some pods. Those with a pod on a freed node come first, as they are the likely cause.
func workloadsOf(pods []*corev1.Pod, freed sets.Set[string]) []string {
	workloads := sets.New[string]()
	first := sets.New[string]()
	for _, pod := range pods {
		workloads.Insert(workloadOf(pod))
		if freed.Has(pod.Spec.NodeName) {
			first.Insert(workloadOf(pod))
		}
	}
	return slices.Concat(sets.List(first), sets.List(workloads.Difference(first)))
}
