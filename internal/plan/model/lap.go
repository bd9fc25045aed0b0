package model

import "maps"

// The time of a search grows with the pods that it tries to move. A search with only a limit on its effort would never reach the last machines. So
// in a large cluster a plan examines some machines, the least used first, and the next plan goes on from there. A restart begins again. Above
// 200,000 pairs of a node and a service, the CPU time grows with the square of the cluster's size.

// shrunkShare is the part of its pods that an examined machine has to lose to be examined again in the same lap.
const shrunkShare = 0.2

// Lap is how far a search has come that examines some machines in each plan. The zero value is its beginning. A lap is never modified.
type Lap struct {
	// examined has the pods that each machine had then, by ID.
	examined map[string]int64
	// Completed: the search has reached the last machine, and has begun again.
	Completed bool
}

// Step is the part of a lap that one plan examines.
type Step struct {
	// Hosts are its machines, in the order in which they were passed to Lap.Step.
	Hosts []Ranked
	// Whole: it leaves out no machine. last: it leaves out only those that the lap has examined.
	Whole, last bool
	// Loads are those of its machines; 0 if there is no bound on them.
	Loads int
	lap   Lap
}

// Step returns the first machines that the lap has not examined, until they have a number of loads. Machines that have shrunk since they
// were examined may take half of the step. If all machines fit into it, or the number is 0, it has them all.
func (l Lap) Step(machines []Ranked, loads int) Step {
	total := 0
	for _, h := range machines {
		total += len(h.Loads)
	}
	if loads <= 0 || total <= loads {
		return Step{Hosts: machines, Whole: true, last: true, Loads: min(total, max(loads, 0)), lap: l}
	}
	s := Step{last: true, lap: l}
	again := loads / 2
	for _, h := range machines {
		before, examined := l.examined[h.Machine.ID]
		switch {
		case !examined && loads <= 0:
			s.last = false
			return s
		case !examined:
		case len(h.Loads) < min(again, loads) && float64(h.Pods) <= (1-shrunkShare)*float64(before):
			again -= len(h.Loads)
		default:
			continue
		}
		s.Hosts = append(s.Hosts, h)
		s.Loads += len(h.Loads)
		loads -= len(h.Loads)
	}
	return s
}

// Examined reports whether an earlier step of the lap has examined the machine.
func (l Lap) Examined(h *Host) bool {
	_, examined := l.examined[h.Machine.ID]
	return examined
}

// Taken returns the machines of the step as a set.
func (s Step) Taken() map[*Host]bool {
	taken := make(map[*Host]bool, len(s.Hosts))
	for _, h := range s.Hosts {
		taken[h.Host] = true
	}
	return taken
}

// Next returns the lap after the step. The open machines have to be part of the next step, too.
func (s Step) Next(open map[*Host]bool) Lap {
	if s.Whole || (s.last && len(open) == 0) {
		return Lap{Completed: true}
	}
	next := Lap{examined: make(map[string]int64, len(s.lap.examined)+len(s.Hosts)), Completed: s.lap.Completed && len(open) == 0}
	maps.Copy(next.examined, s.lap.examined)
	for _, h := range s.Hosts {
		next.examined[h.Machine.ID] = h.Pods
		if open[h.Host] {
			delete(next.examined, h.Machine.ID)
		}
	}
	return next
}
