package autoscaler

import (
	"slices"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// surveyAll lets the operator's roll-ups have a survey, in which each of these machines has one pod and all others have none.
func surveyAll(w *world, withPod []string) {
	o := w.operator("east")
	w.onTurn = func() {
		o.standing = map[string]map[string]int32{}
		for id := range o.nodes {
			o.standing[id] = map[string]int32{}
		}
		for _, id := range withPod {
			o.standing[id] = map[string]int32{o.needs[0].ID: 1}
		}
	}
}

// The machines expire after 20 minutes. The pauses begin when a new machine is given back, and last for 15, 45 and 135 minutes.
func TestAfterAReplacementInVainTheNextWaitsLongerEachTime(t *testing.T) {
	for name, test := range map[string]struct{ machines, slowed int }{"within the budget": {4, 0}, "beyond the budget": {40, 40}} {
		t.Run(name, func(t *testing.T) {
			policy := testPolicy()
			policy.ExpireAfter = 20 * time.Minute
			policy.MaxReplacements = intstr.FromString("100%")
			policy.RegistrationDeadline = 2 * time.Minute
			w := newWorld(t, policy, small(200))
			w.active("east", int32(test.machines))
			old := w.existing()
			surveyAll(w, old)
			w.operator("east").refuse = func(machine string) string {
				if slices.Contains(old, machine) {
					return "a reason that the autoscaler does not know"
				}
				return ""
			}
			w.advance(35 * time.Minute)
			w.wantLaunches(2 * test.machines)
			if got := w.engine().Status("east").Slowed; got != test.slowed {
				t.Errorf("the status has %d pauses, want %d", got, test.slowed)
			}
			w.advance(45 * time.Minute)
			w.wantLaunches(3 * test.machines)
			w.advance(2 * time.Hour)
			w.wantLaunches(4 * test.machines)
		})
	}
}

func TestHeadroomAndBookingsAreNotUnused(t *testing.T) {
	for name, headroom := range map[string]int32{"headroom": 40, "bookings": 0} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(200))
			w.operator("east").booked = true
			surveyAll(w, nil)
			need := cpuNeed(10, 40)
			need.Headroom = headroom
			w.demand("east", need)
			w.advance(5 * time.Minute)
			w.want("east", states{machine.Active: 40})
			w.demand("east")
			w.advance(5 * time.Minute)
			if got := w.engine().Status("east"); len(got.Machines) > 0 || got.UnusedNodes > 0 {
				t.Errorf("got the machines %v and %d unused ones, want none", got.Machines, got.UnusedNodes)
			}
		})
	}
}

// A task comes every 40 minutes, and gives up after 20 seconds. Its node is Ready after 50.
func TestBeyondTheBudgetALaunchWaitsForPodsThatOutlastABoot(t *testing.T) {
	for name, sizes := range map[string]int{"equal tasks": 1, "each task has its own profile": 40} {
		t.Run(name, func(t *testing.T) {
			w := newPicky(t).world
			o := w.operator("east")
			o.silent = false
			o.surveys = true
			task := func(i int) podneeds.Need {
				n := cpuNeed(1, 1)
				n.Profile.Priority = int32(i % sizes)
				n.ID = n.Profile.ID()
				return n
			}
			for i := range 34 {
				w.demand("east", task(i))
				w.advance(20 * time.Second)
				w.demand("east")
				w.advance(40 * time.Minute)
			}
			w.wantLaunches(32)
			if got := w.engine().Status("east"); got.UnusedNodes != 32 || got.Slowed == 0 {
				t.Errorf("the status has %d unused nodes and %d pauses, want 32 and some", got.UnusedNodes, got.Slowed)
			}
			w.demand("east", task(34))
			w.advance(20 * time.Second)
			if reason := w.feed("east").Verdicts[0].Reason; !strings.Contains(reason, "gone before the nodes were Ready") {
				t.Errorf("the verdict says %q", reason)
			}
			w.advance(2 * time.Minute)
			w.want("east", states{machine.Active: 1})
			if got := w.engine().Status("east").Slowed; got > 0 {
				t.Errorf("%d pauses remain after a node has got a pod", got)
			}
		})
	}
}

// useUpTheBudget lets tasks give up before their nodes are Ready, until their launches are delayed. A task needs 16 nodes.
func useUpTheBudget(t *testing.T, task podneeds.Need) *world {
	w := newPicky(t).world
	o := w.operator("east")
	o.silent = false
	o.surveys = true
	for range 3 {
		w.runTask(task, 20*time.Second)
	}
	w.wantLaunches(32)
	return w
}

// runTask reports a task that is deleted after some time, and waits until its nodes are gone.
func (w *world) runTask(task podneeds.Need, deletedAfter time.Duration) {
	w.demand("east", task)
	w.advance(deletedAfter)
	w.demand("east")
	w.advance(40 * time.Minute)
}

func TestTheDelayOfLateLaunches(t *testing.T) {
	t.Run("applies to gangs", func(t *testing.T) { useUpTheBudget(t, nodes(0, 32, true)) })
	t.Run("does not apply to a larger burst", func(t *testing.T) {
		w := useUpTheBudget(t, nodes(0, 32, false))
		w.demand("east", nodes(0, 34, false))
		w.advance(20 * time.Second)
		w.wantLaunches(32 + 17)
	})
	t.Run("ends if it has made a launch late", func(t *testing.T) {
		w := useUpTheBudget(t, nodes(0, 32, false))
		w.runTask(nodes(0, 32, false), 80*time.Second)
		w.demand("east", nodes(0, 32, false))
		w.advance(20 * time.Second)
		w.wantLaunches(32 + 2*16)
	})
}
