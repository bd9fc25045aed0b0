package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sort"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/informers"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/autoscaler/simulate"
	"github.com/drover-sh/drover/bench/comparison"
	"github.com/drover-sh/drover/bench/internal/churn"
)

const (
	// peerNodeStart is the time from the launch of a node until its Node exists.
	peerNodeStart = peerLaunchLatency + peerRegisterLatency
	// churnNotReady is how long a new Node is NotReady. In this time the pod of a DaemonSet is bound, as on a real node. Without it, other pods
	// may take its room by chance.
	churnNotReady = 3 * time.Second
	// churnWarmUp lets the programs that were started last fill their caches and connect.
	churnWarmUp = 10 * time.Second
	// maxLate is how long after its time an event may have been played.
	maxLate = 10 * time.Second
	// predictions is the number of seeds with which the simulator runs the load.
	predictions = 5
)

// churnSide is a cluster in the run with churn.
type churnSide struct {
	name   string
	round  *peerRound
	player player
	meter  *churn.Meter
	log    *priceLog
}

// compareWithChurn plays the same load in the clusters of all sides at the same time, and in the simulator.
func (p *peers) compareWithChurn(b *testing.B, names []string) {
	length := time.Duration(size("DROVER_BENCH_PEERS_MINUTES", 20)) * time.Minute
	load, err := churn.Load(uint64(size("DROVER_BENCH_PEERS_SEED", 1)), length, comparison.Offerings(p.market), peerNodeStart+churnNotReady)
	if err != nil {
		b.Fatal(err)
	}
	file, err := yaml.Marshal(load)
	if err == nil {
		err = os.WriteFile(filepath.Join(roundDir(b, "churn"), "scenario.yaml"), file, 0o644)
	}
	if err != nil {
		b.Fatalf("writing the scenario: %v", err)
	}
	predicted := predict(b, file)

	var sides []*churnSide
	for _, name := range names {
		r := p.newRound(b, "churn-"+name)
		defer r.stop()
		r.start(name, churnNotReady)
		side := newChurnSide(r, name, load)
		defer side.log.close()
		sides = append(sides, side)
	}
	pause(churnWarmUp)
	results := playChurn(b, sides, load)

	printChurn(names, results, predicted)
	b.ReportMetric(0, "ns/op")
	for _, t := range churn.Targets(results, predicted.bill) {
		b.ReportMetric(t.Ratio(), t.Metric)
		if !t.Met() {
			b.Error(t)
		}
	}
}

func newChurnSide(r *peerRound, name string, load *simulate.Scenario) *churnSide {
	r.b.Helper()
	s := &churnSide{name: name, round: r, meter: churn.NewMeter(load.Offerings, peerNodeStart),
		player: player{client: r.client, scheduler: peerSides[name].scheduler, cluster: load.Clusters[0]}}
	factory := informers.NewSharedInformerFactoryWithOptions(r.client, 0, informers.WithTransform(withoutManagedFields))
	r.follow(factory.Core().V1().Pods().Informer(),
		func(o any) { s.meter.SeePod(o.(*corev1.Pod), time.Since(r.began)) },
		func(o any) { s.meter.LosePod(o.(*corev1.Pod), time.Since(r.began)) })
	r.follow(factory.Core().V1().Nodes().Informer(),
		func(o any) { s.meter.SeeNode(o.(*corev1.Node), time.Since(r.began)) },
		func(o any) { s.meter.LoseNode(o.(*corev1.Node), time.Since(r.began)) })
	if err := s.player.createObjects(r.b.Context()); err != nil {
		r.b.Fatalf("%s: %v", name, err)
	}
	s.log = r.openPriceLog("second", "ready", "pending", "nodes", "price", "bill", "launched", "evictions")
	return s
}

// measure logs the side's figures, and returns them.
func (s *churnSide) measure(at time.Duration) churn.Figures {
	s.round.alive()
	s.round.mu.Lock()
	f := s.meter.Figures(time.Since(s.round.began))
	s.round.mu.Unlock()
	s.log.write(fmt.Sprint(at.Seconds()), fmt.Sprint(f.Ready), fmt.Sprint(f.Pending), fmt.Sprint(f.Nodes),
		fmt.Sprintf("%.3f", f.PricePerHour), fmt.Sprintf("%.4f", f.Bill), fmt.Sprint(f.Launches), fmt.Sprint(f.Evictions))
	return f
}

// playChurn plays the events, whose times are whole seconds. It returns the last figures of each side.
func playChurn(b *testing.B, sides []*churnSide, load *simulate.Scenario) map[string]churn.Figures {
	results, events, start := map[string]churn.Figures{}, load.Events, time.Now()
	var late time.Duration
	for at := time.Duration(0); at <= load.Until.Duration; at += time.Second {
		pause(at - time.Since(start))
		for _, s := range sides {
			results[s.name] = s.measure(at)
		}
		due := sort.Search(len(events), func(i int) bool { return events[i].At.Duration > at })
		inParallel(b, due*len(sides), func(i int) error {
			side := sides[i%len(sides)]
			if err := side.player.play(b.Context(), &events[i/len(sides)]); err != nil {
				return fmt.Errorf("%s, event at %s: %w", side.name, at, err)
			}
			return nil
		})
		events, late = events[due:], max(late, time.Since(start)-at)
	}
	if late > maxLate {
		b.Errorf("events were up to %s late, want at most %s: the machine is too busy for these figures", late.Round(time.Second), maxLate)
	}
	fmt.Printf("# churn: %d events in %s, each at most %.1f s late\n", len(load.Events), load.Until.Duration, late.Seconds())
	return results
}

// prediction has the means of several simulations, and the range of their bills.
type prediction struct {
	bill, lowest, highest, bound, launches, evictions float64
}

func predict(b *testing.B, file []byte) (p prediction) {
	var bills []float64
	for seed := range uint64(predictions) {
		scenario, err := simulate.Parse(file)
		if err != nil {
			b.Fatal(err)
		}
		scenario.Seed = seed
		r, err := simulate.Run(b.Context(), scenario)
		if err != nil {
			b.Fatal(err)
		}
		bills = append(bills, r.CostTotal)
		p.bill += r.CostTotal / predictions
		p.bound += r.BoundTotal / predictions
		p.launches += float64(r.Launches) / predictions
		p.evictions += float64(r.Evictions) / predictions
	}
	p.lowest, p.highest = slices.Min(bills), slices.Max(bills)
	return p
}

func printChurn(names []string, results map[string]churn.Figures, p prediction) {
	fmt.Print("\n| churn | bill | evictions | of Jobs | outage | wait, p99 | longest | nodes launched | Job pods finished | pending at the end |\n",
		"|---|---|---|---|---|---|---|---|---|---|\n")
	for _, name := range names {
		f := results[name]
		fmt.Printf("| %s | $%.3f | %d | %d | %.0f s | %.1f s | %.1f s | %d | %d | %d |\n", name, f.Bill, f.Evictions, f.JobEvictions,
			f.Outage.Seconds(), f.WaitP99.Seconds(), f.WaitMax.Seconds(), f.Launches, f.Succeeded, f.Pending)
	}
	fmt.Printf("\nSimulated for drover, mean of %d seeds: $%.3f (%.3f to %.3f), %.0f evictions, %.0f nodes launched. Without waste: $%.3f.\n\n",
		predictions, p.bill, p.lowest, p.highest, p.evictions, p.launches, p.bound)
}
