package simulate

import (
	"strings"
	"testing"
	"time"
)

// runHarmless runs a scenario, and fails if its figures show harm. If the test fails for any reason, it logs the scenario and the result.
func runHarmless(t *testing.T, file string, watches ...watch) *Result {
	t.Helper()
	result, err := runWith(t.Context(), parse(t, file), together(watches...))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range harmIn(result) {
		t.Error(f)
	}
	t.Cleanup(func() {
		if t.Failed() {
			var text strings.Builder
			result.Print(&text)
			t.Logf("%s\n%s", file, &text)
		}
	})
	return result
}

// atTime returns a watch that calls do with the cluster "c", at a time after the start.
func atTime(at time.Duration, do func(*cluster)) watch {
	planned := false
	return watch{step: func(s *simulation) {
		if !planned {
			planned = true
			s.agenda.after(epoch.Add(at).Sub(s.agenda.now), func() { do(s.clusters["c"]) })
		}
	}}
}

// figuresNow returns the counts and prices of a running simulation with one cluster.
func figuresNow(c *cluster) (now Figures) {
	c.record(func(f *figures) {
		f.price()
		now = f.Figures
		now.Pending = f.waiting
	})
	return now
}

func actionsIn(f Figures) int { return f.Launches + f.Reclaims + f.Evictions }
