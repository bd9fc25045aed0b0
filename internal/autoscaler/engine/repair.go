package engine

import (
	"fmt"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/lifecycle"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
)

const (
	// outageRepairDelay is how long the repair of a Node is delayed if it failed in an outage, that is, while too many Nodes were not Ready.
	outageRepairDelay = 90 * time.Minute
	// outageRepairInterval is the minimum time between two repairs of Nodes that have failed in an outage.
	outageRepairInterval = 5 * time.Minute
)

// repairs terminates the machines whose Nodes have not been Ready for too long. It does not drain them first, because they have no Ready pods.
//
// If the number of unready Nodes exceeds the limit on concurrent replacements, this is treated as an outage. The cause is then probably the
// network or the control plane, and the Nodes may come back. So Nodes that fail in an outage are repaired only after a long delay, one at a
// time, and only while at least one Node is Ready.
type repairs struct {
	*scope.Scope
	machines *lifecycle.Machines
	brakes   *brakes
	// outage is true if too many Nodes were not Ready in the last pass.
	outage bool
	// held is true while repairs are restricted: during an outage, and afterwards while the failed Nodes are repaired one at a time.
	held bool
	// lastAt is the time of the last repair.
	lastAt time.Time
}

// run terminates the machines whose Nodes have not been Ready for Policy.UnreadyAfter, unless an outage, a budget or a brake prevents it.
func (r *repairs) run(now time.Time) {
	unready := slices.DeleteFunc(slices.Clone(r.machines.Sorted()), func(m *machine.Machine) bool { return !m.Unready(now) })
	anyNodeIsReady := r.machines.Count((*machine.Machine).Up) > len(unready)
	// Ignore the Nodes that the provider excludes from repairs. They stay not Ready, and would make each later failure look like an outage.
	unready = slices.DeleteFunc(unready, func(m *machine.Machine) bool { return m.Downtime.Get().NoRepair != "" })
	repairable := slices.DeleteFunc(slices.Clone(unready), r.brakes.demand.ForbidsRepair)
	maxRepairs, _ := r.brakes.maxReplacements()
	r.updateOutage(r.countFailed(unready, repairable), maxRepairs)
	activeRepairs := r.machines.Count(func(m *machine.Machine) bool { return isBeingRepaired(now, r.Scope, m) })
	for _, m := range repairable {
		r.markOutage(m)
		allowed := !r.outage
		if r.outageDelayHasPassed(now, m) {
			// The Node has failed in an outage, and has not come back. Such Nodes are repaired one at a time.
			r.held = true
			allowed = anyNodeIsReady && activeRepairs == 0 && !r.RequeueIfBefore(now, r.lastAt.Add(outageRepairInterval))
		}
		if !allowed || !r.brakes.groups.allowsRepair(now, m.NodeGroup) {
			continue
		}
		if activeRepairs >= maxRepairs || r.brakes.stops(repair) {
			continue
		}
		unreadyForTooLong := r.machines.NodeHealth.DownFor(now, m, m.Downtime.Get().UnreadySince, r.Policy.UnreadyAfter)
		if unreadyForTooLong {
			activeRepairs++
			r.start(now, m)
		}
	}
}

// countFailed returns how many of the unready Nodes count towards an outage. A kept Node may stay not Ready for weeks, and would make each
// later failure look like an outage. So it counts only if it has failed at about the same time as a repairable one.
func (r *repairs) countFailed(unready, repairable []*machine.Machine) (failed int) {
	for _, m := range unready {
		failedTogether := func(other *machine.Machine) bool {
			return other.Downtime.Get().UnreadySince.Sub(m.Downtime.Get().UnreadySince).Abs() <= r.Policy.UnreadyAfter
		}
		if !r.brakes.demand.ForbidsRepair(m) || slices.ContainsFunc(repairable, failedTogether) {
			failed++
		}
	}
	return failed
}

// updateOutage records whether the number of unready Nodes exceeds the limit, and logs the start of an outage.
func (r *repairs) updateOutage(unreadyNodes, limit int) {
	outage := unreadyNodes > limit
	if outage && !r.outage {
		r.Note("", fmt.Sprintf("repairs are held back: %d nodes are not Ready, and replacement.maxNodes allows %d", unreadyNodes, limit))
	}
	r.outage = outage
	r.held = outage
}

// markOutage marks a machine whose Node is not Ready as part of the current outage, if there is one. The mark stays until the Node is Ready.
func (r *repairs) markOutage(m *machine.Machine) {
	if r.outage && m.Downtime.Get().OutageSince.IsZero() {
		m.Downtime.Edit().OutageSince = m.Downtime.Get().UnreadySince
		r.ScheduleSave()
	}
}

// outageDelayHasPassed reports whether a machine failed in an outage, and outageRepairDelay has passed since then. If the machine still has to
// wait, it schedules a plan for the end of the wait.
func (r *repairs) outageDelayHasPassed(now time.Time, m *machine.Machine) bool {
	since := m.Downtime.Get().OutageSince
	if since.IsZero() {
		return false
	}
	stillWaiting := r.RequeueIfBefore(now, since.Add(outageRepairDelay))
	return !stillWaiting
}

// start begins a repair by terminating the machine.
func (r *repairs) start(now time.Time, m *machine.Machine) {
	waited := r.Policy.UnreadyAfter
	if !m.Downtime.Get().OutageSince.IsZero() {
		waited = now.Sub(m.Downtime.Get().OutageSince).Round(time.Second)
	}
	r.lastAt = now
	m.Cause = repair.Cause
	m.Renewed = false
	m.Replaced = machine.ReplacementReason{Kind: machine.ReplacedUnready, Detail: fmt.Sprintf("its Node has not been Ready for %s", waited)}
	r.machines.Terminate(now, m, m.ReplacedText())
}
