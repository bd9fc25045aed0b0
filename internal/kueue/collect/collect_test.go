package collect

import (
	"testing"
	"time"
)

var created = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

func TestWhoCollectsAtTheCheck(t *testing.T) {
	const (
		after = 5 * time.Minute
		pause = 30 * time.Minute
	)
	const (
		first  = 6*time.Hour + after
		second = 12*time.Hour + after
	)
	for name, test := range map[string]struct {
		w    Workload
		age  time.Duration
		want bool
	}{
		"a young gang":                {Workload{}, after - 1, false},
		"an old gang":                 {Workload{}, after, true},
		"an interrupted gang":         {Workload{Interrupted: true}, 0, true},
		"a single pod":                {Workload{Shape: SinglePod}, after, false},
		"a single pod with a start":   {Workload{Shape: SinglePod, Basis: TimeLimits}, after, true},
		"an elastic job":              {Workload{Shape: Growth, Basis: TimeLimits}, after, false},
		"the end of the first turn":   {Workload{}, first - 1, true},
		"the first pause":             {Workload{}, first, false},
		"no pause with a known start": {Workload{Basis: TimeLimits}, first, true},
		"no pause after a back-off":   {Workload{Period: Period{Number: 1}}, first, true},
		"the second turn":             {Workload{}, first + pause, true},
		"the second pause":            {Workload{}, first + pause + second, false},
	} {
		w := test.w
		w.Policy = OfCheck(after, pause)
		w.Created = created
		w.Period.Since = created
		if got := w.CollectsNow(created.Add(test.age)); got != test.want {
			t.Errorf("%s: got %t, want %t", name, got, test.want)
		}
	}
}

func TestProgressRestartsAPeriodButEndsNoPause(t *testing.T) {
	w := Workload{Policy: OfDispatcher(0), Created: created}
	for _, step := range []struct {
		minute  time.Duration
		missing int32
		want    bool
	}{{0, 4, true}, {59, 3, true}, {118, 4, true}, {119, 3, false}, {178, 1, false}, {179, 4, true}, {298, 4, true}, {299, 4, false}} {
		now := created.Add(step.minute * time.Minute)
		w.Period = w.PeriodWith(step.missing, now)
		if got := w.CollectsNow(now); got != step.want {
			t.Errorf("minute %d: got %t, want %t", step.minute, got, step.want)
		}
	}
}
