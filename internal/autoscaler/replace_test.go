package autoscaler

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"gocloud.dev/blob/memblob"
	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func (w *world) existing() (out []string) {
	for _, m := range w.cloud.Machines() {
		out = append(out, m.ID)
	}
	return out
}

// wantReplaced fails unless want of the machines are replaced.
func (w *world) wantReplaced(before []string, want int) {
	w.t.Helper()
	w.want("east", states{machine.Active: len(before)})
	now := w.existing()
	got := 0
	for _, id := range before {
		if !slices.Contains(now, id) {
			got++
		}
	}
	if got != want {
		w.t.Fatalf("%d of %d machines are replaced, want %d; last notes:\n%s", got, len(before), want, strings.Join(w.notes[max(0, len(w.notes)-10):], "\n"))
	}
}

func TestAnInterruptedMachineIsReplacedAndDrained(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 4)
	before := w.existing()
	w.cloud.Interrupt(before[0])
	w.advance(2 * time.Second)
	if len(w.cloud.Launched()) != 5 || (w.operator("east").drain[before[0]] == "" && slices.Contains(w.existing(), before[0])) {
		t.Errorf("after 2s %d machines were launched, and %s is not drained", len(w.cloud.Launched()), before[0])
	}
	w.advance(time.Minute)
	w.wantReplaced(before, 1)
}

// A drain may have to wait for other drains or for a PodDisruptionBudget.
func TestAnInterruptedMachineIsDrainedBeforeItEnds(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.operator("east").slow = true
	w.update(4, 100)
	w.advance(5 * time.Second)
	var id string
	for _, m := range w.engine().Record("east").Machines {
		if m.State == machine.Reclaiming {
			id = m.ID
		}
	}
	w.cloud.Interrupt(id)
	w.advance(76 * time.Second)
	for _, r := range w.feed("east").Reclaims {
		if slices.Contains(r.Candidates, id) && r.Forced && r.Cause == "Interrupted" && r.GetBelow() == math.MaxInt32 {
			return
		}
	}
	t.Errorf("%q is drained only if its pods fit elsewhere: %v", id, w.feed("east").Reclaims)
}

func TestInterruptionsAreAlsoListed(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 4)
	before := w.existing()
	w.cloud.Events = func(provider.Event) int { return 0 }
	w.cloud.Interrupt(before[0])
	w.advance(3 * time.Minute)
	w.wantReplaced(before, 1)
}

// slowly records in most how many machines are missing at the same time.
func (w *world) slowly(most *int, count int) {
	w.onTurn = func() { *most = max(*most, count-w.states("east")[machine.Active]) }
}

func TestExpiredMachinesAreReplacedAFewAtATime(t *testing.T) {
	policy := testPolicy()
	policy.ExpireAfter = time.Hour
	w := newWorld(t, policy, small(100))
	w.operator("east").surveys = true
	w.active("east", 20)
	before := w.existing()
	most := 0
	w.advance(50 * time.Minute)
	w.wantReplaced(before, 0)
	w.slowly(&most, 20)
	w.advance(40 * time.Minute)
	w.wantReplaced(before, 20)
	if most > 2 {
		t.Errorf("%d of 20 machines are replaced at a time, want at most 10%%", most)
	}
}

// An unknown pod may be protected, so a new machine could be launched in vain. That also holds for a stored roll-up.
func TestNoMachineIsReplacedWithoutASurvey(t *testing.T) {
	policy := testPolicy()
	policy.ExpireAfter = time.Hour
	w := newWorld(t, policy, small(100))
	w.active("east", 2)
	before := w.existing()
	w.advance(70 * time.Minute)
	w.start()
	w.advance(5 * time.Minute)
	w.wantLaunches(2)
	if !w.feed("east").Survey {
		t.Error("the feed does not ask for a survey")
	}
	w.operator("east").surveys = true
	w.advance(10 * time.Minute)
	w.wantReplaced(before, 2)
}

func TestMachinesKeepTheirAgeWithoutTheStateStore(t *testing.T) {
	policy := testPolicy()
	policy.ExpireAfter = time.Hour
	w := newWorld(t, policy, small(100))
	w.operator("east").surveys = true
	w.active("east", 4)
	before := w.existing()
	w.advance(50 * time.Minute)
	w.store = store.New(memblob.OpenBucket(nil))
	w.start()
	w.advance(40 * time.Minute)
	w.wantReplaced(before, 4)
}

func TestMachinesOfAnOldTemplateAreReplaced(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.operator("east").surveys = true
	made := func(template string) {
		o := small(100)
		o.Template = template
		w.cloud.SetOfferings(o)
	}
	made("image-1")
	w.active("east", 10)
	before := w.existing()
	most := 0
	w.slowly(&most, 10)
	made("") // it is not known for a while
	w.advance(10 * time.Minute)
	w.wantReplaced(before, 0)
	made("image-2")
	w.advance(20 * time.Minute)
	w.wantReplaced(before, 10)
	if most > 1 {
		t.Errorf("%d of 10 machines are replaced at a time, want one", most)
	}
}

// update launches machines, and then changes the template.
func (w *world) update(count int32, stock int32) {
	w.t.Helper()
	old := small(stock)
	next := small(stock)
	old.Template = "image-1"
	next.Template = "image-2"
	w.operator("east").surveys = true
	w.cloud.SetOfferings(old)
	w.active("east", count)
	w.cloud.SetOfferings(next)
}

func TestMachinesThatCannotBeDrainedDoNotBlockOthers(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.operator("east").refuse = func(id string) string {
		if id <= "small-0000000003" {
			return "a pod must not be disrupted"
		}
		return ""
	}
	w.update(10, 100)
	before := w.existing()
	w.advance(40 * time.Minute)
	now := w.existing()
	if stay := slices.DeleteFunc(before, func(id string) bool { return !slices.Contains(now, id) }); len(stay) != 3 {
		t.Errorf("%v are not replaced, want the three that cannot be drained", stay)
	}
}

// In a record, leaving means that another cluster has preempted the machine.
func TestAMachineThatIsReplacedIsNotStoredAsLeaving(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.operator("east").refuse = func(string) string { return "its pods fit on no other node" }
	w.update(10, 100)
	w.advance(5 * time.Second)
	replaced := 0
	for _, m := range w.engine().Record("east").Machines {
		if m.Replaced != "" {
			replaced++
		}
		if m.Leaving {
			t.Errorf("%s is stored as leaving", m.ID)
		}
	}
	if replaced != 1 {
		t.Errorf("%d machines are being replaced, want 1", replaced)
	}
}

func TestDisablingReclaimCancelsReplacements(t *testing.T) {
	policy := testPolicy()
	w := newWorld(t, policy, small(100))
	w.operator("east").refuse = func(string) string { return "its pods fit on no other node" }
	w.update(10, 100)
	w.advance(5 * time.Second)
	policy.DisableReclaim = true
	w.runner.SetPolicy(policy)
	w.advance(5 * time.Second)
	for _, m := range w.engine().Record("east").Machines {
		if m.Leaving || m.Replaced != "" {
			t.Errorf("no pod is planned on %s, which stays", m.ID)
		}
	}
}

// A new template must not make running pods count as short, or take machines from other clusters.
func TestNoReplacementWithoutStock(t *testing.T) {
	policy := testPolicy()
	policy.Preemption = true
	w := newWorld(t, policy, small(8))
	need := cpuNeed(10, 4)
	need.Profile.Priority = -1
	need.ID = need.Profile.ID()
	w.demand("batch", need)
	for _, id := range []string{"batch", "east"} {
		w.operator(id).surveys = true
		w.operator(id).refuse = func(string) string { return "its pods fit on no other node" }
	}
	w.update(4, 8)
	before := len(w.notes)
	w.onTurn = func() {
		for _, id := range []string{"batch", "east"} {
			for _, v := range w.feed(id).Verdicts {
				if v.Short > 0 {
					t.Fatalf("cluster %s, of which all pods run, is short: %s\n%s", id, v.Reason, strings.Join(w.notes[before:], "\n"))
				}
			}
		}
	}
	w.advance(5 * time.Minute)
	if notes := strings.Join(w.notes[before:], "\n"); strings.Contains(notes, "another cluster") || len(w.notes)-before > 4 {
		t.Errorf("want each cluster to try once in five minutes:\n%s", notes)
	}
}

// Its manager may be down. New nodes would never be reported Ready and would be replaced again and again.
func TestNoReplacementInASilentCluster(t *testing.T) {
	for name, silence := range map[string]time.Duration{"before": 10 * time.Minute, "while a machine is replaced": time.Second} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(100))
			w.update(10, 100)
			w.cloud.SetOfferings(small(100))
			delete(w.operators, "east")
			w.advance(silence)
			o := small(100)
			o.Template = "image-2"
			w.cloud.SetOfferings(o)
			w.advance(time.Hour)
			if got := len(w.cloud.Launched()) - 10; got > 1 {
				t.Errorf("%d machines are launched in place of others, want one at most", got)
			}
		})
	}
}

func TestATemplateAppliesOnlyToItsCluster(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.operator("east").surveys = true
	made := func(templates map[string]string) {
		o := small(100)
		o.Template = "image-1"
		o.Templates = templates
		w.cloud.SetOfferings(o)
	}
	made(nil)
	w.active("east", 3)
	before := w.existing()
	made(map[string]string{"west": "image-2"})
	w.advance(10 * time.Minute)
	w.wantReplaced(before, 0)
	made(map[string]string{"east": "image-2"})
	w.advance(10 * time.Minute)
	w.wantReplaced(before, 3)
}

// Draining any of its nodes would restart the work of the whole gang.
func TestANewTemplateInterruptsNoGang(t *testing.T) {
	policy := testPolicy()
	policy.ExpireAfter = 3 * time.Hour
	w := newWorld(t, policy, small(100))
	w.operator("east").surveys = true
	made := func(template string) {
		o := small(100)
		o.Template = template
		w.cloud.SetOfferings(o)
	}
	made("image-1")
	w.demand("east", gang(11, 4), cpuNeed(10, 2)) // the simulated scheduler keeps the largest pods on the first nodes
	w.advance(time.Minute)
	before := w.existing()
	made("image-2")
	w.advance(time.Hour)
	w.wantReplaced(before, 2) // those without the gang
	w.advance(3 * time.Hour)
	w.wantReplaced(before, 6)
}

func TestBudgetsApplyToReplacements(t *testing.T) {
	policy := testPolicy()
	policy.ExpireAfter = 10 * time.Minute
	policy.DisruptionBudgets = []configv1alpha1.DisruptionBudget{{Nodes: intstr.FromInt32(0)}}
	w := newWorld(t, policy, small(100))
	w.operator("east").surveys = true
	w.active("east", 5)
	before := w.existing()
	w.advance(30 * time.Minute)
	w.wantReplaced(before, 0)
}

func TestAMachineWhoseNodeStaysUnreadyIsReplaced(t *testing.T) {
	for _, test := range []struct {
		name string
		// This many of 10 machines are not Ready for this many minutes. The cluster reports it only in the first of these minutes.
		unready, minutes, reported int
		want                       int
	}{
		{"one", 1, 12, 12, 1},
		{"for a moment", 1, 8, 8, 0},
		{"reported once", 1, 12, 1, 0},
		{"many at a time: the network has failed", 5, 12, 12, 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(100))
			w.active("east", 10)
			before := w.existing()
			for minute := range test.minutes {
				for _, id := range before[:test.unready] {
					if minute < test.reported {
						w.report(w.operator("east"), rollups.Observation{ID: id, State: rollups.ObservedRegistered, NodeName: id})
					}
				}
				w.advance(time.Minute)
			}
			for _, id := range before[:test.unready] {
				w.report(w.operator("east"), rollups.Observation{ID: id, State: rollups.ObservedReady, NodeName: id})
			}
			w.advance(5 * time.Minute)
			w.wantReplaced(before, test.want)
		})
	}
}

func TestManyUnreadyNodesAreNotReplaced(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 10)
	before := w.existing()
	for minute := range 20 {
		for _, id := range before[:min(minute+1, 6)] {
			w.report(w.operator("east"), rollups.Observation{ID: id, State: rollups.ObservedRegistered, NodeName: id})
		}
		w.advance(time.Minute)
	}
	w.wantReplaced(before, 0)
}

func TestReportsOfUnreadyNodesExpire(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 3)
	before := w.existing()
	for range 2 {
		w.report(w.operator("east"), rollups.Observation{ID: before[0], State: rollups.ObservedRegistered, NodeName: before[0]})
		w.advance(15 * time.Minute)
	}
	w.wantReplaced(before, 0)
}

// gang returns a need for pods that have to start together.
func gang(cores int64, count int32) podneeds.Need {
	n := cpuNeed(cores, count)
	n.Profile.Group = &podneeds.Group{Name: fmt.Sprint("gang-", cores), MinCount: count}
	n.ID = n.Profile.ID()
	return n
}

// Pods that have to start together get their machines at the same time, or else all in the next place.
func TestMachinesOfAnAtomicOfferingAreAGroup(t *testing.T) {
	o := small(100)
	o.Atomic = true
	w := newWorld(t, testPolicy(), o)
	w.demand("east", gang(10, 4), gang(11, 3), cpuNeed(12, 2))
	w.advance(time.Minute)
	groups := map[string]int{}
	for _, m := range w.cloud.Machines() {
		groups[m.Group]++
	}
	sizes := []int{}
	for _, n := range groups {
		sizes = append(sizes, n)
	}
	slices.Sort(sizes)
	if !slices.Equal(sizes, []int{2, 3, 4}) || groups[""] != 2 {
		t.Errorf("groups of %v machines, and %d without one; want a group for each gang, and none for other pods", sizes, groups[""])
	}
}

// 2,170 machines that are out of stock must not cause as many calls, and the next place is tried at once.
func TestAStockOutCausesFewCalls(t *testing.T) {
	w := newWorld(t, testPolicy(), offering("small", 16, 1.3, map[string]int32{"a": 5000}), offering("other", 16, 1.4, map[string]int32{"a": 100}))
	asked := map[string]int{}
	w.cloud.Fail = func(r provider.Request) string {
		asked[r.Offering]++
		if r.Offering == "small" {
			return "insufficient capacity"
		}
		return ""
	}
	w.demand("east", cpuNeed(10, 900))
	w.advance(3 * time.Second)
	if asked["other"] != 100 {
		t.Errorf("the next offering was asked for %d machines within 3s, want all 100", asked["other"])
	}
	first := asked["small"]
	w.advance(10 * time.Minute)
	if again := asked["small"] - first; again < 1 || again > 10 {
		t.Errorf("%d launches were tried again in ten minutes, want one after each pause", again)
	}
	w.cloud.Fail = nil
	w.advance(10 * time.Minute)
	w.want("east", states{machine.Active: 900})
}

// After a crash the provider does not know which launches have failed, and the autoscaler repeats those that are not listed.
func TestNoPartOfAGroupIsLaunchedAfterAFailure(t *testing.T) {
	o := small(100)
	o.Atomic = true
	policy := testPolicy()
	policy.DisableReclaim = true // else the rest is called off
	w := newWorld(t, policy, o)
	w.cloud.Fail = func(provider.Request) string { return "insufficient capacity" }
	events := 0
	w.cloud.Events = func(provider.Event) int {
		events++
		if events == 1 {
			return 1
		}
		return 0 // all events but the first are lost
	}
	w.demand("east", gang(10, 4))
	w.advance(2 * time.Second)
	w.cloud.Fail = nil
	w.cloud.Events = nil
	w.onTurn = func() {
		groups := map[string]int{}
		for _, m := range w.cloud.Machines() {
			groups[m.Group]++
		}
		for _, n := range groups {
			if n != 4 {
				t.Fatalf("%d of the 4 machines of a group are launched", n)
			}
		}
	}
	w.advance(5 * time.Minute)
	w.want("east", states{machine.Active: 4})
}

func TestAnOldFailureDelaysNoLaunch(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.cloud.Fail = func(provider.Request) string { return "insufficient capacity" }
	w.demand("east", cpuNeed(10, 1))
	w.advance(time.Second)
	w.cloud.Fail = nil
	w.cloud.Latency = 5 * time.Minute
	w.demand("east")
	w.advance(20 * time.Minute)
	w.demand("east", cpuNeed(10, 20))
	w.advance(time.Second)
	w.want("east", states{machine.Requested: 20})
}

// The autoscaler does not wait for a provider that refuses hundreds of launches one by one.
func TestTheNextPlaceIsTriedAfterTheFirstFailures(t *testing.T) {
	w := newWorld(t, testPolicy(), offering("small", 16, 1.3, map[string]int32{"a": 5000, "b": 5000}))
	w.cloud.Fail = func(r provider.Request) string {
		if r.Domain == "a" {
			return "insufficient capacity"
		}
		return ""
	}
	refused := 0
	w.cloud.Events = func(e provider.Event) int {
		if e.Type == provider.LaunchFailed {
			refused++
		}
		if e.Type == provider.LaunchFailed && refused > 3 {
			return 0 // it comes much later
		}
		return 1
	}
	w.demand("east", cpuNeed(10, 200))
	w.advance(3 * time.Second)
	if got := len(w.cloud.Machines()); got < 200 {
		t.Errorf("%d machines were launched within 3s, want 200; last notes:\n%s", got, strings.Join(w.notes[max(0, len(w.notes)-5):], "\n"))
	}
}
