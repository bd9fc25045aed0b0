package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/internal/base/backoff"
)

// gangClaimBackoff stops a cluster from claiming machines for a while after it had to give up its claims for gangs. That usually happens
// because the other cluster could not drain enough machines. Without this pause, a gang would launch some of its machines each time
// the other cluster may try the refused drains again.
type gangClaimBackoff struct {
	*scope.Scope
	// hadClaims is true if the last plan had claims.
	hadClaims bool
	// failures counts how often in a row the claims for shortNeeds were given up.
	failures int
	// shortNeeds lists the IDs of the needs that were short in the last plan.
	shortNeeds []string
	// retryAt is when the cluster may claim machines again.
	retryAt time.Time
}

// maxClaimFailures limits how often the pause is doubled. A pause of one minute grows to at most 32 minutes.
const maxClaimFailures = 5

// update starts a pause if a plan has given up the claims for gangs. It ends the pause if different needs are short, or if the
// cluster wants machines for other pods than gangs.
func (b *gangClaimBackoff) update(now time.Time, p *plan.Plan) {
	var shortNeeds []string
	for _, v := range p.Verdicts {
		if isShort(v) {
			shortNeeds = append(shortNeeds, v.NeedID)
		}
	}
	isForSinglePods := func(w plan.Want) bool { return w.AtOnce == 1 }
	onlyGangsWait := len(p.Wants) > 0 && !slices.ContainsFunc(p.Wants, isForSinglePods)
	gaveUpClaims := b.hadClaims && len(p.Claims) == 0
	switch {
	case !onlyGangsWait || !slices.Equal(shortNeeds, b.shortNeeds):
		if now.Before(b.retryAt) {
			b.Wake(now)
		}
		b.failures = 0
		b.retryAt = time.Time{}
	case gaveUpClaims:
		b.failures = min(b.failures+1, maxClaimFailures)
		b.retryAt = b.RequeueAfter(now, backoff.Doubled(b.Policy.KeptBackoff, b.failures, backoff.NoLimit))
	}
	b.hadClaims = len(p.Claims) > 0
	b.shortNeeds = shortNeeds
}

// isPaused reports whether the cluster has to wait before it claims machines.
func (b *gangClaimBackoff) isPaused(now time.Time) bool { return b.RequeueIfBefore(now, b.retryAt) }
