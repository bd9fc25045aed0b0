package kubectl

import (
	"fmt"
	"slices"
	"strings"
)

// addNotes explains limitations of the figures.
func (pb *planBuilder) addNotes() {
	var bare, spot, devices int
	var unpriced []string
	for _, pod := range pb.pods[""] {
		if pb.factsOf(pod).usesDevice {
			devices++
		}
	}
	for _, node := range pb.nodes {
		if pb.prices.find(node) == nil && pb.prices.elsewhere[node.Name] == 0 {
			pb.Unpriced = append(pb.Unpriced, node.Name)
			unpriced = append(unpriced, fmt.Sprintf("%s (%s)", node.Name, instanceTypeOf(node.Labels)))
		}
		if !pb.isExample(node) {
			continue
		}
		if pb.prices.lacksSpotPrice(node) {
			spot++
		}
		for _, pod := range pb.pods[node.Name] {
			if !isPerNode(pod) && pb.factsOf(pod).lacksRequest {
				bare++
			}
		}
	}
	note := func(n int, format string, args ...any) {
		if n > 0 {
			pb.Notes = append(pb.Notes, fmt.Sprintf(format, args...))
		}
	}
	note(bare, "%s no CPU or no memory. The plan has no capacity for what they really use, and costs too little.", count(bare, "pod requests", "pods request"))
	if pb.Now.Total.CostPerHour > 0 {
		note(len(unpriced), "%s without a price in the list, and left out of all costs: %s.", count(len(unpriced), "node is", "nodes are"),
			firstOf(unpriced, maxRows))
	} else {
		note(len(unpriced), "No node has a price in the list, so the plan shows a start on new nodes, and no saving. All costs leave out %s.",
			firstOf(unpriced, maxRows))
	}
	note(spot, "%s. The price list has on-demand prices, so the plan claims no saving there.", count(spot, "node is a spot node", "nodes are spot nodes"))
	note(devices, "%s a GPU or another device. Where no model is named, the plan takes the cheapest.", count(devices, "pod without a node requests",
		"pods without a node request"))
	isFree := func(g NodeGroup) bool { return g.CapacityType == "reserved" && g.Kept != keptReserved }
	if !pb.prices.onDemandOnly && slices.ContainsFunc(pb.Drover.Nodes, isFree) {
		pb.Notes = append(pb.Notes, "Reserved nodes count as free. The size of a reservation is unknown, so the plan adds at most one node to each.")
	}
	if names := pb.objects.forbidden(); len(names) > 0 {
		pb.Notes = append(pb.Notes, fmt.Sprintf("You may not read %s. The plan ignores them.", strings.Join(names, ", ")))
	}
	if unknown := unknownBlockers(pb.objects); len(unknown) > 0 {
		pb.Notes = append(pb.Notes, fmt.Sprintf("The saving may be too high. It is unknown whether these keep nodes: %s.", strings.Join(unknown, ", ")))
	}
}

// noteTied names the pods that keep their nodes because they can run nowhere else, unless a blocker explains the node.
func (pb *planBuilder) noteTied(blocked blockers) {
	var pods []string
	for _, node := range pb.nodes {
		if pb.kept[node.Name] != keptTied || len(blocked[node.Name]) > 0 {
			continue
		}
		for _, pod := range pb.pods[node.Name] {
			if pb.tied(pod) {
				pods = append(pods, podName(pod))
			}
		}
	}
	if len(pods) > 0 {
		pb.Notes = append(pb.Notes, fmt.Sprintf("These pods can run only on their present node: %s. Widen their node selector or affinity.", firstOf(pods, 3)))
	}
}
