package backoff

import (
	"math"
	"testing"
	"time"
)

func TestAPauseDoublesUpToItsLimit(t *testing.T) {
	for _, test := range []struct {
		base        time.Duration
		times       int
		limit, want time.Duration
	}{
		{3, -1, 100, 3},
		{3, 0, 100, 3},
		{3, 5, 100, 96},
		{3, 5, 96, 96},
		{3, 5, 95, 95},
		{3, 0, 2, 2},
		{0, 70, 100, 0},
		{time.Hour, 40, math.MaxInt64, math.MaxInt64},
		{time.Second, math.MaxInt, time.Minute, time.Minute},
	} {
		if got := Doubled(test.base, test.times, test.limit); got != test.want {
			t.Errorf("%+v: got %d", test, got)
		}
	}
}

func TestNextDoublesFromTheBaseToTheLimit(t *testing.T) {
	for _, test := range []struct{ last, base, limit, want time.Duration }{
		{0, time.Second, time.Minute, time.Second},
		{time.Second, time.Second, time.Minute, 2 * time.Second},
		{40 * time.Second, time.Second, time.Minute, time.Minute},
		{0, time.Hour, time.Minute, time.Minute},
		{NoLimit, time.Second, NoLimit, NoLimit},
	} {
		if got := Next(test.last, test.base, test.limit); got != test.want {
			t.Errorf("Next(%v, %v, %v) = %v, want %v", test.last, test.base, test.limit, got, test.want)
		}
	}
}
