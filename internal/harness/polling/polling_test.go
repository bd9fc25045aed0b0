package polling

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// recorder keeps the message of a failure, and does not fail the test.
type recorder struct {
	testing.TB
	failure string
}

func (r *recorder) Fatal(args ...any) { r.failure = fmt.Sprint(args...) }

func TestAFailureNamesTheConditionAndTheLastState(t *testing.T) {
	for _, test := range []struct {
		name       string
		thirdCheck func(context.Context) error
		want       string
	}{
		{"the condition becomes true", func(context.Context) error { return nil }, ""},
		{"it stays false", func(context.Context) error { return errors.New("2 pods") }, "timed out after 1m0s; expected: 3 pods run; found: 2 pods\nlogs"},
		{"the check aborts", func(context.Context) error { return Abort(errors.New("forbidden")) }, "aborted; expected: 3 pods run; found: forbidden\nlogs"},
		{"the time-out interrupts the check", func(ctx context.Context) error {
			<-ctx.Done()
			return Abort(ctx.Err())
		}, "timed out after 1m0s; expected: 3 pods run; found: 1 pod\nlogs"},
	} {
		t.Run(test.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := &recorder{TB: t}
				poller := Poller{Interval: 25 * time.Second, Timeout: time.Minute, Dump: func() string { return "logs" }}
				checks := 0
				poller.Until(r, "3 pods run", func(ctx context.Context) error {
					checks++
					if checks < 3 {
						return Expect(false, "1 pod")
					}
					return test.thirdCheck(ctx)
				})
				if r.failure != test.want {
					t.Errorf("the failure is %q, want %q", r.failure, test.want)
				}
			})
		})
	}
}

func TestPollFailsIfItsContextHasAlreadyEnded(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	poller := Poller{Interval: time.Second}
	if err := poller.Poll(ctx, func(context.Context) error { return Expect(false, "no pod") }); err == nil {
		t.Error("Poll returns no error")
	}
}

func TestOnlyAPollerWithMaxPausePausesLongerAfterASlowCheck(t *testing.T) {
	const ms = time.Millisecond
	checks := []time.Duration{10 * ms, 200 * ms, 1000 * ms}
	for _, test := range []struct {
		poller Poller
		want   []time.Duration
	}{
		{Poller{Interval: 100 * ms}, []time.Duration{90 * ms, 0, 0}},
		{Poller{Interval: 100 * ms, MaxPause: 2000 * ms}, []time.Duration{100 * ms, 600 * ms, 2000 * ms}},
	} {
		var got []time.Duration
		for _, took := range checks {
			got = append(got, test.poller.pauseAfter(took))
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("with MaxPause %s, the pauses are %v, want %v", test.poller.MaxPause, got, test.want)
		}
	}
}
