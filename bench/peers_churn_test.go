package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/informers"
	"sigs.k8s.io/yaml"

	"github.com/drover-sh/drover/bench/internal/churn"
	"github.com/drover-sh/drover/bench/internal/plot"
	"github.com/drover-sh/drover/internal/harness/comparison"
	"github.com/drover-sh/drover/internal/simulate"
)

const (
	// peerNodeStart is the time from the launch of a node until its Node exists.
	peerNodeStart = peerLaunchLatency + peerRegisterLatency
	// churnNotReady is how long a new Node is NotReady. In this time the pod of a DaemonSet is bound, as on a real node. Without it, other pods
	// may take its room by chance.
	churnNotReady = 3 * time.Second
	// churnWarmUp lets the programs that were started last fill their caches and connect.
	churnWarmUp = 10 * time.Second
	// churnOffset keeps the bursts of the sides apart. Together they would overload the machine.
	churnOffset = 32 * time.Second
	// maxLate is how long after its time an event may have been played.
	maxLate = 10 * time.Second
	// abortLate is the lateness at which a run ends at once.
	abortLate = time.Minute
)

// churnSide is a cluster in the run with churn.
type churnSide struct {
	churn.Side
	round  *peerRound
	player player
	meter  *churn.Meter
	log    *priceLog
	// played is the number of events so far.
	played int
	// figures are the last that were measured.
	figures churn.Figures
}

func churnSeed() uint64 { return uint64(size("DROVER_BENCH_PEERS_SEED", 1)) }

// churnScenario returns the scenario of a load, and its file.
func (p *peers) churnScenario(b *testing.B, load churn.Load) (*simulate.Scenario, []byte) {
	b.Helper()
	length := time.Duration(size("DROVER_BENCH_PEERS_MINUTES", 20)) * time.Minute
	scenario, err := load.Scenario(churnSeed(), length, comparison.Offerings(p.market), peerNodeStart+churnNotReady)
	if err != nil {
		b.Fatal(err)
	}
	file, err := yaml.Marshal(scenario)
	if err == nil {
		err = os.WriteFile(filepath.Join(roundDir(b, "churn-"+load.Name), "scenario.yaml"), file, 0o644)
	}
	if err != nil {
		b.Fatalf("writing the scenario: %v", err)
	}
	return scenario, file
}

// simulateChurn prints the simulator's figures for a load with each of Drover's sides. It starts no cluster.
func (p *peers) simulateChurn(b *testing.B, load churn.Load, chosen []churn.Side) {
	_, file := p.churnScenario(b, load)
	for _, predicted := range predictAll(b, file, chosen) {
		fmt.Printf("# %s, %s\n", load.Name, predicted)
	}
	b.ReportMetric(0, "ns/op")
}

// compareWithChurn plays the same load in the clusters of all sides at the same time, and in the simulator.
func (p *peers) compareWithChurn(b *testing.B, load churn.Load, chosen []churn.Side) {
	scenario, file := p.churnScenario(b, load)
	predictions := predictAll(b, file, chosen)

	var sides []*churnSide
	for _, c := range chosen {
		r := p.newRound(b, fmt.Sprintf("churn-%s-%s-%s", load.Name, c.Name, c.Settings))
		defer r.stop()
		r.settings = churnSettings(c)
		r.start(c.Name, churnNotReady)
		side := newChurnSide(r, c, scenario)
		defer side.log.close()
		sides = append(sides, side)
	}
	pause(churnWarmUp)
	// A run is long, so its figures are printed even if it ends early.
	defer printChurn(load, sides, predictions)
	playChurn(b, sides, scenario)
	p.saveChurn(b, load, scenario.Until.Duration, sides)
	checkChurn(b, load, sides, predictions)
}

// saveChurn writes the figures for `make bench-plot`.
func (p *peers) saveChurn(b *testing.B, load churn.Load, length time.Duration, sides []*churnSide) {
	run := plot.Run{Load: load.Name, Seed: churnSeed(), Minutes: length.Minutes()}
	for _, s := range sides {
		run.Points = append(run.Points, plot.Point{Side: s.Side, Bill: s.figures.Bill, Evictions: s.figures.Evictions})
	}
	if err := run.Save(filepath.Join(p.root, plot.Dir)); err != nil {
		b.Errorf("saving the figures: %v", err)
	}
}

// checkChurn prints all ratios, as a benchmark that fails prints no metrics.
func checkChurn(b *testing.B, load churn.Load, sides []*churnSide, predictions []prediction) {
	results := map[churn.Side]churn.Figures{}
	for _, s := range sides {
		results[s.Side] = s.figures
		harmed := s.figures.JobEvictions > 0 || s.figures.Outage > 0
		if s.IsDrover() && harmed {
			b.Errorf("%s: %d evictions of Jobs and an outage of %s, want none", s.Side, s.figures.JobEvictions, s.figures.Outage)
		}
		if s.figures.Unpriced > 0 {
			b.Errorf("%s: the bill lacks %d nodes whose instance types have no price", s.Side, s.figures.Unpriced)
		}
	}
	b.ReportMetric(0, "ns/op")
	for _, p := range predictions {
		for _, t := range churn.Targets(p.side, results, p.bill) {
			fmt.Printf("# %s, %s\n", load.Name, t)
			b.ReportMetric(t.Ratio(), fmt.Sprintf("%s-%s-%s", t.Side.Name, t.Side.Settings, t.Metric))
			if !t.Met() {
				b.Error(t)
			}
		}
	}
}

func newChurnSide(r *peerRound, side churn.Side, load *simulate.Scenario) *churnSide {
	r.b.Helper()
	s := &churnSide{Side: side, round: r, meter: churn.NewMeter(load.Offerings, peerNodeStart),
		player: player{client: r.client, scheduler: peerSides[side.Name].scheduler, cluster: load.Clusters[0]}}
	factory := informers.NewSharedInformerFactoryWithOptions(r.client, 0, informers.WithTransform(withoutManagedFields))
	r.follow(factory.Core().V1().Pods().Informer(),
		func(o any) { s.meter.SeePod(o.(*corev1.Pod), time.Since(r.began)) },
		func(o any) { s.meter.LosePod(o.(*corev1.Pod), time.Since(r.began)) })
	r.follow(factory.Core().V1().Nodes().Informer(),
		func(o any) { s.meter.SeeNode(o.(*corev1.Node), time.Since(r.began)) },
		func(o any) { s.meter.LoseNode(o.(*corev1.Node), time.Since(r.began)) })
	if err := s.player.createObjects(r.b.Context()); err != nil {
		r.b.Fatalf("%s: %v", side, err)
	}
	s.log = r.openPriceLog("second", "ready", "pending", "nodes", "price", "bill", "launched", "evictions")
	return s
}

// measure updates the side's figures, and logs them.
func (s *churnSide) measure(at time.Duration) {
	s.round.alive()
	s.round.mu.Lock()
	f := s.meter.Figures(time.Since(s.round.began))
	s.round.mu.Unlock()
	s.log.write(fmt.Sprint(at.Seconds()), fmt.Sprint(f.Ready), fmt.Sprint(f.Pending), fmt.Sprint(f.Nodes),
		fmt.Sprintf("%.3f", f.PricePerHour), fmt.Sprintf("%.4f", f.Bill), fmt.Sprint(f.Launches), fmt.Sprint(f.Evictions))
	s.figures = f
}

// advance measures the side at a time of its load, and returns the events that have become due.
func (s *churnSide) advance(load *simulate.Scenario, at time.Duration) (due []dueEvent) {
	if at < 0 || at > load.Until.Duration {
		return nil
	}
	s.measure(at)
	for ; s.played < len(load.Events) && load.Events[s.played].At.Duration <= at; s.played++ {
		due = append(due, dueEvent{s, &load.Events[s.played]})
	}
	return due
}

type dueEvent struct {
	side  *churnSide
	event *simulate.Event
}

// playChurn plays the events, whose times are whole seconds. Each side begins churnOffset after the one before it.
func playChurn(b *testing.B, sides []*churnSide, load *simulate.Scenario) {
	start := time.Now()
	end := load.Until.Duration + time.Duration(len(sides)-1)*churnOffset
	var late time.Duration
	for at := time.Duration(0); at <= end; at += time.Second {
		pause(at - time.Since(start))
		var due []dueEvent
		for i, s := range sides {
			due = append(due, s.advance(load, at-time.Duration(i)*churnOffset)...)
		}
		inParallel(b, len(due), func(i int) error {
			side := due[i].side
			event := due[i].event
			if err := side.player.play(b.Context(), event); err != nil {
				return fmt.Errorf("%s, event at %s: %w", side.Side, event.At.Duration, err)
			}
			return nil
		})
		late = max(late, time.Since(start)-at)
		if late > abortLate {
			b.Fatalf("the events at %s were %s late: select fewer sides with DROVER_BENCH_PEERS_SIDES", at, late.Round(time.Second))
		}
	}
	if late > maxLate {
		b.Errorf("events were up to %s late, want at most %s: the machine is too busy for these figures", late.Round(time.Second), maxLate)
	}
	fmt.Printf("# churn: %d events in %s, each at most %.1f s late\n", len(load.Events), load.Until.Duration, late.Seconds())
}

// simulatedSchedulers has the simulator's name for each scheduler.
var simulatedSchedulers = map[string]string{corev1.DefaultSchedulerName: "stock", "drover-scheduler": "drover"}

// prediction has the means of several simulations of a side, and the range of their bills.
type prediction struct {
	side                                              churn.Side
	scheduler                                         string
	seeds                                             int
	bill, lowest, highest, bound, launches, evictions float64
}

func predictAll(b *testing.B, file []byte, sides []churn.Side) []prediction {
	var predictions []prediction
	for _, side := range sides {
		if side.IsDrover() {
			predictions = append(predictions, predict(b, file, side))
		}
	}
	return predictions
}

// predict simulates a scenario with the scheduler and the policy of a side.
func predict(b *testing.B, file []byte, side churn.Side) prediction {
	p := prediction{side: side, scheduler: simulatedSchedulers[peerSides[side.Name].scheduler], seeds: size("DROVER_BENCH_PEERS_SIMULATIONS", 5)}
	seeds := float64(p.seeds)
	var bills []float64
	for seed := range uint64(p.seeds) {
		scenario, err := simulate.Parse(file)
		if err != nil {
			b.Fatal(err)
		}
		scenario.Seed = seed
		scenario.Policy = simulatedPolicy(side)
		scenario.Clusters[0].Scheduler = p.scheduler
		r, err := simulate.Run(b.Context(), scenario)
		if err != nil {
			b.Fatal(err)
		}
		bills = append(bills, r.CostTotal)
		p.bill += r.CostTotal / seeds
		p.bound += r.BoundTotal / seeds
		p.launches += float64(r.Launches) / seeds
		p.evictions += float64(r.Evictions) / seeds
	}
	p.lowest = slices.Min(bills)
	p.highest = slices.Max(bills)
	return p
}

func (p prediction) String() string {
	return fmt.Sprintf("%s, simulated with the scheduler %q, mean of %d seeds: $%.3f (%.3f to %.3f), %.1f evictions, %.0f nodes launched, $%.3f without waste",
		p.side, p.scheduler, p.seeds, p.bill, p.lowest, p.highest, p.evictions, p.launches, p.bound)
}

func printChurn(load churn.Load, sides []*churnSide, predictions []prediction) {
	for _, p := range predictions {
		fmt.Printf("# %s, %s\n", load.Name, p)
	}
	fmt.Printf("\n| churn/%s | bill | evictions | of Jobs | outage | wait, p99 | longest | nodes launched | Job pods finished | pending at the end |\n", load.Name)
	fmt.Println("|---|---|---|---|---|---|---|---|---|---|")
	for _, s := range sides {
		f := s.figures
		fmt.Printf("| %s | $%.3f | %d | %d | %.0f s | %.1f s | %.1f s | %d | %d | %d |\n", s.Side, f.Bill, f.Evictions, f.JobEvictions,
			f.Outage.Seconds(), f.WaitP99.Seconds(), f.WaitMax.Seconds(), f.Launches, f.Succeeded, f.Pending)
	}
	fmt.Println()
}
