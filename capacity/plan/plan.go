// Package plan decides which machines a cluster needs to run its pods at the lowest price. It plans by profile, not by pod,
// and it has no client, no clock and no randomness.
//
// Start reading at Make, then Fleet. A problem is the prepared input, and does not change. A placement is the plan while it
// is made. Make runs the steps that change it, and a step that may fail uses placement.try.
package plan

import (
	"maps"
	"slices"

	"github.com/drover-sh/drover/capacity"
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
	p, plan := newPlanner(withNodeLabels(cluster.usable(offerings), cluster)), Plan{Allotments: make(map[string]Allotment, len(cluster.Machines))}
	p.lastHeadroom = keepLastPlan(p.placement, &plan)
	replaceWidths(p.placer)
	serveSparing(p)
	if cluster.IgnoresPlans && p.improve(revision{pack: func() bool { return useOneOffering(p.placement) }, guards: []guard{keepsReplacedWidths(p.placement)}}) {
		p.serve() // the stock has changed
	}
	p.shareNodes()
	addSecondNodes(p.placer)
	dropUnwantedChoices(p.placement)
	replaced := []bool{meetMinValues(p.placement), spreadSpot(p.placement)}
	if slices.Contains(replaced, true) && p.allMissing() > 0 {
		p.serve() // the replaced nodes have left their stock
	}
	plan.Setbacks = append(plan.Setbacks, markTrials(p.placer)...)
	consolidation{p.placer}.run(&plan)
	p.dropEmpty() // a consolidation may have moved the pods of an added host
	if plan.Wasteful {
		dropUnwantedChoices(p.placement)
		spreadSpot(p.placement)
	}
	addSpareTrials(p.placement)
	reclaimSurplus(p.placement, &plan)
	offers := alternatives(p.placement)
	for _, h := range p.hosts {
		switch {
		case h.claimed():
			claim := *h.pool.occupied
			claim.Machines = 1
			plan.Claims = append(plan.Claims, claim)
		case h.added():
			plan.Launches = append(plan.Launches, p.launchOf(h, offers[h]))
		default:
			plan.Allotments[h.machine.ID] = h.allotment()
			plan.addTrial(h)
		}
	}
	slices.SortStableFunc(plan.Launches, func(a, b Launch) int { return a.at().compare(b.at()) })
	// Evicted pods may never come to the machine that was launched for them. Only a survey shows that.
	awaited := emptyMachines(p.placement, func(h *host) bool { return h.keeps > 0 && h.pods > 0 })
	plan.NeedsStanding = plan.NeedsStanding || p.needsSurvey || len(awaited) > 0
	plan.Retiring = retiring(p.placement)
	plan.Verdicts = verdicts(p.placement, p.reasons)
	plan.Wants = wants(p.placement, plan.Verdicts)
	return plan
}

// launchOf returns the launch of an added host. The offer is nil if there can be no alternatives.
func (p *planner) launchOf(h *host, o *offer) Launch {
	launch := Launch{Offering: h.pool.offeringName, Domain: h.pool.domain, Allotment: h.allotment(), Trial: idsOf(h.trial)}
	if c := h.pool.choice; c != nil {
		launch.Labels = maps.Clone(c.labels)
	}
	if o == nil {
		return launch
	}
	if key := o.lacking(); key != "" {
		for _, l := range h.loads {
			p.reasons[l.demand.index].fewValues = key
		}
	}
	launch.Alternatives = o.names()
	return launch
}

func (l *Launch) at() poolName { return poolName{l.Offering, l.Domain} }
