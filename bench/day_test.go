package bench

import (
	"fmt"
	"runtime"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/drover-sh/drover/autoscaler/simulate"
	"github.com/drover-sh/drover/bench/internal/day"
)

// BenchmarkDay simulates working days with both schedulers, and fails if their figures exceed the limits of the package day. The seeds are 1
// to DROVER_BENCH_DAY_SEEDS (default: 4).
func BenchmarkDay(b *testing.B) {
	results := simulateDays(b, size("DROVER_BENCH_DAY_SEEDS", 4))
	fmt.Println("\n| scheduler | bill over bound | range | evictions | nodes launched | harm |")
	fmt.Println("|---|---|---|---|---|---|")
	for _, scheduler := range day.Schedulers {
		s := day.Summarize(results[scheduler]...)
		fmt.Printf("| %s | %.3f | %.3f to %.3f | %.0f | %.0f | %s |\n", scheduler.Name, s.BillRatio, s.Lowest, s.Highest, s.Evictions, s.Launches, s.Harm)
		b.ReportMetric(s.BillRatio, scheduler.Name+"-bill-ratio")
		if err := s.Check(scheduler); err != nil {
			b.Errorf("%s: %v", scheduler.Name, err)
		}
	}
	fmt.Println()
	b.ReportMetric(0, "ns/op")
}

func simulateDays(b *testing.B, seeds int) map[day.Scheduler][]*simulate.Result {
	b.Helper()
	group, ctx := errgroup.WithContext(b.Context())
	group.SetLimit(runtime.GOMAXPROCS(0))
	results := map[day.Scheduler][]*simulate.Result{}
	for _, scheduler := range day.Schedulers {
		days := make([]*simulate.Result, seeds)
		results[scheduler] = days
		for i := range days {
			group.Go(func() (err error) {
				days[i], err = day.Simulate(ctx, uint64(i+1), scheduler)
				return err
			})
		}
	}
	if err := group.Wait(); err != nil {
		b.Fatal(err)
	}
	return results
}
