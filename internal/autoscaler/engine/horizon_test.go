package engine

import (
	"testing"
	"time"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

func TestHowLongASavingLasts(t *testing.T) {
	start := time.Unix(1e9, 0)
	m := &machine.Machine{}
	m.ID = "m"
	horizon := &savingHorizon{demand: &rollups.Demand{}, needs: map[string]needHistory{}}
	for _, step := range []struct {
		rule          string
		at            time.Duration
		need, machine int32
		fits          bool
		want          time.Duration
	}{
		{"no demand has returned", 0, 20, 8, false, longestSaving},
		{"a pod is evicted", time.Minute, 19, 8, false, longestSaving},
		{"its replacement is no return", time.Minute + time.Second, 20, 8, false, longestSaving},
		{"the demand falls", 10 * time.Minute, 10, 8, false, longestSaving},
		{"and returns", 20 * time.Minute, 11, 8, false, 20 * time.Minute / unstableDemandDivisor},
		{"the time since then counts", 50 * time.Minute, 11, 8, false, 30 * time.Minute},
		{"the machine's pods have just begun to fit elsewhere", time.Hour, 12, 8, true, 0},
		{"they still do, although demand returns", 3 * time.Hour, 13, 7, true, 2 * time.Hour},
		{"the machine is running empty", 4 * time.Hour, 14, 5, true, 0},
	} {
		horizon.demand.Needs = map[string]*podneeds.Need{"web": {Count: step.need}}
		m.Assignment.Pods = map[string]int32{"web": step.machine}
		m.Retiring = &plan.Retiring{Fits: step.fits}
		var in plan.Machine
		horizon.update(start.Add(step.at))
		horizon.describe(start.Add(step.at), m, &in)
		if in.SavingsHorizon != step.want {
			t.Errorf("%s: %s, want %s", step.rule, in.SavingsHorizon, step.want)
		}
	}
}

func TestALongFallCountsOnlyUpToItsCap(t *testing.T) {
	for _, c := range []struct {
		fall, want   time.Duration
		ignoresPlans bool
	}{
		{fall: 30 * time.Minute, want: 30 * time.Minute},
		{fall: 3 * time.Hour, want: 100 * time.Minute},
		{fall: 3 * time.Hour, ignoresPlans: true, want: 50 * time.Minute},
	} {
		horizon := &savingHorizon{demand: &rollups.Demand{}, trend: trend{fallDuration: c.fall}}
		horizon.demand.IgnoresPlans = c.ignoresPlans
		if got := horizon.fallHorizon(); got != c.want {
			t.Errorf("after a fall of %s, with IgnoresPlans %t: %s, want %s", c.fall, c.ignoresPlans, got, c.want)
		}
	}
}
