package pooling

import (
	"fmt"
	"math"
	"runtime"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
)

var sides = []Side{Split, FirstCome, Shares, Preemption}

// BenchmarkPooling simulates five days for each variant and side. Waits are the mean and the 95th percentile of the Jobs of all days, in
// minutes. Bills are the mean of the days.
func BenchmarkPooling(b *testing.B) {
	run := func(name string, variant Variant) {
		for _, side := range sides {
			b.Run(name+"/"+string(side), func(b *testing.B) { report(b, simulateDays(b, side, variant)) })
		}
	}
	run("schedulers preempt", Variant{SchedulerPreempts: true})
	run("schedulers queue", Variant{})
	run("on-demand", Variant{OnDemand: true})
}

func simulateDays(b *testing.B, side Side, variant Variant) []Result {
	b.Helper()
	const seeds = 5
	group, ctx := errgroup.WithContext(b.Context())
	group.SetLimit(runtime.GOMAXPROCS(0))
	days := make([]Result, seeds)
	for i := range days {
		group.Go(func() (err error) {
			days[i], err = Simulate(ctx, Day(uint64(i+1)), side, variant)
			if err != nil {
				return fmt.Errorf("%s, seed %d: %w", side, i+1, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		b.Fatal(err)
	}
	return days
}

func report(b *testing.B, days []Result) {
	var sum Result
	for _, d := range days {
		sum.Work += d.Work
		sum.Lost += d.Lost
		sum.Hourly += d.Hourly
		sum.Prepaid += d.Prepaid
	}
	n := float64(len(days))
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(100*sum.Lost.Hours()/sum.Work.Hours(), "lost-%")
	b.ReportMetric((sum.Hourly+sum.Prepaid)/n, "bill")
	b.ReportMetric(sum.Prepaid/n, "bill-prepaid")
	reportWaits(b, days, Urgent, "urgent")
	reportWaits(b, days, Normal, "normal")
	reportWaits(b, days, Low, "low")
}

func reportWaits(b *testing.B, days []Result, priority int, name string) {
	var waits []time.Duration
	for _, d := range days {
		waits = append(waits, d.Waits[priority]...)
	}
	slices.Sort(waits)
	var sum time.Duration
	for _, wait := range waits {
		sum += wait
	}
	b.ReportMetric(sum.Minutes()/float64(len(waits)), name+"-mean")
	b.ReportMetric(waits[len(waits)*95/100].Minutes(), name+"-p95")
}

// Low Jobs want all machines for three hours. Two urgent pods come after one hour. All figures are rounded to hours of virtual time.
func TestWhatAnUrgentJobGetsOnEachSide(t *testing.T) {
	for name, c := range map[string]struct {
		side       Side
		variant    Variant
		cluster    string
		wait, lost float64
	}{
		"a split keeps its machines free":               {side: Split, cluster: "d"},
		"a split lends none":                            {side: Split, cluster: "a", wait: 2},
		"the scheduler preempts in its cluster":         {side: Split, variant: Variant{SchedulerPreempts: true}, cluster: "a", lost: 2},
		"first come takes nothing from another cluster": {side: FirstCome, variant: Variant{SchedulerPreempts: true}, cluster: "d", wait: 2},
		"Drover preempts in another cluster":            {side: Preemption, cluster: "d", lost: 2},
		"on-demand machines come before preemption":     {side: Preemption, variant: Variant{OnDemand: true}, cluster: "d"},
	} {
		t.Run(name, func(t *testing.T) {
			jobs := []Job{
				{Name: "low", Cluster: "a", Duration: 3 * time.Hour, Pods: machines, Priority: Low},
				{Name: "urgent", Cluster: c.cluster, At: time.Hour, Duration: time.Hour, Pods: 2, Priority: Urgent},
			}
			r, err := Simulate(t.Context(), jobs, c.side, c.variant)
			if err != nil {
				t.Fatal(err)
			}
			if wait := r.Waits[Urgent][0]; math.Round(wait.Hours()) != c.wait {
				t.Errorf("it waited %s, want about %.0f hours", wait, c.wait)
			}
			if math.Round(r.Lost.Hours()) != c.lost {
				t.Errorf("%s of work were lost, want about %.0f hours", r.Lost, c.lost)
			}
		})
	}
}

func TestPreemptionTakesThePodThatStartedLast(t *testing.T) {
	jobs := []Job{
		{Name: "old", Cluster: "a", Duration: 4 * time.Hour, Pods: machines - 1, Priority: Low},
		{Name: "young", Cluster: "a", At: 2 * time.Hour, Duration: 4 * time.Hour, Pods: 1, Priority: Low},
		{Name: "urgent", Cluster: "b", At: 3 * time.Hour, Duration: time.Hour, Pods: 1, Priority: Urgent},
	}
	r, err := Simulate(t.Context(), jobs, Preemption, Variant{})
	if err != nil {
		t.Fatal(err)
	}
	if r.Lost.Round(time.Hour) != time.Hour {
		t.Errorf("%s of work were lost, want the one hour of the young pod", r.Lost)
	}
}
