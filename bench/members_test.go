package bench

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	v1alpha1 "github.com/drover-sh/drover/examples/parentchild/api/v1alpha1"
)

// The rate limit of each member is so low that nine members, the API server and the webhook leave a machine with two cores partly
// idle. So the limit determines the result, not the machine.
var memberBudget = size("DROVER_BENCH_BUDGET", 10)

// BenchmarkMembers measures how many Children one and nine members create, with 10 requests per second for each member. A Child
// takes two requests: get and create. The order of the runs is one, nine, nine, one, so that changes in the speed of the machine
// affect both. The results are:
//
//   - children/s-1, children/s-9: Children created per second by all members together;
//   - speedup: the ratio of the two;
//   - peak/mean: the distribution of the Virtual Nodes over the nine members;
//   - busy-%: the CPU load with nine members. Near 100, the machine limits the result.
func BenchmarkMembers(b *testing.B) {
	const virtualNodes = 1000
	window := time.Duration(size("DROVER_BENCH_SECONDS", 15)) * time.Second
	turns := []int{1, 9, 9, 1}
	r := startSharded(b, rigOptions{virtualNodes: virtualNodes, webhook: true})
	r.gate(false)
	total := 0
	for _, n := range turns {
		total += n
	}
	r.populate(total*memberBudget*int(window/time.Second+6)/2+100, false)
	for b.Loop() {
		var one, nine, busy []float64
		peak := 0
		for turn, n := range turns {
			for i := range n {
				r.join(memberConfig{Name: fmt.Sprintf("member-%d-%d", turn, i), QPS: float32(memberBudget), Workers: 5})
			}
			r.quiet(n)
			made, inUse := r.work(window)
			if n == 1 {
				one = append(one, made)
			} else {
				nine = append(nine, made)
				busy = append(busy, inUse)
				for _, s := range r.slices {
					peak = max(peak, s.Owned.Len())
				}
			}
			r.stopMembers()
		}
		b.Logf("one member: %.1f a second, nine: %.1f", one, nine)
		b.ReportMetric(median(one), "children/s-1")
		b.ReportMetric(median(nine), "children/s-9")
		b.ReportMetric(median(nine)/median(one), "speedup")
		b.ReportMetric(float64(peak)*9/virtualNodes, "peak/mean")
		b.ReportMetric(median(busy), "busy-%")
	}
}

// work opens the gate and returns the number of Children created per second, and the CPU load in percent.
func (r *shardedRig) work(window time.Duration) (made, busy float64) {
	r.b.Helper()
	r.gate(true)
	defer r.gate(false)
	pause(3 * time.Second) // until the burst of the rate limits is used up
	before := r.count()
	start := time.Now()
	idle, all := processorTime(r.b)
	pause(window)
	after := r.count()
	took := time.Since(start)
	idleThen, allThen := processorTime(r.b)
	if after+memberBudget >= r.parents {
		r.b.Fatalf("%d of %d Parents have their Child: the members were idle at the end", after, r.parents)
	}
	return float64(after-before) / took.Seconds(), 100 * (1 - (idleThen-idle)/(allThen-all))
}

// pause waits. It is part of a measurement, not for synchronization.
func pause(d time.Duration) { <-time.After(d) }

// count returns the number of Children.
func (r *shardedRig) count() int {
	r.b.Helper()
	var list v1alpha1.ChildList
	if err := r.client.List(r.b.Context(), &list); err != nil {
		r.b.Fatal(err)
	}
	return len(list.Items)
}

// stopMembers stops all members at the same time, without a handoff.
func (r *shardedRig) stopMembers() {
	r.b.Helper()
	for _, m := range r.members {
		go m.process.Stop(30 * time.Second)
	}
	for _, m := range r.members {
		<-m.process.Done()
	}
	r.note(func() { clear(r.members) })
}

// processorTime returns the idle time and the total time of all CPUs since the start of the machine.
func processorTime(b *testing.B) (idle, all float64) {
	b.Helper()
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		b.Fatal(err)
	}
	line, _, _ := strings.Cut(string(text), "\n")
	for i, field := range strings.Fields(line)[1:9] {
		n, err := strconv.ParseFloat(field, 64)
		if err != nil {
			b.Fatal(err)
		}
		all += n
		if i == 3 || i == 4 { // idle and iowait
			idle += n
		}
	}
	return idle, all
}
