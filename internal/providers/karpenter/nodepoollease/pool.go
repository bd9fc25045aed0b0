package nodepoollease

import (
	"cmp"
	"time"
)

// In units of Facts.After:
const (
	// refusedFor is how long Karpenter launches after the first series of refusals. Only a launch shows whether they have ended.
	refusedFor = 5
	// quietWithin bounds the wait for a moment in which no node is starting.
	quietWithin = 15
	// seriesGap is the time without a refusal after which the next one begins a new series.
	seriesGap = 15
)

// Action is a change of Drover's limit on a NodePool.
type Action int

// The actions.
const (
	None Action = iota
	Block
	Lift
)

// Facts are what the autoscaler knows about a NodePool that it takes over.
type Facts struct {
	// After is the duration of the Lease. All waits are derived from it.
	After time.Duration
	// Blocked: it has the limit. Marked: it has had it, and was not given back since.
	Blocked, Marked bool
	// Serving: this replica renews the Lease. Steady is Lease.Steady.
	Serving, Steady bool
	// Urgent is why Karpenter has to launch from now on. Obstacle is why Drover cannot launch; it is tolerated for a moment.
	Urgent, Obstacle string
	// Starting: a node is starting, or has just started.
	Starting bool
}

// Pool decides who launches the nodes of a NodePool. It does no I/O.
type Pool struct {
	// Reason is why Karpenter launches the nodes; empty if the NodePool has not fallen back.
	Reason string
	// returnAt is the earliest end of the fallback.
	returnAt time.Time
	// decided: Decide was called before.
	decided       bool
	obstacleSince time.Time
	refusals      refusals
}

// refusals is a series of refused launches.
type refusals struct {
	first, last time.Time
	message     string
	// fallbacks counts the series that have ended in a fallback. The last of these lasts until until.
	fallbacks int
	until     time.Time
}

// Accepted records a launch that has reached the cloud.
func (p *Pool) Accepted() { p.refusals = refusals{} }

// Refused records a launch that Karpenter might have made.
func (p *Pool) Refused(now time.Time, after time.Duration, message string) {
	r := &p.refusals
	if now.Before(r.until) {
		return
	}
	if r.first.IsZero() || now.Sub(r.last) > seriesGap*after {
		r.first = now
	}
	r.last = now
	if now.Sub(r.first) >= after/2 {
		fallbacks := r.fallbacks + 1
		*r = refusals{message: message, fallbacks: fallbacks, until: now.Add(wait(refusedFor*after, fallbacks))}
	}
}

// Decide updates Reason, and returns the change that is due.
func (p *Pool) Decide(now time.Time, f Facts) Action {
	if f.Obstacle == "" || p.obstacleSince.IsZero() {
		p.obstacleSince = now
	}
	reason := p.reason(now, f)
	lifted := f.Marked && !f.Blocked
	switch {
	case reason != "" && f.Marked:
		p.Reason = reason
		p.returnAt = now.Add(f.After)
	case f.Blocked:
		p.Reason = ""
	case lifted && (!f.Steady || !p.decided): // the manager or an earlier process has lifted the limit
		p.Reason = cmp.Or(p.Reason, "Drover has only just recovered")
		p.returnAt = now
	}
	p.decided = true
	switch {
	case f.Blocked && reason != "":
		return Lift
	case f.Blocked || reason != "" || !f.Serving || (p.Reason != "" && !p.mayReturn(now, f)):
		return None
	}
	return Block
}

// mayReturn also waits for Karpenter's starting nodes. Drover would pack their pods in another way, and might launch more nodes.
func (p *Pool) mayReturn(now time.Time, f Facts) bool {
	at := p.returnAt
	if f.Starting {
		at = at.Add(quietWithin * f.After)
	}
	return f.Steady && !now.Before(at)
}

func (p *Pool) reason(now time.Time, f Facts) string {
	switch {
	case f.Urgent != "":
		return f.Urgent
	case f.Obstacle != "" && (!f.Blocked || now.Sub(p.obstacleSince) >= f.After/2):
		return f.Obstacle
	case now.Before(p.refusals.until):
		return "Drover's launches keep being refused: " + p.refusals.message
	}
	return ""
}
