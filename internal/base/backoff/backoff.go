// Package backoff calculates the pauses of an exponential back-off. It has no state, no clock and no jitter: its callers count their
// failures, and some store the count. A retry loop uses wait.Backoff of apimachinery instead, and a work queue its rate limiter.
//
// The engine's pause after a failed launch is in internal/autoscaler/engine/failures.
package backoff

import (
	"math"
	"time"
)

// NoLimit is the limit for a caller that bounds the number of doublings instead.
const NoLimit = time.Duration(math.MaxInt64)

// Doubled returns base, doubled so many times, but at most limit. It does not overflow. A negative count means none.
func Doubled(base time.Duration, times int, limit time.Duration) time.Duration {
	times = max(times, 0)
	if base > limit>>times {
		return limit
	}
	return base << times
}

// Next returns the pause after last, for a caller that keeps the pause in place of a count: twice as long, but from base to limit.
// Before the first pause, last is 0.
func Next(last, base, limit time.Duration) time.Duration {
	return max(Doubled(last, 1, limit), min(base, limit))
}
