package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// reclaimSurplus adds reclaims for the Active machines without pods, and cancels the starting ones. It does not reclaim machines of an offering that
// the plan launches, unless a consolidation vacates them. Trials stay until their result is known.
func (p *planner) reclaimSurplus(plan *Plan) {
	machines := p.Nodes[:len(p.Machines)]
	// The machines that were launched for a consolidation stay until it ends, because the scheduler may not pack the last pods as planned.
	podsMove := slices.ContainsFunc(machines, func(node *model.Node) bool { return node.Reclaiming() && len(node.Machine.Running) > 0 })
	awaitsPods := func(node *model.Node) bool {
		return podsMove && node.TargetUsage == model.NewTargetUsage && node.Active() && !node.Leaving
	}
	empty := emptyMachines(p.Placement, func(node *model.Node) bool {
		return node.Pods == 0 && !node.Machine.ReclaimRefused && !awaitsPods(node)
	})
	drainsMustWait := slices.ContainsFunc(p.Nodes, p.delaysDrains)
	launchedOfferings := map[string]bool{}
	for _, node := range p.NewNodes() {
		launchedOfferings[node.Pool.OfferingName] = true
	}
	consolidatedPools := map[model.PoolName]bool{}
	for _, node := range machines {
		if node.Leaving {
			consolidatedPools[node.PoolName()] = true
		}
	}
	pools := map[model.PoolName]*poolSurplus{}
	for _, node := range machines {
		m := p.machineOf(node)
		if len(node.TrialFor) > 0 || (node.Pods == 0 && awaitsPods(node)) {
			plan.NeedsPodsByNode = true
			continue
		}
		if (launchedOfferings[m.Offering] && !node.Leaving) || m.State == MachineReclaiming {
			continue
		}
		isSurplus := node.Pods == 0
		if isSurplus && node.Active() {
			isSurplus = (node.TargetUsage == 0 || !keepsMovedPods(p.Problem, node)) && !wouldEvictWithoutSavings(p.placer, node)
			plan.NeedsPodsByNode = true
		}
		if m.State == MachineInFlight {
			if isSurplus && !p.in.Held {
				plan.Cancel = append(plan.Cancel, m.ID)
			}
			continue
		}
		pool := pools[node.PoolName()]
		if pool == nil {
			pool = &poolSurplus{}
			pools[node.PoolName()] = pool
		}
		pool.active++
		// The cluster may choose a machine with pods instead of a surplus one, unless a consolidation depends on that choice.
		mustStay := !isSurplus && (consolidatedPools[node.PoolName()] || node.TargetUsage > 0)
		if mustStay || (node.Leaving && (drainsMustWait || mayMoveTo(p.Placement, node, empty))) {
			continue
		}
		pool.candidates = append(pool.candidates, m.ID)
		if isSurplus {
			pool.surplus = append(pool.surplus, m.ID)
			pool.movesPods = pool.movesPods || node.Leaving
			pool.savings += p.savingsOf(node)
		}
	}
	for _, at := range slices.SortedFunc(maps.Keys(pools), model.PoolName.Compare) {
		if len(pools[at].surplus) > 0 {
			p.addReclaim(plan, at, pools[at])
		}
	}
}

// poolSurplus collects the Active machines of a pool for a ReclaimSet.
type poolSurplus struct {
	active              int
	candidates, surplus []string
	// movesPods is true if a consolidation vacates one of the surplus machines.
	movesPods bool
	// savings is the sum for the surplus machines.
	savings float64
}

// delaysDrains reports whether the drains of a consolidation have to wait for the node: it is a target that is not Ready yet, or it is launched for
// pods that stay pending. These may be pods that the consolidation has evicted.
func (p *planner) delaysDrains(node *model.Node) bool {
	if node.TargetUsage > 0 && node.State() == model.StateInFlight {
		return true
	}
	staysPending := func(need *model.Need) bool { return p.StateOf(need).PlacesUnused }
	return node.IsNew() && (len(node.TrialFor) > 0 || node.HasNeed(staysPending))
}

// addReclaim adds the ReclaimSet of a pool to Plan.Reclaims, or to Plan.Withheld if the cluster is held.
func (p *planner) addReclaim(plan *Plan, at model.PoolName, pool *poolSurplus) {
	set := ReclaimSet{
		Offering: at.OfferingName, Domain: at.Domain,
		Candidates: pool.candidates, Surplus: pool.surplus, Count: int32(len(pool.surplus)),
		Reason: fmt.Sprintf("no pod needs %d of %d machines", len(pool.surplus), pool.active), Cause: capacity.RemovalSurplus,
		Savings: pool.savings / float64(len(pool.surplus)),
	}
	if pool.movesPods {
		set.Cause = capacity.RemovalConsolidated
		set.Targets = consolidationTargets(p.placer, set.Surplus)
		set.Reason = fmt.Sprintf("moving the pods off %d of %d machines costs less", len(pool.surplus), pool.active)
	}
	if !p.in.Held {
		plan.Reclaims = append(plan.Reclaims, set)
		return
	}
	set.Reason += "; held"
	if p.in.HeldReason != "" {
		set.Reason += ": " + p.in.HeldReason
	}
	plan.Withheld = append(plan.Withheld, set)
}

// wouldEvictWithoutSavings reports whether pods still run on a machine without planned pods, although no consolidation has justified their eviction.
func wouldEvictWithoutSavings(p *placer, node *model.Node) bool {
	return !node.Leaving && p.evictionPriceOf(node) > 0
}

// consolidationTargets returns the planned pods of each machine that has an open place for a pod of the vacated machines.
func consolidationTargets(p *placer, vacated []string) map[string]map[string]int32 {
	moving := map[string]int32{}
	out := map[string]map[string]int32{}
	for _, id := range vacated {
		maps.Copy(moving, p.in.PodsByNode[id])
	}
	awaited := func(count model.PodCount) bool { return count.Pods > count.Running() && moving[count.Need.ID] > 0 }
	for _, node := range p.Nodes[:len(p.Machines)] {
		if slices.ContainsFunc(node.PodCounts, awaited) {
			out[node.Machine.ID] = p.plannedPods(node)
		}
	}
	return out
}

// keepsMovedPods reports whether pods that a consolidation has moved to the machine still run there, although the plan has them elsewhere now. They
// stay until the machine has lost enough of its pods. If its running pods are unknown, a later plan decides.
func keepsMovedPods(p *model.Problem, node *model.Node) bool {
	if !node.Machine.RunningKnown {
		return true
	}
	pods := node.Machine.Running
	minCost := 0.0
	for _, id := range mathutil.SortedKeys(pods) {
		need := p.ByID[id]
		if need == nil {
			return true // the pod must not move
		}
		minCost += float64(pods[id]) * need.MinCostOn(node)
	}
	return len(pods) > 0 && !hasLostEnoughPods(node, targetUsageOf(node, minCost))
}
