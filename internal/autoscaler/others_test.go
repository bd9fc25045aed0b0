package autoscaler

import (
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

func eightCores() provider.Offering { return offering("cpu-8", 8, 1, map[string]int32{"a": 9}) }

// drainedByProvider interrupts the first machine. Like a manager, the cluster says which pods run there only once it is asked.
func (w *world) drainedByProvider(pods ...map[string]int32) {
	w.t.Helper()
	o := w.operator("east")
	ids := w.existing()
	o.booked = true // the pods stay where they are
	w.cloud.Interrupt(ids[0])
	w.runner.Event(provider.Event{Type: provider.Interrupted, Ref: provider.Ref{ID: ids[0], Cluster: "east"}, Draining: true})
	w.advance(time.Second)
	if w.feed("east").Survey {
		o.standing = map[string]map[string]int32{}
		for i := range pods {
			o.standing[ids[i]] = pods[i]
		}
		w.send("east")
	}
	w.advance(time.Second)
}

// withDrainingProvider returns a cluster whose pods run on machines with 8 cores.
func withDrainingProvider(t *testing.T, needs ...podneeds.Need) *world {
	w := newWorld(t, testPolicy(), eightCores())
	w.edit().instance = func(i *provider.Instance) bool { i.Draining = i.Interrupted; return true }
	w.demand("east", needs...)
	w.advance(time.Minute)
	return w
}

func TestAProtectedPodGetsNoMachineBeforeTheProviderEvictsIt(t *testing.T) {
	job := cpuNeed(6, 1)
	web := cpuNeed(1, 1)
	w := withDrainingProvider(t, job, web)
	w.cloud.SetOfferings(eightCores(), offering("tiny", 1, 0.01, map[string]int32{"a": 9}))
	w.drainedByProvider(map[string]int32{job.ID: 1, web.ID: 1, "": 1})
	for range 3 {
		w.wantLaunches(2)
		if w.cloud.Machines()[1].Offering != "tiny" {
			t.Fatalf("got %s, want a machine for the unprotected pod only", w.cloud.Machines()[1].Offering)
		}
		w.start()
		w.advance(2 * time.Minute)
	}
	job.Pending = 1
	w.operator("east").standing = map[string]map[string]int32{w.existing()[0]: {}, w.existing()[1]: {web.ID: 1}}
	w.demand("east", job, web)
	w.advance(time.Second)
	w.wantLaunches(3)
}

func TestAProtectedGangKeepsItsMachinesWhileTheProviderDrainsOne(t *testing.T) {
	gang := cpuNeed(8, 2)
	gang.Profile.Group = &podneeds.Group{Name: "job", MinCount: 2}
	gang.ID = gang.Profile.ID()
	w := withDrainingProvider(t, gang)
	pods := map[string]int32{gang.ID: 1, "": 1}
	w.drainedByProvider(pods, pods)
	w.advance(5 * time.Minute)
	w.wantLaunches(2)
	w.want("east", states{machine.Active: 2})
	if w.feed("east").Verdicts[0].Met != 2 {
		t.Errorf("got %v, want that both pods are met", w.feed("east").Verdicts)
	}
}

func TestPodsThatTheProviderEvictsAreLeftToAnotherAutoscaler(t *testing.T) {
	web := cpuNeed(1, 8)
	w := withDrainingProvider(t, web)
	w.cloud.SetOfferings(eightCores(), ofKarpenter())
	w.drainedByProvider(map[string]int32{web.ID: 8})
	w.advance(3 * time.Minute) // the other's node is Ready, and a PodDisruptionBudget slows the drain
	w.wantLaunches(1)
	w.cloud.SetOfferings(eightCores())
	w.advance(3 * time.Second)
	w.wantLaunches(2)
}

func TestPodsThatAnotherAutoscalerDoesNotServeAreTakenBack(t *testing.T) {
	for name, c := range map[string]struct {
		cores           int64
		launching, want time.Duration
	}{
		"it launches nothing":                {8, 0, time.Minute},
		"its node starts slowly":             {8, 5 * time.Minute, 5 * time.Minute},
		"it launches where the pod is unfit": {1, time.Hour, time.Minute},
		"it always launches for other pods":  {8, time.Hour, 15 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			busy := offering("busy", c.cores, 5, map[string]int32{"a": 9})
			busy.LaunchedBy = "Karpenter's NodePool busy"
			busy.Launching = c.launching > 0
			w := newWorld(t, testPolicy(), eightCores(), ofKarpenter(), busy)
			w.demand("east", cpuNeed(8, 2))
			w.advance(c.want - time.Second)
			w.wantLaunches(0)
			busy.Launching = c.launching > c.want
			w.cloud.SetOfferings(eightCores(), ofKarpenter(), busy)
			w.advance(4 * time.Second)
			w.wantLaunches(2)
		})
	}
}

func TestEachPodWaitsForAnotherAutoscalerByItself(t *testing.T) {
	w := newWorld(t, testPolicy(), eightCores(), ofKarpenter())
	w.cloud.Latency = 30 * time.Second
	for i := range 5 {
		w.demand("east", cpuNeed(8, int32(i+1)))
		w.advance(40 * time.Second)
		if got := len(w.engine().Record("east").Machines); got != i {
			t.Fatalf("%d machines for %d pods, want none for the last pod", got, i+1)
		}
	}
}
