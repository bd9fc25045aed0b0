package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/removal/keepreason"
)

// nodeGroups applies the rules and disruption budgets of node groups, such as Karpenter's NodePools, to the removal of machines. The
// limits that node groups set for launches are in limit.go.
type nodeGroups struct {
	*scope.Scope
	demand   *rollups.Demand
	machines *lifecycle.Machines
	reclaims *reclaims
	// members maps the name of a group to its machines.
	members map[string][]*machine.Machine
	// budgetSizes caches the results of budgetSize during a pass.
	budgetSizes map[groupCause]int32
	// queuedEmpty counts, by group name, the empty machines that are waiting for the group's budget. It is recounted after each plan.
	// Replacements have to leave that much of the budget unused, so that empty machines are removed first.
	queuedEmpty map[string]int32
	// needsSurvey is true if the roll-ups have to list the pods on each machine. A group with a long ConsolidateAfter needs those lists to see
	// when the pods last changed.
	needsSurvey bool
}

type groupCause struct {
	group string
	cause capacity.RemovalCause
}

// update assigns each machine to its group, and records when the pods on the machine last changed. It also clears the cached budget sizes.
// A machine that matches no group keeps its previous group, because the provider may have stopped listing that group's offerings.
func (n *nodeGroups) update(now time.Time) {
	n.members = map[string][]*machine.Machine{}
	n.budgetSizes = map[groupCause]int32{}
	n.needsSurvey = false
	for _, m := range n.machines.Sorted() {
		for _, g := range n.Stock.Index.Groups {
			if capacity.MatchesAll(g.Requirements, m.Labels) {
				m.NodeGroup = g
				break
			}
		}
		if m.NodeGroup == nil {
			continue
		}
		n.members[m.NodeGroup.Name] = append(n.members[m.NodeGroup.Name], m)
		n.needsSurvey = n.needsSurvey || n.hasLongerDelay(m.NodeGroup)
		pods, surveyed := n.demand.PodsOn(m)
		podsUnchanged := surveyed && !m.QuietSince.IsZero() && maputil.Equal(pods, m.QuietPods)
		if !podsUnchanged {
			m.QuietSince = now
			m.QuietPods = pods
		}
	}
}

// hasLongerDelay reports whether a group waits longer before a consolidation than the policy does.
func (n *nodeGroups) hasLongerDelay(g *provider.NodeGroup) bool {
	return g.ConsolidateAfter > n.Policy.ConsolidationDelay
}

// budgetSize returns how many machines of a group may be disrupted at a time for a cause. If several budgets apply, the smallest counts.
func (n *nodeGroups) budgetSize(now time.Time, g *provider.NodeGroup, cause capacity.RemovalCause) int32 {
	key := groupCause{group: g.Name, cause: cause}
	if size, cached := n.budgetSizes[key]; cached {
		return size
	}
	total := n.countForBudget(g)
	size := int32(unlimited)
	for _, b := range g.Budgets {
		if appliesTo(b, cause) {
			size = min(size, budgetSize(now, n.Scope, b.DisruptionBudget, total))
		}
	}
	n.budgetSizes[key] = size
	return size
}

// countForBudget returns the size of a group, which is the base for percentage budgets. While replacements are running, it counts only the
// machines that were requested before the first replacement began. Otherwise the new machines would increase the budget.
func (n *nodeGroups) countForBudget(g *provider.NodeGroup) (total int) {
	var replacingSince time.Time
	for _, m := range n.members[g.Name] {
		if m.Up() && m.Cause == capacity.RemovalReplaced {
			replacingSince = timeutil.Earliest(replacingSince, m.CausedAt)
		}
	}
	for _, m := range n.members[g.Name] {
		existedBefore := replacingSince.IsZero() || m.RequestedAt.Before(replacingSince)
		if m.Up() && existedBefore {
			total++
		}
	}
	return total
}

func appliesTo(b provider.Budget, cause capacity.RemovalCause) bool {
	return len(b.Causes) == 0 || slices.Contains(b.Causes, cause)
}

// remainingBudget returns how many more removals may start in a group. It returns unlimited if g is nil. As in Karpenter, all machines that
// are being removed or are not Ready count against the budget, whatever the cause.
func (n *nodeGroups) remainingBudget(now time.Time, g *provider.NodeGroup, cause capacity.RemovalCause) int32 {
	if g == nil || n.budgetSize(now, g, cause) == unlimited {
		return unlimited
	}
	left := n.budgetSize(now, g, cause)
	pools := map[inventory.Pool]bool{}
	for _, m := range n.members[g.Name] {
		pools[m.Pool()] = true
		if isBeingRemoved(m) || m.Unready(now) {
			left--
		}
	}
	for _, inst := range n.reclaims.all {
		// Skip instructions that name a specific machine, because the loop above has already counted that machine.
		if inst.Machine == "" && pools[inst.pool] {
			left -= inst.LeftToSelect
		}
	}
	return max(left, 0)
}

// allowsRepair reports whether the repair budgets of a group allow another repair. It returns true if g is nil.
//
// Repairs in progress and other removals count against these budgets. Machines that are still waiting for a repair do not count, because
// otherwise they would block each other.
func (n *nodeGroups) allowsRepair(now time.Time, g *provider.NodeGroup) bool {
	if g == nil || len(g.RepairBudgets) == 0 {
		return true
	}
	var total int
	var used int32
	for _, m := range n.members[g.Name] {
		inRepair := isBeingRepaired(now, n.Scope, m)
		if m.Up() || inRepair {
			total++
		}
		inOtherRemoval := isBeingRemoved(m) && !m.Unready(now)
		if inRepair || inOtherRemoval {
			used++
		}
	}
	for _, b := range g.RepairBudgets {
		if used >= budgetSize(now, n.Scope, b, total) {
			return false
		}
	}
	return true
}

// groupBudgetFunc returns how many more removals with the given cause may start in a machine's node group.
type groupBudgetFunc func(*machine.Machine, capacity.RemovalCause) int32

// cachedBudgets returns a version of remainingBudget that caches its result for each group and cause. The cached results are out of date
// as soon as another removal starts.
func (n *nodeGroups) cachedBudgets(now time.Time) groupBudgetFunc {
	cache := map[groupCause]int32{}
	return func(m *machine.Machine, cause capacity.RemovalCause) int32 {
		if m.NodeGroup == nil {
			return unlimited
		}
		key := groupCause{group: m.NodeGroup.Name, cause: cause}
		if _, cached := cache[key]; !cached {
			cache[key] = n.remainingBudget(now, m.NodeGroup, cause)
		}
		return cache[key]
	}
}

// allowedInSet returns how many surplus machines of a ReclaimSet may be removed now. The result is the smallest remaining budget among the
// groups of these machines.
func (n *nodeGroups) allowedInSet(now time.Time, set plan.ReclaimSet) int32 {
	left := int32(unlimited)
	budget := n.cachedBudgets(now)
	for _, id := range set.Surplus {
		if m := n.machines.ByID[id]; m != nil {
			left = min(left, budget(m, n.savingCause(m)))
		}
	}
	return left
}

// queueEmpty records in queuedEmpty that the empty surplus machines of a ReclaimSet are waiting for a budget. It adds at most maxMachines of
// them.
func (n *nodeGroups) queueEmpty(set plan.ReclaimSet, maxMachines int32) {
	for _, id := range set.Surplus {
		if maxMachines <= 0 {
			return
		}
		m := n.machines.ByID[id]
		if m != nil && m.NodeGroup != nil && n.isEmpty(m) {
			n.queuedEmpty[m.NodeGroup.Name]++
			maxMachines--
		}
	}
}

// isEmpty reports whether the last roll-up shows that no pods run on a machine. It returns false if the machine's pods are unknown.
func (n *nodeGroups) isEmpty(m *machine.Machine) bool {
	pods, surveyed := n.demand.PodsOn(m)
	return surveyed && len(pods) == 0
}

// savingCause returns the cause to use for a node group's rules and budgets when a machine is removed to save money. The cause is Surplus if
// the machine is known to be empty, and Consolidated otherwise. Only running pods count here, not planned pods.
func (n *nodeGroups) savingCause(m *machine.Machine) capacity.RemovalCause {
	if n.isEmpty(m) {
		return capacity.RemovalSurplus
	}
	return capacity.RemovalConsolidated
}

// keepReason reports whether a machine's group forbids removing the machine to save cost, and returns the reason.
func (n *nodeGroups) keepReason(now time.Time, m *machine.Machine) (reason keepreason.Stay, kept bool) {
	g := m.NodeGroup
	if g == nil {
		return keepreason.Stay{}, false
	}
	cause := n.savingCause(m)
	switch {
	case g.NeverConsolidate:
		return groupReason(g.Name + " is never consolidated"), true
	case g.OnlyEmpty && cause != capacity.RemovalSurplus:
		return groupReason(g.Name + " removes only empty nodes"), true
	case n.budgetSize(now, g, cause) == 0:
		return noBudgetReason(g), true
	}
	// ConsolidateAfter does not stop a consolidation that a plan has already begun.
	if n.hasLongerDelay(g) && !m.Assignment.Leaving {
		podsChangedRecently := n.RequeueIfBefore(now, m.QuietSince.Add(g.ConsolidateAfter))
		if podsChangedRecently {
			return groupReason(g.Name + " waits for " + g.ConsolidateAfter.String() + " after a change of the node's pods"), true
		}
	}
	return keepreason.Stay{}, false
}

func groupReason(message string) keepreason.Stay {
	return keepreason.Stay{Reason: keepreason.Group, Message: message}
}

func noBudgetReason(g *provider.NodeGroup) keepreason.Stay {
	return groupReason("the budgets of " + g.Name + " allow no further removal now")
}

// addToPlanInput adds the groups' rules to the planner's input: which machines must keep their pods, which must not be merged, and how much
// of each group's budget is left. Without this, the planner would launch machines for drains that cannot start.
func (n *nodeGroups) addToPlanInput(now time.Time, in *plan.Cluster) {
	if len(n.members) == 0 {
		return
	}
	remainingBudget := n.cachedBudgets(now)
	in.GroupMoves = map[string]int32{}
	mergesBlocked := map[string]bool{}
	for name, members := range n.members {
		mergesBlocked[name] = slices.ContainsFunc(members[0].NodeGroup.Budgets, func(b provider.Budget) bool {
			return appliesTo(b, capacity.RemovalConsolidated) && blocksMergesSoon(now, b.DisruptionBudget)
		})
	}
	for i := range in.Machines {
		input := &in.Machines[i]
		m := n.machines.ByID[input.ID]
		if m.State != machine.Active {
			continue
		}
		input.NoMerge = mergesBlocked[m.GroupName()]
		if n.mustKeepPods(now, m, remainingBudget) {
			input.ReclaimRefused = true // the planner moves no pods off such a machine
			continue
		}
		if left := remainingBudget(m, capacity.RemovalConsolidated); left != unlimited {
			input.Group = m.NodeGroup.Name
			in.GroupMoves[m.NodeGroup.Name] = left
		}
	}
}

// mustKeepPods reports whether the planner must leave the pods of a machine where they are. That is the case if a rule of the machine's
// group forbids its removal, or if the group has no budget left for a new consolidation.
func (n *nodeGroups) mustKeepPods(now time.Time, m *machine.Machine, budget groupBudgetFunc) bool {
	if _, kept := n.keepReason(now, m); kept {
		return true
	}
	if n.savingCause(m) != capacity.RemovalConsolidated {
		return false // the machine is empty
	}
	consolidationHasBegun := m.Assignment.Leaving
	return budget(m, capacity.RemovalConsolidated) == 0 && !consolidationHasBegun
}

// restrictReclaims edits a plan so that it removes only machines whose node groups allow that.
func (n *nodeGroups) restrictReclaims(now time.Time, p *plan.Plan) {
	if len(n.members) == 0 {
		return
	}
	for i := range p.Reclaims {
		set := &p.Reclaims[i]
		set.Candidates = slices.DeleteFunc(set.Candidates, func(id string) bool { return !n.mayBeCandidate(now, id, set.Surplus) })
		set.Surplus = slices.DeleteFunc(set.Surplus, func(id string) bool { return !slices.Contains(set.Candidates, id) })
		set.Count = int32(len(set.Surplus))
	}
}

// mayBeCandidate reports whether a machine's node group allows it to be listed as a candidate in a drain instruction. surplusIDs lists the
// machines that the plan itself has chosen to remove.
//
// A machine that is not in surplusIDs can be a candidate only if it is empty, because the group has different rules for machines with pods.
func (n *nodeGroups) mayBeCandidate(now time.Time, id string, surplusIDs []string) bool {
	m := n.machines.ByID[id]
	if m == nil || m.NodeGroup == nil {
		return true
	}
	_, kept := n.keepReason(now, m)
	_, podsAreKnown := n.demand.Last.Standing[id]
	if kept || !podsAreKnown {
		return false
	}
	return n.isEmpty(m) || slices.Contains(surplusIDs, id)
}
