package nodefit

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

const rackKey = "topology.kubernetes.io/rack"

// set returns a pod set of pods like pod. group and key may be empty.
func set(count int32, group, key string, pod *builders.PodBuilder) PodSet {
	p := podneeds.ProfileOfPod(pod.Obj())
	if group != "" {
		p.Group = &podneeds.Group{Name: group, TopologyKey: key}
	}
	return PodSet{Profile: p.Canonical(), Count: count}
}

func gpus(n string) *builders.PodBuilder {
	return builders.Pod("ns", "p").Requests("nvidia.com/gpu", n)
}

func node(name, rack, gpus string, pods ...*builders.PodBuilder) fit.Node {
	var bound []*corev1.Pod
	for _, p := range pods {
		bound = append(bound, p.Obj())
	}
	return fit.Cluster{}.Node(builders.Node(name).Machine(name).Rack(rack).Allocatable("nvidia.com/gpu", gpus).Obj(), bound)
}

func TestPlace(t *testing.T) {
	tainted := builders.Node("t").Taint("gpu", "yes", corev1.TaintEffectNoSchedule).Allocatable("nvidia.com/gpu", "8").Obj()
	small := builders.Node("s").Allocatable("nvidia.com/gpu", "8", "pods", "2").Obj()
	for _, c := range []struct {
		name  string
		nodes []fit.Node
		sets  []PodSet
		want  Placement
	}{
		{
			name:  "pods of one set share nodes",
			nodes: []fit.Node{node("a", "r1", "8"), node("b", "r1", "8"), node("c", "r1", "8")},
			sets:  []PodSet{set(4, "g", "", gpus("4"))},
			want:  Placement{Wanted: 4, Placed: 4, Nodes: []string{"a", "b"}},
		},
		{
			name: "bound pods use room, ended ones do not",
			nodes: []fit.Node{
				node("a", "r1", "8", gpus("4").Node("a")),
				node("b", "r1", "8", gpus("8").Node("b").Phase(corev1.PodSucceeded)),
			},
			sets: []PodSet{set(3, "g", "", gpus("4"))},
			want: Placement{Wanted: 3, Placed: 3, Nodes: []string{"a", "b"}},
		},
		{
			name:  "if not all pods fit, the number is returned and nothing is taken",
			nodes: []fit.Node{node("a", "r1", "8")},
			sets:  []PodSet{set(3, "g", "", gpus("4"))},
			want:  Placement{Wanted: 3, Placed: 2},
		},
		{
			name:  "pods that have to share a rack are not spread over two",
			nodes: []fit.Node{node("a", "r1", "8"), node("b", "r2", "8")},
			sets:  []PodSet{set(2, "g", rackKey, gpus("8"))},
			want:  Placement{Wanted: 2, Placed: 1},
		},
		{
			name:  "the rack with room for all pods is selected",
			nodes: []fit.Node{node("a", "r1", "8"), node("b", "r2", "8"), node("c", "r2", "8")},
			sets:  []PodSet{set(2, "g", rackKey, gpus("8"))},
			want:  Placement{Wanted: 2, Placed: 2, Nodes: []string{"b", "c"}, Domain: "r2"},
		},
		{
			name:  "two groups may use two racks",
			nodes: []fit.Node{node("a", "r1", "8"), node("b", "r2", "8")},
			sets:  []PodSet{set(1, "g", rackKey, gpus("8")), set(1, "h", rackKey, gpus("8"))},
			want:  Placement{Wanted: 2, Placed: 2, Nodes: []string{"a", "b"}, Domain: "r2"},
		},
		{
			name:  "two sets of one group share the rack",
			nodes: []fit.Node{node("a", "r1", "8"), node("b", "r2", "8")},
			sets:  []PodSet{set(1, "g", rackKey, gpus("8")), set(1, "g", rackKey, gpus("7"))},
			want:  Placement{Wanted: 2, Placed: 1},
		},
		{
			name:  "a node without the label is in no rack",
			nodes: []fit.Node{fit.Cluster{}.Node(builders.Node("a").Allocatable("nvidia.com/gpu", "8").Obj(), nil)},
			sets:  []PodSet{set(1, "g", rackKey, gpus("8"))},
			want:  Placement{Wanted: 1},
		},
		{
			name:  "a taint excludes pods without a toleration",
			nodes: []fit.Node{fit.Cluster{}.Node(tainted, nil)},
			sets:  []PodSet{set(1, "g", "", gpus("1"))},
			want:  Placement{Wanted: 1},
		},
		{
			name:  "a taint accepts pods with a toleration",
			nodes: []fit.Node{fit.Cluster{}.Node(tainted, nil)},
			sets:  []PodSet{set(1, "g", "", gpus("1").Tolerates("gpu", corev1.TaintEffectNoSchedule))},
			want:  Placement{Wanted: 1, Placed: 1, Nodes: []string{"t"}},
		},
		{
			name:  "a node selector applies",
			nodes: []fit.Node{node("a", "r1", "8"), node("b", "r2", "8")},
			sets:  []PodSet{set(1, "g", "", gpus("1").NodeSelector(rackKey, "r2"))},
			want:  Placement{Wanted: 1, Placed: 1, Nodes: []string{"b"}},
		},
		{
			name:  "the number of pods of a node is limited",
			nodes: []fit.Node{fit.Cluster{}.Node(small, []*corev1.Pod{builders.Pod("ns", "x").Node("s").Obj()})},
			sets:  []PodSet{set(2, "g", "", gpus("1"))},
			want:  Placement{Wanted: 2, Placed: 1},
		},
		{
			name:  "pods with anti-affinity use different nodes",
			nodes: []fit.Node{node("a", "r1", "8"), node("b", "r1", "8")},
			sets: []PodSet{set(2, "g", "",
				gpus("1").Label("app", "x").PodAntiAffinity(corev1.LabelHostname, "app", "x"))},
			want: Placement{Wanted: 2, Placed: 2, Nodes: []string{"a", "b"}},
		},
		{
			name:  "pods with anti-affinity need as many nodes",
			nodes: []fit.Node{node("a", "r1", "8")},
			sets: []PodSet{set(2, "g", "",
				gpus("1").Label("app", "x").PodAntiAffinity(corev1.LabelHostname, "app", "x"))},
			want: Placement{Wanted: 2, Placed: 1},
		},
		{
			name:  "the set with fewest possible places is placed first",
			nodes: []fit.Node{node("a", "r1", "8"), node("b", "r2", "8")},
			sets:  []PodSet{set(1, "g", "", gpus("8")), set(1, "g", "", gpus("8").NodeSelector(rackKey, "r1"))},
			want:  Placement{Wanted: 2, Placed: 2, Nodes: []string{"a", "b"}},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			if diff := cmp.Diff(c.want, New(c.nodes).Place(c.sets), cmpopts.IgnoreUnexported(Placement{})); diff != "" {
				t.Errorf("placement (-want +got):\n%s", diff)
			}
		})
	}
}

func TestRoomIsUsedOnce(t *testing.T) {
	room := New([]fit.Node{node("a", "r1", "8"), node("b", "r1", "8")})
	two := []PodSet{set(2, "g", "", gpus("8"))}
	if p := room.Place([]PodSet{set(3, "g", "", gpus("8"))}); p.Complete() {
		t.Fatalf("three pods on two nodes: %+v", p)
	}
	if p := room.Place(two); !p.Complete() {
		t.Fatalf("what did not fit took room all the same: %+v", p)
	}
	if p := room.Place(two); p.Placed != 0 {
		t.Errorf("placed %d pods on room that is taken", p.Placed)
	}
}

func TestReservedRoomIsNotGivenAway(t *testing.T) {
	nodes := []fit.Node{node("a", "r1", "8"), node("b", "r1", "8")}
	room := New(nodes)
	room.TakeReserved(ReservedRoom{PodSets: []PodSet{set(1, "g", "", gpus("8"))}, Nodes: []string{"b", "gone"}})
	if got := room.Place([]PodSet{set(1, "h", "", gpus("8"))}); !cmp.Equal(got.Nodes, []string{"a"}) {
		t.Errorf("placed on %v, want a", got.Nodes)
	}
	if got := room.Place([]PodSet{set(1, "i", "", gpus("1"))}); got.Complete() {
		t.Errorf("placed on %v, which is promised", got.Nodes)
	}
	if got := New(nodes).Place([]PodSet{set(2, "j", "", gpus("8"))}); !got.Complete() {
		t.Error("room changed the nodes that it was made of")
	}
}

// A node has one pod with a host port, even if the other pod belongs to another workload.
func TestHostPortsAreTakenOnce(t *testing.T) {
	port := gpus("1").Obj()
	port.Spec.Containers[0].Ports = []corev1.ContainerPort{{HostPort: 80}}
	a := fit.Cluster{}.Node(builders.Node("a").Allocatable("nvidia.com/gpu", "8").Obj(), []*corev1.Pod{port})
	b := node("b", "r1", "8")
	want := PodSet{Profile: podneeds.ProfileOfPod(port), Count: 2}
	if got := New([]fit.Node{a, b}).Fit(want); got.Placed != 1 {
		t.Errorf("%d pods of one host port on two nodes, of which one has the port taken", got.Placed)
	}
	if got := New([]fit.Node{a}).Fit(set(1, "g", "", gpus("1"))); got.Placed != 1 {
		t.Error("a pod without host ports was kept off")
	}
}

// If a holding no longer fits completely, it keeps the remaining room for its other pods.
func TestHoldKeepsWhatIsLeft(t *testing.T) {
	room := New([]fit.Node{node("a", "r1", "8"), node("b", "r1", "8")})
	room.TakeReserved(ReservedRoom{PodSets: []PodSet{set(3, "g", "", gpus("8"))}})
	if p := room.Fit(set(1, "h", "", gpus("8"))); p.Placed != 0 {
		t.Error("room of a workload that has lost one of three nodes was given away")
	}
}

func TestFitGivesBack(t *testing.T) {
	room := New([]fit.Node{node("a", "r1", "8"), node("b", "r2", "8")})
	if p := room.Fit(set(2, "g", rackKey, gpus("8"))); p.Placed != 0 {
		t.Errorf("%d of two pods that have to share a rack were placed", p.Placed)
	}
	p := room.Fit(set(3, "g", "", gpus("8")))
	if p.Placed != 2 {
		t.Errorf("%d pods found room on two nodes", p.Placed)
	}
	p.GiveBack()
	if p := room.Fit(set(2, "g", "", gpus("8"))); !p.Complete() {
		t.Error("room that was given back is gone")
	}
}
