package rollups

import (
	"reflect"
	"time"

	"github.com/drover-sh/drover/internal/base/maputil"
)

// In a large cluster, pods start and end all the time. Such a change is routine if no pod waits for the autoscaler because of it. Several of
// them share one plan. The cost is that an empty machine is found later. A cluster that sends no survey gets a plan for each change.

const (
	// fewestDelayed is the number of nodes from which the plan for a routine change is delayed, and delayPerNode is by how much.
	fewestDelayed = 200
	delayPerNode  = 5 * time.Millisecond
	longestDelay  = 30 * time.Second
)

// surveyChange is the difference between two surveys.
type surveyChange struct {
	// gained is how many more pods of each need the later one has.
	gained    map[string]int32
	sameNodes bool
}

func compareSurveys(last, next map[string]map[string]int32) surveyChange {
	c := surveyChange{gained: map[string]int32{}}
	common := 0
	for machine, pods := range next {
		before, known := last[machine]
		if known {
			common++
		}
		if !maputil.Equal(before, pods) {
			c.add(pods, 1)
			c.add(before, -1)
		}
	}
	if common < len(last) {
		c.removeGone(last, next)
	}
	c.sameNodes = common == len(last) && common == len(next)
	return c
}

func (c surveyChange) removeGone(last, next map[string]map[string]int32) {
	for machine, pods := range last {
		if _, stays := next[machine]; !stays {
			c.add(pods, -1)
		}
	}
}

func (c surveyChange) add(pods map[string]int32, sign int32) {
	for id, n := range pods {
		if id != "" {
			c.gained[id] += sign * n
		}
	}
}

// follow updates located.
func (d *Demand) follow(c surveyChange) {
	for id, n := range c.gained {
		maputil.Put(&d.located, id, d.located[id]+n)
		if d.located[id] == 0 {
			delete(d.located, id)
		}
	}
}

// Unlocated returns how many pods of a need the survey lacks: pending pods, requests without pods, and headroom.
func (d *Demand) Unlocated(id string) int32 {
	n := d.Needs[id]
	if n == nil {
		return 0
	}
	return max(n.Count-d.located[id], n.Pending)
}

// LocatesAll reports whether the survey has all pods of all needs, so that none waits for a place.
func (d *Demand) LocatesAll() bool {
	for i := range d.Last.Needs {
		if n := &d.Last.Needs[i]; n.Pending > 0 || n.Count > d.located[n.ID] {
			return false
		}
	}
	return true
}

// routineDelay returns how long the plan for the changes of the needs and the survey may wait.
func (d *Demand) routineDelay(r *RollUp, c surveyChange) time.Duration {
	delay := RoutineDelay(len(r.Standing))
	if delay == 0 || !c.sameNodes || !d.onlyRunningPodsChange(r, c) {
		return 0
	}
	return delay
}

// RoutineDelay returns how long the plan for a routine change may be delayed, for a number of nodes.
func RoutineDelay(nodes int) time.Duration {
	if nodes < fewestDelayed {
		return 0
	}
	return min(time.Duration(nodes)*delayPerNode, longestDelay)
}

// onlyRunningPodsChange reports whether the survey has all pods of each need, except those of unchanged needs that it has lacked before.
func (d *Demand) onlyRunningPodsChange(r *RollUp, c surveyChange) bool {
	waiting := 0
	for i := range r.Needs {
		n := &r.Needs[i]
		if n.Pending == 0 && n.Count <= d.located[n.ID]+c.gained[n.ID] {
			continue
		}
		if c.gained[n.ID] != 0 || !reflect.DeepEqual(n, d.Needs[n.ID]) {
			return false
		}
		waiting++
	}
	for i := range d.Last.Needs {
		if n := &d.Last.Needs[i]; n.Pending > 0 || n.Count > d.located[n.ID] {
			waiting--
		}
	}
	return waiting == 0
}
