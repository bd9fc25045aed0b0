package podneeds

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/capacity/preemption"
)

// preemptions has the pods that take part in a scheduler's preemption.
type preemptions struct {
	preemptors map[*pod]*preemptor
	victims    map[*pod]*preemption.Victim
}

// preemptor is a pod that is nominated for a node.
type preemptor struct {
	*preemption.Preemptor
	// waitEnd stays when the victims are gone. The scheduler has yet to bind the pod then, and a gang's member waits for the other members.
	waitEnd time.Time
}

func newPreemptions() preemptions {
	return preemptions{preemptors: map[*pod]*preemptor{}, victims: map[*pod]*preemption.Victim{}}
}

// set takes a new state of a pod, and reports whether the pod has become a victim.
func (s preemptions) set(p *pod, object *corev1.Pod) (isNewVictim bool) {
	wasVictim := s.victims[p] != nil
	last := s.preemptors[p]
	s.remove(p)
	if current := preemption.AsPreemptor(object); current != nil {
		s.preemptors[p] = &preemptor{Preemptor: current}
		if last != nil && last.Node == current.Node {
			s.preemptors[p].waitEnd = last.waitEnd
		}
	}
	if victim := preemption.AsVictim(object); victim != nil {
		s.victims[p] = victim
	}
	return !wasVictim && s.victims[p] != nil
}

func (s preemptions) remove(p *pod) {
	delete(s.preemptors, p)
	delete(s.victims, p)
}

// victimsOn returns the victims on a node. n may be nil.
func (s preemptions) victimsOn(n *node) []preemption.Victim {
	if n == nil || len(s.victims) == 0 {
		return nil
	}
	var victims []preemption.Victim
	for _, p := range n.pods {
		if victim := s.victims[p]; victim != nil {
			victims = append(victims, *victim)
		}
	}
	return victims
}

// CountPreemptorsAt counts each pod that waits for preempted pods to stop as if it ran on their node, so that no node is launched for it.
// While a pod keeps its nomination, it waits until their grace periods have ended, and for one minute at most.
//
// Call it before each Snapshot. It returns when the next wait ends, or the zero time if no pod waits.
func (r *Rollup) CountPreemptorsAt(now time.Time) (next time.Time) {
	for p, preemptor := range r.preemptions.preemptors {
		nodeName := r.provisioning.nodeOf(p)
		victims := r.preemptions.victimsOn(r.nodes[preemptor.Node])
		preemptor.waitEnd = timeutil.Latest(preemptor.waitEnd, preemptor.WaitEnd(victims))
		if nodeName == "" && preemptor.waitEnd.After(now) {
			nodeName = preemptor.Node
			next = timeutil.Earliest(next, preemptor.waitEnd)
		}
		before := p.node
		r.bind(p, nodeName)
		if p.node != before {
			r.recount(p.owner)
		}
	}
	return next
}
