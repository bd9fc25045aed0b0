package engine

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/internal/engine/failures"
	"github.com/drover-sh/drover/autoscaler/internal/engine/inventory"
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

// keepReasons tells the cluster why machines are not reclaimed. It only reports what the other parts have decided, and schedules no plan.
type keepReasons struct {
	*scope.Scope
	demand         *rollups.Demand
	machines       *lifecycle.Machines
	reclaims       *reclaims
	brakes         *brakes
	surplus        *surplus
	unusedLaunches *failures.UnusedLaunchBudget
	all            []keptMachine
	// surplusMachines has the surplus machines of the last plan.
	surplusMachines map[string]surplusMachine
}

// surplusMachine is a surplus machine. Either an instruction asks for it, or it waits, with the end of its brake Delay.
type surplusMachine struct {
	instructed bool
	delayEnd   time.Time
}

type keptMachine struct {
	machine string
	keepreason.Stay
}

// update follows a plan that has been carried out.
func (s *keepReasons) update(now time.Time, p *plan.Plan) {
	s.surplusMachines = s.matchSurplus(p.Reclaims)
	// A brake of the whole cluster is shown only on the machines that it keeps. Otherwise each restart would cause two writes for each Node.
	retiring := p.Retiring // sorted like the machines
	noBudget := s.brakes.allowedByBudgets(now, surplusRemoval) == 0
	groupBudget := s.brakes.groups.cachedBudgets(now)
	noDefaultBudget := s.brakes.allowedByDefaultBudget(now) == 0
	var all []keptMachine
	for _, m := range s.machines.Sorted() {
		if m.State != machine.Active {
			continue
		}
		if m.Leaving() || m.Allotment.Leaving {
			all = append(all, keptMachine{machine: m.ID, Stay: keepreason.Stay{Reason: keepreason.Leaving, Message: leavingText(m)}})
		} else if m.Outdated != "" {
			all = append(all, keptMachine{machine: m.ID, Stay: keepreason.Stay{Reason: keepreason.Outdated, Message: m.Outdated}})
		} else if m.DueState.Get().Held || (m.Due() && m.Pauses.Get().Refusals > 0) { // not for all that are due: a new template would cause a write for each Node
			all = append(all, keptMachine{machine: m.ID, Stay: keepreason.Stay{Reason: keepreason.Outdated, Message: m.DueState.Get().DueFor.Detail}})
		}
		for len(retiring) > 0 && retiring[0].Machine < m.ID {
			retiring = retiring[1:]
		}
		unneeded := len(retiring) > 0 && retiring[0].Machine == m.ID
		waits := noBudget || (noDefaultBudget && m.Allotment.Leaving && s.brakes.hasDefaultBudget(m, consolidation))
		if brake, applies := s.firstBrake(now, m, unneeded, waits, groupBudget(m, s.brakes.groups.savingCause(m)) == 0); applies {
			all = append(all, keptMachine{machine: m.ID, Stay: brake})
		}
		if s.demand.Last.Devices() != nil && nodetemplate.Learns(m) {
			all = append(all, keptMachine{machine: m.ID, Stay: keepreason.Stay{Reason: keepreason.Learning}})
		}
		if s.demand.HasHeadroom && s.demand.NeedOf(m.Allotment.Pods, func(n *capacity.Need) bool { return n.Headroom > 0 }) != nil {
			all = append(all, keptMachine{machine: m.ID, Stay: keepreason.Stay{Reason: keepreason.Headroom}})
		}
	}
	if !slices.Equal(s.all, all) {
		s.all = all
		s.SchedulePublish()
	}
}

func leavingText(m *machine.Machine) string {
	text := "cause " + string(cmp.Or(m.Cause, capacity.RemovalConsolidated))
	if m.IsReplaced() {
		text += ": " + m.ReplacedText()
	}
	return text
}

// firstBrake returns the first brake that keeps a machine.
func (s *keepReasons) firstBrake(now time.Time, m *machine.Machine, unneeded, noBudget, noGroupBudget bool) (brake keepreason.Stay, applies bool) {
	spare, surplus := s.surplusMachines[m.ID]
	rule, kept := s.brakes.groups.keepReason(now, m)
	switch refusedUntil := timeutil.Latest(m.Pauses.Get().KeptUntil, m.Pauses.Get().DoNotMoveUntil); {
	case s.brakes.disabledReason() != "":
		return keepreason.Stay{Reason: keepreason.Disabled, Message: s.brakes.disabledReason()}, true
	case m.Unready(now) && m.NoRepair != "":
		return keepreason.Stay{Reason: keepreason.Group, Message: "it is not repaired: " + m.NoRepair}, true
	case m.Unready(now) && !s.brakes.groups.allowsRepair(now, m.NodeGroup):
		return keepreason.Stay{Reason: keepreason.Group, Message: "the budgets of " + m.GroupName() + " allow no repair now"}, true
	case unneeded && s.brakes.holdReason != "":
		return keepreason.Stay{Reason: keepreason.Hold, Message: s.brakes.holdReason}, true
	case kept && (unneeded || m.NodeGroup.NeverConsolidate || m.NodeGroup.OnlyEmpty):
		return rule, true
	case now.Before(s.unusedLaunches.KeptUntil(m)):
		return keepreason.Stay{Reason: keepreason.Unused, Until: refusedUntil}, true
	case now.Before(refusedUntil):
		return keepreason.Stay{Reason: keepreason.Refusal, Until: refusedUntil}, true
	case spare.instructed:
		return keepreason.Stay{}, false
	case now.Before(spare.delayEnd):
		return keepreason.Stay{Reason: keepreason.Delay, Until: spare.delayEnd}, true
	case (unneeded || surplus) && noBudget:
		return keepreason.Stay{Reason: keepreason.Budget}, true
	case (unneeded || surplus) && noGroupBudget:
		return noBudgetReason(m.NodeGroup), true
	}
	return keepreason.Stay{Reason: keepreason.Rate}, surplus // no other brake is left
}

// matchSurplus assigns the instructions and the delays of each pool to its surplus machines. Both only count machines, and do not tell them apart.
// Here the machines keep their order from plan to plan, so that their Nodes are not written again.
func (s *keepReasons) matchSurplus(sets []plan.ReclaimSet) map[string]surplusMachine {
	spare := map[string]surplusMachine{}
	for _, set := range sets {
		at := inventory.Pool{Offering: set.Offering, Domain: set.Domain}
		instructed := 0
		if r := s.reclaims.find(func(r *instruction) bool { return r.fromPlan() && r.pool == at }); r != nil {
			instructed = int(r.Want)
		}
		ids := slices.SortedStableFunc(slices.Values(set.Surplus), func(idA, idB string) int {
			a, knownA := s.surplusMachines[idA]
			b, knownB := s.surplusMachines[idB]
			return cmp.Or(capacity.CompareBools(knownB, knownA), capacity.CompareBools(b.instructed, a.instructed), a.delayEnd.Compare(b.delayEnd))
		})
		ends := s.surplus.keptUntil(at)
		for i := range min(len(ids), len(ends)) {
			spare[ids[i]] = surplusMachine{instructed: i < instructed, delayEnd: ends[i]}
		}
	}
	return spare
}

func (s *keepReasons) rows() (rows []*fleetpb.StayingMachine) {
	for _, m := range s.all {
		row := &fleetpb.StayingMachine{Id: m.machine, Reason: string(m.Reason), Message: m.Message}
		if !m.Until.IsZero() {
			row.Until = timestamppb.New(m.Until)
		}
		rows = append(rows, row)
	}
	return rows
}
