package comparison_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"text/tabwriter"
	"time"

	"github.com/drover-sh/drover/internal/harness/comparison"
	"github.com/drover-sh/drover/internal/plan"
)

// karpenterPlans is the environment variable with the path of the program hack/machines/plans.
const karpenterPlans = "DROVER_BENCH_KARPENTER_PLANS"

// BenchmarkPlans compares the nodes that Drover's planner and Karpenter's scheduler choose for the same pods and prices. It fails
// if Drover's nodes cost more.
func BenchmarkPlans(b *testing.B) {
	out := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer out.Flush()
	fmt.Fprintln(out, "\npods\tinstance types\twithout waste\tDrover\tKarpenter\tnodes: Drover\tKarpenter\ttime: Drover\tKarpenter")
	for _, mix := range comparison.Mixes() {
		for _, catalogue := range comparison.Catalogues() {
			karpenter := planWithKarpenter(b, catalogue, mix)
			start := time.Now()
			launches := plan.Make(catalogue.Offerings(), mix.Cluster()).Launches
			took := time.Since(start)
			price := catalogue.Price(launches)
			fmt.Fprintf(out, "%s\t%s\t$%.2f\t$%.2f\t$%.2f\t%d\t%d\t%d ms\t%.0f ms\n", mix.Name, catalogue.Name, catalogue.LowerBound(mix, 0),
				price, karpenter.Price, len(launches), karpenter.Nodes, took.Milliseconds(), 1000*karpenter.Seconds)
			if price > karpenter.Price {
				b.Errorf("%s, %s: Drover's nodes cost $%.3f, Karpenter's $%.3f", mix.Name, catalogue.Name, price, karpenter.Price)
			}
		}
	}
}

// BenchmarkPlansInARegion is BenchmarkPlans for 900 instance types and 5,000 pods. It also fails if Drover takes a tenth of Karpenter's
// time or more, on the clock or of the CPU. Drover's time is the mean of several plans, so that it includes garbage collections.
func BenchmarkPlansInARegion(b *testing.B) {
	const plans, maxRatio = 10, 0.1
	out := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer out.Flush()
	fmt.Fprintln(out, "\npods\tscheduler\tDrover\tKarpenter\tnodes: Drover\tKarpenter\tCPU: Drover\tKarpenter\tratio: CPU\tclock")
	region := comparison.Region()
	offerings := region.Offerings()
	for _, mix := range comparison.RegionMixes() {
		karpenter := planWithKarpenter(b, region, mix)
		for _, scheduler := range []string{"Drover's", "kube-scheduler"} {
			cluster := mix.Cluster()
			cluster.IgnoresPlans = scheduler == "kube-scheduler"
			runtime.GC()
			var result plan.Plan
			start := time.Now()
			used := cpuSeconds(b)
			for range plans {
				result = plan.Make(offerings, cluster)
			}
			clock := time.Since(start).Seconds() / plans
			cpu := (cpuSeconds(b) - used) / plans
			price := region.Price(result.Launches)
			fmt.Fprintf(out, "%s\t%s\t$%.2f\t$%.2f\t%d\t%d\t%.0f ms\t%.0f ms\t%.3f\t%.3f\n", mix.Name, scheduler, price, karpenter.Price,
				len(result.Launches), karpenter.Nodes, 1000*cpu, 1000*karpenter.CPUSeconds, cpu/karpenter.CPUSeconds, clock/karpenter.Seconds)
			for _, v := range result.Verdicts {
				if v.Short > 0 {
					b.Errorf("%s, %s: %d pods of %s have no node: %s", mix.Name, scheduler, v.Short, v.NeedID, v.Reason)
				}
			}
			if price > karpenter.Price {
				b.Errorf("%s, %s: Drover's nodes cost $%.3f, Karpenter's $%.3f", mix.Name, scheduler, price, karpenter.Price)
			}
			if ratio := max(cpu/karpenter.CPUSeconds, clock/karpenter.Seconds); ratio >= maxRatio {
				b.Errorf("%s, %s: Drover takes %.3f of Karpenter's time, want less than %v", mix.Name, scheduler, ratio, maxRatio)
			}
		}
	}
}

func cpuSeconds(b *testing.B) float64 {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatalf("reading the CPU time: %v", err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
}

// karpenterPlan is the output of hack/machines/plans.
type karpenterPlan struct {
	Nodes                      int
	Price, Seconds, CPUSeconds float64
}

func planWithKarpenter(b *testing.B, catalogue comparison.Catalogue, mix comparison.Mix) (result karpenterPlan) {
	program := os.Getenv(karpenterPlans)
	if program == "" {
		b.Skipf("%s is not set: run `make bench-plans`", karpenterPlans)
	}
	input, err := json.Marshal(map[string]any{"Types": catalogue.Types, "Pods": mix.Pods, "Daemons": mix.Daemons})
	if err != nil {
		b.Fatal(err)
	}
	command := exec.Command(program)
	command.Stdin = bytes.NewReader(input)
	command.Stderr = os.Stderr
	answer, err := command.Output()
	if err != nil {
		b.Fatalf("running %s for %s, %s: %v", program, mix.Name, catalogue.Name, err)
	}
	if err := json.Unmarshal(answer, &result); err != nil {
		b.Fatalf("reading the output of %s: %v", program, err)
	}
	return result
}
