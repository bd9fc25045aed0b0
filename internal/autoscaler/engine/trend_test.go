package engine

import (
	"math"
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func TestOnlyRepeatedRisesMeanMuchGrowth(t *testing.T) {
	for name, test := range map[string]struct {
		counts []int32
		after  time.Duration
		starts bool
		rises  float64
	}{
		"a new need":          {counts: []int32{50}},
		"one large step":      {counts: []int32{5, 500}},
		"three small steps":   {counts: []int32{5, 6, 7, 8}, rises: 2},
		"a start in steps":    {counts: []int32{1, 2, 3, 4}, starts: true},
		"a rollout":           {counts: []int32{8, 10, 8, 10, 8}},
		"a rise after falls":  {counts: []int32{8, 7, 6, 7, 8}, rises: 1},
		"an hour later":       {counts: []int32{5, 6, 7, 8}, after: time.Hour, rises: 3/math.E - 1},
		"up two and down one": {counts: []int32{5, 7, 6, 8}, rises: 0.5},
		"three hours later":   {counts: []int32{5, 6, 7, 8}, after: 3 * time.Hour},
	} {
		now := time.Unix(1e9, 0)
		horizon := &savingHorizon{demand: &rollups.Demand{}, needs: map[string]needHistory{}}
		for i, count := range test.counts {
			if i == 1 && !test.starts {
				now = now.Add(time.Minute)
			}
			horizon.demand.Needs = map[string]*podneeds.Need{"web": {Count: count}}
			horizon.update(now)
		}
		horizon.update(now.Add(test.after))
		if got, want := horizon.trend.growth()["web"], podsPerRise*test.rises; math.Abs(got-want) > 1e-9 {
			t.Errorf("%s: a growth of %v pods, want %v", name, got, want)
		}
	}
}

func TestTheDemandFallsWhileItIsBelowItsMean(t *testing.T) {
	var tr trend
	now := time.Unix(1e9, 0)
	for _, step := range []struct {
		rule        string
		pods        int64
		lasts, want time.Duration
	}{
		{"it is constant", 100, time.Hour, 0},
		{"a small dip", 99, time.Minute, 0},
		{"it falls", 80, 10 * time.Minute, 10 * time.Minute},
		{"a few pods return", 85, 10 * time.Minute, 20 * time.Minute},
		{"all return", 100, time.Minute, 0},
		{"it has been low for long", 50, 5 * time.Hour, 0},
	} {
		now = now.Add(step.lasts)
		tr.advance(now, step.pods)
		if tr.fallDuration != step.want {
			t.Errorf("%s: falls for %s, want %s", step.rule, tr.fallDuration, step.want)
		}
	}
}
