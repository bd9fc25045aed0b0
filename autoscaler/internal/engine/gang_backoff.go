package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/autoscaler/internal/engine/scope"
	"github.com/drover-sh/drover/capacity/plan"
	"github.com/drover-sh/drover/internal/base/backoff"
)

// gangClaimBackoff pauses the claims of gangs that have had to give them up, usually as the other cluster could not drain enough machines. Otherwise such a
// gang would launch a part of its machines after each pause of the brake Refusal.
type gangClaimBackoff struct {
	*scope.Scope
	// hadClaims: the last plan had claims.
	hadClaims bool
	// failures is how often in a row the claims for the needs in short were given up. They are not made again before retryAt.
	failures   int
	shortNeeds []string
	retryAt    time.Time
}

// maxClaimFailures bounds how often the pause is doubled: one minute becomes 32.
const maxClaimFailures = 5

// update records a plan.
func (a *gangClaimBackoff) update(now time.Time, p *plan.Plan) {
	var short []string
	for _, v := range p.Verdicts {
		if isShort(v) {
			short = append(short, v.NeedID)
		}
	}
	switch onlyGangs := len(p.Wants) > 0 && !slices.ContainsFunc(p.Wants, func(w plan.Want) bool { return w.AtOnce == 1 }); {
	case !onlyGangs || !slices.Equal(short, a.shortNeeds):
		if now.Before(a.retryAt) {
			a.Wake(now)
		}
		a.failures = 0
		a.retryAt = time.Time{}
	case a.hadClaims && len(p.Claims) == 0:
		a.failures = min(a.failures+1, maxClaimFailures)
		a.retryAt = a.RequeueAfter(now, backoff.Doubled(a.Policy.KeptBackoff, a.failures, backoff.NoLimit))
	}
	a.hadClaims = len(p.Claims) > 0
	a.shortNeeds = short
}

// isPaused reports whether the cluster may claim no machines now.
func (a *gangClaimBackoff) isPaused(now time.Time) bool { return a.RequeueIfBefore(now, a.retryAt) }
