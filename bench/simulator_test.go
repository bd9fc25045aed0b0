package bench

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"

	pprofile "github.com/google/pprof/profile"

	"github.com/drover-sh/drover/internal/simulate"
)

// webServices is the number of services in the web workload.
const webServices = 40

// BenchmarkSimulator simulates the same hours of the web workload, and of ten times that in one cluster. It fails if a pod costs more in the
// large cluster, or if the CPU time of the engine, with its planner, grows more than 12 times. DROVER_BENCH_HOURS is the number of hours from
// noon (default: 12).
func BenchmarkSimulator(b *testing.B) {
	const times, maxEngineRatio = 10, 12
	hours := size("DROVER_BENCH_HOURS", 12)
	for b.Loop() {
		// A machine's speed varies from second to second, so the small cluster is measured for as long as the large one, before and after it.
		var few, many cost
		for run := range times {
			if run == times/2 {
				many = simulationCost(b, 0, times, hours)
			}
			// The small clusters are the parts of the large one. So both have exactly the same pods.
			one := simulationCost(b, run, 1, hours)
			few = cost{few.seconds + one.seconds/times, few.engine + one.engine/times, few.bill + one.bill/times,
				few.podDays + one.podDays/times, few.evictions + one.evictions/times}
		}
		b.ReportMetric(0, "ns/op")
		few.report(b, webServices)
		many.report(b, times*webServices)
		b.ReportMetric(many.seconds/few.seconds, "ratio")
		engineRatio := many.engine / few.engine
		priceRatio := many.perPodDay() / few.perPodDay()
		b.ReportMetric(engineRatio, "engine-ratio")
		b.ReportMetric(priceRatio, "price-ratio")
		// A benchmark that fails prints no metrics.
		fmt.Printf("# %d services: %s\n# %d services: %s\n", webServices, few, times*webServices, many)
		if engineRatio > maxEngineRatio {
			b.Errorf("the engine's CPU time grows %.1f times, want at most %d", engineRatio, maxEngineRatio)
		}
		if priceRatio > 1 {
			b.Errorf("a pod costs %.3f times as much in the large cluster, want at most 1", priceRatio)
		}
	}
}

// cost has the CPU time of a simulation and the engine's part of it, both in seconds, and the figures of its cluster.
type cost struct{ seconds, engine, bill, podDays, evictions float64 }

func (c cost) perPodDay() float64 { return c.bill / c.podDays }

func (c cost) report(b *testing.B, services int) {
	b.ReportMetric(c.seconds, fmt.Sprint("cpu-s-", services))
	b.ReportMetric(100*c.engine/c.seconds, fmt.Sprint("engine-%-", services))
	b.ReportMetric(c.perPodDay(), fmt.Sprint("price/pod-day-", services))
}

func (c cost) String() string {
	return fmt.Sprintf("%.0f pod days for %.4f each, %.0f evictions, %.1f s of CPU, of which the engine %.2f s",
		c.podDays, c.perPodDay(), c.evictions, c.seconds, c.engine)
}

// simulationCost simulates some instances of the web workload in one cluster, from the first.
func simulationCost(b *testing.B, first, instances, hours int) cost {
	services := instances * webServices
	file := webScenario(first*webServices, services, hours)
	var samples bytes.Buffer
	runtime.GC()
	if err := pprof.StartCPUProfile(&samples); err != nil {
		b.Fatal(err)
	}
	defer pprof.StopCPUProfile()
	before := cpuTime(b)
	scenario, err := simulate.Parse(file)
	if err != nil {
		b.Fatal(err)
	}
	result, err := simulate.Run(b.Context(), scenario)
	if err != nil {
		b.Fatal(err)
	}
	used := cpuTime(b) - before
	pprof.StopCPUProfile()
	if first == 0 {
		b.Logf("%d services: %d events, %.0f pods on average, at most %d nodes, %d launches, %d evictions",
			services, len(scenario.Events), result.PodDays*24/float64(hours), result.PeakNodes, result.Launches, result.Evictions)
	}
	if dir := os.Getenv("DROVER_BENCH_PROFILES"); dir != "" {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("simulator-%d.pprof", services)), samples.Bytes(), 0o600); err != nil {
			b.Fatal(err)
		}
	}
	return cost{used.Seconds(), used.Seconds() * engineShare(b, samples.Bytes()), result.CostTotal, result.PodDays, float64(result.Evictions)}
}

// engineShare returns the share of the simulator's samples in which it has called the autoscaler. Background work of the garbage collector
// belongs to neither.
func engineShare(b *testing.B, samples []byte) float64 {
	parsed, err := pprofile.ParseData(samples)
	if err != nil {
		b.Fatal(err)
	}
	var engine, all int64
	for _, sample := range parsed.Sample {
		in := func(prefix string) bool {
			return slices.ContainsFunc(sample.Location, func(l *pprofile.Location) bool {
				return slices.ContainsFunc(l.Line, func(line pprofile.Line) bool { return strings.HasPrefix(line.Function.Name, prefix) })
			})
		}
		const autoscaler = "github.com/drover-sh/drover/autoscaler"
		if in(autoscaler+".") || in(autoscaler+"/internal/") {
			engine += sample.Value[0]
		}
		if !in("runtime.gcBgMarkWorker") && !in("runtime.bgsweep") {
			all += sample.Value[0]
		}
	}
	return float64(engine) / float64(all)
}

// webScenario returns a cluster of services, numbered from first. Four of five follow a daily load with noise, like with a
// HorizontalPodAutoscaler. Each has a PodDisruptionBudget and is updated every third day, and there is a CronJob for every ten.
func webScenario(first, services, hours int) []byte {
	var out bytes.Buffer
	fmt.Fprintf(&out, "seed: 1\nuntil: %dh\nnodes: [{offering: '', launch: 10s, register: 50s}]\nofferings:\n", hours)
	for maker, discount := range []float64{1, 0.9, 0.85} {
		for gibPerCore := 2; gibPerCore <= 8; gibPerCore *= 2 {
			for _, cores := range []int{2, 4, 8, 16, 32, 48, 64, 96} {
				fmt.Fprintf(&out, "- {name: g%d-%dx%d, cost: %.4f, allocatable: {cpu: %dm, memory: %dMi, pods: '%d'}, domains: "+
					"[{name: a, stock: 1000}, {name: b, stock: 1000}, {name: c, stock: 1000}]}\n", maker, cores, gibPerCore,
					discount*float64(cores)*(0.034+0.0035*float64(gibPerCore)), cores*995-60, cores*gibPerCore*920, min(15*cores, 234))
			}
		}
	}
	template := func(app string, milliCores, mib int) string {
		return fmt.Sprintf("template: {metadata: {labels: {app: %s}}, spec: {containers: [{name: c, resources: {requests: {cpu: %dm, memory: %dMi}}}]}}",
			app, milliCores, mib)
	}
	out.WriteString("clusters:\n- id: c\n  scheduler: drover\n  pods: {start: 10s, stop: 10s}\n  objects:\n")
	for _, name := range []string{"logs", "metrics"} {
		fmt.Fprintf(&out, "  - {apiVersion: apps/v1, kind: DaemonSet, metadata: {name: %s}, spec: {%s}}\n", name, template(name, 100, 200))
	}
	for i := first; i < first+services; i++ {
		fmt.Fprintf(&out, "  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: s%d}, spec: "+
			"{maxUnavailable: 25%%, selector: {matchLabels: {app: s%[1]d}}}}\n", i)
	}
	out.WriteString("events:\n")
	event := func(second int, format string, args ...any) {
		fmt.Fprintf(&out, "- {at: %ds, cluster: c, %s}\n", second, fmt.Sprintf(format, args...))
	}
	for i := first; i < first+services; i++ {
		random := rand.New(rand.NewPCG(1, uint64(i)))
		milliCores := []int{100, 250, 250, 500, 500, 1000, 1000, 2000}[random.IntN(8)]
		event(0, "create: {name: s%d, %s}", i, template(fmt.Sprint("s", i), milliCores, milliCores*[]int{1, 2, 2, 4, 4, 8}[random.IntN(6)]))
		if minute := 1 + random.IntN(3*24*60); minute < hours*60 {
			event(minute*60, "rollout: {name: s%d}", i)
		}
		if i%5 == 4 {
			continue
		}
		last := 1
		for minute, replicas := range dailyReplicas(random, hours*60) {
			if replicas != last {
				event(minute*60+min(minute, 1)*(i%4)*15, "scale: {name: s%d, replicas: %d}", i, replicas) // the controller's period is 15 s
			}
			last = replicas
		}
	}
	for i := first / 10; i < (first+services)/10; i++ {
		job := []struct{ period, pods, milliCores, seconds int }{{300, 1, 500, 120}, {900, 3, 1000, 240}, {3600, 8, 2000, 900}, {86400, 20, 4000, 7200}}[i%4]
		for second := 60 * (2 + 7*i) % min(job.period, hours*3600); second < hours*3600; second += job.period {
			event(second, "create: {name: job%d-%d, kind: Job, replicas: %d, duration: %ds, %s}", i, second, job.pods, job.seconds,
				template("job", job.milliCores, 2*job.milliCores))
		}
	}
	return out.Bytes()
}

// dailyReplicas returns the replicas of a service in each minute, from noon: around its peak. Like a HorizontalPodAutoscaler, it ignores
// changes of less than 10%, and scales down only after five minutes.
func dailyReplicas(random *rand.Rand, minutes int) []int {
	peak := min(80, 3+math.Exp(2.4+0.8*random.NormFloat64()))
	peakHour := 14 + 1.5*random.NormFloat64()
	wanted := make([]int, minutes)
	replicas := make([]int, minutes)
	noise := 0.0
	current := 1
	for minute := range minutes {
		noise = 0.95*noise + 0.025*random.NormFloat64()
		load := peak * (0.65 + 0.35*math.Cos((12+float64(minute)/60-peakHour)*math.Pi/12)) * math.Exp(noise)
		wanted[minute] = current
		if math.Abs(load/float64(current)-1) > 0.1 {
			wanted[minute] = max(2, int(math.Ceil(load)))
		}
		current = max(wanted[minute], min(current, slices.Max(wanted[max(0, minute-4):minute+1])))
		replicas[minute] = current
	}
	return replicas
}
