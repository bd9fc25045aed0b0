package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/capacity/plan"
)

// setback is a plan.Setback with a time limit. Until then no node is launched or, if Pods is not 0, nodes get at most that many pods.
type setback struct {
	Need     string `json:"need"`
	Offering string `json:"offering,omitempty"`
	Domain   string `json:"domain,omitempty"`
	Pods     int32  `json:"pods,omitempty"`
	// Failures is how many times in a row nodes have not helped.
	Failures int       `json:"failures,omitempty"`
	Until    time.Time `json:"until,omitzero"`
	// PortUntil is until when plan.Setback.HostPort is set.
	PortUntil time.Time `json:"portUntil,omitzero"`
	// Running is how many pods of the need had a node at that time. If there are more later, the setback ends.
	Running int32 `json:"running,omitempty"`
}

const (
	// retryFirst is the first pause before another node is tried. It is multiplied by retryFactor each time, up to retryMax.
	retryFirst, retryFactor, retryMax = 10 * time.Minute, 6, 24 * time.Hour
)

func retryPause(failures int) time.Duration {
	pause := retryFirst
	for ; failures > 1 && pause < retryMax; failures-- {
		pause *= retryFactor
	}
	return min(pause, retryMax)
}

// setbacks are a cluster's limits for launches, because pods stayed pending in spite of new nodes.
type setbacks struct {
	*scope
	demand *demand
	all    []setback
}

// current returns the setbacks for a plan. It removes those of needs that are gone or have more running pods.
func (s *setbacks) current(now time.Time) (out []plan.Setback) {
	if !s.demand.known {
		return nil
	}
	before := len(s.all)
	s.all = slices.DeleteFunc(s.all, func(b setback) bool {
		return s.demand.needs[b.Need] == nil || b.Pods == 0 && s.demand.running(b.Need) > b.Running
	})
	if len(s.all) != before {
		s.store()
	}
	for i, b := range s.all {
		s.all[i].Running = min(b.Running, s.demand.running(b.Need))
		if paused := s.before(now, b.Until); paused || b.Pods == 0 { // otherwise nodes there may run more pods now
			out = append(out, plan.Setback{Need: b.Need, Offering: b.Offering, Domain: b.Domain, Pods: b.Pods, Closed: paused && b.Pods == 0,
				HostPort: s.before(now, b.PortUntil)})
		}
	}
	return out
}

// nextTry describes when another node is launched for a need that the last ones have not helped.
func (s *setbacks) nextTry(now time.Time, need string) string {
	for _, b := range s.all {
		if b.Need == need && b.Offering == "" && now.Before(b.Until) {
			return "another node is tried after " + b.Until.UTC().Format(time.TimeOnly)
		}
	}
	return ""
}

func (s *setbacks) add(now time.Time, learned []plan.Setback) {
	for _, l := range learned {
		i := slices.IndexFunc(s.all, func(b setback) bool {
			return b.Need == l.Need && b.Offering == l.Offering && b.Domain == l.Domain
		})
		if i < 0 {
			i = len(s.all)
			s.all = append(s.all, setback{Need: l.Need, Offering: l.Offering, Domain: l.Domain})
		}
		b := &s.all[i]
		if b.Pods = l.Pods; l.Closed || l.Pods > 0 {
			if !now.Before(b.Until) {
				b.Failures++
			}
			b.Until = s.after(now, retryPause(b.Failures))
		}
		if l.HostPort {
			b.PortUntil = now.Add(retryMax)
		}
		b.Running = s.demand.running(l.Need)
		s.store()
	}
}
