package autoscaler

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/proto"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/protocol/providerevent"
)

// These tests run the scenarios of internal/plan/sim_test.go with engine, store, provider and the real planner.

type states = map[machine.State]int

func small(stock int32) provider.Offering {
	return offering("small", 16, 1.3, map[string]int32{"a": stock})
}

// active launches n machines of 16 cores, each for one pod of 10 cores.
func (w *world) active(cluster string, n int32) {
	w.t.Helper()
	w.demand(cluster, cpuNeed(10, n))
	w.advance(65 * time.Second)
	w.want(cluster, states{machine.Active: int(n)})
}

func TestMachinesFollowTheDemand(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 8)
	if got := len(w.cloud.Launched()); got != 8 {
		t.Fatalf("launched %d machines, want 8", got)
	}
	w.demand("east")
	w.advance(3 * time.Minute)
	w.want("east", states{})
	if left := w.cloud.Machines(); len(left) != 0 {
		t.Errorf("the cloud still has %v", left)
	}
}

func TestConstantDemandNeedsNoAction(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100), offering("large", 64, 4, map[string]int32{"a": 10, "b": 10}))
	w.demand("east", cpuNeed(1, 100), cpuNeed(6, 7), cpuNeed(30, 3))
	w.advance(5 * time.Minute)
	before := len(w.notes)
	launched := len(w.cloud.Launched())
	w.advance(30 * time.Minute)
	if got := w.notes[before:]; len(got) > 0 || len(w.cloud.Launched()) != launched {
		t.Errorf("constant demand made the engine act:\n%s", strings.Join(got, "\n"))
	}
}

// Case 2.
func TestAfterARestartOnlyReportingClustersAreReclaimed(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("a", 4)
	w.active("b", 4)
	// Cluster b has a surplus machine, but its roll-up is from before the restart.
	w.demand("b", cpuNeed(10, 3))
	w.advance(5 * time.Second)
	w.operator("b").silent = true
	w.start()
	w.demand("a", cpuNeed(10, 3))
	w.advance(10 * time.Minute)
	w.want("a", states{machine.Active: 3})
	w.want("b", states{machine.Active: 4})
	if !w.engine().Status("b").Silent {
		t.Error("cluster b is silent and not flagged")
	}
	if w.engine().Status("a").Silent {
		t.Error("cluster a is flagged as silent")
	}
	if n := len(w.cloud.Launched()); n != 8 {
		t.Errorf("launched %d machines, want 8: a restart launches nothing anew", n)
	}
	// An empty roll-up is valid: reclaims are held first, and then carried out.
	w.operator("b").silent = false
	w.demand("b")
	w.advance(50 * time.Second)
	w.want("b", states{machine.Active: 4})
	w.advance(2 * time.Minute)
	w.want("b", states{})
}

// Case 6.
func TestSlowLaunchesAreNotRepeated(t *testing.T) {
	for _, latency := range []time.Duration{0, 30 * time.Second, 60 * time.Second} {
		t.Run(latency.String(), func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(100))
			w.cloud.Latency = latency
			w.demand("east", cpuNeed(10, 1))
			w.advance(latency + 10*time.Second)
			w.want("east", states{machine.Active: 1})
			w.advance(10 * time.Minute)
			if got := w.cloud.Launched(); len(got) != 1 {
				t.Errorf("launched %v, want one machine", got)
			}
		})
	}
}

func TestLaunchTimesAreMeasured(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.cloud.Latency = 30 * time.Second
	w.demand("east", cpuNeed(10, 2))
	w.advance(time.Minute)
	var got dto.Metric
	if err := w.runner.Metrics.Launches.Write(&got); err != nil {
		t.Fatal(err)
	}
	if h := got.GetHistogram(); h.GetSampleCount() != 2 || h.GetSampleSum() != 60 {
		t.Errorf("got %d launches that took %v s together, want 2 and 60 s", h.GetSampleCount(), h.GetSampleSum())
	}
}

func TestALostMachineIsReplacedOnce(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 3)
	w.cloud.Vanish(w.cloud.Machines()[0].ID)
	w.advance(2 * time.Minute)
	w.want("east", states{machine.Active: 3})
	if got := w.cloud.Launched(); len(got) != 4 {
		t.Errorf("launched %v, want three machines and one replacement", got)
	}
}

// Case 6: after a failed launch the need is short again. There is a pause, and the verdict has the reason.
func TestAFailedLaunchIsRepeatedWithBackoff(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	attempts := 0
	w.cloud.Fail = func(provider.Request) string { attempts++; return "quota exceeded" }
	w.demand("east", cpuNeed(10, 2))
	w.advance(4 * time.Second)
	w.want("east", states{machine.Failed: 2})
	feed := w.feed("east")
	if len(feed.Machines) != 2 || feed.Machines[0].Phase != "Failed" || !strings.Contains(feed.Machines[0].PrivateMessage, "quota exceeded") {
		t.Errorf("the failure does not show on the machines: %v", feed.Machines)
	}
	if v := feed.Verdicts[0]; v.State != "Short" || v.Short != 2 || !strings.Contains(v.Reason, "failed: "+providerevent.Withheld) {
		t.Errorf("the failure does not show in the verdict: %v", v)
	}
	w.advance(10 * time.Minute)
	// Pauses of 5, 10, 20, 40, 80, 160 and 300 seconds: two launches each.
	if attempts > 16 {
		t.Errorf("%d attempts in ten minutes: a failing offering is hammered", attempts)
	}
	w.cloud.Fail = nil
	w.advance(6 * time.Minute)
	if got := w.states("east")[machine.Active]; got != 2 {
		t.Fatalf("%d machines are active after the failure ended, want 2", got)
	}
	w.advance(6 * time.Minute)
	w.want("east", states{machine.Active: 2})
}

// Failed launches of one cluster cause no pause for another one, and are not part of its verdicts.
func TestAFailedLaunchAffectsOnlyItsCluster(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.cloud.Fail = func(r provider.Request) string {
		if r.Cluster == "east" {
			return "east's quota exceeded"
		}
		return ""
	}
	w.demand("east", cpuNeed(10, 2))
	w.advance(10 * time.Minute)
	w.demand("west", cpuNeed(10, 2), cpuNeed(100, 1))
	w.advance(2 * time.Second)
	w.want("west", states{machine.Active: 2})
	if feed := w.feed("west").String(); strings.Contains(feed, "failed") {
		t.Errorf("the feed of west shows a failure of east: %s", feed)
	}
	if feed := w.feed("east").String(); !strings.Contains(feed, machine.LaunchFailed) {
		t.Errorf("the feed of east lacks its failure: %s", feed)
	}
}

// Case 7.
func TestAMachineThatNeverJoinsIsReplacedAndShownAsFailed(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	lost := ""
	w.operator("east").joins = func(id string) bool {
		if lost == "" {
			lost = id
		}
		return id != lost
	}
	w.demand("east", cpuNeed(10, 2))
	w.advance(9 * time.Minute)
	w.want("east", states{machine.Active: 1, machine.Launched: 1})
	w.advance(2 * time.Minute)
	w.want("east", states{machine.Active: 2, machine.Failed: 1})
	for _, m := range w.feed("east").Machines {
		if m.Id == lost && (m.Phase != "Failed" || !strings.Contains(m.Message, "no Ready node within 10m0s")) {
			t.Errorf("the lost machine shows as %v", m)
		}
	}
	if slices.ContainsFunc(w.cloud.Machines(), func(r provider.Request) bool { return r.ID == lost }) {
		t.Error("the lost machine was not terminated")
	}
	w.advance(6 * time.Minute)
	w.want("east", states{machine.Active: 2})
}

// Case 8.
func TestFaultyEventsConverge(t *testing.T) {
	for name, times := range map[string]int{"dropped": 0, "doubled": 2} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(100))
			w.cloud.Events = func(provider.Event) int { return times }
			w.demand("east", cpuNeed(10, 5))
			w.advance(100 * time.Second)
			w.want("east", states{machine.Active: 5})
			w.demand("east", cpuNeed(10, 1))
			w.advance(4 * time.Minute)
			w.want("east", states{machine.Active: 1})
			if got := len(w.cloud.Launched()); got != 5 {
				t.Errorf("launched %d machines, want 5", got)
			}
		})
	}
	t.Run("late and reordered", func(t *testing.T) {
		w := newWorld(t, testPolicy(), small(100))
		w.active("east", 2)
		gone := w.cloud.Machines()[0].ID
		w.demand("east", cpuNeed(10, 1))
		w.operator("east").refuse = func(id string) string {
			if id != gone {
				return "busy"
			}
			return ""
		}
		w.advance(3 * time.Minute)
		w.want("east", states{machine.Active: 1})
		for _, kind := range []provider.EventType{provider.Launched, provider.LaunchFailed, provider.Terminated, provider.Launched} {
			w.runner.Event(provider.Event{Type: kind, Ref: provider.Ref{ID: gone, Cluster: "east"}})
		}
		kept := w.cloud.Machines()[0].ID
		w.runner.Event(provider.Event{Type: provider.LaunchFailed, Ref: provider.Ref{ID: kept, Cluster: "east"}})
		w.runner.Event(provider.Event{Type: provider.Launched, Ref: provider.Ref{ID: kept, Cluster: "east"}})
		w.advance(2 * time.Minute)
		w.want("east", states{machine.Active: 1})
	})
}

// The name of a node may be known before its machine exists. The cluster gets it with the plan, and it does not count as a launch.
func TestANodeIsNamedBeforeItsLaunch(t *testing.T) {
	w := newWorld(t, testPolicy(), small(1))
	w.cloud.Latency = time.Hour
	w.demand("east", cpuNeed(10, 1))
	w.advance(5 * time.Second)
	if n := len(w.feed("east").Machines); n != 1 {
		t.Fatalf("%d machines are on their way, want 1", n)
	}
	id := w.feed("east").Machines[0].Id
	w.runner.Event(provider.Event{Type: provider.Named, Ref: provider.Ref{ID: id, Cluster: "east"}, NodeName: "node-1"})
	w.settle()
	if m := w.feed("east").Machines[0]; m.NodeName != "node-1" || m.Phase != "Provisioning" {
		t.Errorf("the machine is %v, want one with the node's name that is Provisioning", m)
	}
}

// Case 10.
func TestReclaimsPerMinuteAreLimited(t *testing.T) {
	for name, needs := range map[string][]podneeds.Need{
		"an empty roll-up":           {},
		"rows whose counts are zero": {cpuNeed(10, 0)},
	} {
		t.Run(name, func(t *testing.T) {
			policy := testPolicy()
			policy.MaxReclaimsPerMinute = 5
			w := newWorld(t, policy, small(100))
			w.active("east", 20)
			w.demand("east", needs...)
			begun := w.clock.Now()
			for range 240 {
				// Passes as often as possible.
				for range 5 {
					w.send("east")
					w.engine().Pass(w.clock.Now())
				}
				w.advance(time.Second)
				if w.clock.Now().Sub(begun) == 90*time.Second {
					w.start() // a restart does not allow more
					w.send("east")
				}
			}
			drained := w.operator("east").drainedAt
			if len(drained) == 0 {
				t.Fatal("nothing was reclaimed at all")
			}
			if held := drained[0].Sub(begun); held < policy.CollapseHold {
				t.Errorf("the collapsed roll-up was held for %s, want %s", held, policy.CollapseHold)
			}
			for i := range drained {
				if j := i + int(policy.MaxReclaimsPerMinute); j < len(drained) && drained[j].Sub(drained[i]) < time.Minute {
					t.Errorf("reclaims %d to %d came within %s", i, j, drained[j].Sub(drained[i]))
				}
			}
			w.advance(10 * time.Minute)
			w.want("east", states{})
		})
	}
}

func TestARecoveredRollUpIsNoCollapse(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 10)
	for range 20 {
		w.demand("east")
		w.advance(20 * time.Second)
		w.demand("east", cpuNeed(10, 10))
		w.advance(20 * time.Second)
	}
	w.want("east", states{machine.Active: 10})
	if got := w.operator("east").drainedAt; len(got) > 0 {
		t.Errorf("machines were drained at %v", got)
	}
}

// Case 11.
func TestLaunchesAfterAStockOut(t *testing.T) {
	w := newWorld(t, testPolicy(), small(32))
	w.demand("east", cpuNeed(10, 64))
	w.advance(10 * time.Minute)
	w.want("east", states{machine.Active: 32})
	if v := w.feed("east").Verdicts[0]; v.Met != 32 || v.Short != 32 || v.State != "Short" {
		t.Errorf("the verdict is %v", v)
	}
	if o := w.feed("east").Offerings[0]; o.AvailableCount != 0 || o.Availability != "None" {
		t.Errorf("the offering shows as %v", o)
	}
	if got := len(w.cloud.Launched()); got != 32 {
		t.Errorf("launched %d machines, want 32", got)
	}
	w.cloud.SetOfferings(small(100))
	w.advance(10 * time.Minute)
	w.want("east", states{machine.Active: 64})
	if o := w.feed("east").Offerings[0]; o.AvailableCount != 36 || o.Availability != "High" {
		t.Errorf("the offering shows as %v", o)
	}
}

// Case 19: requested machines are cancelled, launched ones are reclaimed later, and then nothing changes.
func TestDemandThatEndsBeforeItsMachinesAreLaunched(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.cloud.Latency = 30 * time.Second
	w.demand("east", cpuNeed(10, 4))
	w.advance(5 * time.Second)
	w.want("east", states{machine.Requested: 4})
	// A small decrease is no collapse: a machine that is only requested is cancelled at once.
	w.demand("east", cpuNeed(10, 3))
	w.advance(5 * time.Second)
	w.want("east", states{machine.Requested: 3})
	w.advance(25 * time.Second)
	w.want("east", states{machine.Active: 3})
	w.demand("east", cpuNeed(10, 2))
	w.advance(25 * time.Second)
	w.want("east", states{machine.Active: 3})
	w.advance(35 * time.Second)
	w.want("east", states{machine.Active: 2})
	before := len(w.notes)
	w.advance(20 * time.Minute)
	if len(w.notes) > before {
		t.Errorf("it does not come to rest:\n%s", strings.Join(w.notes[before:], "\n"))
	}
	if got := len(w.cloud.Launched()); got != 3 {
		t.Errorf("launched %d machines, want 3", got)
	}
}

// Case 20.
func TestARequestWithoutAPodKeepsItsNode(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.demand("east", cpuNeed(10, 1))
	w.advance(2 * time.Hour)
	w.want("east", states{machine.Active: 1})
	w.demand("east")
	w.advance(5 * time.Minute)
	w.want("east", states{})
}

func TestReturningDemandCancelsTheDrain(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 4)
	w.operator("east").slow = true
	w.demand("east", cpuNeed(10, 3))
	w.advance(40 * time.Second)
	w.want("east", states{machine.Active: 3, machine.Reclaiming: 1})
	w.demand("east", cpuNeed(10, 4))
	w.advance(5 * time.Second)
	w.want("east", states{machine.Active: 4})
	feed := w.feed("east")
	if len(feed.Reclaims) != 0 {
		t.Errorf("the instruction is still listed: %v", feed.Reclaims)
	}
	if len(w.operator("east").drain) != 0 {
		t.Error("the operator still drains")
	}
	if got := len(w.cloud.Launched()); got != 4 {
		t.Errorf("launched %d machines, want 4: the drain is called off instead", got)
	}
}

func TestARefusedReclaimIsRepeatedAfterAPause(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 2)
	asked := map[string]int{}
	w.operator("east").refuse = func(id string) string { asked[id]++; return "its pods fit nowhere else" }
	w.demand("east", cpuNeed(10, 1))
	w.advance(10 * time.Minute)
	w.want("east", states{machine.Active: 2})
	for id, n := range asked {
		if n > 12 {
			t.Errorf("machine %s was asked for %d times in ten minutes", id, n)
		}
	}
	w.operator("east").refuse = nil
	w.advance(3 * time.Minute)
	w.want("east", states{machine.Active: 1})
}

func TestDisableReclaimAndDryRunNeedNoRestart(t *testing.T) {
	for name, set := range map[string]func(*scope.Policy){
		"disableReclaim": func(p *scope.Policy) { p.DisableReclaim = true },
		"dryRun":         func(p *scope.Policy) { p.DryRun = true },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(100))
			w.active("east", 4)
			w.operator("east").slow = true
			w.demand("east", cpuNeed(10, 3))
			w.advance(40 * time.Second)
			w.want("east", states{machine.Active: 3, machine.Reclaiming: 1})
			policy := testPolicy()
			set(&policy)
			w.runner.SetPolicy(policy)
			w.operator("east").slow = false
			w.advance(10 * time.Minute)
			w.want("east", states{machine.Active: 4})
			w.runner.SetPolicy(testPolicy())
			w.advance(2 * time.Minute)
			w.want("east", states{machine.Active: 3})
		})
	}
	t.Run("dryRun launches nothing", func(t *testing.T) {
		policy := testPolicy()
		policy.DryRun = true
		w := newWorld(t, policy, small(100))
		w.demand("east", cpuNeed(10, 4))
		w.advance(5 * time.Minute)
		w.want("east", states{})
		if v := w.feed("east").Verdicts; len(v) != 1 || !strings.HasPrefix(v[0].Reason, "dry run") {
			t.Errorf("the verdict does not explain: %v", v)
		}
	})
}

func TestMachinesAreRecoveredWithoutTheStateStore(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 6)
	w.store = newWorld(t, testPolicy()).store
	w.start()
	w.send("east")
	w.advance(10 * time.Minute)
	w.want("east", states{machine.Active: 6})
	if got := len(w.cloud.Launched()); got > 12 {
		t.Errorf("launched %d machines", got)
	}
}

func TestAClusterUnknownToTheProvider(t *testing.T) {
	w := newWorld(t, testPolicy(), small(30))
	w.cloud.Unknown = map[string]bool{"typo": true}
	w.demand("typo", cpuNeed(10, 10))
	w.active("east", 10)
	w.advance(30 * time.Minute)
	w.want("typo", states{})
	w.want("east", states{machine.Active: 10})
	if v := w.feed("typo").Verdicts; len(v) != 1 || v[0].Short != 10 || !strings.Contains(v[0].Reason, "not configured") {
		t.Errorf("the verdict is %v", v)
	}
	w.demand("east", cpuNeed(10, 6))
	w.cloud.Unknown = nil
	w.advance(10 * time.Minute)
	w.want("typo", states{machine.Active: 10})
}

func TestCallsOfAnUnreachableProviderAreRepeated(t *testing.T) {
	w := newWorld(t, testPolicy(), small(10))
	k := &killer{dead: true}
	w.wrap = func(p provider.Interface) provider.Interface { return mortalProvider{p, k} }
	w.start()
	w.demand("east", cpuNeed(10, 2))
	w.advance(3 * time.Minute)
	w.want("east", states{machine.Requested: 2})
	if m := w.feed("east").Machines[0]; !strings.Contains(m.Message, "does not answer") {
		t.Errorf("the machine does not say why it is late: %v", m)
	}
	refused := 0
	for _, note := range w.notes {
		if strings.Contains(note, "did not accept") {
			refused++
		}
	}
	if refused == 0 || refused > 12 {
		t.Errorf("asked %d times in three minutes, want a few with growing pauses", refused)
	}
	k.dead = false
	w.advance(time.Minute)
	w.want("east", states{machine.Active: 2})
	if m := w.feed("east").Machines; len(m) != 0 {
		t.Errorf("still listed: %v", m)
	}
}

// absent fails all calls while the provider is away.
type absent struct {
	provider.Interface
	away *bool
}

func (p absent) call(call func() error) error {
	if *p.away {
		return errCrash
	}
	return call()
}

func (p absent) Launch(ctx context.Context, r ...provider.Request) error {
	return p.call(func() error { return p.Interface.Launch(ctx, r...) })
}

func (p absent) Terminate(ctx context.Context, r provider.Ref) error {
	return p.call(func() error { return p.Interface.Terminate(ctx, r) })
}

func (p absent) List(ctx context.Context, cluster string) (out []provider.Instance, err error) {
	return out, p.call(func() error { out, err = p.Interface.List(ctx, cluster); return err })
}

func TestTheProviderIsUnreachableForAnHour(t *testing.T) {
	w := newWorld(t, testPolicy(), small(20))
	away := false
	w.wrap = func(p provider.Interface) provider.Interface { return absent{p, &away} }
	w.start()
	w.active("east", 6)
	away = true
	w.demand("east", cpuNeed(10, 4))
	w.demand("west", cpuNeed(10, 3))
	w.advance(30 * time.Minute)
	w.start() // the autoscaler is restarted meanwhile
	w.advance(30 * time.Minute)
	away = false
	w.advance(5 * time.Minute)
	w.want("east", states{machine.Active: 4})
	w.want("west", states{machine.Active: 3})
	if exist, launched := len(w.cloud.Machines()), len(w.cloud.Launched()); exist != 7 || launched != 9 {
		t.Errorf("%d machines exist and %d were launched, want 7 and 9", exist, launched)
	}
}

// The stock in a cluster's feed does not reveal each launch of other clusters. A single cluster gets the exact number.
func TestTheStockInAFeedIsRounded(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("west", 1)
	if got := w.feed("west").Offerings[0].AvailableCount; got != 99 {
		t.Errorf("the only cluster's feed shows %d nodes, want 99", got)
	}
	if got := w.feed("east").Offerings[0].AvailableCount; got != 96 {
		t.Errorf("a second cluster's feed shows %d nodes, want 96", got)
	}
	w.active("east", 1)
	before := w.feed("west")
	for n := int32(1); n <= 3; n++ {
		w.active("east", n)
		if after := w.feed("west"); !proto.Equal(after, before) {
			t.Errorf("with %d machines of east the feed of west is\n%v, before it was\n%v", n, after, before)
		}
	}
}

func TestAllFeedsHaveTheStock(t *testing.T) {
	w := newWorld(t, testPolicy(), small(10))
	w.active("west", 1)
	if work, _ := w.engine().Ready(w.clock.Now()); len(work) > 0 {
		t.Fatalf("there is work left: %v", work)
	}
	w.demand("east", cpuNeed(10, 5))
	w.engine().Survey(w.clock.Now(), w.clock.Now(), "east", nil)
	heard := false
	for range 3 {
		w.clock.Step(time.Second)
		w.engine().Pass(w.clock.Now())
		work, _ := w.engine().Ready(w.clock.Now())
		heard = heard || slices.ContainsFunc(work, func(w engine.Work) bool { return w.Cluster == "west" && w.Feed })
	}
	if !heard {
		t.Error("west's feed still shows a stock that east has taken")
	}
}
