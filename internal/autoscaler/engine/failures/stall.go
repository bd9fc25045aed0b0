package failures

import (
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
)

// stalls notices a stall afterwards, if it took longer than a machine waits for an attempt: a scheduler that continues binds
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

func (s *stalls) missed(now time.Time, need string, d *rollups.Demand) {
	if s.last == nil {
		s.last = map[string]miss{}
	}
	if len(d.Last.Standing) > 0 {
		s.last[need] = miss{at: now, standing: d.Last.Standing}
	}
}

// ended returns the needs that have more pods than at their last miss on a machine that the scheduler had had time to use.
func (s *stalls) ended(d *rollups.Demand, machines *machine.Index) (needs []string) {
	for need, r := range s.last {
		late := false
		for _, m := range machines.Sorted() {
			before, known := r.standing[m.ID]
			overdue := m.Stalled || (known && !m.Since.Add(d.SettleTime(m)).After(r.at))
			late = late || (overdue && m.Up() && d.Last.Standing[m.ID][need] > before[need])
		}
		if late {
			needs = append(needs, need)
		}
		if n := d.Needs[need]; late || n == nil || n.Pending == 0 {
			delete(s.last, need)
		}
	}
	return needs
}
