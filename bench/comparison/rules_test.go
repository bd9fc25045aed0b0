package comparison_test

import (
	"fmt"
	"os"
	"testing"
	"text/tabwriter"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/drover-sh/drover/bench/internal/services"
	"github.com/drover-sh/drover/internal/harness/comparison"
	"github.com/drover-sh/drover/internal/plan"
)

// ruleMixes returns the same services with each rule, and with all rules in turn.
func ruleMixes(count int, seed uint64) (mixes []comparison.Mix) {
	daemons := []corev1.ResourceList{{corev1.ResourceCPU: resource.MustParse("300m"), corev1.ResourceMemory: resource.MustParse("600Mi")}}
	for _, rule := range services.Rules {
		mixes = append(mixes, comparison.Mix{Name: rule.Name, Daemons: daemons, Pods: services.Draw(count, seed, rule)})
	}
	return append(mixes, comparison.Mix{Name: "all of these in turn", Daemons: daemons, Pods: services.Draw(count, seed, services.Rules...)})
}

// launchesFor plans with the autoscaler's default for soft rules. All pods have to get a node.
func launchesFor(t testing.TB, catalogue comparison.Catalogue, mix comparison.Mix, kubeScheduler bool) []plan.Launch {
	t.Helper()
	cluster := mix.Cluster()
	cluster.PreferenceShare = 0.05
	cluster.IgnoresPlans = kubeScheduler
	result := plan.Make(catalogue.Offerings(), cluster)
	for _, v := range result.Verdicts {
		if v.Short > 0 {
			t.Errorf("%s: %d pods of %s have no node: %s", mix.Name, v.Short, v.NeedID, v.Reason)
		}
	}
	return result.Launches
}

// BenchmarkPlansWithRules is BenchmarkPlans for 60 services with spreads and anti-affinity, and for both schedulers.
func BenchmarkPlansWithRules(b *testing.B) {
	out := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer out.Flush()
	fmt.Fprintln(out, "\nrule\tinstance types\twithout waste\tDrover\tfor kube-scheduler\tKarpenter\tnodes: Drover\tfor kube-scheduler\tKarpenter")
	mixes := ruleMixes(60, 1)
	for _, catalogue := range comparison.Catalogues() {
		bound := catalogue.LowerBound(mixes[0], 0) // it does not depend on rules
		for _, mix := range mixes {
			karpenter := planWithKarpenter(b, catalogue, mix)
			own := launchesFor(b, catalogue, mix, false)
			stock := launchesFor(b, catalogue, mix, true)
			fmt.Fprintf(out, "%s\t%s\t$%.2f\t$%.2f\t$%.2f\t$%.2f\t%d\t%d\t%d\n", mix.Name, catalogue.Name, bound,
				catalogue.Price(own), catalogue.Price(stock), karpenter.Price, len(own), len(stock), karpenter.Nodes)
			if price := max(catalogue.Price(own), catalogue.Price(stock)); price >= karpenter.Price {
				b.Errorf("%s, %s: Drover's nodes cost $%.3f, Karpenter's $%.3f", mix.Name, catalogue.Name, price, karpenter.Price)
			}
		}
	}
}

// BenchmarkManyServices measures the first plan for about 6,000 pods.
func BenchmarkManyServices(b *testing.B) {
	catalogue := comparison.Catalogues()[1]
	for _, mix := range ruleMixes(1080, 1) {
		for _, kubeScheduler := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s/kube-scheduler=%t", mix.Name, kubeScheduler), func(b *testing.B) {
				var launches []plan.Launch
				used := cpuSeconds(b)
				for b.Loop() {
					launches = launchesFor(b, catalogue, mix, kubeScheduler)
				}
				b.ReportMetric((cpuSeconds(b)-used)/float64(b.N), "cpu-s")
				b.ReportMetric(catalogue.Price(launches), "$/h")
				b.ReportMetric(float64(len(launches)), "nodes")
			})
		}
	}
}

func TestPlansWithRulesAreCloseToTheBound(t *testing.T) {
	catalogue := comparison.Catalogues()[0]
	mixes := ruleMixes(60, 2)
	bound := catalogue.LowerBound(mixes[0], 0) // it does not depend on rules
	for _, mix := range mixes {
		for kubeScheduler, most := range map[bool]float64{false: 1.10, true: 1.20} {
			if ratio := catalogue.Price(launchesFor(t, catalogue, mix, kubeScheduler)) / bound; ratio > most {
				t.Errorf("%s, kube-scheduler %t: %.3f times the bound, want at most %g", mix.Name, kubeScheduler, ratio, most)
			}
		}
	}
}
