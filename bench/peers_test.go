package bench

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/drover-sh/drover/bench/internal/churn"
	"github.com/drover-sh/drover/internal/harness/comparison"
	"github.com/drover-sh/drover/internal/harness/controlplane"
)

const (
	// phaseLimit is the time-out for binding all pods. After it, the result is "never".
	phaseLimit = 15 * time.Minute
	// scaleDownTime is how long consolidation is observed after most pods were deleted.
	scaleDownTime = 5 * time.Minute
	// deletedPercent is the percentage of pods that are deleted from each ReplicaSet.
	deletedPercent = 70
	// burstTimeRatio and burstPriceRatio are the most that a burst may take and cost, as parts of Karpenter's figures.
	burstTimeRatio, burstPriceRatio = 0.8, 0.92

	burstSides = "karpenter,drover,drover-karpenter,drover-nodepool,drover-kube-scheduler"
	churnSides = churn.Karpenter + "," + churn.KarpenterBalanced + "," + churn.Drover + "," + churn.DroverNodePool
)

// peerZones are the zones of all nodes.
var peerZones = []string{"test-zone-a", "test-zone-b", "test-zone-c"}

// BenchmarkPeers compares Drover with Karpenter, for the same pods, instance types, prices and start times of nodes. Each side
// has its own control plane, one after the other. Only the nodes are simulated. `make bench-peers` builds Karpenter and runs the
// benchmark. It has a part for each of peerCases, one for each burst of pods, one with rules between pods, and one for each load with
// churn (churn/plain and churn/rules), whose sides run at the same time. The part "simulated" runs those loads only in the simulator.
// docs/benchmarks.md explains the results.
//
// Environment variables:
//
//   - DROVER_BENCH_PEERS_SIDES: names of peerSides (default: burstSides, and churnSides for the part with churn). The churn runs a side
//     with all of its settings, unless the name ends in /defaults or /thrifty. The other parts ignore that ending;
//   - DROVER_BENCH_PEERS_PODS: numbers of pods (default: 500,2000,5000);
//   - DROVER_BENCH_PEERS_ROUNDS (default: 3);
//   - DROVER_BENCH_PEERS_SETTLE: the seconds for which the price is observed after all pods are bound (default: 60);
//   - DROVER_BENCH_PEERS_SCALEDOWN: 0 leaves out the second phase, which takes five minutes a round;
//   - DROVER_BENCH_PEERS_MINUTES, DROVER_BENCH_PEERS_SEED: the length and the seed of the load with churn (defaults: 20 and 1);
//   - DROVER_BENCH_PEERS_SIMULATIONS: the number of seeds with which the simulator runs that load (default: 5);
//   - DROVER_BENCH_PEERS_LOGS: a folder that keeps all logs and configurations, and the price over time.
func BenchmarkPeers(b *testing.B) {
	root, err := controlplane.RepositoryRoot()
	if err != nil {
		b.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(root, karpenterProgram)); errors.Is(err, os.ErrNotExist) {
		b.Skipf("%s is not built: run `make bench-peers`", karpenterProgram)
	}
	sides := chosenNames(b, burstSides)
	ctrllog.SetLogger(logr.Discard())
	for _, c := range peerCases {
		b.Run("case="+c.name, func(b *testing.B) { c.compare(b, root, sides) })
	}
	p := &peers{root: root, market: readMarket(b, root), scaleDown: os.Getenv("DROVER_BENCH_PEERS_SCALEDOWN") != "0"}
	b.Run("rules", func(b *testing.B) { p.compareWithServices(b, sides) })
	b.Run("churn", func(b *testing.B) {
		for _, load := range churn.Loads {
			b.Run(load.Name, func(b *testing.B) { p.compareWithChurn(b, load, chosenSides(b, churnSides)) })
		}
	})
	b.Run("simulated", func(b *testing.B) {
		for _, load := range churn.Loads {
			b.Run(load.Name, func(b *testing.B) { p.simulateChurn(b, load, chosenSides(b, churnSides)) })
		}
	})
	for _, text := range choice("DROVER_BENCH_PEERS_PODS", "500,2000,5000") {
		pods, err := strconv.Atoi(text)
		if err != nil || pods < 1 {
			b.Fatalf("DROVER_BENCH_PEERS_PODS: %q is not a number of pods", text)
		}
		b.Run(fmt.Sprint("pods=", pods), func(b *testing.B) {
			results := map[string][]peerResult{}
			for n := range b.N * size("DROVER_BENCH_PEERS_ROUNDS", 3) {
				for _, side := range sides {
					result := p.round(b, side, pods, n)
					results[side] = append(results[side], result)
					fmt.Printf("# %d pods, round %d, %s: %s\n", pods, n+1, side, p.summary(result))
				}
			}
			p.report(b, pods, sides, results)
			checkRatio(b, "drover", boundColumn, burstTimeRatio, results)
			checkRatio(b, "drover-karpenter", boundColumn, burstTimeRatio, results)
			checkRatio(b, "drover", priceColumn, burstPriceRatio, results)
		})
	}
}

func chosenSides(b *testing.B, otherwise string) []churn.Side {
	b.Helper()
	sides, err := churn.ParseSides(choice("DROVER_BENCH_PEERS_SIDES", otherwise))
	if err != nil {
		b.Fatalf("DROVER_BENCH_PEERS_SIDES: %v", err)
	}
	for _, side := range sides {
		if peerSides[side.Name].start == nil {
			b.Fatalf("DROVER_BENCH_PEERS_SIDES: %q is not a side", side.Name)
		}
	}
	return sides
}

func chosenNames(b *testing.B, otherwise string) []string {
	b.Helper()
	var names []string
	for _, side := range chosenSides(b, otherwise) {
		if !slices.Contains(names, side.Name) {
			names = append(names, side.Name)
		}
	}
	return names
}

func choice(variable, otherwise string) []string {
	if text := os.Getenv(variable); text != "" {
		otherwise = text
	}
	return strings.Split(otherwise, ",")
}

type peers struct {
	root      string
	market    []comparison.InstanceType
	scaleDown bool
	// marketFile has the instance types for Karpenter, if they are not those of its kwok provider.
	marketFile string
}

// peerResult is the result of one round of one side.
type peerResult struct {
	// seconds until all pods were bound, or +Inf.
	seconds float64
	// Figures when all pods were bound, or after the time-out.
	bound comparison.Figures
	// settled are the figures a minute later, and settledPrice is the mean price of that minute.
	settled      comparison.Figures
	settledPrice float64
	// cpu is the CPU time of each program until then, in seconds.
	cpu map[string]float64
	// least is the lower bound of the price.
	least float64

	// after are the figures five minutes after most pods were deleted, afterPrice is the mean price of that time, and afterLeast the
	// lower bound.
	after                  comparison.Figures
	afterPrice, afterLeast float64
}

func (r peerResult) cpuSum() (sum float64) {
	for _, seconds := range r.cpu {
		sum += seconds
	}
	return sum
}

// planned is the percentage of the bound pods on a node that was launched for them. Karpenter does not publish its plan.
func (r peerResult) planned() float64 {
	if !r.bound.HasPlans {
		return math.NaN()
	}
	return 100 * float64(r.bound.Planned) / float64(r.bound.Bound)
}
