package main

import (
	"context"
	"errors"
	"sync"
	"time"
)

const pollPeriod = 100 * time.Millisecond

// sleep reports whether the time has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// await reports whether the condition has held within the limit, and before ctx ended.
func await(ctx context.Context, limit time.Duration, condition func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !condition() {
		if !sleep(ctx, pollPeriod) {
			return false
		}
	}
	return true
}

// timeLeft returns the time until the deadline of ctx, which has one.
func timeLeft(ctx context.Context) time.Duration {
	deadline, _ := ctx.Deadline()
	return time.Until(deadline)
}

// together runs jobs at the same time, and returns their results in their order.
func together[T any](jobs ...func() (T, error)) ([]T, error) {
	results := make([]T, len(jobs))
	errs := make([]error, len(jobs))
	var running sync.WaitGroup
	for i, job := range jobs {
		running.Go(func() { results[i], errs[i] = job() })
	}
	running.Wait()
	return results, errors.Join(errs...)
}
