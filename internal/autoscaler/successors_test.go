package autoscaler

import (
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"
	"k8s.io/apimachinery/pkg/util/intstr"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/removal/keepreason"
)

func (w *world) setTemplate(template string) {
	offering := small(100)
	offering.Template = template
	w.cloud.SetOfferings(offering)
}

// withBadTemplate returns a cluster whose drains are stopped. It has two machines of a good template, and one of the current, bad template.
// Each has a Ready pod. Successors fail on the bad machine, and on the first good one.
func withBadTemplate(t *testing.T) (w *world, good []string, bad string) {
	w = newWorld(t, testPolicy(), small(100))
	w.operator("east").surveys = true
	w.setTemplate("good")
	w.active("east", 2)
	good = w.existing()
	successors := &fleetpb.Successors{StopReason: "three workloads fail"}
	w.operator("east").amend = func(m *fleetpb.ClusterCapacityNeeds) { m.Successors = proto.CloneOf(successors) }
	w.advance(time.Minute)
	w.setTemplate("bad")
	w.advance(time.Minute)
	w.active("east", 3)
	bad = w.existing()[2]
	now := timestamppb.New(w.clock.Now())
	successors.FailingSince = map[string]*timestamppb.Timestamp{bad: now, good[0]: now}
	w.advance(time.Hour)
	w.wantLaunches(3)
	return w, good, bad
}

func TestNothingIsReplacedWhileDrainsAreStopped(t *testing.T) {
	w, good, _ := withBadTemplate(t)
	w.start() // the autoscaler forgets when the template has changed
	w.advance(time.Hour)
	w.wantLaunches(3)
	isShown := func(m *fleetpb.StayingMachine) bool { return m.Id == good[1] && m.Reason == string(keepreason.Stopped) }
	if staying := w.feed("east").Staying; !w.engine().Status("east").DrainsStopped || !slices.ContainsFunc(staying, isShown) {
		t.Errorf("the status or the feed does not show the stop: %v", staying)
	}

	w.operator("east").amend = func(m *fleetpb.ClusterCapacityNeeds) { m.Successors = &fleetpb.Successors{} }
	w.advance(time.Hour)
	if left := w.existing(); slices.Contains(left, good[0]) || slices.Contains(left, good[1]) {
		t.Errorf("after the stop, the cluster has %v, want none of %v", left, good)
	}
}

func TestACorrectedTemplateReplacesTheBadMachineWhileDrainsAreStopped(t *testing.T) {
	w, good, bad := withBadTemplate(t)
	w.setTemplate("corrected")
	w.advance(time.Hour)
	if left := w.existing(); slices.Contains(left, bad) || !slices.Contains(left, good[0]) || !slices.Contains(left, good[1]) {
		t.Errorf("the cluster has %v, want %v without %s", left, good, bad)
	}
}

func TestAnInterruptedMachineIsReplacedWhileDrainsAreStopped(t *testing.T) {
	w, good, _ := withBadTemplate(t)
	before := w.existing()
	w.cloud.Interrupt(good[1])
	w.advance(time.Minute)
	w.wantReplaced(before, 1)
}

func TestTheMissingSuccessorsSurviveRestartsOfBothPrograms(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 1)
	want := func(when string, awaited int) {
		t.Helper()
		got := w.feed("east").GetAwaited()
		if stopped := w.engine().Status("east").DrainsStopped; len(got) != awaited || stopped != (awaited > 0) {
			t.Errorf("%s, the feed has %v, and drains are stopped: %t; want %d workloads", when, got, stopped, awaited)
		}
	}
	restartAfter := func(amend func(*fleetpb.ClusterCapacityNeeds)) {
		w.operator("east").amend = amend
		w.advance(time.Minute)
		w.operator("east").amend = nil
		w.start()
		w.advance(time.Second)
	}
	restartAfter(func(m *fleetpb.ClusterCapacityNeeds) {
		m.Successors = &fleetpb.Successors{StopReason: "three workloads fail", Awaited: []*fleetpb.AwaitedWorkload{{Name: "db", Missing: 1}}}
	})
	want("after a restart", 1)
	restartAfter(func(m *fleetpb.ClusterCapacityNeeds) { m.Needs[0].Count++ })
	want("after a manager that has not read the feed", 1)
	restartAfter(func(m *fleetpb.ClusterCapacityNeeds) { m.Successors = &fleetpb.Successors{} })
	want("after the recovery", 0)
}

func TestAStopLastsUntilTheManagerReportsSuccessorsAgain(t *testing.T) {
	w, _, _ := withBadTemplate(t)
	w.operator("east").amend = nil // as a new manager that has not read the feed
	w.advance(20 * time.Minute)
	if !w.engine().Status("east").DrainsStopped {
		t.Error("the stop has ended without a report")
	}
	w.operator("east").amend = func(m *fleetpb.ClusterCapacityNeeds) { m.Successors = &fleetpb.Successors{} }
	w.advance(time.Minute)
	if w.engine().Status("east").DrainsStopped {
		t.Error("the stop lasts although no successor is missing")
	}
}

func TestAGracePeriodWaitsForTheSuccessorsOfTheLastOne(t *testing.T) {
	for name, first := range map[string]struct {
		seen    bool
		awaited []*fleetpb.AwaitedWorkload
	}{
		"the manager has not seen it begin":  {},
		"the provider has not evicted a pod": {seen: true, awaited: []*fleetpb.AwaitedWorkload{{Name: "web", Missing: 1}}},
		"a successor is starting": {
			seen: true, awaited: []*fleetpb.AwaitedWorkload{{Name: "web", Missing: 1, FailsAt: timestamppb.New(epoch.Add(2 * time.Hour))}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			policy := testPolicy()
			policy.MaxReplacements = intstr.FromInt32(2)
			w := outdatedWithGracePeriods(t, policy, "2", new(true))
			w.want("east", states{machine.Active: 2, machine.Requested: 2})
			w.operator("east").amend = func(m *fleetpb.ClusterCapacityNeeds) {
				m.Successors = &fleetpb.Successors{}
				if terminating := w.feed("east").GetTerminating(); first.seen && len(terminating) > 0 {
					m.Successors = &fleetpb.Successors{Undrained: terminating, Awaited: first.awaited}
				}
			}
			for range 2 {
				w.advance(8 * time.Minute)
				w.want("east", states{machine.Active: 3, machine.Terminating: 1})
				w.start()
			}

			first.seen = true
			first.awaited = []*fleetpb.AwaitedWorkload{{Name: "db", Missing: 1, Protected: true}}
			w.advance(2 * time.Minute)
			w.want("east", states{machine.Active: 2, machine.Terminating: 2})
		})
	}
}

func TestNoGracePeriodBeginsWhileEvictionsArePaused(t *testing.T) {
	for name, pause := range map[string]func(*fleetpb.ClusterCapacityNeeds){
		"a workload has no pod to spare": func(m *fleetpb.ClusterCapacityNeeds) {
			for _, pods := range m.Standing {
				pods.Indispensable = 1
			}
		},
		"a successor is still starting": func(m *fleetpb.ClusterCapacityNeeds) {
			m.Successors.Awaited = []*fleetpb.AwaitedWorkload{{Name: "web", Missing: 1, FailsAt: timestamppb.New(epoch.Add(2 * time.Hour))}}
		},
		"a successor has failed": func(m *fleetpb.ClusterCapacityNeeds) {
			m.Successors.Kept = map[string]string{m.Standing[0].Machine: "web", m.Standing[1].Machine: "web"}
		},
		"drains are stopped": func(m *fleetpb.ClusterCapacityNeeds) { m.Successors.StopReason = "three workloads fail" },
	} {
		t.Run(name, func(t *testing.T) {
			w := withGracePeriods(t, new(true))
			hasBegun := func() bool {
				return slices.ContainsFunc(w.notes, func(note string) bool { return strings.Contains(note, "after the grace period") })
			}
			paused := true
			w.operator("east").amend = func(m *fleetpb.ClusterCapacityNeeds) {
				m.Successors = &fleetpb.Successors{}
				if paused {
					pause(m)
				}
			}
			w.advance(time.Hour)
			if hasBegun() {
				t.Fatal("a grace period has begun during the pause")
			}
			paused = false
			w.advance(time.Hour)
			if !hasBegun() {
				t.Error("no grace period has begun after the pause")
			}
		})
	}
}
