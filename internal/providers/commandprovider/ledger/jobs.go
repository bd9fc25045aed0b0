package ledger

import (
	"errors"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// Job has the commands that have to run for a machine. With both, the first removes what an interrupted launch has left.
type Job struct {
	provider.Request
	NodeName          string
	Terminate, Launch bool
}

// ErrNoStock is the result of a launch command that says that it has found no machine, and has changed nothing.
var ErrNoStock = errors.New("insufficient capacity")

// Jobs returns the jobs to start, so that at most limit launches and limit terminations run for each cluster. So the hanging commands of one
// cluster do not block another. A machine has one job at a time.
func (l *Ledger) Jobs(limit int) (jobs []Job) {
	type lane struct {
		cluster string
		phase   Phase
	}
	laneOf := func(m *Machine) lane { return lane{cluster: m.Request.Cluster, phase: m.Phase} }
	running := map[lane]int{}
	for _, m := range l.machines {
		if m.busy {
			running[laneOf(m)]++
		}
	}
	for _, m := range l.Machines() {
		if !m.due || m.busy || !l.listed[m.Request.Cluster] || running[laneOf(m)] >= limit {
			continue
		}
		jobs = append(jobs, Job{Request: m.Request, NodeName: m.NodeName, Terminate: !m.untouched, Launch: m.Phase == Launching})
		running[laneOf(m)]++
		m.busy = true
		m.untouched = false
		m.due = false
	}
	return jobs
}

// Done takes the result of a job.
func (l *Ledger) Done(now time.Time, job Job, err error) {
	m := l.machines[job.ID]
	if m == nil { // its cluster was forgotten
		return
	}
	m.busy = false
	m.doneAt = now
	m.terminated = !job.Launch && err == nil
	m.missingSince = time.Time{}
	switch {
	case !job.Launch:
		m.terminations++
		m.terminateErr = err
	case m.Phase != Launching:
	case err == nil:
		l.enter(now, m, Started)
	default:
		m.Failure = err.Error()
		m.noStock = errors.Is(err, ErrNoStock)
	}
}

// usualTerminations is how many terminate commands may succeed while a machine shuts down, before that counts as a failure.
const usualTerminations = 3

// terminateError returns why a machine that is Ending still exists; empty if that is no fault so far.
func (m *Machine) terminateError() string {
	switch {
	case m.terminateErr != nil:
		return m.terminateErr.Error()
	case m.terminations > usualTerminations:
		return "the terminate command succeeds, but the list command still shows the machine"
	}
	return ""
}
