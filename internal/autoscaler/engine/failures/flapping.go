package failures

import (
	"fmt"
	"maps"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

// Flapping delays the reclaims of a pool if a machine there is drained, and another one is soon launched although the demand has not grown.
// The cause is probably a rule that neither the planner nor the manager knows. As each round evicts pods, the delay is doubled whatever
// the machines cost, until there was no such launch for a while. It is not stored, so a restart resets it.
type Flapping struct {
	*scope.Scope
	demand *rollups.Demand
	pools  map[inventory.Pool]*flaps
	// peaks are the highest numbers of pods of each need within flappingWindow.
	peaks map[string]peak
}

// NewFlapping returns the state in which no pool is delayed.
func NewFlapping(s *scope.Scope, d *rollups.Demand) *Flapping {
	return &Flapping{Scope: s, demand: d, pools: map[inventory.Pool]*flaps{}}
}

// flaps is the state of one pool.
type flaps struct {
	// level is how often the delay is doubled.
	level    int
	raisedAt time.Time
	// reclaimed: a machine was reclaimed at reclaimedAt, and no launch was compared with it yet.
	reclaimed   bool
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

// Delay returns how long a machine of a pool has to be surplus.
func (u *Flapping) Delay(at inventory.Pool) time.Duration {
	if f := u.pools[at]; f != nil {
		return backoff.Doubled(u.Policy.ConsolidationDelay, f.level, backoff.NoLimit)
	}
	return u.Policy.ConsolidationDelay
}

// Remember records the demand that a plan has met. Pods that were short, for example because of a limit, count as new when they get nodes.
func (u *Flapping) Remember(now time.Time, verdicts []plan.Verdict) {
	short := map[string]int32{}
	for i := range verdicts {
		if v := &verdicts[i]; v.Short != 0 {
			short[v.NeedID] = v.Short
		}
	}
	for i := range u.demand.Last.Needs {
		n := &u.demand.Last.Needs[i]
		met := n.Count - short[n.ID]
		if p := u.peaks[n.ID]; p.pods <= met || now.Sub(p.at) >= flappingWindow {
			maputil.Put(&u.peaks, n.ID, peak{pods: met, at: now})
		}
	}
	if len(u.peaks) > len(u.demand.Needs) {
		maps.DeleteFunc(u.peaks, func(id string, _ peak) bool { return u.demand.Needs[id] == nil })
	}
}

// grown reports whether a need that the launch is for has more pods than before. A launch for headroom may be caused by the
// pods of any need.
func (u *Flapping) grown(l plan.Launch) bool {
	headroom := u.demand.NeedOf(l.Assignment.Pods, func(n *podneeds.Need) bool { return n.Headroom > 0 }) != nil
	for id, n := range u.demand.Needs {
		if (headroom || l.Assignment.Pods[id] > 0) && n.Count > u.peaks[id].pods {
			return true
		}
	}
	return false
}

// Removed records that a drained machine is terminated. A later launch is no sign of flapping if the machine was not surplus. Nor does
// flapping begin with a machine whose pods had ended by themselves, as during a rollout, or that never had any.
func (u *Flapping) Removed(now time.Time, m *machine.Machine) {
	if m.Cause == capacity.RemovalReplaced || m.Cause == capacity.RemovalInterrupted || m.Cause == capacity.RemovalPreempted || m.Partial ||
		(m.RanEmpty && u.Delay(m.Pool()) == u.Policy.ConsolidationDelay) {
		return
	}
	if u.pools[m.Pool()] == nil {
		u.pools[m.Pool()] = &flaps{}
	}
	f := u.pools[m.Pool()]
	f.reclaimed = true
	f.reclaimedAt = now
}

// ExpectLaunch records that the next launch replaces a machine. It may be in any pool.
func (u *Flapping) ExpectLaunch() {
	for _, f := range u.pools {
		f.reclaimed = false
	}
}

// Launched compares a launch with the last machine that was reclaimed in its pool: if the delay had lasted until now, the machine
// would still be there. So it increases the delay.
func (u *Flapping) Launched(now time.Time, l plan.Launch) {
	at := inventory.Pool{Offering: l.Offering, Domain: l.Domain}
	f := u.pools[at]
	if f == nil || !f.reclaimed || now.Sub(f.reclaimedAt) >= flappingWindow || u.grown(l) {
		return
	}
	surplus := now.Sub(f.reclaimedAt) + u.Delay(at)
	for f.level++; f.level < maxFlapping && u.Delay(at) < surplus; {
		f.level++
	}
	f.level = min(f.level, maxFlapping)
	f.raisedAt = now
	f.reclaimed = false
	u.Note("", fmt.Sprintf("a machine of %s in %s was removed and is needed again although the demand has not grown: from now on a "+
		"machine there has to be surplus for %s", at.Offering, at.Domain, u.Delay(at)))
}

// Used records that surplus machines of a pool are in use again, which extends its delay.
func (u *Flapping) Used(now time.Time, at inventory.Pool, machines int) {
	if f := u.pools[at]; f != nil && machines > 0 {
		f.raisedAt = now
	}
}

// Expire resets the delays after long enough.
func (u *Flapping) Expire(now time.Time) {
	maps.DeleteFunc(u.pools, func(at inventory.Pool, f *flaps) bool {
		if f.level > 0 && !u.RequeueIfBefore(now, f.raisedAt.Add(max(flappingWindow, 4*u.Delay(at)))) {
			f.level = 0
		}
		return f.level == 0 && now.Sub(f.reclaimedAt) >= flappingWindow
	})
}
