// Package plan decides which machines a cluster needs to run its pods at the lowest price. It plans by profile, not by pod,
// and it has no client, no clock and no randomness.
//
// Start reading at Make and its list of phases, and then at Fleet. This package has the API and the passes that choose nodes and places.
// They work on the package model, which has the rules and can undo any change.
//
// # From input to result
//
// In the model, a need is a demand, and a machine or a new node is a host. The phases of Make change how many pods of each demand each host has.
// They keep the last plan, place the other pods, choose a better set of new nodes, and move running pods if that pays. There are several packers,
// as each is the cheapest for some pods. They only propose, and Improve checks each proposal. So a wrong proposal can cost money, but never a pod's
// place.
//
// # Changing the planner
//
//   - A pass stays only if it gains 0.5% on some load, or prevents harm or evictions. hack/compare.sh shows its effect.
//   - The same input has to give the same plan, in any order. The simulator depends on that.
//   - Try undoes an attempt, but does not restore the order of a host's demands, which breaks ties in later passes.
//   - A pass that runs for each demand should use the indexes PlacesOf, HostsOf and Candidates, and not read all hosts.
//   - For a new scheduling constraint, add a Check with its case in limitOf, and a reason in verdict.go. A constraint on one node belongs in
//     ForAnyNode, and one between nodes in BetweenPods and Verify. Keep such pods from the packers with Interchangeable and StaysAsItIs.
package plan

import (
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan/alternatives"
	"github.com/drover-sh/drover/internal/plan/incremental"
	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/packers"
)

// Make decides which machines to launch for a cluster and which to reclaim. Domain.Available of the offerings is how many
// machines the cluster may launch.
//
// # What the caller has to do
//
// For each machine, the plan returns an Allotment: how many pods of each need it expects there. The next plan keeps these
// places as far as the demand still has the pods, fills free room, and only then launches. At constant demand the second
// plan changes nothing. Before the caller carries out a plan it has to store:
//
//   - Plan.Allotments[id] as the Allotment of every machine that exists;
//   - Launch.Allotment as the Allotment of the machine that it launches.
//
// With Plan.Memory as the next Cluster.Memory, a plan of a large cluster takes only the time for the needs that have changed.
//
// A machine is Settled if it is Active and its Allotment has not grown for as long as the scheduler may need to place the
// pods. If pods are still pending although settled machines have room for them, the packing was too tight for the scheduler.
// So the caller always has to pass the latest roll-up.
//
// # Reclaiming
//
// A ReclaimSet lists the Active machines of an offering in a domain, and how many of them to reclaim. The cluster may
// choose any of them: the next plan moves the pods planned there to the others. Machines with pods that a consolidation has
// moved there are not listed. If a consolidation takes the pods off certain machines, only these are listed. Machines in
// state Reclaiming are never listed and do not count as capacity. If Plan.Allotments has pods for one of them, the demand is
// back and its drain should be cancelled. Plan.Cancel lists machines on their way that are not needed. If the cluster is
// Held, Plan.Withheld has the reclaims with the reason, and Reclaims and Cancel are empty.
//
// Without Cluster.Standing, the plan has to guess which pods have ended. So it sets NeedsStanding while it has a surplus.
//
// # Gangs
//
// Needs of one Group are placed together. If fewer members than MinCount have room, none gets a place. If the group has
// fewer members in this demand, because others run on other nodes, all of these need room. A gang that can no longer be
// completed loses its places, unless a member runs.
func Make(offerings []capacity.Offering, cluster *Cluster) Plan {
	offerings = cluster.usable(offerings)
	plan := makeOnce(offerings, cluster)
	if confined := confinedToItsZones(offerings, cluster, &plan); confined != nil {
		if second := makeOnce(offerings, confined); servesMore(&second, &plan) {
			return second
		}
	}
	return plan
}

func makeOnce(offerings []capacity.Offering, cluster *Cluster) Plan {
	if last := cluster.usableMemory(); last != nil {
		if plan, valid := makeFor(offerings, cluster, last); valid {
			return plan
		}
	}
	plan, _ := makeFor(offerings, cluster, &incremental.Memory{})
	return plan
}

// makeFor plans the needs that do not rest since the last plan. It returns false if the others have to be planned, too.
func makeFor(offerings []capacity.Offering, cluster *Cluster, last *incremental.Memory) (plan Plan, valid bool) {
	offerings, labelled := withNodeLabels(offerings, cluster)
	machines := labelled.translate(labelled.Machines)
	selection := last.Select(cluster.restInput(machines))
	problem := prepare(offerings, labelled, machines, selection.Planned())
	if !selection.Apply(problem.Problem) {
		return Plan{}, false
	}
	p := newPlanner(problem)
	p.runPhases()
	taints, known := p.taints(selection)
	if !known {
		return Plan{}, false
	}
	plan = p.result(selection, taints)
	if cluster.remembers() {
		plan.Memory.last = p.remember(selection, &plan, taints)
	}
	return plan, true
}

func (p *planner) runPhases() {
	p.keepLastPlan()
	p.placePods()
	p.packNewNodes()
	p.adjustNewNodes()
	p.keepMovedPods()
	p.markTrials()
	p.consolidate()
	p.addSpareTrials()
}

// placePods finds places for the pods that have none, in free room or on new nodes.
func (p *planner) placePods() {
	replaceWidths(p.placer)
	p.placeLastReplicas()
	p.serveDuringSaving()
	p.serveBeforeDrains()
}

// packNewNodes replaces the new nodes by a set that suits the scheduler and the pods' rules.
func (p *planner) packNewNodes() {
	evenly := func() bool { return packers.UseOneOffering(p.Placement) }
	if p.IgnoresPlans && p.Improve(model.Revision{Pack: evenly, Guards: []model.Guard{p.KeepsReplacedWidths()}}) {
		p.serve() // the stock has changed
	}
	p.shareNodes()
}

// adjustNewNodes replaces new nodes for other reasons than their price.
func (p *planner) adjustNewNodes() {
	addSecondNodes(p.placer)
	leaveRoom(p.Placement)
	dropUnwantedChoices(p.Placement)
	forMinValues := alternatives.MeetMinValues(p.Placement)
	forSpot := alternatives.SpreadSpot(p.Placement)
	if (forMinValues || forSpot) && p.AllMissing() > 0 {
		p.serve() // the replaced nodes have left their stock
	}
}

// keepMovedPods marks the new nodes that a running saving needs, like its other targets, so that their pods do not move again.
func (p *planner) keepMovedPods() {
	for _, h := range p.AddedHosts() {
		if h.Has(func(d *model.Demand) bool { return slices.Contains(p.launchedForMoves, d) }) {
			model.Assign(p.Placement, &h.Keeps, 1)
		}
	}
}

// consolidate moves running pods if that pays, and marks the machines that retire.
func (p *planner) consolidate() {
	consolidation{placer: p.placer}.run(&p.plan)
	p.DropEmpty() // the survey may have shown the pods of an added host elsewhere
	if p.plan.Wasteful {
		dropUnwantedChoices(p.Placement)
		alternatives.SpreadSpot(p.Placement)
	}
}

// shareNodes regroups the added hosts. The new ones leave other room, stock and limits, so it repeats that while further pods get a place.
func (p *planner) shareNodes() {
	for range attempts {
		missing := p.AllMissing()
		replaced := packers.Regroup(p.Placement)
		if !replaced || missing == 0 {
			return
		}
		p.serve()
		if p.AllMissing() >= missing {
			return
		}
	}
}
