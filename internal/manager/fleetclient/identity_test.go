package fleetclient

import (
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestTheMachineOfANode(t *testing.T) {
	row := func(id, phase, host string) *fleetpb.UpcomingMachine {
		return &fleetpb.UpcomingMachine{Id: id, Phase: phase, NodeName: host, ProviderId: "metal://" + host, OwnsHost: phase == "Launched"}
	}
	state, problems := NewState(&fleetpb.FeedState{Shapes: []*fleetpb.NodeShape{{}}, Terminating: []string{"ending"},
		Machines: []*fleetpb.UpcomingMachine{row("new", "Launched", "a"), row("failed", "Failed", "a"), row("late", "Failed", "b")}}, nil, time.Time{})
	if len(problems) > 0 {
		t.Fatal(problems)
	}
	for name, test := range map[string]struct {
		node *builders.NodeBuilder
		want string
	}{
		"by its provider ID":                {builders.Node("x").ProviderID("metal://a"), "new"},
		"by its name":                       {builders.Node("a"), "new"},
		"with another provider ID":          {builders.Node("a").ProviderID("k3s://a").Provisioned(), ""},
		"by the provider's label":           {builders.Node("a").ProviderID("k3s://a").Label(fleetv1alpha1.LabelProvisioned, "new"), "new"},
		"a host that has returned":          {builders.Node("a").Machine("old").Ready(), "new"},
		"after a failure":                   {builders.Node("a").Machine("failed").Label(fleetv1alpha1.LabelProvisioned, "failed").Ready(), "new"},
		"a host that is still off":          {builders.Node("a").Machine("old"), "old"},
		"a host that is being switched off": {builders.Node("a").Machine("ending").Ready(), "ending"},
		"a failed machine has a late Node":  {builders.Node("b").Ready(), "late"},
		"a cancelled launch":                {builders.Node("c").Label(fleetv1alpha1.LabelProvisioned, "ending"), "ending"},
		"but takes none over":               {builders.Node("b").Machine("active").Ready(), "active"},
	} {
		if got := state.MachineOf(test.node.Obj()); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestAHostTakesItsNodeOverOnlyWhenItsKubeletHasReported(t *testing.T) {
	requested := time.Unix(1000, 0)
	state, _ := NewState(&fleetpb.FeedState{Shapes: []*fleetpb.NodeShape{{}}, Machines: []*fleetpb.UpcomingMachine{
		{Id: "new", Phase: "Launched", NodeName: "a", OwnsHost: true, ProvisioningStartTime: timestamppb.New(requested)}}}, nil, time.Time{})
	for want, heartbeat := range map[string]time.Duration{"old": -time.Second, "new": time.Second} {
		node := builders.Node("a").Machine("old").Ready().Obj()
		node.Status.Conditions[0].LastHeartbeatTime.Time = requested.Add(heartbeat)
		if got := state.MachineOf(node); got != want {
			t.Errorf("with a heartbeat %s after the request: got %q, want %q", heartbeat, got, want)
		}
	}
}
