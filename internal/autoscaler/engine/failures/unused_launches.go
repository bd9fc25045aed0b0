package failures

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/maputil"
	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/plan"
)

const (
	// A cluster's budget is leastBudget nodes without a pod in budgetPeriod, or one for each nodesPerUnused machines if that is more.
	leastBudget    = 32
	nodesPerUnused = 10
	budgetPeriod   = 24 * time.Hour
	// pauseFactor is by how much each pause is longer than the last.
	pauseFactor = 3
	// firstSourcePause is the first pause after a node was launched in vain for the pods of a machine.
	firstSourcePause = 15 * time.Minute
	// freeRounds is how many rounds of launches pods get without a pause if none is a round of trials.
	freeRounds = 3
	// roundsInPause is how many rounds further pods of the same need get during each pause.
	roundsInPause = 2
)

// UnusedLaunchBudget counts the new nodes that have got no pod, whatever the cause. Beyond the cluster's budget, it slows down further launches for the
// same pending pods. Running pods can wait, so launches for the pods of the same machine slow down at once. It is not stored, so each restart
// grants a new budget.
type UnusedLaunchBudget struct {
	*scope.Scope
	demand   *rollups.Demand
	machines *machine.Index
	// launches has the machines that have had no pod so far, by ID.
	launches map[string]*launch
	// counted has the time at which each machine of the last budgetPeriod turned out to be unused.
	counted map[string]time.Time
	// needs has the launches for the pending pods of each need, and sources those for the pods of each machine.
	needs, sources map[string]*series
	missed         missedPools
	late           lateLaunches
}

// NewUnusedLaunchBudget returns the state of a cluster with its whole budget.
func NewUnusedLaunchBudget(s *scope.Scope, d *rollups.Demand, machines *machine.Index) *UnusedLaunchBudget {
	return &UnusedLaunchBudget{Scope: s, demand: d, machines: machines, launches: map[string]*launch{}, counted: map[string]time.Time{},
		needs: map[string]*series{}, sources: map[string]*series{}, late: lateLaunches{needs: map[string]*lateSeries{}}}
}

// launch is what a machine was launched for. Its series may have ended since.
type launch struct {
	machine        *machine.Machine
	needs, sources map[string]*series
	// pending and running have the pods of its needs at the launch.
	pending, running map[string]int32
	trial, unused    bool
	// delayed: the launch has waited because earlier ones were late. ranElsewhere: pending pods of its needs have got other nodes since.
	delayed, ranElsewhere bool
	// seenEmpty: a survey has shown its Node without pods.
	seenEmpty bool
}

// series is the launches for one purpose since the last one that was of use.
type series struct {
	// rounds counts the times that they were in vain. Machines that were launched together count once, at failedAt.
	rounds   int
	failedAt time.Time
	// tried: one of the rounds had trials.
	tried bool
	// pending is how many of the pods that the last round has not helped may still wait. Further ones are other pods.
	pending     int32
	lastPause   time.Duration
	pausedUntil time.Time
	// pausedAfter is the value of rounds at the start of the pause.
	pausedAfter int
}

func (s *series) fail(now time.Time, m *machine.Machine, trial bool) {
	s.tried = s.tried || trial
	if !m.RequestedAt.Before(s.failedAt) {
		s.rounds++
		s.failedAt = now
	}
}

// pause begins a pause, unless one is in progress.
func (u *UnusedLaunchBudget) pause(now time.Time, s *series, id string, shortest time.Duration) {
	if !now.Before(s.pausedUntil) {
		s.lastPause = min(max(pauseFactor*s.lastPause, shortest), retryMax)
		s.pausedUntil = now.Add(s.lastPause)
		s.pausedAfter = s.rounds
		u.Note("", fmt.Sprintf("launches for the pods of %s pause for %s: %d nodes of the last day got no pod", id, s.lastPause, len(u.counted)))
	}
}

// Launched records new machines. Those for headroom and for requests without pods have no purpose that counts.
func (u *UnusedLaunchBudget) Launched(machines []*machine.Machine) {
	leaving := slices.DeleteFunc(slices.Clone(u.machines.Sorted()), func(m *machine.Machine) bool {
		return !m.AwaitsReplacement() && !m.Assignment.Leaving
	})
	for _, m := range machines {
		l := &launch{machine: m, needs: map[string]*series{}, sources: map[string]*series{}, trial: len(m.Trial) > 0}
		for _, id := range slices.AppendSeq(slices.Clone(m.Trial), maps.Keys(m.Assignment.Pods)) {
			if n := u.demand.Needs[id]; n != nil && n.Pending > 0 {
				l.needs[id] = continued(u.needs, id)
				maputil.Put(&l.pending, id, n.Pending)
				maputil.Put(&l.running, id, u.demand.Running(id))
				l.delayed = l.delayed || !u.DelayedUntil(id).IsZero()
			}
		}
		for _, source := range leaving {
			if maputil.Overlap(m.Assignment.Pods, u.demand.Last.Standing[source.ID]) {
				l.sources[source.ID] = continued(u.sources, source.ID)
			}
		}
		if len(l.needs)+len(l.sources) > 0 {
			u.launches[m.ID] = l
		}
	}
}

func continued(all map[string]*series, id string) *series {
	all[id] = cmp.Or(all[id], &series{})
	return all[id]
}

// Describe looks at the outcome of the launches, and adds the pauses for pending pods to the input of a plan.
func (u *UnusedLaunchBudget) Describe(now time.Time, in *plan.Cluster) {
	u.prune(now)
	var failed []*launch
	for i := 0; i < len(in.Machines) && len(u.launches) > 0; i++ {
		id := in.Machines[i].ID
		if l := u.launches[id]; l != nil && u.examine(now, u.machines.ByID[id], l, in.Machines[i].Settled) {
			failed = append(failed, l)
		}
	}
	for _, l := range failed {
		u.keepSources(now, l, in)
		if u.isUsedUp() {
			u.slowDown(now, l)
		}
	}
	for id, s := range u.needs {
		switch {
		case !u.RequeueIfBefore(now, s.pausedUntil):
		case s.rounds < s.pausedAfter+roundsInPause:
			maputil.Put(&in.Paused, id, s.pending)
		default:
			maputil.Put(&in.Paused, id, u.demand.Needs[id].Pending)
		}
	}
	for id, n := range u.demand.Needs {
		if n.Pending > 0 && u.RequeueIfBefore(now, u.DelayedUntil(id)) {
			maputil.Put(&in.Paused, id, n.Pending)
		}
	}
	if !slices.ContainsFunc(slices.Collect(maps.Values(u.needs)), func(s *series) bool { return s.rounds > 0 }) {
		u.missed = nil
		return
	}
	u.missed.update(u.Stock.Remaining(), in.Closed)
	in.Unpaused = u.missed.byOffering()
}

func (u *UnusedLaunchBudget) isUsedUp() bool {
	return len(u.counted) >= max(leastBudget, len(u.machines.ByID)/nodesPerUnused)
}

// NeedsSurvey reports whether a machine that was launched for running pods has got none so far. Only a survey shows whether it does.
func (u *UnusedLaunchBudget) NeedsSurvey() bool {
	for _, l := range u.launches {
		if len(l.sources) > 0 && !l.unused {
			return true
		}
	}
	return false
}

// prune ends the series whose pods run, or whose machine is gone.
func (u *UnusedLaunchBudget) prune(now time.Time) {
	maps.DeleteFunc(u.counted, func(_ string, at time.Time) bool { return now.Sub(at) >= budgetPeriod })
	u.late.expire(now)
	u.countEnded(now)
	maps.DeleteFunc(u.sources, func(id string, _ *series) bool { return u.machines.ByID[id] == nil })
	for id, s := range u.needs {
		if n := u.demand.Needs[id]; n == nil || n.Pending == 0 {
			delete(u.needs, id)
		} else {
			s.pending = min(s.pending, n.Pending)
		}
	}
}

// countEnded counts the nodes that have ended without a pod, and forgets the launches of all ended machines.
func (u *UnusedLaunchBudget) countEnded(now time.Time) {
	for _, id := range slices.Sorted(maps.Keys(u.launches)) {
		l := u.launches[id]
		if u.machines.ByID[id] != nil && l.machine.State != machine.Terminating {
			continue
		}
		delete(u.launches, id)
		if l.seenEmpty && !l.unused {
			u.counted[id] = now
			u.late.record(now, l)
		}
	}
}

// examine reports whether a machine has just turned out to be unused: the scheduler has had its time, or the machine is reclaimed.
func (u *UnusedLaunchBudget) examine(now time.Time, m *machine.Machine, l *launch, settled bool) bool {
	pods, surveyed := u.demand.PodsOn(m)
	u.endSeries(l, pods)
	maps.DeleteFunc(l.needs, func(id string, s *series) bool { return u.needs[id] != s })
	maps.DeleteFunc(l.sources, func(id string, s *series) bool { return u.sources[id] != s })
	// kube-scheduler sends other pods to any empty node, so they do not show that a trial was of use.
	if len(pods) > 0 && (!l.trial || len(l.needs) == 0) {
		delete(u.launches, m.ID)
		delete(u.counted, m.ID)
		u.late.end(l)
		return false
	}
	for id, pods := range l.running {
		l.ranElsewhere = l.ranElsewhere || u.demand.Running(id) > pods
	}
	if m.Up() && !surveyed && settled && len(m.Assignment.Pods) > 0 {
		l.seenEmpty = false // its pods may come and go unseen
	}
	l.seenEmpty = l.seenEmpty || (m.Up() && surveyed)
	rejected := settled && len(l.needs) > 0 && (l.trial || len(l.sources) == 0)
	givenUp := m.State == machine.Reclaiming && (l.trial || len(l.sources) > 0)
	if l.unused || !surveyed || (!rejected && !givenUp) {
		return false
	}
	l.unused = true
	u.counted[m.ID] = now
	u.missed.tried(m.Pool())
	for id, s := range l.needs {
		s.fail(now, m, l.trial)
		s.pending = min(l.pending[id], u.demand.Needs[id].Pending)
	}
	return true
}

// endSeries ends those that the pods of a machine have served.
func (u *UnusedLaunchBudget) endSeries(l *launch, pods map[string]int32) {
	if len(pods) == 0 {
		return
	}
	for id := range l.needs {
		if pods[id] > 0 {
			delete(u.needs, id)
		}
	}
	for id := range l.sources {
		delete(u.sources, id)
	}
}

// slowDown pauses what would repeat a launch. The first round of trials is no repetition.
func (u *UnusedLaunchBudget) slowDown(now time.Time, l *launch) {
	for _, id := range slices.Sorted(maps.Keys(l.needs)) {
		if s := l.needs[id]; s.tried || s.rounds >= freeRounds {
			u.pause(now, s, id, retryFirst)
		}
	}
}

// keepSources keeps the pods on the machines for which a launch was in vain. No pause lasts beyond the expiry of a machine.
func (u *UnusedLaunchBudget) keepSources(now time.Time, l *launch, in *plan.Cluster) {
	for _, id := range slices.Sorted(maps.Keys(l.sources)) {
		s := l.sources[id]
		m := u.machines.ByID[id]
		if m.State != machine.Active || !u.demand.HasPods(m) {
			continue
		}
		u.pause(now, s, id, firstSourcePause)
		if expiry := m.RequestedAt.Add(u.Policy.ExpireAfter); expiry.After(now) {
			s.pausedUntil = timeutil.Earliest(s.pausedUntil, expiry)
		}
		m.Pauses.Edit().DoNotMoveUntil = timeutil.Latest(m.Pauses.Get().DoNotMoveUntil, s.pausedUntil)
		if i := slices.IndexFunc(in.Machines, func(input plan.Machine) bool { return input.ID == id }); i >= 0 {
			in.Machines[i].ReclaimRefused = u.RequeueIfBefore(now, s.pausedUntil)
		}
	}
}

// PausedUntil returns until when nothing is launched for the pending pods of a need.
func (u *UnusedLaunchBudget) PausedUntil(need string) time.Time { return u.needs[need].until() }

// DelayedUntil returns how long the pending pods of a need have to wait for a launch, because nodes for such pods have come too late. It is zero
// within the budget, and for a larger burst than the earlier ones.
func (u *UnusedLaunchBudget) DelayedUntil(need string) time.Time {
	since := u.demand.PendingSince(need)
	if since.IsZero() || !u.isUsedUp() {
		return time.Time{}
	}
	if s := u.late.delaying(need); s != nil && u.demand.Needs[need].Pending <= s.pods {
		return since.Add(s.launchTime)
	}
	return time.Time{}
}

// WasForPendingPods reports whether a machine has had no pod so far, and was launched for pods that existed.
func (u *UnusedLaunchBudget) WasForPendingPods(m *machine.Machine) bool {
	l := u.launches[m.ID]
	return l != nil && len(l.pending) > 0
}

// KeptUntil is PausedUntil for the pods of a machine.
func (u *UnusedLaunchBudget) KeptUntil(m *machine.Machine) time.Time { return u.sources[m.ID].until() }

func (s *series) until() time.Time {
	if s == nil {
		return time.Time{}
	}
	return s.pausedUntil
}

// Slowed counts the needs that are in a pause. Beyond the budget, it also counts such machines, and the needs whose launches are delayed.
func (u *UnusedLaunchBudget) Slowed(now time.Time) (n int) {
	counted := []map[string]*series{u.needs}
	if u.isUsedUp() {
		counted = append(counted, u.sources)
		n = u.late.count()
	}
	for _, all := range counted {
		for _, s := range all {
			if now.Before(s.pausedUntil) {
				n++
			}
		}
	}
	return n
}

// Nodes returns how many count against the budget.
func (u *UnusedLaunchBudget) Nodes() int { return len(u.counted) }
