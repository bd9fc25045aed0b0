package capacity

import (
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/model/preemption"
)

// preemptions has the pods that take part in a scheduler's preemption.
type preemptions struct {
	preemptors map[*pod]*preemption.Preemptor
	victims    map[*pod]*preemption.Victim
}

func newPreemptions() preemptions {
	return preemptions{preemptors: map[*pod]*preemption.Preemptor{}, victims: map[*pod]*preemption.Victim{}}
}

// set takes a new state of a pod, and reports whether the pod has become a victim.
func (s preemptions) set(p *pod, object *corev1.Pod) (isNewVictim bool) {
	wasVictim := s.victims[p] != nil
	s.remove(p)
	if preemptor := preemption.AsPreemptor(object); preemptor != nil {
		s.preemptors[p] = preemptor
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
// A pod waits until their grace periods have ended, and for one minute at most.
//
// Call it before each Snapshot. It returns when the next wait ends, or the zero time if no pod waits.
func (r *Rollup) CountPreemptorsAt(now time.Time) (next time.Time) {
	for p, preemptor := range r.preemptions.preemptors {
		nodeName := r.provisioning.nodeOf(p)
		end := preemptor.WaitEnd(r.preemptions.victimsOn(r.nodes[preemptor.Node]))
		if nodeName == "" && end.After(now) {
			nodeName = preemptor.Node
			if next.IsZero() || end.Before(next) {
				next = end
			}
		}
		before := p.node
		r.bind(p, nodeName)
		if p.node != before {
			r.recount(p.owner)
		}
	}
	return next
}
