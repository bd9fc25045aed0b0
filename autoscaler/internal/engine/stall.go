package engine

import "time"

// stalls finds out whether the scheduler has refused pods, or has only not tried them. At first both look the same. But a
// scheduler that continues binds the pods to machines that it seemed to refuse. It is not stored: after a restart, what a
// stall has taught ends with its time limit.
type stalls struct {
	// last has the last refusal of each need that has had pending pods ever since.
	last map[string]refusal
}

// refusal is a time at which pods stayed pending although there was room, with the survey of that time.
type refusal struct {
	at       time.Time
	standing map[string]map[string]int32
}

func (s *stalls) refused(now time.Time, need string, d *demand) {
	if s.last == nil {
		s.last = map[string]refusal{}
	}
	if len(d.last.Standing) > 0 {
		s.last[need] = refusal{now, d.last.Standing}
	}
}

// ended returns the needs that have more pods than at their last refusal on a machine that the scheduler had had time to use.
func (s *stalls) ended(d *demand, machines *machines) (needs []string) {
	for need, r := range s.last {
		late := false
		for _, m := range machines.sorted() {
			before, known := r.standing[m.ID]
			late = late || known && m.up() && d.last.Standing[m.ID][need] > before[need] && !m.Since.Add(m.settleTime(d.policy)).After(r.at)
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
