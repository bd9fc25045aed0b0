package timeutil

import (
	"testing"
	"time"
)

func TestEarliestIgnoresTheZeroTime(t *testing.T) {
	var never time.Time
	early := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	late := early.Add(time.Hour)
	for _, test := range []struct{ a, b, want time.Time }{
		{early, late, early},
		{late, early, early},
		{never, late, late},
		{late, never, late},
		{never, never, never},
	} {
		if got := Earliest(test.a, test.b); !got.Equal(test.want) {
			t.Errorf("Earliest(%v, %v) = %v, want %v", test.a, test.b, got, test.want)
		}
	}
}
