package autoscaler

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/plan"
)

// causes returns the causes of a cluster's instructions.
func (w *world) causes(cluster string) (causes []string) {
	for _, r := range w.feed(cluster).Reclaims {
		causes = append(causes, r.GetCause())
	}
	return causes
}

func TestAnInstructionHasItsCauseAlsoAfterARestart(t *testing.T) {
	for cause, start := range map[string]func(*world){
		"Surplus":     func(w *world) { w.active("east", 4); w.demand("east", cpuNeed(10, 3)) },
		"Replaced":    func(w *world) { w.update(4, 100) },
		"Interrupted": func(w *world) { w.active("east", 4); w.cloud.Interrupt(w.existing()[0]) },
	} {
		t.Run(cause, func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(100))
			w.operator("east").slow = true
			start(w)
			w.advance(40 * time.Second)
			for _, when := range []string{"at first", "after a restart"} {
				if got := w.causes("east"); !slices.Equal(got, []string{cause}) {
					t.Errorf("%s the causes are %v", when, got)
				}
				w.start()
			}
		})
	}
}

// A hold protects against a wrong demand. The provider ends an interrupted machine whatever the demand is.
func TestOnlyInterruptedMachinesAreRemovedWhileReclaimsAreHeld(t *testing.T) {
	for name, hold := range map[string]func(*world){
		"the demand has collapsed":     func(w *world) { w.demand("east", cpuNeed(10, 1)) },
		"no roll-up since the restart": func(w *world) { w.operator("east").silent = true; w.start() },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(100))
			w.active("east", 6)
			before := w.existing()
			hold(w)
			w.cloud.Interrupt(before[0])
			w.advance(40 * time.Second)
			if !w.engine().Status("east").Held {
				t.Fatal("reclaims are not held")
			}
			left := slices.DeleteFunc(slices.Clone(before), func(id string) bool { return !slices.Contains(w.existing(), id) })
			if drains := len(w.operator("east").drainedAt); drains != 1 || !slices.Equal(left, before[1:]) {
				t.Errorf("%d drains have left %v, want one that leaves %v", drains, left, before[1:])
			}
		})
	}
}

// The provider's event is lost, and the roll-up with the Node's pod arrives before the report of the Node.
func TestAMachineThatMayHavePodsIsNotCancelled(t *testing.T) {
	for _, test := range []struct {
		rule string
		// standing returns the answer to a survey.
		standing func(old []string, late string) []string
		want     states
	}{
		{"the survey shows a pod on it", func(old []string, late string) []string { return []string{old[0], late} }, states{machine.Active: 2, machine.Registered: 1}},
		{"a pod runs on a Node without a machine", func(old []string, _ string) []string { return old[:1] }, states{machine.Active: 2, machine.Requested: 1}},
		{"all pods run elsewhere", func(old []string, _ string) []string { return old }, states{machine.Active: 2}},
	} {
		t.Run(test.rule, func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(100))
			w.active("east", 2)
			old := w.existing()
			o := w.operator("east")
			w.cloud.Latency = time.Hour
			w.demand("east", cpuNeed(10, 3))
			w.advance(time.Second)
			late := w.feed("east").Machines[0].Id
			w.demand("east", cpuNeed(10, 2))
			w.advance(time.Second)
			w.want("east", states{machine.Active: 2, machine.Requested: 1})
			if !w.feed("east").Survey {
				t.Fatal("no survey is requested")
			}
			o.standing = map[string]map[string]int32{}
			for _, id := range test.standing(old, late) {
				o.standing[id] = map[string]int32{o.needs[0].ID: 1}
			}
			w.send("east")
			w.advance(3 * time.Second)
			w.want("east", test.want)
		})
	}
}

// If a rule waited for a time without setting the deadline, an autoscaler that plans every second would decide earlier.
func TestMorePassesDecideNothingEarlier(t *testing.T) {
	policy := testPolicy()
	policy.ExpireAfter = 40 * time.Minute
	policy.MaxReclaimsPerMinute = 2
	policy.RegistrationDeadline = 3 * time.Minute
	policy.UnreadyAfter = 70 * time.Second
	policy.FailedRetention = 100 * time.Second
	policy.SilentAfter = 130 * time.Second
	policy.Limits = []configv1alpha1.Limit{{LaunchesPerMinute: 4}}
	policy.DisruptionBudgets = []configv1alpha1.DisruptionBudget{{Nodes: intstr.FromInt32(0), Schedule: "41 10 * * *",
		Duration: &metav1.Duration{Duration: 3 * time.Minute}}}
	story := []struct {
		do   func(*world, *operator)
		then time.Duration
	}{
		{func(w *world, _ *operator) { w.demand("east", cpuNeed(10, 10)) }, 4 * time.Minute},
		{func(w *world, o *operator) {
			o.joins = func(string) bool { return false }
			w.demand("east", cpuNeed(10, 11))
		}, time.Minute},
		{func(w *world, o *operator) {
			stuck := w.feed("east").Machines[0].Id
			o.joins = func(id string) bool { return id != stuck }
		}, 5 * time.Minute},
		{func(w *world, _ *operator) { w.demand("east", cpuNeed(10, 4)) }, 9 * time.Minute},
		{func(w *world, o *operator) {
			o.refuse = func(string) string { return "no" }
			w.demand("east", cpuNeed(10, 3))
		}, 6 * time.Minute},
		{func(w *world, _ *operator) { w.cloud.Interrupt(w.existing()[0]) }, 2 * time.Minute},
		{func(_ *world, o *operator) { o.refuse = nil }, 3 * time.Minute},
		{func(w *world, o *operator) {
			w.report(o, rollups.Observation{ID: w.existing()[0], State: rollups.ObservedRegistered})
		}, 3 * time.Minute},
		{func(_ *world, o *operator) { o.silent = true }, 11 * time.Minute},
		{func(_ *world, o *operator) { o.silent = false }, 10 * time.Minute},
	}
	run := func(eager bool) []string {
		w := newWorld(t, policy, small(100))
		w.operator("east").surveys = true
		policy := policy
		w.cloud.Latency = 7 * time.Second
		for _, step := range story {
			step.do(w, w.operator("east"))
			for range step.then / time.Second {
				w.advance(time.Second)
				if e, now := w.engine(), w.clock.Now(); eager && e.PassDue().After(now.Add(policy.PassDebounce)) {
					policy.PreferenceShare = 0.01 - policy.PreferenceShare // wakes the cluster, and changes no plan
					e.SetPolicy(now, policy)
					e.Pass(now)
					w.settle()
				}
			}
		}
		return w.notes
	}
	lazy := run(false)
	if diff := cmp.Diff(run(true), lazy); diff != "" {
		t.Errorf("decisions (-with a pass every second +without):\n%s", diff)
	}
	for _, part := range []string{"no Ready node within", "failed long enough ago", "cannot drain", "provider will end", "not been Ready for", "silent", "older than"} {
		if !strings.Contains(strings.Join(lazy, "\n"), part) {
			t.Errorf("the story has no decision with %q", part)
		}
	}
}

// The manager counts an empty node as room only if it is a target. Without its targets, it would refuse a drain that has to wait.
func TestAConsolidationKeepsItsTargetsWhileItsMachinesAreDrained(t *testing.T) {
	policy := testPolicy()
	policy.DisruptionBudgets = []configv1alpha1.DisruptionBudget{{Nodes: intstr.FromInt32(2)}}
	w := newWorld(t, policy, small(100))
	w.active("east", 3)
	ids := w.existing()
	o := w.operator("east")
	o.slow = true
	pods := map[string]int32{o.needs[0].ID: 1}
	set := plan.ReclaimSet{Offering: "small", Domain: "a", Candidates: ids[:1], Count: 1, Cause: capacity.RemovalConsolidated,
		Targets: map[string]map[string]int32{ids[2]: pods}}
	w.plan = func([]capacity.Offering, []*plan.Cluster) []plan.Plan {
		return []plan.Plan{{Reclaims: []plan.ReclaimSet{set}, Assignments: map[string]plan.Assignment{ids[2]: {Pods: pods, TargetUsage: 1}}}}
	}
	w.start()
	check := func(when string, draining int, cause string) {
		t.Helper()
		w.advance(time.Minute)
		w.want("east", states{machine.Active: 3 - draining, machine.Reclaiming: draining})
		r := w.feed("east").Reclaims[0]
		if len(r.Targets) != 1 || r.Targets[0].Machine != ids[2] || !maps.Equal(r.Targets[0].Pods, pods) || r.Cause != cause {
			t.Errorf("%s the instruction is %v", when, r)
		}
	}
	check("at first", 1, "Consolidated")
	set = plan.ReclaimSet{Offering: "small", Domain: "a", Candidates: ids[1:2], Count: 1}
	w.demand("east", cpuNeed(10, 2))
	check("with a surplus in the same pool", 2, "Consolidated")
	w.start()
	check("after a restart", 2, "Surplus")
}

func TestARefusedForcedDrainIsRepeatedAfterAPause(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 2)
	refusals := 0
	w.operator("east").refuse = func(string) string { refusals++; return "the cordon is forbidden" }
	w.cloud.Interrupt(w.existing()[0])
	w.advance(80 * time.Second)
	refusals = 0
	w.advance(40 * time.Second)
	if refusals < 4 || refusals > 6 {
		t.Errorf("%d attempts in 40 s, want one every 7.5 s", refusals)
	}
}

func TestAnInterruptionIsForcedDuringAPreemption(t *testing.T) {
	policy := testPolicy()
	policy.Preemption = true
	w := newWorld(t, policy, offering("cpu-4", 4, 1, map[string]int32{"a": 1}))
	w.demand("west", nodes(0, 1, false))
	w.advance(2 * time.Minute)
	w.operator("west").slow = true
	w.demand("east", nodes(1000, 1, false))
	w.advance(5 * time.Second)
	if got := w.causes("west"); !slices.Equal(got, []string{"Preempted"}) {
		t.Fatalf("the causes are %v", got)
	}
	w.cloud.Interrupt(w.existing()[0])
	w.advance(80 * time.Second)
	if got := w.feed("west").Reclaims; len(got) != 1 || !got[0].Forced {
		t.Errorf("the instructions are %v, want a forced one", got)
	}
}
