package schedulers

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"
)

const (
	// maxPods keeps the requests of most rounds within the burst of the chart's rate limit.
	maxPods = 500
	// profileSeconds is the length of a CPU profile. A scheduler cannot be told to end a profile early.
	profileSeconds = 5
)

// sizes are the clusters. The larger ones have fewer rounds, as these take much longer.
var sizes = []struct {
	title         string
	nodes, rounds int
}{
	{title: "100 nodes", nodes: 100, rounds: 3},
	{title: "1,000 nodes", nodes: 1000, rounds: 2},
	{title: "5,000 nodes", nodes: 5000, rounds: 1},
}

// BenchmarkSchedulerCPU has a sub-benchmark for each size of the cluster, and in that one for each of Shapes:
//
//	make bench-scheduler PART=1000-nodes/spread
//
// It prints a table for each size. The metrics are the ratios of that table, and their range over the rounds.
//
// DROVER_BENCH_CPU_PODS and DROVER_BENCH_CPU_ROUNDS change the size of a shape. DROVER_BENCH_PROFILES names a directory for CPU profiles
// of drover-scheduler. For the side Earlier, see envEarlier.
func BenchmarkSchedulerCPU(b *testing.B) {
	pods := numberIn(b, "DROVER_BENCH_CPU_PODS", 250)
	if pods%replicas != 0 || pods > maxPods {
		b.Fatalf("DROVER_BENCH_CPU_PODS: %d: must be a multiple of %d, and at most %d", pods, replicas, maxPods)
	}
	for _, size := range sizes {
		rounds := numberIn(b, "DROVER_BENCH_CPU_ROUNDS", size.rounds)
		b.Run(fmt.Sprint(size.nodes, "-nodes"), func(b *testing.B) {
			r := &rig{nodes: size.nodes, dir: b.TempDir()}
			defer r.stop(b)
			var rows []Row
			for _, shape := range Shapes {
				b.Run(shape.Name, func(b *testing.B) {
					row := Row{Shape: shape.Name, Results: map[SideName][]Result{}}
					if r.start(b, shape.Setting) {
						r.play(b, shape, replicas) // the first pods of a process are slower
					}
					for b.Loop() {
						for range rounds {
							for side, result := range r.play(b, shape, pods) {
								row.Results[side] = append(row.Results[side], result)
							}
						}
					}
					report(b, row)
					rows = append(rows, row)
				})
			}
			if len(rows) > 0 {
				fmt.Printf("\n### %s\n\n%s\n", size.title, Table(rows))
			}
		})
	}
}

func numberIn(b *testing.B, variable string, otherwise int) int {
	b.Helper()
	text := os.Getenv(variable)
	if text == "" {
		return otherwise
	}
	number, err := strconv.Atoi(text)
	if err != nil || number < 1 {
		b.Fatalf("%s: %q: must be a positive number", variable, text)
	}
	return number
}

func report(b *testing.B, row Row) {
	b.ReportMetric(0, "ns/op")
	for _, peer := range row.Sides()[1:] {
		least, greatest := row.RatioRange(peer)
		b.ReportMetric(row.Ratio(peer), "to-"+string(peer))
		b.ReportMetric(least, "to-"+string(peer)+"-min")
		b.ReportMetric(greatest, "to-"+string(peer)+"-max")
	}
}

// rig has the schedulers of all sides for one size of the cluster.
type rig struct {
	nodes int
	dir   string
	// cluster is nil while no schedulers run.
	cluster    *Cluster
	schedulers []*Scheduler
	rounds     int
}

// start starts the schedulers, unless they are running with that setting.
func (r *rig) start(t testing.TB, setting Setting) (started bool) {
	t.Helper()
	if r.cluster != nil && r.cluster.setting == setting {
		return false
	}
	r.stop(t)
	sides, err := Sides(setting)
	if err != nil {
		t.Fatal(err)
	}
	cluster := NewCluster(r.nodes, setting)
	for _, side := range sides {
		scheduler, err := Start(t.Context(), side, cluster, filepath.Join(r.dir, fmt.Sprint(side.Name, "-", r.rounds)))
		if err != nil {
			t.Fatal(err)
		}
		r.schedulers = append(r.schedulers, scheduler)
	}
	r.cluster = cluster
	return true
}

// play gives the same round to one side after the other.
func (r *rig) play(t testing.TB, shape Shape, pods int) map[SideName]Result {
	t.Helper()
	r.rounds++
	script := NewScript(shape, r.cluster, pods, r.rounds)
	results := map[SideName]Result{}
	for _, scheduler := range r.schedulers {
		var profile errgroup.Group
		startProfile := func() { profile.Go(func() error { return r.saveProfile(t, scheduler) }) }
		result, err := scheduler.Play(t.Context(), script, startProfile)
		if err := errors.Join(err, profile.Wait()); err != nil {
			r.stop(t) // the next shape needs a cluster without the pods of this one
			t.Fatal(err)
		}
		results[scheduler.Name] = result
	}
	return results
}

func (r *rig) saveProfile(t testing.TB, scheduler *Scheduler) error {
	dir := os.Getenv("DROVER_BENCH_PROFILES")
	if dir == "" || scheduler.Name != Drover {
		return nil
	}
	profile, err := scheduler.CPUProfile(profileSeconds)
	if err != nil {
		return err
	}
	name := fmt.Sprint(strings.ReplaceAll(t.Name(), "/", "-"), "-", r.rounds, ".pprof")
	return os.WriteFile(filepath.Join(dir, name), profile, 0o644)
}

func (r *rig) stop(t testing.TB) {
	t.Helper()
	for _, scheduler := range r.schedulers {
		if err := scheduler.Stop(); err != nil {
			t.Error(err)
		}
	}
	r.schedulers = nil
	r.cluster = nil
}
