package engine

import (
	"fmt"
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/lifecycle"
	"github.com/drover-sh/drover/autoscaler/internal/engine/machine"
	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
)

const (
	// outageHold is how long repairs wait if too many Nodes are not Ready.
	outageHold = 90 * time.Minute
	// outagePause is the minimum time between two repairs after the outageHold.
	outagePause = 5 * time.Minute
)

// repairs terminates the machines whose Nodes have not been Ready for too long. It does not drain them first, because they have no Ready pods.
//
// If more Nodes are not Ready than may be replaced at a time, there is an outage. The cause is then probably the network or the control plane,
// and the Nodes may come back. So the Nodes of an outage are repaired late, one at a time, and only while another Node is Ready.
type repairs struct {
	*scope.Scope
	machines *lifecycle.Machines
	brakes   *brakes
	// outage is true if too many Nodes were not Ready in the last pass.
	outage bool
	// held is true during an outage, and while Nodes of an earlier outage are still repaired one at a time.
	held bool
	// lastAt is the time of the last repair.
	lastAt time.Time
}

// run starts the repairs that are due and allowed.
func (r *repairs) run(now time.Time) {
	unready := slices.DeleteFunc(slices.Clone(r.machines.Sorted()), func(m *machine.Machine) bool { return !m.Unready(now) })
	anyReady := r.machines.Count((*machine.Machine).Up) > len(unready)
	// Nodes that must not be repaired do not count. Otherwise they would turn each later failure into an outage.
	unready = slices.DeleteFunc(unready, func(m *machine.Machine) bool { return m.NoRepair != "" })
	limit, _ := r.brakes.maxReplacements()
	r.updateOutage(len(unready), limit)
	running := r.machines.Count(func(m *machine.Machine) bool { return isBeingRepaired(now, r.Scope, m) })
	for _, m := range unready {
		allowed := !r.outage
		if r.outageHoldIsOver(now, m) {
			r.held = true
			allowed = anyReady && running == 0 && r.mayRepairAfterOutage(now, m)
		}
		if !allowed || !r.brakes.groups.allowsRepair(now, m.NodeGroup) {
			continue
		}
		if running >= limit || r.brakes.stops(repair) {
			continue
		}
		if r.machines.NodeHealth.DownFor(now, m, m.Downtime.Get().UnreadySince, r.Policy.UnreadyAfter) {
			running++
			r.start(now, m)
		}
	}
}

// updateOutage records whether more Nodes are not Ready than the limit allows, and logs the start of an outage.
func (r *repairs) updateOutage(unready, limit int) {
	outage := unready > limit
	if outage && !r.outage {
		r.Note("", fmt.Sprintf("repairs are held back: %d nodes are not Ready, and replacement.maxNodes allows %d", unready, limit))
	}
	r.outage = outage
	r.held = outage
}

// mayRepairAfterOutage reports whether the outagePause is over, and the machine has no pods with a local volume. Such pods can run nowhere else,
// so a repair would only destroy their data.
func (r *repairs) mayRepairAfterOutage(now time.Time, m *machine.Machine) bool {
	if r.RequeueIfBefore(now, r.lastAt.Add(outagePause)) {
		return false
	}
	return r.brakes.demand.Last.Local()[m.ID] == 0
}

// outageHoldIsOver records since when a Node has been part of an outage, and reports whether that was at least outageHold ago. While removals
// are disabled, it clears that time instead, so that an earlier release can read the record.
func (r *repairs) outageHoldIsOver(now time.Time, m *machine.Machine) bool {
	switch {
	case r.brakes.disabledReason() != "":
		r.machines.EndOutage(m)
	case r.outage && m.Downtime.Get().OutageSince.IsZero():
		m.Downtime.Edit().OutageSince = m.Downtime.Get().UnreadySince
		r.ScheduleSave()
	}
	since := m.Downtime.Get().OutageSince
	return !since.IsZero() && !r.RequeueIfBefore(now, since.Add(outageHold))
}

// start terminates a machine for its repair.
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
