package autoscaler

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

// forgetful is a provider whose list sometimes lacks a machine, or all.
type forgetful struct {
	provider.Interface
	hidden *string
}

const all = "all"

func (f forgetful) List(ctx context.Context, cluster string) ([]provider.Instance, error) {
	list, err := f.Interface.List(ctx, cluster)
	return slices.DeleteFunc(list, func(i provider.Instance) bool { return i.ID == *f.hidden || *f.hidden == all }), err
}

// unlistable is a provider that cannot list the machines of one cluster.
type unlistable struct {
	provider.Interface
	cluster *string
}

func (u unlistable) List(ctx context.Context, cluster string) ([]provider.Instance, error) {
	if cluster == *u.cluster {
		return nil, errors.New("the provider is down")
	}
	return u.Interface.List(ctx, cluster)
}

// If a list lacks a machine once, at most one additional machine is launched. The machine itself, with running pods, is
// found again and not terminated.
func TestAMachineMissingInOneListIsNotTerminated(t *testing.T) {
	hidden := ""
	w := newWorld(t, testPolicy(), small(100))
	w.wrap = func(p provider.Interface) provider.Interface { return forgetful{p, &hidden} }
	w.start()
	w.active("east", 2)
	busy := w.cloud.Machines()[0].ID
	// The cluster gives back all machines except the one with the pods.
	w.operator("east").refuse = func(id string) string {
		if id == busy {
			return "busy"
		}
		return ""
	}
	w.clock.Step(time.Second)
	hidden = busy
	if err := w.runner.List(t.Context(), "east"); err != nil {
		t.Fatal(err)
	}
	hidden = ""
	w.turn()
	if _, _, found := w.machine("east", busy); found {
		t.Fatal("the machine that is not listed still counts, and the test proves nothing")
	}
	w.advance(10 * time.Minute)
	w.want("east", states{machine.Active: 2})
	if !slices.ContainsFunc(w.cloud.Machines(), func(r provider.Request) bool { return r.ID == busy }) {
		t.Error("a busy machine was ended because one list lacked it")
	}
}

// A provider that has lost its state may list nothing, and all machines again later.
func TestAnEmptyListDoesNotReplaceAllMachines(t *testing.T) {
	hidden := ""
	w := newWorld(t, testPolicy(), small(100))
	w.wrap = func(p provider.Interface) provider.Interface { return forgetful{p, &hidden} }
	w.start()
	w.active("east", 20)
	for range 2 {
		w.clock.Step(time.Second)
		hidden = all
		if err := w.runner.List(t.Context(), "east"); err != nil {
			t.Fatal(err)
		}
		hidden = ""
		w.advance(time.Minute)
	}
	if got := len(w.cloud.Launched()); got != 20 {
		t.Errorf("%d machines were launched, want the 20 that are needed", got)
	}
	hidden = all
	w.advance(time.Minute)
	if got := len(w.cloud.Launched()); got != 40 {
		t.Errorf("%d machines were launched, want that all are replaced that are not listed any more", got)
	}
}

// If the state is lost, only the provider's list shows the machines that the pods have already.
func TestNothingIsLaunchedBeforeTheFirstList(t *testing.T) {
	down := "east"
	w := newWorld(t, testPolicy(), small(100))
	w.wrap = func(p provider.Interface) provider.Interface { return unlistable{p, &down} }
	w.start()
	w.demand("east", cpuNeed(10, 3))
	w.advance(10 * time.Minute)
	if got := len(w.cloud.Launched()); got != 0 {
		t.Fatalf("%d machines were launched before the first list", got)
	}
	down = ""
	w.advance(5 * time.Minute)
	w.want("east", states{machine.Active: 3})
}
