package engine

import (
	"fmt"
	"maps"
	"time"
)

// backoffs are the pauses without launches for a cluster, in the pools where launches have failed.
type backoffs struct {
	*scope
	of map[pool]*backoff
}

type backoff struct {
	message string
	// failedAt is the last failure that extended the pause.
	failedAt time.Time
	pause    time.Duration
}

func (b *backoff) until() time.Time { return b.failedAt.Add(b.pause) }

// fail records a failed launch. Launches that were requested together extend the pause only once.
func (s backoffs) fail(now time.Time, m *machine, message string) {
	b := s.of[m.pool()]
	if b == nil {
		b = &backoff{}
		s.of[m.pool()] = b
	}
	if b.message = message; b.pause == 0 || m.RequestedAt.After(b.failedAt) {
		b.failedAt, b.pause = now, min(max(2*b.pause, s.policy.BackoffBase), s.policy.BackoffMax)
	}
}

// burstTime is how long after a failed launch others in the same pool may still succeed. After that the remaining machines
// are launched elsewhere, as a provider may take minutes to refuse hundreds of launches one by one.
const burstTime = time.Second

// abandons reports whether a requested machine is given up, as another one has failed.
func (s backoffs) abandons(now time.Time, m *machine) bool {
	b := s.of[m.pool()]
	return b != nil && !m.RequestedAt.After(b.failedAt) && !s.before(now, b.failedAt.Add(burstTime))
}

// expire removes pauses that are so old that the next launches may succeed. The feed shows the others as missing stock.
func (s backoffs) expire(now time.Time, trials map[pool]bool) {
	maps.DeleteFunc(s.of, func(at pool, b *backoff) bool { return !trials[at] && !now.Before(b.until().Add(s.policy.BackoffMax)) })
	if len(s.of) > 0 {
		s.publish()
	}
}

// closed returns the domains in which launches are paused, by offering.
func (s backoffs) closed(now time.Time) map[string][]string {
	out := map[string][]string{}
	for _, at := range sortedPools(s.of) {
		if s.before(now, s.of[at].until()) {
			out[at.offering] = append(out[at.offering], at.domain)
		}
	}
	return out
}

// describe describes a recent failed launch, preferably of the named offering.
func (s backoffs) describe(now time.Time, offering string) (text string) {
	for _, o := range s.offerings() {
		for _, d := range o.Domains {
			if b := s.of[pool{o.Name, d.Name}]; b != nil && now.Before(b.until()) && (text == "" || o.Name == offering) {
				text = fmt.Sprintf("launching %s in %s failed: %s; tried again after %s", o.Name, d.Name, b.message, b.until().UTC().Format(time.TimeOnly))
				break
			}
		}
	}
	return text
}
