package autoscaler

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// daemonWorld is a cluster with one pod on each machine, and a new DaemonSet.
type daemonWorld struct {
	*world
	before []string
	need   podneeds.Need
	// takes is what the DaemonSet's pod requests, and lacksRoom reports whether the pod is pending on a machine.
	takes     capacity.Resources
	lacksRoom func(machine string) bool
	// hopeless is the number of other DaemonSets, which come first. They are pending on the first machines, and select no new node.
	hopeless int
}

// newDaemonWorld has three machines without room for the DaemonSet. New machines have room.
func newDaemonWorld(t *testing.T) *daemonWorld {
	w := &daemonWorld{world: newWorld(t, testPolicy(), offering("cpu-8", 8, 1, map[string]int32{"a": 100})), need: cpuNeed(5, 3),
		takes: capacity.Resources{"cpu": 1000}}
	w.demand("east", w.need)
	w.advance(2 * time.Minute)
	w.before = w.existing()
	w.lacksRoom = func(machine string) bool { return slices.Contains(w.before, machine) }
	return w
}

// run lets time pass, with a roll-up every ten seconds.
func (w *daemonWorld) run(d time.Duration) {
	for o := w.operator("east"); d > 0; d -= 10 * time.Second {
		pending := &podneeds.PendingDaemon{Resources: w.takes}
		o.standing = map[string]map[string]int32{}
		o.daemons = []podneeds.Daemon{{Resources: w.takes}}
		for _, id := range slices.Sorted(maps.Keys(o.nodes)) {
			o.standing[id] = map[string]int32{w.need.ID: 1}
			if w.lacksRoom(id) {
				pending.Machines = append(pending.Machines, id)
				o.daemons = []podneeds.Daemon{{Expected: true, Pending: pending}}
			} else {
				pending.Running = append(pending.Running, id)
			}
		}
		o.daemons = append(slices.Repeat([]podneeds.Daemon{{Expected: true,
			NodeAffinity: [][]capacity.Requirement{{{Key: "old", Operator: capacity.OperatorExists}}},
			Pending:      &podneeds.PendingDaemon{Resources: w.takes, Machines: w.before}}}, w.hopeless), o.daemons...)
		w.send("east")
		w.advance(10 * time.Second)
	}
}

func (w *daemonWorld) wantLaunches(want int) {
	w.t.Helper()
	if got := len(w.cloud.Launched()) - len(w.before); got != want {
		w.t.Errorf("%d machines were launched for the DaemonSet, want %d", got, want)
	}
}

func TestMachinesWithoutRoomForADaemonSetAreReplacedOneAtATime(t *testing.T) {
	w := newDaemonWorld(t)
	most := 0
	w.slowly(&most, 3)
	w.run(10 * time.Minute)
	w.wantReplaced(w.before, 3)
	w.wantLaunches(3)
	if most > 1 {
		t.Errorf("%d machines are replaced at a time, want one", most)
	}
}

func TestDaemonSetsThatNoReplacementHelpsStarveNoOther(t *testing.T) {
	w := newDaemonWorld(t)
	w.hopeless = 40
	w.run(15 * time.Minute)
	w.wantReplaced(w.before, 3)
	w.wantLaunches(3)
}

func TestADaemonSetsPodThatIsPendingForAMomentReplacesNothing(t *testing.T) {
	w := newDaemonWorld(t)
	for _, updated := range w.before {
		w.lacksRoom = func(machine string) bool { return machine == updated }
		w.run(20 * time.Second)
	}
	w.wantLaunches(0)
}

func TestAReplacementIsCancelledWhenTheDaemonSetGetsRoom(t *testing.T) {
	for _, restart := range []bool{false, true} {
		w := newDaemonWorld(t)
		w.operator("east").refuse = func(string) string { return "the pods have no other place yet" }
		w.run(40 * time.Second)
		w.wantLaunches(1)
		if restart {
			w.start()
		}
		w.lacksRoom = func(string) bool { return false }
		w.run(10 * time.Second)
		for _, m := range w.engine().Record("east").Machines {
			if m.Replaced != "" {
				t.Errorf("restart %v: %s is still replaced", restart, m.ID)
			}
		}
	}
}

func TestARefusedDrainBeginsWhenTheNewMachineRunsTheDaemonSet(t *testing.T) {
	w := newDaemonWorld(t)
	o := w.operator("east")
	ready := false
	o.joins = func(string) bool { return ready }
	o.refuse = func(string) string {
		if len(o.nodes) > len(w.before) {
			return ""
		}
		return "the pods have no other place yet"
	}
	w.run(40 * time.Second)
	ready = true
	w.run(30 * time.Second)
	if len(o.drainedAt) == 0 {
		t.Error("the drain waits for keptBackoff")
	}
}

func TestANewMachineThatOtherPodsHaveFilledIsReplacedToo(t *testing.T) {
	w := newDaemonWorld(t)
	w.lacksRoom = func(machine string) bool {
		launched := w.cloud.Launched()
		return slices.Contains(w.before, machine) || (len(launched) > 3 && machine == launched[3])
	}
	w.run(30 * time.Minute)
	w.wantReplaced(w.before, 3)
	w.wantLaunches(4)
}

// The pauses are 10, 20, 40 and 80 minutes.
func TestReplacementsThatDoNotHelpADaemonSetBecomeRare(t *testing.T) {
	w := newDaemonWorld(t)
	w.lacksRoom = func(string) bool { return true }
	w.run(2 * time.Hour)
	w.wantLaunches(4)
}

func TestNoMachineIsReplacedForADaemonSetThatLeavesNoRoom(t *testing.T) {
	for name, takes := range map[string]capacity.Resources{
		"too large for the offering": {"cpu": 9000},
		"too large beside the pods":  {"cpu": 4000},
		"needs a device":             {"example.com/device": 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := newDaemonWorld(t)
			device := offering("device", 8, 2, map[string]int32{"a": 100})
			device.Allocatable["example.com/device"] = 1
			w.cloud.SetOfferings(offering("cpu-8", 8, 1, map[string]int32{"a": 100}), device)
			w.takes = takes
			w.run(5 * time.Minute)
			w.wantLaunches(0)
			w.wantReplaced(w.before, 0)
		})
	}
}
