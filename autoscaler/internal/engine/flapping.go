package engine

import (
	"fmt"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

// flapping delays a cluster's reclaims if machines are reclaimed and soon launched again. The cause may be a rule that
// neither the planner nor the manager knows, or a load that changes periodically. Machines then have to be surplus for
// longer, until there was no such launch for a while. It is not stored, so a restart resets it.
type flapping struct {
	*scope
	demand   *demand
	level    int
	raisedAt time.Time
	// peaks are the highest numbers of pods of each need within flappingWindow.
	peaks map[string]peak
	// reclaimedAt is when a machine was last reclaimed; zero once a launch was compared with it.
	reclaimedAt time.Time
}

type peak struct {
	pods int32
	at   time.Time
}

const (
	// maxFlapping bounds how often the delay is doubled: half a minute becomes 16 minutes.
	maxFlapping = 5
	// flappingWindow is how long after a reclaim a launch is a sign of flapping, and the least time until the delay is reset.
	flappingWindow = 15 * time.Minute
)

// delay returns how long a machine has to be surplus.
func (u *flapping) delay() time.Duration { return u.policy.ConsolidationDelay << u.level }

// remember records the demand that a plan has met. Pods that were short, for example because of a limit, count as new when they get nodes.
func (u *flapping) remember(now time.Time, verdicts []plan.Verdict) {
	short := map[string]int32{}
	for i := range verdicts {
		short[verdicts[i].NeedID] = verdicts[i].Short
	}
	last := u.peaks
	u.peaks = make(map[string]peak, len(u.demand.needs))
	for id, n := range u.demand.needs {
		met := n.Count - short[id]
		if p := last[id]; p.pods > met && now.Sub(p.at) < flappingWindow {
			u.peaks[id] = p
		} else {
			u.peaks[id] = peak{met, now}
		}
	}
}

// grown reports whether a need that the launch is for has more pods than before. A launch for headroom may be caused by the
// pods of any need.
func (u *flapping) grown(l plan.Launch) bool {
	headroom := u.demand.needOf(l.Allotment.Pods, func(n *capacity.Need) bool { return n.Headroom > 0 }) != nil
	for id, n := range u.demand.needs {
		if (headroom || l.Allotment.Pods[id] > 0) && n.Count > u.peaks[id].pods {
			return true
		}
	}
	return false
}

// removed records that a drained machine is terminated. The launch that replaces a machine is no sign of flapping.
func (u *flapping) removed(now time.Time, cause capacity.RemovalCause) {
	if cause != capacity.RemovalReplaced && cause != capacity.RemovalInterrupted {
		u.reclaimedAt = now
	}
}

// expectLaunch records that the next launch replaces a machine.
func (u *flapping) expectLaunch() { u.reclaimedAt = time.Time{} }

// launched compares a launch with the last machine that was reclaimed: if the delay had lasted until now, the machine
// would still be there. So it increases the delay.
func (u *flapping) launched(now time.Time, l plan.Launch) {
	if u.reclaimedAt.IsZero() || now.Sub(u.reclaimedAt) >= flappingWindow || u.grown(l) {
		return
	}
	surplus := now.Sub(u.reclaimedAt) + u.delay()
	for u.level++; u.level < maxFlapping && u.delay() < surplus; {
		u.level++
	}
	u.level, u.raisedAt, u.reclaimedAt = min(u.level, maxFlapping), now, time.Time{}
	u.note("", fmt.Sprintf("a machine was reclaimed and is needed again although no need has grown: from now on a "+
		"machine has to be surplus for %s", u.delay()))
}

// used records that surplus machines are in use again, which extends the delay.
func (u *flapping) used(now time.Time, machines int) {
	if machines > 0 {
		u.raisedAt = now
	}
}

// expire resets the delay after long enough.
func (u *flapping) expire(now time.Time) {
	if u.level > 0 && !u.before(now, u.raisedAt.Add(max(flappingWindow, 4*u.delay()))) {
		u.level = 0
	}
}
