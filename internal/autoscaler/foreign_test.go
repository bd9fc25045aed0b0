package autoscaler

import (
	"context"
	"slices"
	"testing"
	"time"

	"gocloud.dev/blob/memblob"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/store"
)

// editsList is a provider whose list is changed.
type editsList struct {
	provider.Interface
	edit func(*provider.Instance)
}

func (p editsList) List(ctx context.Context, cluster string) ([]provider.Instance, error) {
	instances, err := p.Interface.List(ctx, cluster)
	for i := range instances {
		p.edit(&instances[i])
	}
	return instances, err
}

func (w *world) editList(edit func(*provider.Instance)) {
	w.wrap = func(p provider.Interface) provider.Interface { return editsList{p, edit} }
	w.start()
}

// reportAbsent makes a cluster report the machines of its feed that have no Node.
func (w *world) reportAbsent(cluster string) {
	o := w.operator(cluster)
	o.states = func() *fleetpb.NodeStates {
		states := &fleetpb.NodeStates{Managed: int32(len(o.nodes)), Ready: &fleetpb.ReadyNodes{InService: int32(len(o.nodes))}}
		for _, m := range w.feed(cluster).Machines {
			if !o.nodes[m.Id] {
				states.Absent = append(states.Absent, m.Id)
			}
		}
		return states
	}
}

// withStranger returns a cluster with one machine. The provider also lists an unknown machine with the ID "stranger", which has no Node.
func withStranger(t *testing.T) *world {
	t.Helper()
	w := newWorld(t, testPolicy(), cpu4(byZone{"a": 3}))
	w.editList(func(i *provider.Instance) { i.Foreign = true })
	w.reportAbsent("east")
	w.operator("east").joins = func(id string) bool { return id != "stranger" }
	w.demand("east", nodes(0, 1, false))
	w.advance(time.Minute)
	stranger := w.cloud.Machines()[0]
	stranger.ID = "stranger"
	if err := w.cloud.Provider().Launch(t.Context(), stranger); err != nil {
		t.Fatal(err)
	}
	return w
}

func TestAForeignMachineWithoutANodeIsLeftAlone(t *testing.T) {
	for name, disturb := range map[string]func(*world){
		"at first":           func(*world) {},
		"after a restart":    (*world).start,
		"after a lost state": func(w *world) { w.store = store.New(memblob.OpenBucket(nil)); w.start() },
		"without the states of Nodes": func(w *world) {
			w.operator("east").states = nil
			w.start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := withStranger(t)
			w.advance(time.Minute)
			disturb(w)
			w.advance(25 * time.Minute)
			w.want("east", states{machine.Active: 1})
			if !slices.Contains(w.existing(), "stranger") {
				t.Errorf("the foreign machine was terminated: %q", w.notes)
			}
			if free := w.engine().Stock()[0].Domains[0].Available; free != 2 {
				t.Errorf("%d of 3 machines are free, want 2", free)
			}
		})
	}
}

func TestPodsDoNotWaitForAForeignMachine(t *testing.T) {
	w := withStranger(t)
	w.demand("east", nodes(0, 2, false))
	w.advance(2 * time.Minute)
	w.want("east", states{machine.Active: 2})
}

func TestAForeignMachineIsTakenOverOnceItHasANode(t *testing.T) {
	w := withStranger(t)
	w.advance(2 * time.Minute)
	o := w.operator("east")
	o.joins = nil
	w.report(o, rollups.Observation{ID: "stranger", State: rollups.ObservedRegistered})
	w.advance(10 * time.Second)
	w.want("east", states{machine.Active: 2})
	w.demand("east")
	w.advance(10 * time.Minute)
	if left := w.existing(); len(left) > 0 {
		t.Errorf("without demand, %q are left", left)
	}
}

func TestAMachineThatOnlyTheProviderHasForgottenMissesItsDeadline(t *testing.T) {
	w := newWorld(t, testPolicy(), cpu4(byZone{"a": 1}))
	w.editList(func(i *provider.Instance) { i.Foreign = true })
	w.reportAbsent("east")
	w.operator("east").joins = func(string) bool { return false }
	w.demand("east", nodes(0, 1, false))
	w.advance(time.Minute)
	id := w.existing()[0]
	w.advance(25 * time.Minute)
	if slices.Contains(w.existing(), id) {
		t.Errorf("%s has no Node, and still exists", id)
	}
}
