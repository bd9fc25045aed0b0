package publisher

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
)

// The manager sees pods, Nodes and the feed through separate streams, so their events can arrive in any order.
func TestTheDemandOfAPodWhileItsNodeIsSeenLate(t *testing.T) {
	const (
		absent  = "no pod"
		pending = "1 pod, 1 pending"
		running = "1 pod, 0 pending"
	)
	type step struct{ event, want string }
	for name, steps := range map[string][]step{
		"the binding before the Node":            {{"binding", pending}, {"provisioned Node", running}},
		"the binding before a static Node":       {{"binding", pending}, {"unlabelled Node", absent}},
		"the pod ends before its Node is seen":   {{"binding", pending}, {"pod fails", absent}, {"provisioned Node", absent}},
		"the pod is deleted before that":         {{"binding", pending}, {"pod is deleted", absent}, {"provisioned Node", absent}},
		"the binding before the machine's label": {{"provisioned Node", pending}, {"binding", running}, {"labelled Node", running}},
		"the binding before any label":           {{"machine", pending}, {"unlabelled Node", pending}, {"binding", running}, {"labelled Node", running}},
		"the Node before its machine":            {{"unlabelled Node", pending}, {"machine", pending}, {"binding", running}},
		"the machine is ready before any label":  {{"machine", pending}, {"unlabelled Node", pending}, {"no machine", pending}, {"unlabelled Node", pending}, {"binding", running}},
		"another machine with the Node's name":   {{"other machine", pending}, {"unlabelled Node", pending}, {"binding", absent}},
		"a static Node with a former name":       {{"machine", pending}, {"unlabelled Node", pending}, {"no machine", pending}, {"Node is deleted", pending}, {"unlabelled Node", pending}, {"binding", absent}},
		// The pod cannot run any more. It is deleted soon, and then its replacement counts.
		"the Node is deleted before its pod": {{"provisioned Node", pending}, {"binding", running}, {"Node is deleted", absent}, {"binding", absent}, {"pod is deleted", absent}},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDemand()
			pods := follow(d, d.countPod, d.deletePod)
			nodes := follow(d, d.upsertNode, d.nodes.delete)
			pod := func() *builders.PodBuilder { return builders.Pod("default", "web").Requests("cpu", "1") }
			node := func() *builders.NodeBuilder { return builders.Node("n").ProviderID("fake://m") }
			feed := func(machines ...*fleetpb.UpcomingMachine) {
				state, problems := fleetclient.NewState(&fleetpb.FeedState{Shapes: []*fleetpb.NodeShape{{}}, Machines: machines}, nil, time.Time{})
				if len(problems) > 0 {
					t.Fatal(problems)
				}
				d.onFeed(fleetclient.Change{State: state})
			}
			events := map[string]func(){
				"binding":          func() { pods.OnUpdate(pod().Obj(), pod().Node("n").Obj()) },
				"pod fails":        func() { pods.OnUpdate(pod().Obj(), pod().Node("n").Phase(corev1.PodFailed).Obj()) },
				"pod is deleted":   func() { pods.OnDelete(pod().Node("n").Obj()) },
				"unlabelled Node":  func() { nodes.OnAdd(node().Obj(), false) },
				"provisioned Node": func() { nodes.OnAdd(node().Provisioned().Obj(), false) },
				"labelled Node":    func() { nodes.OnAdd(node().Machine("m").Obj(), false) },
				"Node is deleted":  func() { nodes.OnDelete(node().Obj()) },
				"machine":          func() { feed(&fleetpb.UpcomingMachine{Id: "m", Phase: "Launched", ProviderId: "fake://m"}) },
				"other machine": func() {
					feed(&fleetpb.UpcomingMachine{Id: "o", Phase: "Launched", ProviderId: "fake://o", NodeName: "n"})
				},
				"no machine": func() { feed() },
			}
			pods.OnAdd(pod().Obj(), false)
			d.see(builders.CapacityRequest("default", "web").For(pod().Obj()).Requests("cpu", "1").Obj())
			for _, step := range steps {
				events[step.event]()
				got := absent
				if msg, _, _, _ := d.snapshot(time.Time{}, nil); len(msg.Needs) > 0 {
					got = fmt.Sprintf("%d pod, %d pending", msg.Needs[0].Count, msg.Needs[0].Pending)
				}
				if got != step.want {
					t.Fatalf("after the event %q the demand is %s, want %s", step.event, got, step.want)
				}
			}
			if left := d.nodes.early.ListKeys(); len(left) > 0 {
				t.Errorf("%v still wait for their Nodes", left)
			}
		})
	}
}
