package rollups

import (
	"cmp"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// lag is a late binding. It shows that the scheduler has a backlog, so a short pause does not mean that it has tried all pods.
type lag struct {
	// waited is how long there had been room for the pod.
	waited time.Duration
	// until is when the backlog counts as over, unless another pod is bound late. The scheduler gets as long for the next
	// binding as this one took, up to Policy.SettleTime.
	until time.Time
}

// MeasureLag compares the next survey with the last one, so it has to be called before Update. It does not use the plan, which
// changes often while a scheduler lags. A machine that has lost a pod shows nothing: its room may have become free only now.
func (d *Demand) MeasureLag(now time.Time, survey map[string]map[string]int32, machines *machine.Index) {
	if !d.HasPending() {
		return
	}
	var newest time.Time
	for _, m := range machines.Sorted() {
		newest = timeutil.Latest(newest, m.ReadyAt)
	}
	for _, m := range machines.Sorted() {
		last, wasSurveyed := d.PodsOn(m)
		next, isSurveyed := survey[m.ID]
		if m.State != machine.Active || !wasSurveyed || !isSurveyed || maputil.Equal(last, next) {
			continue
		}
		if lostPod(last, next) {
			m.LostPod = true
		}
		for need, pods := range next {
			if m.LostPod || pods <= last[need] || !d.waitedFor(need, m) {
				continue
			}
			roomSince := m.ReadyAt
			if waitsForOtherNodes(d.Needs[need]) {
				roomSince = newest
			}
			d.noteBinding(now, now.Sub(roomSince))
		}
	}
}

// noteBinding keeps the binding that gives the scheduler the most time. The longer wait wins a tie, so that the order does not matter.
func (d *Demand) noteBinding(now time.Time, waited time.Duration) {
	until := now.Add(min(waited, d.Policy.SettleTime))
	if cmp.Or(until.Compare(d.lag.until), cmp.Compare(waited, d.lag.waited)) > 0 {
		d.lag = lag{waited: waited, until: until}
	}
}

// waitedFor reports whether the need has had pending pods ever since the machine became Ready.
func (d *Demand) waitedFor(need string, m *machine.Machine) bool {
	since, pending := d.pendingSince[need]
	return pending && !since.After(m.ReadyAt)
}

func lostPod(last, next map[string]int32) bool {
	for need, pods := range last {
		if next[need] < pods {
			return true
		}
	}
	return false
}

// waitsForOtherNodes reports whether a rule may keep the pods from a node until other nodes are Ready.
func waitsForOtherNodes(n *podneeds.Need) bool {
	return len(n.Profile.Spread) > 0 || len(n.Profile.Joins) > 0 || IsGang(n)
}

// caughtUpAt returns when a scheduler that lags has probably tried the places that are open since a time. The wait is bounded,
// because pods that it rejects must get other nodes even if it always lags.
func (d *Demand) caughtUpAt(since time.Time) time.Time {
	if !d.lag.until.After(since) {
		return since
	}
	longest := min(busyFactor*d.Policy.SettleTime+d.lag.waited, maxStall)
	return timeutil.Earliest(d.lag.until, since.Add(longest))
}
