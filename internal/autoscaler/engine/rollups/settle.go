package rollups

import (
	"maps"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/base/timeutil"
)

// A machine is settled when the scheduler has had time to bind the pods that are planned there.

const (
	// busyFactor multiplies the settle time while the scheduler is binding pods that have waited, as it may not have tried all of them yet.
	busyFactor = 5
	// newFactor divides the launch time of a new machine to get its settle time. So a second launch ends within three launch times.
	newFactor = 3
)

// SettleTime returns how long the scheduler has to bind the first pods to a new machine. No terminating pod holds its room, so that
// may be less than Policy.SettleTime. A gang gets all of it: kube-scheduler retries one after its back-off, and not for a new node.
func (d *Demand) SettleTime(m *machine.Machine) time.Duration {
	for id := range m.Assignment.Pods {
		if n := d.Needs[id]; n != nil && IsGang(n) {
			return d.Policy.SettleTime
		}
	}
	return min(max(m.ReadyAt.Sub(m.RequestedAt), d.Policy.SettleTime)/newFactor, d.Policy.SettleTime)
}

// Settling returns Settled and Reused of plan.Machine for an Active machine.
func (d *Demand) Settling(now time.Time, m *machine.Machine) (settled, reused bool) {
	since := timeutil.Latest(m.Since, m.GrownAt)
	for need := range maputil.CommonKeys(m.Assignment.Pods, d.pendingSince) {
		if m.Assignment.Pods[need] > d.Last.Standing[m.ID][need] {
			since = timeutil.Latest(since, d.pendingSince[need])
		}
	}
	wait := d.Policy.SettleTime
	// Without pending pods there is no hurry.
	reused = since.After(m.ReadyAt.Add(wait))
	if !reused && d.awaits(m) {
		wait = d.SettleTime(m)
	}
	if d.RequeueWithSlackIfBefore(now, since.Add(wait)) {
		return false, reused
	}
	if d.awaitsAttempt(now, m, since) {
		m.Stalled = true
		return false, reused
	}
	if m.Stalled {
		m.Stalled = false
		m.ResumedAt = now
	}
	quietAt := timeutil.Earliest(timeutil.Latest(since, m.ResumedAt).Add(busyFactor*d.Policy.SettleTime), timeutil.Latest(d.dequeuedAt, m.ResumedAt).Add(correctDelay))
	return !d.RequeueWithSlackIfBefore(now, quietAt), reused
}

// awaits reports whether the machine is a trial, or has had places for pods that are pending.
func (d *Demand) awaits(m *machine.Machine) bool {
	return len(m.Trial)+len(m.Assignment.Full) > 0 || maputil.Overlap(m.Assignment.Pods, d.pendingSince)
}

// Allot notes that a machine gets other planned pods. More pods start its settle time again, unless an earlier place is still
// unused: otherwise a steady flow of other pods would keep a pending one waiting for ever.
func (d *Demand) Allot(now time.Time, m *machine.Machine, next map[string]int32) {
	running, known := d.PodsOn(m)
	grown := false
	unused := false
	for need, pods := range next {
		last := m.Assignment.Pods[need]
		grown = grown || pods > max(last, running[need])
		unused = unused || (known && !d.pendingSince[need].IsZero() && running[need] < min(last, pods) && running[need] <= m.GrownFrom[need])
	}
	if grown && !unused {
		m.GrownAt = now
		m.GrownFrom = running
		d.RequeueAfter(now, d.SettleTime(m))
	}
}

// Standing returns the survey for a plan. Pods with a spread constraint may wait until a drained node is gone, and the planner
// expects that. So the survey leaves out drained nodes that linger, for example because their pods take long to stop.
func (d *Demand) Standing(now time.Time, all *machine.Index) map[string]map[string]int32 {
	survey := d.Last.Standing
	copied := false
	if !d.HasPending() {
		return survey
	}
	for _, m := range all.Sorted() {
		pods, known := survey[m.ID]
		drained := known && len(pods) == 0 && (m.State == machine.Reclaiming || m.State == machine.Terminating)
		if drained && !d.RequeueIfBefore(now, timeutil.Latest(m.Since, m.StoppingSince).Add(2*d.Policy.SettleTime)) {
			if !copied {
				survey = maps.Clone(survey)
				copied = true
			}
			delete(survey, m.ID)
		}
	}
	return survey
}
