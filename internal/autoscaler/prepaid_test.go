package autoscaler

import (
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
)

func (w *world) wantOf(offering string, n int) {
	w.t.Helper()
	got := 0
	for _, m := range w.cloud.Machines() {
		if m.Offering == offering {
			got++
		}
	}
	if got != n {
		w.t.Fatalf("at %s there are %d machines of %s, want %d: %q", w.clock.Now().Sub(epoch), got, offering, n, w.notes)
	}
}

func TestPrepaidMachinesComeFirstAtAnyPrice(t *testing.T) {
	for cost, declared := range map[float64]bool{0: true, 30: true, 1e6: true, 1e-7: false} {
		paid := offering("paid", 4, cost, byZone{"a": 2})
		paid.Prepaid = declared
		w := newWorld(t, testPolicy(), paid, cpu4(byZone{"a": 9}))
		w.demand("east", nodes(0, 3, false))
		w.advance(time.Minute)
		w.wantOf("paid", 2)
		if bill := w.engine().Status("east").CostPerHour; bill > 1.001 {
			t.Errorf("cost %v: the bill is %v, want that of one machine on demand", cost, bill)
		}
	}
}

func blockUntil(end time.Duration) provider.Offering {
	o := offering("block", 8, 30, byZone{"a": 2})
	o.Prepaid = true
	o.EndsAt = epoch.Add(end)
	return o
}

func TestPodsLeaveAnOfferingBeforeItEnds(t *testing.T) {
	p, _ := filled(t, 2, blockUntil(35*time.Minute), offering("on-demand", 8, 1, byZone{"a": 9}))
	p.run(4 * time.Minute)
	p.wantOf("block", 2)
	p.wantOf("on-demand", 0)
	p.run(6 * time.Minute)
	p.wantOf("block", 0)
	p.wantOf("on-demand", 2)
	p.wantRunning("web")
}

func TestPodsWithoutAnotherPlaceRunUntilTheLastMinutes(t *testing.T) {
	for _, gang := range []bool{false, true} {
		w := newWorld(t, testPolicy(), blockUntil(35*time.Minute))
		w.demand("east", nodes(0, 4, gang))
		w.advance(24 * time.Minute)
		w.wantActive("east", 2)
		w.advance(4 * time.Minute)
		w.wantOf("block", 0)
		if launched := len(w.cloud.Launched()); launched != 2 {
			t.Errorf("%d machines were launched, want 2", launched)
		}
	}
}

func TestTheLastDrainIsForcedFiveMinutesBeforeTheEnd(t *testing.T) {
	w := newWorld(t, testPolicy(), blockUntil(35*time.Minute))
	w.demand("east", nodes(0, 1, false))
	w.operator("east").mute = true
	w.advance(27 * time.Minute)
	for _, forced := range []bool{false, true} {
		w.advance(2 * time.Minute)
		if all := w.feed("east").GetReclaims(); len(all) != 1 || all[0].GetForced() != forced {
			t.Errorf("at %s the feed has %v, want one drain, forced: %t", w.clock.Now().Sub(epoch), all, forced)
		}
	}
}

func TestAnEndCanBePostponed(t *testing.T) {
	p, _ := filled(t, 2, blockUntil(35*time.Minute))
	before := p.existing()
	p.run(20 * time.Minute)
	p.cloud.SetOfferings(blockUntil(24 * time.Hour))
	p.run(20 * time.Minute)
	p.wantLeft(before, 2)
	if p.evictions > 0 {
		t.Errorf("%d pods were evicted", p.evictions)
	}
}
