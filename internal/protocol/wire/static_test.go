package wire_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"

	pb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/volumes"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// rollUpOf5000 returns a roll-up with 5,000 static nodes and a number of needs. The first 4,000 are the largest, and have a taint. The others
// are in three zones, the last of which has only ten small nodes. All have a pod with the host port that each second need asks for.
func rollUpOf5000(t testing.TB, needs int) *podneeds.Rollup {
	t.Helper()
	r := podneeds.NewRollup()
	add := func(pod *builders.PodBuilder) {
		if err := r.UpsertPod(pod.Obj()); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 5000 {
		name := fmt.Sprintf("ip-10-0-%d-%d.eu-central-1.compute.internal", i/250, i%250)
		node := builders.Node(name).Zone([]string{"a", "b"}[i%2]).Allocatable("cpu", "16", "memory", "64Gi", "pods", "110").Ready()
		if i < 4000 {
			node.Allocatable("cpu", "96").Taint("gpu", "", corev1.TaintEffectNoSchedule)
		} else if i >= 4990 {
			node.Zone("c").Allocatable("cpu", "4")
		}
		r.UpsertNode(node.Obj())
		add(builders.Pod("ns", name).HostPort(80).Node(name))
	}
	r.UpsertNode(builders.Node("m").Machine("m").Allocatable("cpu", "16", "memory", "64Gi").Obj())
	for i := range needs {
		pod := builders.Pod("ns", fmt.Sprint("p", i)).Requests("cpu", fmt.Sprint(100+i, "m"), "memory", "1Gi").Node("m")
		if i%2 == 1 {
			pod.HostPort(80)
		}
		add(pod)
	}
	return r
}

func staticRoomOf(r *podneeds.Rollup, needs []podneeds.Need) []podneeds.StaticNode {
	return r.StaticRoomForSavings(needs, fit.OnStaticNode, volumes.NewLimits().LowestOn)
}

func BenchmarkTheRoomOf5000StaticNodes(b *testing.B) {
	for _, count := range []int{2, 100, 1000} {
		r := rollUpOf5000(b, count)
		needs := r.Snapshot().Needs
		b.Run(fmt.Sprint("needs=", count), func(b *testing.B) {
			for b.Loop() {
				staticRoomOf(r, needs)
			}
		})
	}
}

func TestTheRoomOf5000StaticNodesTakesAtMost64KiB(t *testing.T) {
	for _, needs := range []int{2, 1000} {
		r := rollUpOf5000(t, needs)
		room := staticRoomOf(r, r.Snapshot().Needs)
		message := &pb.ClusterCapacityNeeds{StaticRoom: wire.StaticRoomToProto(room)}
		size := proto.Size(message)
		t.Logf("%d needs: %d nodes in %d bytes", needs, len(room), size)
		if size > 64<<10 || len(room) > 64 {
			t.Errorf("%d needs: %d nodes in %d bytes, want at most 64 in 64 KiB", needs, len(room), size)
		}
		zones := map[string]bool{}
		for _, n := range room {
			zones[n.Labels[corev1.LabelTopologyZone]] = true
			if len(n.Taints) > 0 {
				t.Errorf("%d needs: %s is reported, whose taint no pod tolerates", needs, n.ID)
			}
		}
		if len(zones) != 3 {
			t.Errorf("%d needs: the nodes are in %v, want all three zones", needs, zones)
		}
		got, err := wire.StaticRoomFromProto(message.GetStaticRoom())
		if diff := cmp.Diff(room, got); err != nil || diff != "" {
			t.Errorf("%d needs: error %v, -sent +received:\n%s", needs, err, diff)
		}
	}
}

func TestInvalidStaticRoomIsRejected(t *testing.T) {
	onePod := map[string]string{"pods": "1"}
	for want, nodes := range map[string][]*pb.StaticNode{
		`static_room: 257 entries`:                  make([]*pb.StaticNode, 257),
		`static_room[0].id: ""`:                     {nil},
		`static_room[1].id: "a"`:                    {{Id: "a", Free: onePod}, {Id: "a", Free: onePod}},
		`static_room[0].free[pods]: ""`:             {{Id: "a"}},
		`static_room[0].free: resources["cpu"]: "-`: {{Id: "a", Free: map[string]string{"cpu": "-1"}}},
		`static_room[0].taints[0].effect: "Never"`:  {{Id: "a", Free: onePod, Taints: []*pb.Taint{{Key: "k", Effect: "Never"}}}},
	} {
		if _, err := wire.StaticRoomFromProto(nodes); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got error %v, want %s", err, want)
		}
	}
}
