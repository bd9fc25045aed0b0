package day_test

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/drover-sh/drover/bench/internal/day"
	"github.com/drover-sh/drover/internal/simulate"
)

// karpenterDay is the environment variable with the path of the program hack/machines/day.
const karpenterDay = "DROVER_BENCH_KARPENTER_DAY"

var karpenterSettings = []struct {
	name        string
	environment []string
}{
	{name: "defaults"},
	{name: "balanced", environment: []string{"NODEPOOL_POLICY=Balanced"}},
	{name: "delayed", environment: []string{"NODEPOOL_CONSOLIDATE_AFTER=5m"}},
	{name: "thrifty", environment: []string{"PREFERENCE_POLICY=Ignore", "NODEPOOL_BUDGET=100%"}},
}

// BenchmarkKarpenter simulates the days of BenchmarkDay with Karpenter. It fails if they are not comparable with Drover's, and not if either side is
// cheaper. The seeds are 1 to DROVER_BENCH_DAY_SEEDS (default: 4).
func BenchmarkKarpenter(b *testing.B) {
	if os.Getenv(karpenterDay) == "" {
		b.Skipf("%s is not set: run make bench-day-karpenter", karpenterDay)
	}
	seeds := 4
	if n, err := strconv.Atoi(os.Getenv("DROVER_BENCH_DAY_SEEDS")); err == nil && n > 0 {
		seeds = n
	}
	for _, settings := range karpenterSettings {
		for _, shape := range day.Shapes {
			b.Run(settings.name+"/"+shape.Name, func(b *testing.B) { compareDays(b, shape, seeds, settings.environment) })
		}
	}
}

func compareDays(b *testing.B, shape day.Shape, seeds int, environment []string) {
	drover := make([]*simulate.Result, seeds)
	karpenter := make([]*simulate.Result, seeds)
	group, ctx := errgroup.WithContext(b.Context())
	group.SetLimit(runtime.GOMAXPROCS(0))
	for i := range seeds {
		group.Go(func() (err error) {
			seed := uint64(i + 1)
			if drover[i], err = day.Simulate(ctx, seed, shape, day.KubeScheduler); err != nil {
				return err
			}
			program := exec.CommandContext(ctx, os.Getenv(karpenterDay))
			// Karpenter's controllers rarely run at the same time. One thread and fewer garbage collections take less CPU time.
			program.Env = slices.Concat(os.Environ(), []string{"GOMAXPROCS=1", "GOGC=400"}, environment)
			program.Stderr = os.Stderr
			if karpenter[i], err = day.SimulateWithPeer(ctx, seed, shape, program); err != nil {
				return err
			}
			fmt.Printf("%s, seed %d\n  Karpenter: %s\n  Drover:    %s\n", b.Name(), seed, describe(karpenter[i]), describe(drover[i]))
			if err := day.CheckComparable(drover[i], karpenter[i]); err != nil {
				b.Errorf("seed %d: %v", seed, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		b.Fatal(err)
	}
	for side, s := range map[string]day.Summary{"karpenter": day.Summarize(karpenter...), "drover": day.Summarize(drover...)} {
		b.ReportMetric(s.BillRatio, side+"-bill-ratio")
		b.ReportMetric(s.Evictions, side+"-evictions")
	}
	b.ReportMetric(0, "ns/op")
}

func describe(r *simulate.Result) string {
	return fmt.Sprintf("%.3f times the bound of $%.2f, %.1f pod-days, %d evictions, %d launches, %.0f s of outage, p99 of %s until a pod is bound",
		r.CostTotal/r.BoundTotal, r.BoundTotal, r.PodDays, r.Evictions, r.Launches, r.OutageSeconds, r.TimeToBound.P99)
}

func TestOnlyTheSameDayIsComparable(t *testing.T) {
	drover := simulate.Figures{CostTotal: 120, BoundTotal: 100, PodDays: 300}
	for name, c := range map[string]struct {
		change     func(*simulate.Figures)
		comparable bool
	}{
		"a lower bill":           {change: func(f *simulate.Figures) { f.CostTotal = 101 }, comparable: true},
		"a higher bill":          {change: func(f *simulate.Figures) { f.CostTotal = 200 }, comparable: true},
		"pods that wait a while": {change: func(f *simulate.Figures) { f.PodDays = 299 }, comparable: true},
		"a bill below the bound": {change: func(f *simulate.Figures) { f.CostTotal = 99 }},
		"another bound":          {change: func(f *simulate.Figures) { f.BoundTotal = 103 }},
		"fewer pod-days":         {change: func(f *simulate.Figures) { f.PodDays = 290 }},
		"a pending pod":          {change: func(f *simulate.Figures) { f.Pending = 1 }},
		"a killed node":          {change: func(f *simulate.Figures) { f.NodesKilled = 1 }},
		"an evicted Job":         {change: func(f *simulate.Figures) { f.EvictionsOfJobs = 1 }},
	} {
		peer := drover
		c.change(&peer)
		if err := day.CheckComparable(&simulate.Result{Figures: drover}, &simulate.Result{Figures: peer}); (err == nil) != c.comparable {
			t.Errorf("%s: got the error %v, want comparable: %t", name, err, c.comparable)
		}
	}
}
