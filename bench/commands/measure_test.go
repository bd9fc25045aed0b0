package main

import (
	"testing"
	"time"
)

func TestAShortRunIsRepeatedAndCountsWithItsMedian(t *testing.T) {
	for name, c := range map[string]struct {
		runs []usage
		want usage
	}{
		"short": {
			runs: []usage{{CPU: 900, Peak: 2}, {CPU: time.Minute, Peak: 3}, {CPU: 700, Peak: 5}, {CPU: 600, Peak: 4}, {CPU: 500, Peak: 1}},
			want: usage{CPU: 700, Peak: 3},
		},
		"long": {runs: []usage{{CPU: shortRun, Peak: 7}}, want: usage{CPU: shortRun, Peak: 7}},
	} {
		runs := 0
		got, err := medianOf(func() (usage, error) {
			runs++
			return c.runs[runs-1], nil
		})
		if err != nil || runs != len(c.runs) || got.CPU != c.want.CPU || got.Peak != c.want.Peak {
			t.Errorf("%s: got %+v and the error %v after %d runs, want %+v after %d", name, got, err, runs, c.want, len(c.runs))
		}
	}
}
