// Package backoff calculates the pauses of an exponential back-off. It has no state, no clock and no jitter: its callers count their
// failures, and some store the count. A retry loop uses wait.Backoff of apimachinery instead, and a work queue its rate limiter.
//
// The engine's pause after a failed launch is in autoscaler/internal/engine/failures.
package backoff

import "time"

// Doubled returns base, doubled so many times, but at most limit. It does not overflow. A negative count means none.
func Doubled(base time.Duration, times int, limit time.Duration) time.Duration {
	times = max(times, 0)
	if base > limit>>times {
		return limit
	}
	return base << times
}
