package engine

import (
	"slices"
	"time"
)

// maxStall bounds how long a new machine waits for the scheduler to try a pod, if only UntriedNodes says that it has not. That number also
// counts nodes for which a working scheduler tries no pod.
const maxStall = 10 * time.Minute

// untriedMachines returns the Ready machines that were added after the scheduler last tried or bound a pod. That they got no pod shows nothing.
func untriedMachines(d *demand, machines *machines) map[*machine]bool {
	if d.last.UntriedNodes == 0 && d.last.untriedUsable() == 0 {
		return nil
	}
	// The roll-up has only their number. They are the newest nodes, and those that are not Ready yet are the newest of all.
	n := int(d.last.UntriedNodes) - machines.count(func(m *machine) bool { return m.State == Registered })
	ready := slices.DeleteFunc(slices.Clone(machines.sorted()), func(m *machine) bool { return !m.up() || !m.readyAt.After(d.boundAt) })
	slices.SortStableFunc(ready, func(a, b *machine) int { return b.readyAt.Compare(a.readyAt) })
	untried := map[*machine]bool{}
	for _, m := range ready[:min(max(n, int(d.last.untriedUsable())), len(ready))] {
		untried[m] = true
	}
	return untried
}

// stalls notices a stall afterwards, if the roll-up has not shown it or it took longer than maxStall: a scheduler that continues binds
// the pods to machines that it had left unused. It is not stored: after a restart, what a stall has taught ends with its time limit.
type stalls struct {
	// last has the last miss of each need that has had pending pods ever since.
	last map[string]miss
}

// miss is a time at which pods stayed pending although there was room, with the survey of that time.
type miss struct {
	at       time.Time
	standing map[string]map[string]int32
}

func (s *stalls) missed(now time.Time, need string, d *demand) {
	if s.last == nil {
		s.last = map[string]miss{}
	}
	if len(d.last.Standing) > 0 {
		s.last[need] = miss{now, d.last.Standing}
	}
}

// ended returns the needs that have more pods than at their last miss on a machine that the scheduler had had time to use.
func (s *stalls) ended(d *demand, machines *machines) (needs []string) {
	for need, r := range s.last {
		late := false
		for _, m := range machines.sorted() {
			before, known := r.standing[m.ID]
			overdue := m.stalled || known && !m.Since.Add(m.settleTime(d.policy)).After(r.at)
			late = late || overdue && m.up() && d.last.Standing[m.ID][need] > before[need]
		}
		if late {
			needs = append(needs, need)
		}
		if n := d.needs[need]; late || n == nil || n.Pending == 0 {
			delete(s.last, need)
		}
	}
	return needs
}

// possibleUntil returns until when a machine is kept on which the scheduler can show that it had stalled; zero if it has bound a pod since.
func (s *stalls) possibleUntil(need string, d *demand) time.Time {
	if r, known := s.last[need]; known && !d.boundAt.After(r.at) {
		return r.at.Add(retryFirst)
	}
	return time.Time{}
}
