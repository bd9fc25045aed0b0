package autoscaler

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
)

// lingering is a provider whose machines outlast their termination.
type lingering struct{ provider.Interface }

func (lingering) Terminate(context.Context, provider.Ref) error { return nil }

// withGracePeriods returns two outdated machines with a budget of one. Each runs a protected pod and a small unprotected one.
func withGracePeriods(t *testing.T, granted *bool) *world {
	w := outdatedWithGracePeriods(t, testPolicy(), "1", granted)
	w.want("east", states{machine.Active: 2, machine.Requested: 1})
	return w
}

func outdatedWithGracePeriods(t *testing.T, policy scope.Policy, nodes string, granted *bool) *world {
	large := member(budget(nodes, capacity.RemovalReplaced))
	w := newWorld(t, policy, large)
	e := &edited{}
	job := cpuNeed(7, 2)
	web := cpuNeed(1, 2)
	w.wrap = func(p provider.Interface) provider.Interface { e.Interface = lingering{p}; return e }
	w.start()
	w.demand("east", job, web)
	w.advance(time.Minute)
	o := w.operator("east")
	ids := w.existing()
	pods := map[string]int32{job.ID: 1, web.ID: 1, "": 1}
	o.booked = true
	o.standing = map[string]map[string]int32{ids[0]: pods, ids[1]: pods}
	w.cloud.Latency = 2 * time.Minute
	e.instance = func(i *provider.Instance) bool {
		if slices.Contains(ids, i.ID) {
			i.Outdated = "its image has changed"
			i.HasGracePeriod = *granted
		}
		return true
	}
	w.inventoryChanged()
	w.advance(90 * time.Second)
	return w
}

func TestAGracePeriodBeginsWithinTheBudgetWhenThePodsHaveAMachine(t *testing.T) {
	w := withGracePeriods(t, new(true))
	for range 2 {
		w.advance(5 * time.Minute)
		w.want("east", states{machine.Active: 2, machine.Terminating: 1})
		w.wantLaunches(3)
		w.start()
	}
}

func TestAGracePeriodDoesNotBeginAfterAChange(t *testing.T) {
	for name, change := range map[string]func(*world, *bool){
		"the node is protected": func(_ *world, granted *bool) { *granted = false },
		"the budget is closed":  func(w *world, _ *bool) { w.cloud.SetOfferings(member(budget("0"))) },
	} {
		granted := true
		w := withGracePeriods(t, &granted)
		change(w, &granted)
		w.advance(5 * time.Minute)
		for _, note := range w.notes {
			if strings.Contains(note, "after the grace period") {
				t.Errorf("%s: %s", name, note)
			}
		}
		w.wantLaunches(3)
	}
}
