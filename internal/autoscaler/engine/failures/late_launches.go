package failures

import (
	"maps"
	"time"
)

// lateRounds is how many launches in a row have to come too late for a need before its next one is delayed.
const lateRounds = 2

// lateLaunches follows the nodes that have ended without a pod because their pods were gone before the node was Ready. A pause would also hit
// pods that can wait. So a launch is only delayed, until its pods have waited for longer than the earlier ones can have.
type lateLaunches struct {
	needs map[string]*lateSeries
	// cluster has the launches for all needs, as each task may have a profile of its own.
	cluster lateSeries
}

// lateSeries is the late launches since the last one that was of use.
type lateSeries struct {
	// rounds counts them. Machines that were launched together count once, at endedAt.
	rounds  int
	endedAt time.Time
	// launchTime is how long the last machine took to become Ready.
	launchTime time.Duration
	// pods is the most pending pods that a need has had at one of the launches.
	pods int32
}

func (s *lateSeries) add(now time.Time, l *launch) {
	if !l.machine.RequestedAt.Before(s.endedAt) {
		s.rounds++
		s.endedAt = now
		s.launchTime = l.machine.ReadyAt.Sub(l.machine.RequestedAt)
	}
	for _, pods := range l.pending {
		s.pods = max(s.pods, pods)
	}
}

// record takes the launch of a node that has ended without a pod.
func (a *lateLaunches) record(now time.Time, l *launch) {
	if l.trial || len(l.pending) == 0 || l.ranElsewhere {
		return
	}
	if l.delayed {
		a.end(l) // its pods have waited for long enough, so the delay has made it late
		return
	}
	a.cluster.add(now, l)
	for id := range l.pending {
		if a.needs[id] == nil {
			a.needs[id] = &lateSeries{}
		}
		a.needs[id].add(now, l)
	}
}

// end takes a launch whose pods could wait for their node.
func (a *lateLaunches) end(l *launch) {
	a.cluster = lateSeries{}
	for id := range l.pending {
		delete(a.needs, id)
	}
}

func (a *lateLaunches) expire(now time.Time) {
	isOld := func(_ string, s *lateSeries) bool { return now.Sub(s.endedAt) >= budgetPeriod }
	maps.DeleteFunc(a.needs, isOld)
	if isOld("", &a.cluster) {
		a.cluster = lateSeries{}
	}
}

// delaying returns the series that delays the launches for a need, or nil.
func (a *lateLaunches) delaying(need string) *lateSeries {
	if s := a.needs[need]; s != nil && s.rounds >= lateRounds {
		return s
	}
	if a.cluster.rounds >= leastBudget {
		return &a.cluster
	}
	return nil
}

// count returns how many needs have a delay.
func (a *lateLaunches) count() (n int) {
	for id := range a.needs {
		if a.delaying(id) != nil {
			n++
		}
	}
	return n
}
