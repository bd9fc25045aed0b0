package autoscaler

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
)

// lingering is a provider whose machines outlast their termination.
type lingering struct{ provider.Interface }

func (lingering) Terminate(context.Context, provider.Ref) error { return nil }

// withGracePeriods returns two outdated machines with a budget of one. Each runs a protected pod and a small unprotected one.
func withGracePeriods(t *testing.T, granted *bool) *world {
	large := member(budget("1", capacity.RemovalReplaced))
	w, e, job, web := newWorld(t, testPolicy(), large), &edited{}, cpuNeed(7, 2), cpuNeed(1, 2)
	w.wrap = func(p provider.Interface) provider.Interface { e.Interface = lingering{p}; return e }
	w.start()
	w.demand("east", job, web)
	w.advance(time.Minute)
	o, ids, pods := w.operator("east"), w.existing(), map[string]int32{job.ID: 1, web.ID: 1, "": 1}
	o.booked, o.standing = true, map[string]map[string]int32{ids[0]: pods, ids[1]: pods}
	w.cloud.Latency = 2 * time.Minute
	w.cloud.SetOfferings(large, offering("tiny", 1, 0.2, map[string]int32{"a": 9}))
	e.instance = func(i *provider.Instance) bool {
		if i.Offering == large.Name {
			i.Outdated, i.HasGracePeriod = "its image has changed", *granted
		}
		return true
	}
	w.inventoryChanged()
	w.advance(90 * time.Second)
	w.want("east", states{Active: 2, Requested: 1})
	return w
}

func TestAGracePeriodBeginsWithinTheBudgetWhenTheOtherPodsHaveAMachine(t *testing.T) {
	w := withGracePeriods(t, new(true))
	for range 2 {
		w.advance(5 * time.Minute)
		w.want("east", states{Active: 2, Terminating: 1})
		if w.wantLaunches(3); w.cloud.Machines()[2].Offering != "tiny" {
			t.Fatalf("got %s, want a machine for the unprotected pod only", w.cloud.Machines()[2].Offering)
		}
		w.start()
	}
}

func TestAMachineThatLosesItsGracePeriodStays(t *testing.T) {
	granted := true
	w := withGracePeriods(t, &granted)
	granted = false
	w.advance(5 * time.Minute)
	for _, note := range w.notes {
		if strings.Contains(note, "after the grace period") {
			t.Error(note)
		}
	}
	w.wantLaunches(3)
}
