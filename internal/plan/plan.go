// Package plan decides which machines a cluster needs to run its pods at the lowest price. It plans by profile, not by pod,
// and it has no client, no clock and no randomness.
//
// Start reading at Make and its list of phases, and then at Fleet. This package has the API and the passes that choose nodes and places.
// They work on the package model, which has the rules and can undo any change.
//
// # From input to result
//
// The comment of the package model defines the terms. The phases of Make change how many pods of each need each node has. They keep the last plan,
// place the other pods, choose a better set of new nodes, and move running pods if that saves enough. There are several packers, because each is the
// cheapest for some pods. They only propose, and TryProposal checks each proposal. So a wrong proposal can cost money, but never a pod's place.
//
// # Changing the planner
//
//   - A pass stays only if it gains 0.5% on some workload, or prevents harm or evictions. hack/compare.sh shows its effect.
//   - The same input has to give the same plan, in any order. The simulator depends on that.
//   - Try undoes an attempt, but does not restore the order of a node's needs, which breaks ties in later passes.
//   - A pass that runs for each need should use the indexes PlacesOf, NodesOf and NodesWithRoom, and not read all nodes.
//   - For a new scheduling constraint, add a Check with its case in limitOf, and a reason in verdict.go. A constraint on one node belongs in
//     ForAnyNode, and one between nodes in BetweenPods and RemoveForbiddenPlaces. Keep such pods from the packers with FreelyPackable and MustNotBeReplaced.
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
// For each machine, the plan returns an Assignment: how many pods of each need it expects there. The next plan keeps these places as far as the needs
// still have the pods, fills free room, and only then launches. If the needs do not change, the second plan changes nothing. Before the caller
// carries out a plan, it has to store:
//
//   - Plan.Assignments[id] as the Assignment of every machine that exists;
//   - Launch.Assignment as the Assignment of the machine that it launches.
//
// With Plan.Memory as the next Cluster.Memory, a plan of a large cluster takes only the time for the needs that have changed.
//
// A machine is Settled if it is Active and its Assignment has not grown for as long as the scheduler may need to place the
// pods. If pods are still pending although settled machines have room for them, the packing was too tight for the scheduler.
// So the caller always has to pass the latest roll-up.
//
// # Reclaiming
//
// A ReclaimSet lists the Active machines of an offering in a domain, and how many of them to reclaim. The cluster may
// choose any of them: the next plan moves the pods planned there to the others. Machines with pods that a consolidation has
// moved there are not listed. If a consolidation takes the pods off certain machines, only these are listed. Machines in
// state Reclaiming are never listed and do not count as capacity. If Plan.Assignments has pods for one of them, it is needed
// again and its drain should be cancelled. Plan.Cancel lists starting machines that are not needed. If the cluster is
// Held, Plan.Withheld has the reclaims with the reason, and Reclaims and Cancel are empty.
//
// Without Cluster.PodsByNode, the plan has to guess which pods have ended. So it sets NeedsPodsByNode while it has a surplus.
//
// # Gangs
//
// Needs of one Group are placed together. If fewer members than MinCount have room, none gets a place. If the needs have fewer members than that,
// because others run on other nodes, all of these need room. A gang that can no longer be completed loses its places, unless a member runs.
func Make(offerings []capacity.Offering, cluster *Cluster) Plan {
	offerings = cluster.usableOfferings(offerings)
	plan := makeOnce(offerings, cluster)
	if confined := confinedToItsZones(offerings, cluster, &plan); confined != nil {
		if second := makeOnce(offerings, confined); placesMore(&second, &plan) {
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

// makeFor plans the needs that have changed since the last plan. It returns false if the others have to be planned, too.
func makeFor(offerings []capacity.Offering, cluster *Cluster, last *incremental.Memory) (plan Plan, valid bool) {
	offerings, labelled := withNodeLabels(offerings, cluster)
	machines := labelled.modelMachines(labelled.Machines)
	selection := last.Select(cluster.incrementalInput(machines))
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
	if cluster.usesMemory() {
		plan.Memory.last = p.remember(selection, &plan, taints)
	}
	return plan, true
}

func (p *planner) runPhases() {
	p.keepLastPlan()
	p.placePods()
	p.packNewNodes()
	p.adjustNewNodes()
	p.markNewTargets()
	p.markTrials()
	p.consolidate()
	p.addEmptyTrials()
}

// placePods finds places for the pods that have none, in free room or on new nodes.
func (p *planner) placePods() {
	preserveSpreads(p.placer)
	p.placeLastReplicas()
	p.placeDuringConsolidation()
	p.placeBeforeDrains()
}

// packNewNodes replaces the new nodes by a set that suits the scheduler and the pods' rules.
func (p *planner) packNewNodes() {
	evenly := func() bool { return packers.UseOneOffering(p.Placement) }
	if p.IgnoresPlans && p.TryProposal(model.Proposal{Pack: evenly, Guards: []model.Guard{p.KeepsReplacedSpreads()}}) {
		p.placeUnits() // the stock has changed
	}
	p.regroupNewNodes()
}

// adjustNewNodes replaces new nodes for other reasons than their price.
func (p *planner) adjustNewNodes() {
	addSecondNodes(p.placer)
	leaveRoomForGrowth(p.Placement)
	dropUnwantedChoices(p.Placement)
	forMinValues := alternatives.MeetMinValues(p.Placement)
	forSpot := alternatives.SpreadSpot(p.Placement)
	if (forMinValues || forSpot) && p.TotalUnplaced() > 0 {
		p.placeUnits() // the replaced nodes have left their stock
	}
}

// markNewTargets marks the new nodes that a running consolidation needs as its targets, so that their pods do not move again.
func (p *planner) markNewTargets() {
	for _, node := range p.NewNodes() {
		if node.HasNeed(func(need *model.Need) bool { return slices.Contains(p.launchedForMoves, need) }) {
			model.Assign(p.Placement, &node.TargetUsage, model.NewTargetUsage)
		}
	}
}

// consolidate moves running pods if that saves enough, and selects the machines that retire.
func (p *planner) consolidate() {
	c := &consolidation{placer: p.placer}
	c.run(&p.plan)
	p.retiring = c.retiring
	p.savings = c.savings
	p.DropEmpty() // the pods of a new node may have turned out to run elsewhere
	if p.plan.FoundSavings {
		dropUnwantedChoices(p.Placement)
		alternatives.SpreadSpot(p.Placement)
	}
}

// regroupNewNodes lets pods with rules share new nodes. That changes the free room, the stock and the limits, so it repeats while further pods get a place.
func (p *planner) regroupNewNodes() {
	for range maxAttempts {
		missing := p.TotalUnplaced()
		replaced := packers.Regroup(p.Placement)
		if !replaced || missing == 0 {
			return
		}
		p.placeUnits()
		if p.TotalUnplaced() >= missing {
			return
		}
	}
}
