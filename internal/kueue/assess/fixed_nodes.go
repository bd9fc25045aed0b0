package assess

import (
	"fmt"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/describe"
)

// This file has the assessments of workloads that lack room in a cluster where Drover launches no nodes.

// refuseOnFixedNodes returns the assessment of a set whose pods do not all have room.
func (p *placer) refuseOnFixedNodes(set *PodSet) Result {
	var matching []*podneeds.Template
	for i := range p.stock.world.Nodes {
		if node := &p.stock.world.Nodes[i]; set.Profile.MatchesLabels(node.Labels) {
			matching = append(matching, node)
		}
	}
	if proof := tooLargeForNodes(set, matching); proof != "" {
		return Result{Reason: ReasonPodTooLarge, Text: proof, Outlook: Never}
	}
	text := "no Ready node has room for a pod"
	if pods := p.onNodes[set.Name]; pods > 0 {
		text = "Ready nodes have room for only " + describe.Count(pods, "pod")
	} else if len(matching) == 0 && len(p.stock.world.Nodes) > 0 { // a forecast has no Nodes
		text = "no node matches" + describe.Requirements(set.Profile.Requirements)
	}
	return Result{Reason: ReasonCapacityShort, Text: NeedsText(set) + text}
}

// tooLargeForNodes returns a message if none of the nodes could carry a pod of the set even when it is empty. Otherwise it returns "".
func tooLargeForNodes(set *PodSet, nodes []*podneeds.Template) string {
	requests := certainRequests(set, nil)
	dominant, _ := describe.Dominant(requests)
	var largest capacity.Resources
	for _, node := range nodes {
		if requests.Fits(node.Allocatable) {
			return ""
		}
		if largest == nil || node.Allocatable[dominant] > largest[dominant] {
			largest = node.Allocatable
		}
	}
	if largest == nil {
		return ""
	}
	lacking := requests.Lacking(largest)[0]
	if largest[lacking] == 0 && describe.IsDevice(lacking) {
		return "" // the driver may be starting
	}
	return fmt.Sprintf("can never run in flavor %s: a pod of set %s requests %s, and the largest node has %s",
		set.Flavor, set.Name, describe.Quantity(lacking, requests[lacking]), describe.Quantity(lacking, largest[lacking]))
}

// ruleOutLaunch changes the assessment of a workload whose pods each have room, but not all together as their rules demand. With an
// autoscaler, a launch would show whether new nodes help.
func (a *Result) ruleOutLaunch(w *Workload) {
	a.Outlook = NoCapacity
	a.Reason = ReasonCapacityShort
	a.Text = w.NeedsText() + "the free capacity on Ready nodes does not meet the topology or spread constraints of its pods"
	a.Lacking = w.ConcernedSets()
}
