package scaledown

import (
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/plan"
)

const (
	// LongestSaving is the most that a saving is expected to last.
	LongestSaving = 24 * time.Hour
	// quiet is for how long a cluster has to have no input before a step. A step waits for that for at most longestDelay.
	quiet        = time.Second
	longestDelay = 2 * time.Minute
	// longestOverload is for how long a step gives way to the plans of other clusters.
	longestOverload = 15 * time.Minute
	// pausePerLoad is the pause after a step that has found no saving. Each step includes a complete plan, so this bounds the share of a core that
	// the search takes, whatever the size of the cluster.
	pausePerLoad = 1500 * time.Microsecond
	// A step has from FewestLoads to mostLoads, and a round has stepsPerRound if that allows it. With more steps, most of the time would go into
	// their complete plans.
	FewestLoads   = 10_000
	mostLoads     = 50_000
	stepsPerRound = 4
	// restDivisor divides the time for which savings are expected to last, to give the length of a rest. Evictions begin to pay only as that time grows.
	restDivisor = 4
)

// SearchThrottle follows the plans of one cluster. Call Begin for each plan, and Record for each that is carried out.
type SearchThrottle struct {
	schedule *Schedule
	// large: the search takes several steps, or a plan takes long even without it.
	large bool
	// loads are those of all machines, and settledLoads those of the machines that a step could examine.
	loads, settledLoads int
	// pause is the least time after the last step.
	pause time.Duration
	// dueSince is the time that the schedule has given the next step, and stepAt when it is taken if no input comes first. Both are zero if none is due.
	dueSince, stepAt time.Time
	// bookedAt is when the step first got a time.
	bookedAt time.Time
	// digest is that of the cluster when a step was last due.
	digest     uint64
	round      round
	restsUntil time.Time
}

// round is the steps that examine each machine once.
type round struct {
	// begun: it has taken a step. changed: the cluster has changed since. merged: a step has searched for merges.
	begun, changed, merged bool
	// savingLasts is the least Machine.SavingsHorizon at its beginning.
	savingLasts time.Duration
}

// NewSearchThrottle returns the pace of a cluster that shares a schedule with others.
func NewSearchThrottle(schedule *Schedule) SearchThrottle { return SearchThrottle{schedule: schedule} }

// Begin takes the input of a plan, and returns its SearchOptions.BatchSize. A cluster that takes several steps is large in any case.
func (p *SearchThrottle) Begin(in *plan.Cluster, large bool) (maxLoads int) {
	p.loads = 0
	p.settledLoads = 0
	for i := range in.Machines {
		m := &in.Machines[i]
		p.loads += len(m.Assignment.Pods)
		if m.Settled {
			p.settledLoads += len(m.Assignment.Pods)
		}
	}
	p.large = large || p.loads > FewestLoads
	return min(max(p.loads/stepsPerRound+1, FewestLoads), mostLoads)
}

// Pause returns the least time between two steps that the size of the cluster calls for.
func (p *SearchThrottle) Pause() time.Duration { return p.pause }

// NotDue records that no step is due.
func (p *SearchThrottle) NotDue() {
	p.bookedAt = time.Time{}
	p.dueSince = time.Time{}
	p.stepAt = time.Time{}
}

// WaitsUntil returns the time before which a step that is due should not be taken. It is not after now if the plan should take it. That is
// never the first plan after the step became due, as its cause may be a launch. woken: there was an input since the last plan.
func (p *SearchThrottle) WaitsUntil(now time.Time, in *plan.Cluster, offerings []capacity.Offering, woken bool) time.Time {
	switch {
	case !p.large:
		p.NotDue()
	case p.dueSince.IsZero(), p.schedule.cancels(now, p.dueSince) && now.Sub(p.bookedAt) < longestOverload:
		p.followChanges(in, offerings)
		if now.Before(p.restsUntil) {
			p.NotDue()
			return p.restsUntil
		}
		p.bookedAt = timeutil.Earliest(p.bookedAt, now)
		p.dueSince = p.schedule.book(now, p.loads, in.Consolidate)
		p.stepAt = timeutil.Latest(p.dueSince, now.Add(quiet))
	case !p.MayWait(now):
		p.stepAt = now
	case woken:
		p.stepAt = timeutil.Latest(p.dueSince, now.Add(quiet))
	}
	return p.stepAt
}

// MayWait reports whether the step that is due may still give way to other plans.
func (p *SearchThrottle) MayWait(now time.Time) bool {
	return p.large && now.Sub(p.dueSince) < longestDelay
}

// followChanges ends a rest if the cluster has changed.
func (p *SearchThrottle) followChanges(in *plan.Cluster, offerings []capacity.Offering) {
	if digest := digestOf(in, offerings); digest != p.digest {
		p.digest = digest
		p.restsUntil = time.Time{}
		p.round.changed = p.round.begun
	}
	if !p.round.begun {
		p.round.savingLasts = shortestSaving(in.Machines)
	}
}

func shortestSaving(machines []plan.Machine) time.Duration {
	shortest := LongestSaving
	for i := range machines {
		if m := &machines[i]; m.State == plan.MachineActive {
			shortest = min(shortest, m.SavingsHorizon)
		}
	}
	return shortest
}

// Record takes the result of a plan. It reports whether a further step should follow, even if nothing else causes a plan.
func (p *SearchThrottle) Record(now time.Time, in *plan.Cluster, result *plan.Plan) (further bool) {
	if in.Search.Skip {
		return false
	}
	p.NotDue()
	if !result.Searched {
		return false
	}
	p.pause = 0
	if p.large && !result.FoundSavings {
		p.pause = time.Duration(p.settledLoads) * pausePerLoad
	}
	p.round.begun = true
	p.round.merged = p.round.merged || in.Search.Merge
	if result.SearchContinues {
		return !result.FoundSavings || in.Consolidate // or else the search waits until the pods may move
	}
	ended := p.round
	p.round = round{}
	p.restsUntil = time.Time{}
	if p.large && ended.merged && !ended.changed && !result.FoundSavings {
		p.restsUntil = now.Add(ended.rest())
	}
	return p.large && ended.changed
}

// rest returns how long the result of the round holds. If time can no longer change it, the search is still repeated, as the digest
// does not have all of the input.
func (r round) rest() time.Duration {
	if r.savingLasts >= LongestSaving {
		return LongestSaving
	}
	return r.savingLasts / restDivisor
}
