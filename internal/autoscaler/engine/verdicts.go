package engine

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/failures"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/nodetemplate"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/nodelabels"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
)

const (
	unreachableReason = "the autoscaler cannot reach the cluster's API server"
	lateReason        = "the last new nodes got no pod, because their pods were gone before the nodes were Ready"
	noProviderReason  = "it has no provider, and launches no nodes" + providerevent.NextSteps
)

// verdicts holds the result of the last plan for each need of a cluster: whether its pods get nodes, and if not, why.
type verdicts struct {
	*scope.Scope
	demand             *rollups.Demand
	schedulingBackoffs *failures.SchedulingBackoffs
	unusedLaunches     *failures.UnusedLaunchBudget
	backoffs           failures.Backoffs
	unhealthyPools     failures.UnhealthyPools
	corrections        *nodetemplate.Corrections
	// all has the verdict for each need.
	all []plan.Verdict
	// shortfalls lists the machines that the cluster would launch if there were enough stock.
	shortfalls []plan.Shortfall
	// shortSince is when the cluster began to lack machines for its pods. It is zero while the plan has a machine for every pod.
	shortSince time.Time
	// preemptionReason tells the user which machines the cluster has given up for other clusters.
	preemptionReason string
	// protectedOfferings maps the priority of waiting pods to an offering whose machines they would get, if another cluster could drain them.
	protectedOfferings map[int32]string
	// blocked is true if all launches were paused during the last plan, for example because the planner had failed. Each verdict then only
	// gives the reason for the pause.
	blocked bool
}

// isShort reports whether some pods of a need fit neither on an existing machine nor on a new one.
func isShort(v plan.Verdict) bool { return v.Short > 0 }

// set stores the verdicts of a plan, adds further reasons to them, and schedules a feed if they have changed. If any need is short of
// machines, it registers the cluster to be planned again when stock becomes free.
func (v *verdicts) set(now time.Time, all []plan.Verdict, launches []plan.Launch) {
	blockReason := v.demand.Blocked(now)
	v.blocked = blockReason != ""
	if v.blocked {
		// The planner did not get the needs, so the plan has no verdicts for them.
		for _, need := range v.demand.Last.Needs {
			all = append(all, plan.Verdict{NeedID: need.ID, State: plan.VerdictShort, Short: need.Count, Reason: blockReason})
		}
	}
	v.addReasons(now, all)
	if v.NoProvider {
		markUnserved(all, launches)
	}
	if slices.ContainsFunc(all, isShort) {
		v.PlanQueue.Short[v.ID] = v.Scope
		if v.shortSince.IsZero() {
			v.shortSince = now
		}
	} else {
		delete(v.PlanQueue.Short, v.ID)
		v.shortSince = time.Time{}
		v.preemptionReason = ""
	}
	if !slices.Equal(v.all, all) {
		v.all = all
		v.SchedulePublish()
	}
}

// setUnplanned gives all pending pods the reason why the cluster cannot be planned. The first plan replaces these verdicts.
func (v *verdicts) setUnplanned(reason string) {
	v.blocked = true
	v.all = nil
	for _, need := range v.demand.Last.Needs {
		if need.Pending > 0 {
			v.all = append(v.all, plan.Verdict{NeedID: need.ID, State: plan.VerdictShort, Short: need.Pending, Reason: reason})
		}
	}
	v.SchedulePublish()
}

// addReasons extends the verdicts with reasons that the planner does not know, such as failed launches.
func (v *verdicts) addReasons(now time.Time, all []plan.Verdict) {
	expectedOfferings := sync.OnceValue(v.expectedOfferings) // computed lazily, because it is needed only after failures
	for i := range all {
		verdict := &all[i]
		if verdict.Short > 0 {
			// A failure explains the verdict only if the pods could run in the zone or offering that has failed.
			isUsable := func(a failures.Area) bool {
				return failures.MayRunIn(a, v.demand.Needs[verdict.NeedID], expectedOfferings())
			}
			if now.Before(v.unusedLaunches.DelayedUntil(verdict.NeedID)) {
				verdict.Reason = lateReason
			}
			reasons := []string{
				verdict.Reason,
				v.describeNextTry(now, verdict.NeedID),
				v.preemptionReason,
				v.describeProtection(verdict.NeedID),
				v.backoffs.Describe(now, verdict.Nearest, isUsable),
				v.unhealthyPools.Reason(isUsable),
			}
			reasons = slices.DeleteFunc(reasons, func(r string) bool { return r == "" })
			verdict.Reason = strings.Join(reasons, "; ")
		}
		if verdict.Short > 0 && v.Unreachable {
			verdict.Reason = unreachableReason
		}
		if v.Policy.DryRun && !v.NoProvider {
			verdict.Reason = strings.TrimSuffix("dry run: "+verdict.Reason, ": ")
		}
	}
}

// markUnserved changes the verdicts of an autoscaler without a provider. Pods for which the plan has new machines count as short, so that
// the clusters do not wait for machines that are never launched. The reason of each verdict lists the planned machines.
func markUnserved(all []plan.Verdict, launches []plan.Launch) {
	planned := map[string]map[string]int{} // machines by need and offering
	for _, launch := range launches {
		for need := range launch.Assignment.Pods {
			if planned[need] == nil {
				planned[need] = map[string]int{}
			}
			planned[need][launch.Offering]++
		}
	}
	for i := range all {
		verdict := &all[i]
		shortReason := ""
		if verdict.Short > 0 {
			shortReason = verdict.Reason
		}
		verdict.Short += verdict.InFlight
		verdict.InFlight = 0
		if verdict.Short == 0 {
			continue
		}
		verdict.State = plan.VerdictShort
		verdict.Reason = noProviderReason + describePlanned(planned[verdict.NeedID], shortReason)
	}
}

// describePlanned returns the sentence about the plan that follows noProviderReason. machines counts the planned machines by offering.
// shortReason is the planner's reason, if it has no machines for some pods.
func describePlanned(machines map[string]int, shortReason string) string {
	var counts []string
	for _, offering := range slices.Sorted(maps.Keys(machines)) {
		counts = append(counts, fmt.Sprintf("%d of %s", machines[offering], offering))
	}
	text := ""
	if len(counts) > 0 {
		text += ". With a provider, it would launch these nodes: " + strings.Join(counts, ", ")
	}
	if shortReason != "" {
		text += ". Its plan lacks nodes: " + shortReason
	}
	return text
}

// describeProtection returns a message if protected pods of another cluster keep machines that a need waits for, and otherwise "". It names
// neither the pods nor their cluster.
func (v *verdicts) describeProtection(needID string) string {
	need := v.demand.Needs[needID]
	if need == nil || len(v.protectedOfferings) == 0 {
		return ""
	}
	if offering := v.protectedOfferings[v.FleetPriority(need.Profile.Priority)]; offering != "" {
		return "protected pods of another cluster keep machines of " + offering
	}
	return ""
}

// describeNextTry returns a message that says when launches for a need resume. Launches are paused if the need's pods have stayed pending on
// new nodes. It returns "" if there is no such pause.
func (v *verdicts) describeNextTry(now time.Time, need string) string {
	until := timeutil.Latest(v.schedulingBackoffs.PausedUntil(need), v.unusedLaunches.PausedUntil(need))
	until = timeutil.Latest(until, v.unusedLaunches.DelayedUntil(need))
	if !now.Before(until) {
		return ""
	}
	return "another node is tried after " + until.UTC().Format(time.TimeOnly) + " UTC"
}

// expectedOfferings returns the cluster's offerings by name. Their labels and resources are corrected to what the planner expects on a new
// node.
func (v *verdicts) expectedOfferings() map[string]*provider.Offering {
	keys := nodelabels.KeysOf(v.demand.Last.Needs, nil)
	byName := map[string]*provider.Offering{}
	for _, o := range v.Offerings() {
		o = v.corrections.Apply(o)
		o.Offering = keys.Offering(o.Offering)
		byName[o.Name] = &o
	}
	return byName
}

// setShortfalls stores which machines the cluster waits for. It returns true if the cluster waits for a new combination of pool and priority.
//
// If the cluster stops waiting for a pool that has free machines, setShortfalls schedules a plan for all clusters that lack machines. Those clusters
// may now use the machines that were set aside for this one.
func (v *verdicts) setShortfalls(now time.Time, shortfalls []plan.Shortfall) (added bool) {
	type key struct {
		pool     inventory.Pool
		priority int32
	}
	previous := map[key]bool{}
	for _, shortfall := range v.shortfalls {
		previous[key{pool: poolOfShortfall(shortfall), priority: shortfall.Priority}] = true
	}
	for _, shortfall := range shortfalls {
		k := key{pool: poolOfShortfall(shortfall), priority: shortfall.Priority}
		if !previous[k] {
			added = true
		}
		delete(previous, k)
	}
	// The remaining entries are those that the cluster no longer waits for.
	for ended := range previous {
		if v.Stock.Free(ended.pool) > 0 {
			v.PlanQueue.StockFreed(now.Add(v.Policy.PassDebounce))
		}
	}
	v.shortfalls = shortfalls
	return added
}

// recordRemoval sets preemptionReason if a machine is removed to free stock for another cluster. Otherwise it does nothing. isForGuarantee is
// true if the other cluster has fewer machines than the policy guarantees to it.
func (v *verdicts) recordRemoval(m *machine.Machine, cause capacity.RemovalCause, isForGuarantee bool) {
	switch {
	case isForGuarantee:
		v.preemptionReason = fmt.Sprintf("machines of %s went to another cluster, which had fewer than are guaranteed to it", m.Offering)
	case cause == capacity.RemovalPreempted:
		v.preemptionReason = fmt.Sprintf("machines of %s went to pods of a higher priority in another cluster", m.Offering)
	}
}

// highestShortPriority returns the highest priority among the pods that the plan has no machine for, as it counts in the fleet. If there are
// no such pods, it returns machine.PriorityEnding, which is below the priority of every pod.
func (v *verdicts) highestShortPriority() int32 {
	highest := machine.PriorityEnding
	for _, verdict := range v.all {
		if n := v.demand.Needs[verdict.NeedID]; n != nil && verdict.Short > 0 {
			highest = max(highest, n.Profile.Priority)
		}
	}
	return v.FleetPriority(highest)
}
