package bench

import (
	"fmt"
	"runtime"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/drover-sh/drover/bench/internal/day"
	"github.com/drover-sh/drover/internal/simulate"
)

// BenchmarkDay simulates working days in each shape with both schedulers, and fails if their figures exceed the limits of the package day. The seeds are 1
// to DROVER_BENCH_DAY_SEEDS (default: 4).
func BenchmarkDay(b *testing.B) {
	fmt.Println("\n| shape | scheduler | bill over bound | range | evictions | nodes launched | harm |")
	fmt.Println("|---|---|---|---|---|---|---|")
	for _, shape := range day.Shapes {
		reportDays(b, shape)
	}
	fmt.Println()
	b.ReportMetric(0, "ns/op")
}

func reportDays(b *testing.B, shape day.Shape) {
	b.Helper()
	results := simulateDays(b, shape, size("DROVER_BENCH_DAY_SEEDS", 4))
	for _, scheduler := range day.Schedulers {
		s := day.Summarize(results[scheduler]...)
		fmt.Printf("| %s | %s | %.3f | %.3f to %.3f | %.0f | %.0f | %s |\n",
			shape.Name, scheduler.Name, s.BillRatio, s.Lowest, s.Highest, s.Evictions, s.Launches, s.Harm)
		if shape.Name == day.Usual.Name {
			b.ReportMetric(s.BillRatio, scheduler.Name+"-bill-ratio")
		}
		if err := s.Check(shape, scheduler); err != nil {
			b.Errorf("%s, %s: %v", shape.Name, scheduler.Name, err)
		}
	}
}

func simulateDays(b *testing.B, shape day.Shape, seeds int) map[day.Scheduler][]*simulate.Result {
	b.Helper()
	group, ctx := errgroup.WithContext(b.Context())
	group.SetLimit(runtime.GOMAXPROCS(0))
	results := map[day.Scheduler][]*simulate.Result{}
	for _, scheduler := range day.Schedulers {
		days := make([]*simulate.Result, seeds)
		results[scheduler] = days
		for i := range days {
			group.Go(func() (err error) {
				days[i], err = day.Simulate(ctx, uint64(i+1), shape, scheduler)
				return err
			})
		}
	}
	if err := group.Wait(); err != nil {
		b.Fatal(err)
	}
	return results
}
