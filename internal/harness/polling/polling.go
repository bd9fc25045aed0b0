// Package polling lets a test wait until a condition is true. Start reading at [Poller.Until].
package polling

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
)

// slowCheckFactor is how many times longer than the last check a pause is, if the Poller has a MaxPause.
const slowCheckFactor = 3

// A Poller repeats a check until the check returns nil. Otherwise the check returns an error that describes what it has found.
type Poller struct {
	// Interval is the time from the start of one check to the start of the next.
	Interval time.Duration
	// Timeout limits the whole wait. It also ends the context of the check.
	Timeout time.Duration
	// MaxPause is optional, for checks that would keep an API server busy. If it is set, the Poller pauses after each check for three times
	// as long as the check took: at least for Interval, and at most for MaxPause.
	MaxPause time.Duration
	// Dump is optional. Until adds its text to the message of a failure.
	Dump func() string
}

// Until waits until check returns nil. After a time-out or an [Abort], it fails the test with what it has waited for and the last error.
// A test's cleanup may call it too.
func (p Poller) Until(t testing.TB, what string, check func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), p.Timeout)
	defer cancel()
	err := p.Poll(ctx, check)
	if err == nil {
		return
	}
	outcome := "aborted"
	if ctx.Err() != nil {
		outcome = "timed out after " + p.Timeout.String()
	}
	message := fmt.Sprintf("%s; expected: %s; found: %v", outcome, what, err)
	if p.Dump != nil {
		message += "\n" + p.Dump()
	}
	t.Fatal(message)
}

// UntilTrue is like Until, for a condition that has no state to report.
func (p Poller) UntilTrue(t testing.TB, what string, holds func() bool) {
	t.Helper()
	p.Until(t, what, func(context.Context) error { return Expect(holds(), "it is not so") })
}

// Poll waits until check returns nil, or until ctx ends. It ignores Timeout. It returns the last error of check, and does not fail a test.
func (p Poller) Poll(ctx context.Context, check func(context.Context) error) error {
	var last error
	var took time.Duration
	condition := func(ctx context.Context) (done bool, err error) {
		start := time.Now()
		found := check(ctx)
		took = time.Since(start)
		// If ctx has ended during the check, its error probably says only that. The previous error says more.
		if found == nil || last == nil || ctx.Err() == nil {
			last = found
		}
		return found == nil || errors.As(found, new(abortError)), nil
	}
	pause := wait.DelayFunc(func() time.Duration { return p.pauseAfter(took) })
	const immediate = true                              // the first check runs even if ctx has ended
	const sliding = true                                // a pause starts after its check
	_ = pause.Until(ctx, immediate, sliding, condition) // fails only if ctx ends; then last is not nil
	return last
}

// pauseAfter returns the pause after a check that has taken this long.
func (p Poller) pauseAfter(took time.Duration) time.Duration {
	if p.MaxPause == 0 {
		return max(p.Interval-took, 0)
	}
	return min(max(p.Interval, slowCheckFactor*took), p.MaxPause)
}

// Expect returns the result of a check: nil if holds is true, and otherwise an error with the text found.
func Expect(holds bool, found string) error {
	if holds {
		return nil
	}
	return errors.New(found)
}

// Abort marks an error of a check as final: the wait fails at once.
func Abort(err error) error { return abortError{error: err} }

type abortError struct{ error }

func (e abortError) Unwrap() error { return e.error }
