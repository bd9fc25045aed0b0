package demand

import (
	"reflect"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/message"
	"github.com/drover-sh/drover/internal/model/sharedmap"
)

// In a large cluster, pods start and end all the time. Such a change is routine if no pod waits for the autoscaler because of it. Several of
// them share one plan.

const (
	// fewestDelayed is the number of nodes from which the plan for a routine change is delayed, and delayPerNode is by how much.
	fewestDelayed = 200
	delayPerNode  = 5 * time.Millisecond
	longestDelay  = 30 * time.Second
)

// RoutineDelay returns how long the plan for the changes of the needs and the survey may wait. It has to be called before Update.
func (d *Demand) RoutineDelay(r message.Detailed) time.Duration {
	if len(r.Standing) < fewestDelayed || !d.onlyRunningPodsChange(r) {
		return 0
	}
	return min(time.Duration(len(r.Standing))*delayPerNode, longestDelay)
}

// onlyRunningPodsChange reports whether the survey accounts for each pod that a need gains or loses. Running pods may take the room of
// headroom, so with headroom it is false.
func (d *Demand) onlyRunningPodsChange(r message.Detailed) bool {
	gained, sameNodes := gainedPods(d.Last.Standing, r.Standing)
	if !sameNodes {
		return false
	}
	for i := range d.Last.Needs {
		n := &d.Last.Needs[i]
		gained[n.ID] += n.Count
	}
	pending := 0
	for i := range r.Needs {
		n := &r.Needs[i]
		if n.Headroom > 0 || n.Pending > 0 && !reflect.DeepEqual(n, d.Needs[n.ID]) {
			return false
		}
		if n.Pending > 0 {
			pending++
		}
		gained[n.ID] -= n.Count
	}
	for id, unexplained := range gained {
		if id != "" && unexplained != 0 {
			return false
		}
	}
	return pending == len(d.pendingSince)
}

// gainedPods returns how many more pods of each need a survey has than the last one, unless they have different nodes.
func gainedPods(last, next map[string]map[string]int32) (gained map[string]int32, sameNodes bool) {
	gained = map[string]int32{}
	for machine, pods := range next {
		before, known := last[machine]
		if !known {
			return nil, false
		}
		if sharedmap.Equal(before, pods) {
			continue
		}
		for id, n := range pods {
			gained[id] += n
		}
		for id, n := range before {
			gained[id] -= n
		}
	}
	return gained, len(last) == len(next)
}
