package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/base/backoff"
	"github.com/drover-sh/drover/internal/plan"
)

// gangClaimBackoff pauses a cluster's preemptions after it has failed to preempt machines for a gang. The usual cause is that the other
// cluster refuses to drain some of the machines.
//
// Without the pause, the attempt would be repeated as soon as the other cluster was allowed to retry the drains. Each attempt would launch
// some of the gang's machines for nothing.
type gangClaimBackoff struct {
	*scope.Scope
	// hadClaims is true if the last plan asked to preempt machines of other clusters.
	hadClaims bool
	// failures counts the consecutive failed attempts to preempt machines for needsLackingMachines.
	failures int
	// needsLackingMachines lists the IDs of the needs that lacked machines in the last plan.
	needsLackingMachines []string
	// retryAt is when the cluster may preempt machines again.
	retryAt time.Time
}

// maxClaimFailures limits how often the pause is doubled. A pause of one minute grows to at most 32 minutes.
const maxClaimFailures = 5

// update starts or ends the pause after a plan. An attempt has failed if the same gangs still wait for machines, but the plan no longer asks
// to preempt any. The pause is doubled with each failure.
//
// The pause ends early if the set of needs that lack machines changes, or if gangs are no longer the only ones waiting.
func (b *gangClaimBackoff) update(now time.Time, p *plan.Plan) {
	var needsLackingMachines []string
	for _, v := range p.Verdicts {
		if isShort(v) {
			needsLackingMachines = append(needsLackingMachines, v.NeedID)
		}
	}
	isForSinglePods := func(shortfall plan.Shortfall) bool { return shortfall.AtOnce == 1 }
	onlyGangsWait := len(p.Shortfalls) > 0 && !slices.ContainsFunc(p.Shortfalls, isForSinglePods)
	stoppedPreempting := b.hadClaims && len(p.Claims) == 0
	switch {
	case !onlyGangsWait || !slices.Equal(needsLackingMachines, b.needsLackingMachines):
		if now.Before(b.retryAt) {
			b.Wake(now) // the pause ends early, so plan again with preemption
		}
		b.failures = 0
		b.retryAt = time.Time{}
	case stoppedPreempting:
		b.failures = min(b.failures+1, maxClaimFailures)
		b.retryAt = b.RequeueAfter(now, backoff.Doubled(b.Policy.KeptBackoff, b.failures, backoff.NoLimit))
	}
	b.hadClaims = len(p.Claims) > 0
	b.needsLackingMachines = needsLackingMachines
}

// isPaused reports whether the cluster has to wait before it preempts machines. If so, it also schedules a plan for the end of the pause.
func (b *gangClaimBackoff) isPaused(now time.Time) bool { return b.RequeueIfBefore(now, b.retryAt) }
