package dispatch

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/gangload"
	"github.com/drover-sh/drover/internal/kueue/timeline"
)

// seeds returns how many random cases a test runs. DROVER_BACKFILL_SEEDS raises the number.
func seeds(t *testing.T, inCI string) uint64 {
	n, err := strconv.ParseUint(cmp.Or(os.Getenv("DROVER_BACKFILL_SEEDS"), inCI), 10, 32)
	if err != nil {
		t.Fatal("DROVER_BACKFILL_SEEDS:", err)
	}
	return n
}

// busy adds nodes to a cluster whose pods end at some time.
func (f *fleet) busy(cluster, rack string, n int32, end time.Time) {
	full := shape("h100", rack)
	full.Resources = nil
	report := f.views[cluster].Room
	report.Nodes = append(report.Nodes, &fleetpb.FreeRoom{Shape: full, Count: n,
		Later: &fleetpb.FreeRoom{Shape: shape("h100", rack)}, LaterTime: timestamppb.New(end)})
}

func limit(wl *kueue.Workload, d time.Duration) {
	wl.Spec.MaximumExecutionTimeSeconds = new(int32(d.Seconds()))
}

func TestAJobThatEndsInTimeBorrowsWhatAGangCollects(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 4, time.Minute, 1, "east")
	f.submit("large", 16)
	f.now = f.now.Add(5 * time.Minute)
	free := f.now.Add(time.Hour)
	f.empty("east", "h100", "r1", 2)
	f.busy("east", "r1", 10, free)
	f.submit("endless", 1)
	limit(f.submit("long", 1), time.Hour)
	limit(f.submit("on-nodes", 2), 58*time.Minute+30*time.Second)
	limit(f.submit("not-after-a-launch", 1), 58*time.Minute+30*time.Second)
	limit(f.submit("on-stock", 3), 30*time.Minute)

	releases, decisions := f.decide()
	mentions(t, decisions[0].Start, "it starts by "+timeline.Format(free.Add(75*time.Second+30*time.Second)))
	mentions(t, decisions[1].Start, "its start is unknown, as later jobs may overtake it until")
	f.carryOut(releases, decisions)
	f.expect("large: Collecting, 1 h100/r1 for east", "endless: NoCapacity", "long: NoCapacity", "on-nodes: east h100",
		"not-after-a-launch: NoCapacity", "on-stock: east h100, 3 h100/r1 for east")
}

func TestAStrictQueueHasNoBackfill(t *testing.T) {
	for _, strict := range []string{"large", "short"} {
		f := newFleet(t)
		f.offer("h100", "r1", 6, time.Minute, 1, "east")
		f.submit("large", 16)
		f.now = f.now.Add(5 * time.Minute)
		f.busy("east", "r1", 10, f.now.Add(time.Hour))
		limit(f.submit("short", 1), time.Minute)
		for _, wl := range f.workloads {
			wl.Status.Admission = &kueue.Admission{ClusterQueue: kueue.ClusterQueueReference(wl.Name)}
		}
		queue := kueue.ClusterQueue{Spec: kueue.ClusterQueueSpec{QueueingStrategy: kueue.StrictFIFO}}
		queue.Name = strict
		jobs := Jobs(f.workloads, map[string][]string{"multikueue": {"east"}}, f.now)
		MarkStrict(jobs, []kueue.ClusterQueue{queue})
		if _, decisions := f.dispatcher.Decide(f.now, jobs, f.views); decisions[1].Reason != ReasonNoCapacity {
			t.Errorf("the queue of %s is StrictFIFO, and the short job is %s", strict, decisions[1].Reason)
		}
	}
}

func TestAGangLendsNothingWhileItsStartIsUnknown(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 6, time.Minute, 1, "east")
	f.submit("large", 16)
	f.now = f.now.Add(5 * time.Minute)
	f.busy("east", "r1", 9, f.now.Add(time.Hour))
	limit(f.submit("short", 1), time.Minute)
	_, decisions := f.decide()
	mentions(t, decisions[0].Start, "a job before it has no time limit")
	f.expect("large: Collecting, 6 h100/r1 for east", "short: NoCapacity")
}

func TestAGangStillPausesIfNodesOfAnotherClusterNeverReturn(t *testing.T) {
	f := newFleet(t)
	f.offer("h100", "r1", 6, time.Minute, 1, "east", "west")
	f.empty("east", "h100", "r1", 5)
	f.empty("west", "h100", "r1", 5)
	f.submit("large", 16)
	for _, step := range []struct {
		after        time.Duration
		reason, says string
	}{
		{5 * time.Minute, ReasonCollecting, "it starts by"}, {8 * time.Minute, ReasonCollecting, "unknown"}, {time.Hour, ReasonNoCapacity, "unknown"},
	} {
		f.now = f.now.Add(step.after)
		releases, decisions := f.decide()
		f.carryOut(releases, decisions)
		mentions(t, decisions[0].Reason+decisions[0].Start, step.reason, step.says)
	}
}

// Limits are loose, exact or too short, or missing.
func TestBackfillDelaysNoGangBeyondTheTimeShownToIt(t *testing.T) {
	var collectors int
	for seed := range seeds(t, "4") {
		random := rand.New(rand.NewPCG(seed, 1))
		load := gangload.Load(60, seed)
		for i := range load {
			g := &load[i]
			g.Arrival /= 2
			g.Run = time.Duration(1+random.IntN(25)) * time.Minute
			g.Limit = []time.Duration{g.Run / 2, g.Run, g.Run, 3 * g.Run}[random.IntN(4)]
			if random.IntN(20) == 0 {
				g.Limit = 0
			}
		}
		s := newSimulation(t)
		s.play(load)
		for _, j := range s.jobs {
			if j.collected {
				collectors++
			}
			if first := slices.MinFunc(j.shown, time.Time.Compare); j.started.After(first) {
				t.Errorf("seed %d: %s with %d pods has started %s after a time shown to it", seed, j.Name, j.Pods, j.started.Sub(first))
			}
		}
	}
	if collectors == 0 {
		t.Error("no gang has collected with a known start")
	}
}

// This is the load of BenchmarkGangs with time limits. Run it with -v for the figures.
func TestBackfillUsesIdleMachines(t *testing.T) {
	var with, without figures
	for seed := range seeds(t, "1") {
		for strict, sum := range map[bool]*figures{false: &with, true: &without} {
			s := newSimulation(t)
			s.strict = strict
			s.play(gangload.Load(200, seed+1))
			sum.add(s)
		}
	}
	text := fmt.Sprintf("with backfill: %s\nwithout: %s", with, without)
	t.Log(text)
	if with.punctual*100 < with.jobs*95 || with.idle >= without.idle {
		t.Error("backfill has to save idle time, and 95% of the jobs have to start in time")
	}
}
