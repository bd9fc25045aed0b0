package autoscaler

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
)

// reportFor sends the cluster's roll-ups with the states of its Nodes for a time, in place of its operator. Only these machines have a Node.
func reportFor(w *world, d time.Duration, machines []string) {
	o := w.operator("east")
	o.silent = true
	o.standing = map[string]map[string]int32{}
	for _, id := range machines {
		o.standing[id] = map[string]int32{o.needs[0].ID: 1}
	}
	for range d / (10 * time.Second) {
		message := o.message()
		message.Nodes = &fleetpb.NodeStates{Managed: int32(len(machines))}
		r, err := rollups.RollUpFromProto(message)
		if err != nil {
			w.t.Fatal(err)
		}
		_ = w.engine().Accept(w.clock.Now(), r)
		w.advance(10 * time.Second)
	}
}

func TestANodeThatWasDeletedWithoutAReport(t *testing.T) {
	for name, test := range map[string]struct {
		machines int
		stays    bool
	}{
		"is terminated":                          {3, false},
		"stays if the cluster has no other Node": {1, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(int32(test.machines)))
			w.active("east", int32(test.machines))
			ids := w.existing()
			reportFor(w, 15*time.Minute, ids[1:])
			if stays := slices.Contains(w.existing(), ids[0]); stays != test.stays {
				t.Errorf("the machine exists: %t, want %t", stays, test.stays)
			}
		})
	}
}

type refusesTerminations struct {
	provider.Interface
	refuses *bool
}

func (p refusesTerminations) Terminate(ctx context.Context, ref provider.Ref) error {
	if *p.refuses {
		return errors.New("throttled")
	}
	return p.Interface.Terminate(ctx, ref)
}

func TestADelayedTerminationIsTakenBackIfTheNodeIsReady(t *testing.T) {
	w := newWorld(t, testPolicy(), small(1))
	refuses := true
	w.wrap = func(p provider.Interface) provider.Interface { return refusesTerminations{p, &refuses} }
	w.start()
	o := w.operator("east")
	o.joins = func(string) bool { return false }
	w.demand("east", cpuNeed(1, 1))
	w.advance(23 * time.Minute)
	id := w.existing()[0]
	if state, _, _ := w.machine("east", id); state != machine.Failed {
		t.Fatalf("the late machine is %s, want Failed", state)
	}
	o.nodes[id] = true
	w.report(o, rollups.Observation{ID: id, State: rollups.ObservedReady})
	refuses = false
	w.advance(2 * time.Minute)
	if state, _, _ := w.machine("east", id); state != machine.Active {
		t.Errorf("the machine is %q, want Active", state)
	}
}
