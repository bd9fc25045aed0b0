package bench

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/go-logr/logr"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
)

// The size of BenchmarkSchedulerCPU.
var (
	cpuNodes       = size("DROVER_BENCH_CPU_NODES", 1000)
	cpuPods        = size("DROVER_BENCH_CPU_PODS", 600) // in each round
	cpuRounds      = size("DROVER_BENCH_CPU_ROUNDS", 3)
	cpuPodsPerNode = size("DROVER_BENCH_CPU_PODS_PER_NODE", 16) // in the shapes jobs and services
	cpuPending     = size("DROVER_BENCH_CPU_PENDING", 2000)     // in the shapes behind and churn
)

// settleTime is how long a scheduler gets to finish its background work, such as writing events, before its CPU time is read.
const settleTime = time.Second

// BenchmarkSchedulerCPU compares the CPU time per pod of drover-scheduler, with the chart's configuration, with that of kube-scheduler.
// It has one sub-benchmark for each of cpuShapes.
//
//	make bench-scheduler PART=jobs
//
// Each scheduler has its own API server. Both get the same objects at the same time, so that other load on the machine affects both alike.
// The results are medians over the rounds:
//
//   - ratio: the CPU time of drover-scheduler's process over that of kube-scheduler's; ratio-min and ratio-max are its range;
//   - ms/pod, KiB/pod, attempts/pod and writes/pod of each: CPU time, allocated memory, scheduling attempts and writes to the API server.
//
// DROVER_BENCH_PROFILES names a directory for CPU profiles. With it, each round takes at least profileTime.
func BenchmarkSchedulerCPU(b *testing.B) {
	ctrllog.SetLogger(logr.Discard())
	rig := startCPURig(b)
	for _, shape := range cpuShapes() {
		b.Run(shape.name, func(b *testing.B) {
			var kube, drover []schedulerUsage
			for b.Loop() {
				for range cpuRounds {
					used := rig.round(b, shape)
					kube = append(kube, used[rig.kube])
					drover = append(drover, used[rig.drover])
				}
			}
			reportCPURatio(b, kube, drover)
			reportUsagePerPod(b, "kube", kube, shape.measured.count)
			reportUsagePerPod(b, "drover", drover, shape.measured.count)
			b.ReportMetric(0, "ns/op")
		})
	}
}

// round plays the shape once in both clusters, and returns what each scheduler has used for it.
func (r *cpuRig) round(b *testing.B, shape cpuShape) map[*cpuCluster]schedulerUsage {
	b.Helper()
	r.setBackground(b, shape.background)
	before := map[*cpuCluster]schedulerUsage{}
	for _, c := range r.clusters() {
		c.awaitIdle(b)
		// A round has only a few garbage collections, so one more matters. Both schedulers start at the same point of the collector's cycle.
		c.collectGarbage(b)
		before[c] = c.readCounters(b)
	}
	awaitProfiles := r.startProfiles(b, shape.name)
	cpuBefore := r.readCPU(b)

	if shape.withChurn {
		r.churn(b)
	}
	r.createPods(b, shape.measured)
	pause(settleTime)

	cpuAfter := r.readCPU(b)
	awaitProfiles()
	used := map[*cpuCluster]schedulerUsage{}
	for _, c := range r.clusters() {
		after := c.readCounters(b)
		used[c] = schedulerUsage{
			cpuSeconds:     cpuAfter[c] - cpuBefore[c],
			allocatedBytes: after.allocatedBytes - before[c].allocatedBytes,
			attempts:       after.attempts - before[c].attempts,
			writes:         after.writes - before[c].writes,
		}
	}
	r.deletePods(b, shape.measured.name)
	if shape.withChurn {
		r.deleteChurnNodes(b)
	}
	return used
}

// schedulerUsage is what a scheduler's process has used.
type schedulerUsage struct{ cpuSeconds, allocatedBytes, attempts, writes float64 }

func reportCPURatio(b *testing.B, kube, drover []schedulerUsage) {
	byRound := make([]float64, len(kube))
	for i := range kube {
		byRound[i] = drover[i].cpuSeconds / kube[i].cpuSeconds
	}
	b.ReportMetric(median(byRound), "ratio")
	b.ReportMetric(slices.Min(byRound), "ratio-min")
	b.ReportMetric(slices.Max(byRound), "ratio-max")
}

func reportUsagePerPod(b *testing.B, scheduler string, byRound []schedulerUsage, pods int) {
	for unit, valueOf := range map[string]func(schedulerUsage) float64{
		"ms":       func(u schedulerUsage) float64 { return u.cpuSeconds * 1000 },
		"KiB":      func(u schedulerUsage) float64 { return u.allocatedBytes / 1024 },
		"attempts": func(u schedulerUsage) float64 { return u.attempts },
		"writes":   func(u schedulerUsage) float64 { return u.writes },
	} {
		var values []float64
		for _, used := range byRound {
			values = append(values, valueOf(used))
		}
		b.ReportMetric(median(values)/float64(pods), fmt.Sprintf("%s-%s/pod", scheduler, unit))
	}
}
