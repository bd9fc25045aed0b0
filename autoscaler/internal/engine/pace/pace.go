// Package pace decides when the search for savings of a large cluster takes its next step: after the launches for new pods, and not while
// the result would be the same. It never delays the search of a cluster that takes only one step. Start reading at Pace.
package pace

import (
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/capacity/plan"
)

const (
	// LongestSaving is the most that a saving is expected to last.
	LongestSaving = 24 * time.Hour
	// afterLaunch is the pause before a step that has given way to new pods. It gives way for at most longestDelay.
	afterLaunch  = time.Second
	longestDelay = 2 * time.Minute
	// pausePerLoad is the pause after a step that has found no saving. Each step includes a complete plan, so this bounds the share of a core that
	// the search takes, whatever the size of the cluster.
	pausePerLoad = time.Millisecond
	// restDivisor divides the time for which savings are expected to last, to give the length of a rest. Tolls fall only as that time grows.
	restDivisor = 4
)

// Pace follows the plans of one cluster. Call Begin for each plan, and Record for each that is carried out.
type Pace struct {
	// large: the search takes several steps.
	large bool
	loads int
	// saves: the last step has found a saving.
	saves bool
	// planning are the needs with pending pods in the plan in progress, and planned those in the last plan that was carried out.
	planning, planned map[string]pods
	// delayedSince is since when a step has given way to new pods; zero if none has.
	delayedSince time.Time
	// digest is that of the cluster when a step was last due.
	digest     uint64
	round      round
	restsUntil time.Time
}

type pods struct{ count, pending int32 }

// round is the steps that examine each machine once.
type round struct {
	// begun: it has taken a step. changed: the cluster has changed since. merged: a step has searched for merges.
	begun, changed, merged bool
	// savingLasts is the least Machine.SavingLasts at its beginning.
	savingLasts time.Duration
}

// Begin takes the input of a plan, and reports whether the cluster has more loads than a step.
func (p *Pace) Begin(in *plan.Cluster) (large bool) {
	p.loads = 0
	for i := range in.Machines {
		p.loads += len(in.Machines[i].Allotment.Pods)
	}
	p.large, p.planning = p.loads > in.Review.MaxLoads, map[string]pods{}
	for i := range in.Needs {
		if n := &in.Needs[i]; n.Pending > 0 {
			p.planning[n.ID] = pods{n.Count, n.Pending}
		}
	}
	return p.large
}

// Pause returns the least time between two steps that the size of the cluster calls for.
func (p *Pace) Pause() time.Duration {
	if !p.large || p.saves {
		return 0
	}
	return time.Duration(p.loads) * pausePerLoad
}

// WaitsUntil returns the time before which a step that is due should not be taken. It is not after now if the plan should take it.
func (p *Pace) WaitsUntil(now time.Time, in *plan.Cluster, offerings []capacity.Offering) time.Time {
	if p.hasNewPods() {
		if p.delayedSince.IsZero() {
			p.delayedSince = now
		}
		if now.Sub(p.delayedSince) < longestDelay {
			return now.Add(afterLaunch)
		}
	}
	if digest := digestOf(in, offerings); digest != p.digest {
		p.digest, p.restsUntil, p.round.changed = digest, time.Time{}, p.round.begun
	}
	if !p.round.begun {
		p.round.savingLasts = shortestSaving(in.Machines)
	}
	return p.restsUntil
}

// hasNewPods reports whether pods are pending that no plan has seen. The others have a place, or cannot get one.
func (p *Pace) hasNewPods() bool {
	for id, now := range p.planning {
		if before := p.planned[id]; now.count > before.count || now.pending > before.pending {
			return true
		}
	}
	return false
}

func shortestSaving(machines []plan.Machine) time.Duration {
	shortest := LongestSaving
	for i := range machines {
		if m := &machines[i]; m.State == plan.MachineActive {
			shortest = min(shortest, m.SavingLasts)
		}
	}
	return shortest
}

// Record takes the result of a plan. It reports whether a further step should follow, even if nothing else causes a plan.
func (p *Pace) Record(now time.Time, in *plan.Cluster, result *plan.Plan) (further bool) {
	p.planned = p.planning
	if in.Review.Skip {
		return false
	}
	p.delayedSince = time.Time{}
	if !result.Reviewed {
		return false
	}
	p.saves = result.Wasteful
	p.round.begun, p.round.merged = true, p.round.merged || in.Review.Merge
	if result.SearchContinues {
		return !result.Wasteful || in.Consolidate // or else the search waits until the pods may move
	}
	ended := p.round
	p.round, p.restsUntil = round{}, time.Time{}
	if p.large && ended.merged && !ended.changed && !result.Wasteful {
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
