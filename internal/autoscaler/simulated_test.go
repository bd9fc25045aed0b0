package autoscaler

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/providers/fake"
)

// besideRealNodes fails to list, as kwok does in a cluster where another provider has Nodes.
type besideRealNodes struct{ provider.Interface }

func (besideRealNodes) List(context.Context, string) ([]provider.Instance, error) {
	return nil, errors.New("another provider has Nodes there")
}

func TestRealMachinesOutlastAnAutoscalerWithKWOK(t *testing.T) {
	w := newWorld(t, testPolicy(), small(5))
	var notReady []string
	reportNodes(w, func(s *fleetpb.NodeStates) { s.NotReady = notReady })
	w.active("east", 3)
	machines := w.existing()

	simulator := besideRealNodes{fake.NewCloud(w.clock, offering("example", 32, 1, map[string]int32{"a": 10})).Provider()}
	w.wrap = func(provider.Interface) provider.Interface { return simulator }
	w.start()
	notReady = machines[:1]
	for _, pods := range []int32{1, 5} { // two machines are idle, and then two are missing
		w.demand("east", cpuNeed(10, pods))
		for range 30 {
			w.advance(time.Minute)
			if feed := w.feed("east"); len(feed.GetEnded())+len(feed.GetReclaims())+len(feed.GetMachines()) > 0 {
				t.Fatalf("with %d pods, the feed changes nodes: %v", pods, feed)
			}
		}
	}
	if feed := w.feed("east").String(); !strings.Contains(feed, "another provider has Nodes there") {
		t.Errorf("the feed does not say why nothing is launched: %s", feed)
	}

	notReady = nil
	w.demand("east", cpuNeed(10, 3))
	w.wrap = nil
	w.start()
	w.want("east", map[machine.State]int{machine.Active: 3}) // from the store: nothing is listed yet
	w.advance(30 * time.Minute)
	if now := w.existing(); !slices.Equal(now, machines) || len(w.cloud.Launched()) != len(machines) {
		t.Errorf("%v exist of the launched %v, want only %v", now, w.cloud.Launched(), machines)
	}
}
