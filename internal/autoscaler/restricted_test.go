package autoscaler

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

func restricted(o provider.Offering, clusters ...string) provider.Offering {
	o.Clusters = clusters
	return o
}

func TestAnOfferingIsOnlyForItsClusters(t *testing.T) {
	policy := testPolicy()
	policy.Preemption = true
	w := fleetOf(t, policy, restricted(cpu4(byZone{"a": 8}), "east", "north"), offering("dear", 4, 9, byZone{"a": 2}))
	w.demand("east", nodes(0, 6, false))
	w.advance(time.Minute)
	w.demand("west", nodes(1000, 5, false), cpuNeed(5, 1))
	w.advance(5 * time.Minute)
	w.want("east", states{machine.Active: 6})
	w.want("west", states{machine.Active: 2})
	for _, cluster := range []string{"west", "never seen"} {
		if text := w.feed(cluster).String() + w.view(cluster).String(); strings.Contains(text, "cpu-4") || !strings.Contains(text, "dear") {
			t.Errorf("the feed and the view of %s must name dear, and not cpu-4: %s", cluster, text)
		}
	}
	w.reserve("west", "job", byZone{"a": 1}, engine.ErrNoStock)

	w.demand("north", nodes(1000, 4, false))
	w.advance(5 * time.Minute)
	w.want("north", states{machine.Active: 4})
	w.want("east", states{machine.Active: 4})
}

func TestAnOfferingThatAClusterLosesIsLikeARemovedOne(t *testing.T) {
	first := cpu4(byZone{"a": 8})
	dear := offering("dear", 4, 9, byZone{"a": 2})
	run := func(later ...provider.Offering) *world {
		w := fleetOf(t, testPolicy(), first, dear)
		w.demand("east", nodes(0, 4, false))
		w.advance(time.Minute)
		w.cloud.SetOfferings(later...)
		w.demand("east", nodes(0, 7, false))
		w.advance(time.Minute)
		w.want("east", states{machine.Active: 6})
		w.demand("east", nodes(0, 3, false))
		w.advance(5 * time.Minute)
		w.want("east", states{machine.Active: 3})
		return w
	}
	changed := restricted(first, "west")
	changed.Cost = 50
	changed.Template = "next"
	removed := run(dear)
	lost := run(changed, dear)
	if diff := cmp.Diff(removed.notes, lost.notes) + cmp.Diff(removed.feed("east"), lost.feed("east"), protocmp.Transform()); diff != "" {
		t.Errorf("notes and feed (-removed +lost):\n%s", diff)
	}
	if a, b := removed.engine().Status("east").CostPerHour, lost.engine().Status("east").CostPerHour; a != b {
		t.Errorf("the cluster costs %v, want %v", b, a)
	}
}
