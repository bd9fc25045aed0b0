package engine

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/failures"
	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/nodetemplate"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
	"github.com/drover-sh/drover/internal/removal/keepreason"
)

// keepReasons tells the cluster why machines are not removed. It decides nothing itself, and only reports the decisions of the engine's other
// parts.
type keepReasons struct {
	*scope.Scope
	demand         *rollups.Demand
	machines       *lifecycle.Machines
	reclaims       *reclaims
	brakes         *brakes
	surplus        *surplus
	idle           *idleMachines
	unusedLaunches *failures.UnusedLaunchBudget
	all            []keptMachine
	// surplusMachines maps the ID of each surplus machine in the last plan to its state.
	surplusMachines map[string]surplusMachine
}

// surplusMachine is the state of a machine that the plan does not need.
type surplusMachine struct {
	// drainRequested is true if the machine is counted in a drain instruction.
	drainRequested bool
	// delayEnd is when the machine will have been surplus for long enough to be removed.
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
	retiring := p.Retiring // sorted by machine ID like the loop below, which consumes it from the front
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
		waitsForDefaultBudget := noDefaultBudget && m.Assignment.Leaving && k.brakes.hasDefaultBudget(m, consolidation)
		facts := brakeFacts{
			retiring:      len(retiring) > 0 && retiring[0].Machine == m.ID,
			noBudget:      noBudget || waitsForDefaultBudget,
			noGroupBudget: groupBudget(m, k.brakes.groups.savingCause(m)) == 0,
		}
		if brake, applies := k.firstBrake(now, m, facts); applies {
			add(m, brake)
		}
		if reason, kept := k.idle.keepReason(m); kept {
			add(m, reason)
		}
		clusterHasDevices := k.demand.Last.Devices != nil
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
	// A new node template makes all machines due for replacement at once, and reporting that would cause a write to every Node. So report a
	// due replacement only if it is stuck, or if the provider has marked the machine as outdated.
	blockedByPods := m.DueState.Get().Held
	wasRefused := m.Due() && m.Pauses.Get().Refusals > 0
	switch {
	case m.Leaving() || m.Assignment.Leaving:
		return keepreason.Stay{Reason: keepreason.Leaving, Message: leavingText(m)}, true
	case m.Outdated != "":
		return keepreason.Stay{Reason: keepreason.Outdated, Message: m.Outdated}, true
	case blockedByPods || wasRefused:
		return keepreason.Stay{Reason: keepreason.Outdated, Message: m.DueState.Get().DueFor.Detail}, true
	}
	return keepreason.Stay{}, false
}

func (k *keepReasons) holdsHeadroom(m *machine.Machine) bool {
	isHeadroom := func(n *podneeds.Need) bool { return n.Headroom > 0 }
	return k.demand.HasHeadroom && k.demand.NeedOf(m.Assignment.Pods, isHeadroom) != nil
}

// leavingText returns the message for a machine that is being removed. If the machine has no removal cause yet, a plan is consolidating it.
func leavingText(m *machine.Machine) string {
	text := "cause " + string(cmp.Or(m.Cause, capacity.RemovalConsolidated))
	if m.IsReplaced() {
		text += ": " + m.ReplacedText()
	}
	return text
}

// brakeFacts holds the facts about one machine that firstBrake needs.
type brakeFacts struct {
	// retiring is true if the plan wants the machine to become empty as its pods finish.
	retiring bool
	// noBudget is true if the policy's budgets, or the default budget, do not allow the machine's removal now.
	noBudget bool
	// noGroupBudget is true if the budgets of the machine's node group do not allow its removal now.
	noGroupBudget bool
}

// firstBrake returns the most important brake that prevents a machine's removal, if there is one.
//
// It reports the Hold brake or an exhausted budget only for machines that would otherwise be removed. The Hold brake applies after each
// restart of the autoscaler, so reporting it for all machines would cause two writes to every Node.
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
	case m.Unready(now) && m.Downtime.Get().NoRepair != "":
		return groupReason("it is not repaired: " + m.Downtime.Get().NoRepair), true
	case m.Unready(now) && !k.brakes.groups.allowsRepair(now, m.NodeGroup):
		return groupReason("the budgets of " + m.GroupName() + " allow no repair now"), true
	case facts.retiring && k.brakes.holdReason != "":
		return keepreason.Stay{Reason: keepreason.Hold, Message: k.brakes.holdReason}, true
	case k.brakes.isStopped(m):
		return keepreason.Stay{Reason: keepreason.Stopped, Message: k.demand.Successors.StopReason()}, true
	case k.demand.Successors.Keeps(m.ID) != "":
		return keepreason.Stay{Reason: keepreason.NoSuccessor, Message: k.demand.Successors.Keeps(m.ID)}, true
	case showsGroupRule:
		return groupRule, true
	case now.Before(k.unusedLaunches.KeptUntil(m)):
		return keepreason.Stay{Reason: keepreason.Unused, Until: refusedUntil}, true
	case now.Before(refusedUntil):
		return keepreason.Stay{Reason: keepreason.Refusal, Until: refusedUntil}, true
	case state.drainRequested:
		return keepreason.Stay{}, false // no brake applies, because the drain is already requested
	case now.Before(state.delayEnd):
		return keepreason.Stay{Reason: keepreason.Delay, Until: state.delayEnd}, true
	case wouldBeRemoved && facts.noBudget:
		return keepreason.Stay{Reason: keepreason.Budget}, true
	case wouldBeRemoved && facts.noGroupBudget:
		return noBudgetReason(m.NodeGroup), true
	}
	// If a surplus machine gets here, only the rate limit can be delaying its removal.
	return keepreason.Stay{Reason: keepreason.Rate}, isSurplus
}

// matchSurplus decides which surplus machines to show as being drained, and which to show as waiting for a delay to end. This is needed
// because the engine tracks drains and delays only as counts for each pool, not for specific machines.
//
// The machines keep their order from the last plan, so that the reasons shown on the Nodes change as little as possible.
func (k *keepReasons) matchSurplus(sets []plan.ReclaimSet) map[string]surplusMachine {
	matched := map[string]surplusMachine{}
	for _, set := range sets {
		pool := poolOfSet(set)
		requestedDrains := 0
		if inst := k.reclaims.forSurplusIn(pool); inst != nil {
			requestedDrains = int(inst.LeftToSelect)
		}
		ids := slices.SortedStableFunc(slices.Values(set.Surplus), k.compareByLastPlan)
		delayEnds := k.surplus.delayEnds[pool]
		for i := range min(len(ids), len(delayEnds)) {
			matched[ids[i]] = surplusMachine{drainRequested: i < requestedDrains, delayEnd: delayEnds[i]}
		}
	}
	return matched
}

// compareByLastPlan orders two surplus machines by their state after the last plan. Machines with a drain instruction come first, followed by
// the machines whose delay ends earliest. Machines that were not surplus in the last plan come last.
func (k *keepReasons) compareByLastPlan(idA, idB string) int {
	a, wasSurplusA := k.surplusMachines[idA]
	b, wasSurplusB := k.surplusMachines[idB]
	return cmp.Or(
		podneeds.CompareBools(wasSurplusB, wasSurplusA),
		podneeds.CompareBools(b.drainRequested, a.drainRequested),
		a.delayEnd.Compare(b.delayEnd),
	)
}

// rows returns the reasons as rows of the feed. They become annotations of Nodes, so they do not quote the provider.
func (k *keepReasons) rows() (rows []*fleetpb.StayingMachine) {
	for _, m := range k.all {
		row := &fleetpb.StayingMachine{Id: m.machine, Reason: string(m.Reason), Message: machine.WithoutQuote(m.Message)}
		if !m.Until.IsZero() {
			row.Until = timestamppb.New(m.Until)
		}
		rows = append(rows, row)
	}
	for _, failed := range k.machines.FailedTerminations() {
		rows = append(rows, &fleetpb.StayingMachine{Id: failed.Machine, Reason: string(keepreason.TerminationFails), Message: providerevent.Withheld})
	}
	return rows
}
