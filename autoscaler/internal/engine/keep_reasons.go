package engine

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/internal/engine/failures"
	"github.com/drover-sh/drover/autoscaler/internal/engine/lifecycle"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/nodetemplate"
	"github.com/drover-sh/drover/autoscaler/internal/engine/rollups"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/removal/keepreason"
)

// keepReasons tells the cluster why machines are not removed. It only reports what the other parts have decided.
type keepReasons struct {
	*scope.Scope
	demand         *rollups.Demand
	machines       *lifecycle.Machines
	reclaims       *reclaims
	brakes         *brakes
	surplus        *surplus
	unusedLaunches *failures.UnusedLaunchBudget
	all            []keptMachine
	// surplusMachines maps the ID of each surplus machine in the last plan to its state.
	surplusMachines map[string]surplusMachine
}

// surplusMachine is the state of a machine that the plan does not need.
type surplusMachine struct {
	// instructed is true if the machine is counted in a drain instruction.
	instructed bool
	// delayEnd is when the machine has been surplus for long enough to be removed.
	delayEnd time.Time
}

// keptMachine is one reason why a machine stays. A machine may have several reasons.
type keptMachine struct {
	machine string
	keepreason.Stay
}

// update computes why each Active machine is not removed, and schedules a feed if the reasons have changed. It runs after a plan has been
// applied.
func (k *keepReasons) update(now time.Time, p *plan.Plan) {
	k.surplusMachines = k.matchSurplus(p.Reclaims)
	noBudget := k.brakes.allowedByBudgets(now, surplusRemoval) == 0
	groupBudget := k.brakes.groups.cachedBudgets(now)
	noDefaultBudget := k.brakes.allowedByDefaultBudget(now) == 0
	var all []keptMachine
	add := func(m *machine.Machine, reason keepreason.Stay) {
		all = append(all, keptMachine{machine: m.ID, Stay: reason})
	}
	retiring := p.Retiring // the entries that the loop has not passed yet; both lists are sorted by machine ID
	for _, m := range k.machines.Sorted() {
		if m.State != machine.Active {
			continue
		}
		if reason, found := departureReason(m); found {
			add(m, reason)
		}
		for len(retiring) > 0 && retiring[0].Machine < m.ID {
			retiring = retiring[1:]
		}
		waitsForDefaultBudget := noDefaultBudget && m.Allotment.Leaving && k.brakes.hasDefaultBudget(m, consolidation)
		facts := brakeFacts{
			retiring:      len(retiring) > 0 && retiring[0].Machine == m.ID,
			noBudget:      noBudget || waitsForDefaultBudget,
			noGroupBudget: groupBudget(m, k.brakes.groups.savingCause(m)) == 0,
		}
		if brake, applies := k.firstBrake(now, m, facts); applies {
			add(m, brake)
		}
		clusterHasDevices := k.demand.Last.Devices() != nil
		if clusterHasDevices && nodetemplate.Learns(m) {
			add(m, keepreason.Stay{Reason: keepreason.Learning})
		}
		if k.holdsHeadroom(m) {
			add(m, keepreason.Stay{Reason: keepreason.Headroom})
		}
	}
	if !slices.Equal(k.all, all) {
		k.all = all
		k.SchedulePublish()
	}
}

// departureReason returns the reason to show for a machine that is leaving, or that has to be replaced.
func departureReason(m *machine.Machine) (reason keepreason.Stay, found bool) {
	// A new template makes all machines due at once, and showing that would write to every Node. So unless the provider calls a machine
	// outdated, it gets a reason only if its replacement is stuck.
	blockedByPods := m.DueState.Get().Held
	wasRefused := m.Due() && m.Pauses.Get().Refusals > 0
	switch {
	case m.Leaving() || m.Allotment.Leaving:
		return keepreason.Stay{Reason: keepreason.Leaving, Message: leavingText(m)}, true
	case m.Outdated != "":
		return keepreason.Stay{Reason: keepreason.Outdated, Message: m.Outdated}, true
	case blockedByPods || wasRefused:
		return keepreason.Stay{Reason: keepreason.Outdated, Message: m.DueState.Get().DueFor.Detail}, true
	}
	return keepreason.Stay{}, false
}

func (k *keepReasons) holdsHeadroom(m *machine.Machine) bool {
	isHeadroom := func(n *capacity.Need) bool { return n.Headroom > 0 }
	return k.demand.HasHeadroom && k.demand.NeedOf(m.Allotment.Pods, isHeadroom) != nil
}

// leavingText returns the message for a machine that is leaving. A machine without a cause is leaving because a plan consolidates it.
func leavingText(m *machine.Machine) string {
	text := "cause " + string(cmp.Or(m.Cause, capacity.RemovalConsolidated))
	if m.IsReplaced() {
		text += ": " + m.ReplacedText()
	}
	return text
}

// brakeFacts holds the facts about one machine that firstBrake needs.
type brakeFacts struct {
	// retiring is true if the plan wants the machine to run empty.
	retiring bool
	// noBudget is true if the policy's budgets, or the default budget, do not allow the machine's removal now.
	noBudget bool
	// noGroupBudget is true if the budgets of the machine's node group do not allow its removal now.
	noGroupBudget bool
}

// firstBrake returns the most important brake that keeps a machine, if there is one.
//
// It reports a hold or a used-up budget only for machines that would otherwise be removed. Each restart of the autoscaler causes a hold,
// and showing it on all machines would write to every Node twice.
func (k *keepReasons) firstBrake(now time.Time, m *machine.Machine, facts brakeFacts) (brake keepreason.Stay, applies bool) {
	state, isSurplus := k.surplusMachines[m.ID]
	wouldBeRemoved := facts.retiring || isSurplus
	groupRule, keptByGroup := k.brakes.groups.keepReason(now, m)
	// A permanent rule of the group is always shown. A temporary rule is shown only on a retiring machine.
	showsGroupRule := keptByGroup && (facts.retiring || m.NodeGroup.NeverConsolidate || m.NodeGroup.OnlyEmpty)
	refusedUntil := timeutil.Latest(m.Pauses.Get().KeptUntil, m.Pauses.Get().DoNotMoveUntil)
	switch {
	case k.brakes.disabledReason() != "":
		return keepreason.Stay{Reason: keepreason.Disabled, Message: k.brakes.disabledReason()}, true
	case m.Unready(now) && m.NoRepair != "":
		return groupReason("it is not repaired: " + m.NoRepair), true
	case m.Unready(now) && !k.brakes.groups.allowsRepair(now, m.NodeGroup):
		return groupReason("the budgets of " + m.GroupName() + " allow no repair now"), true
	case facts.retiring && k.brakes.holdReason != "":
		return keepreason.Stay{Reason: keepreason.Hold, Message: k.brakes.holdReason}, true
	case showsGroupRule:
		return groupRule, true
	case now.Before(k.unusedLaunches.KeptUntil(m)):
		return keepreason.Stay{Reason: keepreason.Unused, Until: refusedUntil}, true
	case now.Before(refusedUntil):
		return keepreason.Stay{Reason: keepreason.Refusal, Until: refusedUntil}, true
	case state.instructed:
		return keepreason.Stay{}, false // no brake applies, because the drain is already requested
	case now.Before(state.delayEnd):
		return keepreason.Stay{Reason: keepreason.Delay, Until: state.delayEnd}, true
	case wouldBeRemoved && facts.noBudget:
		return keepreason.Stay{Reason: keepreason.Budget}, true
	case wouldBeRemoved && facts.noGroupBudget:
		return noBudgetReason(m.NodeGroup), true
	}
	// Rate is the only remaining brake that can keep a surplus machine.
	return keepreason.Stay{Reason: keepreason.Rate}, isSurplus
}

// matchSurplus decides which surplus machines are shown as being drained, and which are shown as waiting, and until when. This is needed
// because a pool's instruction and its delays only count machines, and do not name them.
//
// Each machine keeps its position from the last plan, so that the reasons on the Nodes change as little as possible.
func (k *keepReasons) matchSurplus(sets []plan.ReclaimSet) map[string]surplusMachine {
	matched := map[string]surplusMachine{}
	for _, set := range sets {
		pool := poolOfSet(set)
		instructed := 0
		if inst := k.reclaims.forSurplusIn(pool); inst != nil {
			instructed = int(inst.LeftToSelect)
		}
		ids := slices.SortedStableFunc(slices.Values(set.Surplus), k.compareByLastPlan)
		delayEnds := k.surplus.delayEnds[pool]
		for i := range min(len(ids), len(delayEnds)) {
			matched[ids[i]] = surplusMachine{instructed: i < instructed, delayEnd: delayEnds[i]}
		}
	}
	return matched
}

// compareByLastPlan compares two surplus machines by their state after the last plan. Machines with a drain instruction come first, and
// then the machines whose delay ends earliest. Machines that were not surplus then come last.
func (k *keepReasons) compareByLastPlan(idA, idB string) int {
	a, wasSurplusA := k.surplusMachines[idA]
	b, wasSurplusB := k.surplusMachines[idB]
	return cmp.Or(
		capacity.CompareBools(wasSurplusB, wasSurplusA),
		capacity.CompareBools(b.instructed, a.instructed),
		a.delayEnd.Compare(b.delayEnd),
	)
}

// rows returns the reasons as rows of the feed.
func (k *keepReasons) rows() (rows []*fleetpb.StayingMachine) {
	for _, m := range k.all {
		row := &fleetpb.StayingMachine{Id: m.machine, Reason: string(m.Reason), Message: m.Message}
		if !m.Until.IsZero() {
			row.Until = timestamppb.New(m.Until)
		}
		rows = append(rows, row)
	}
	return rows
}
