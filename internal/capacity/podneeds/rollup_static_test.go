package podneeds_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// besideStatic returns the room for savings in a cluster with the machine m, the static node s and some pods.
func besideStatic(t *testing.T, onAllNodes bool, static *builders.NodeBuilder, pods ...*builders.PodBuilder) ([]podneeds.StaticNode, []podneeds.Need) {
	t.Helper()
	r := podneeds.NewRollup()
	r.SetCountsOnAllNodes(onAllNodes)
	r.UpsertNode(builders.Node("m").Machine("m").Label("disk", "ssd").Allocatable("cpu", "8", "pods", "10").Ready().Obj())
	r.UpsertNode(static.Obj())
	for _, pod := range pods {
		if err := r.UpsertPod(pod.Obj()); err != nil {
			t.Fatal(err)
		}
	}
	needs := r.Snapshot().Needs
	return r.StaticRoomForSavings(needs, fit.OnStaticNode, twoVolumes), needs
}

// twoVolumes is the attach limit of each node.
func twoVolumes(string) int32 { return 2 }

func openStatic() *builders.NodeBuilder {
	return builders.Node("s").Zone("a").Allocatable("cpu", "4", "memory", "4Gi", "pods", "5").Ready()
}

func onMachine(app string) *builders.PodBuilder {
	return builders.Pod("ns", app+"-on-m").Label("app", app).Requests("cpu", "1").Node("m")
}

func onStatic(app string) *builders.PodBuilder {
	return builders.Pod("ns", app+"-on-s").Label("app", app).Requests("cpu", "500m").Node("s")
}

func TestStaticRoomIsWhatAllKindsOfPodsLeave(t *testing.T) {
	room, _ := besideStatic(t, false, openStatic().Label("disk", "ssd").Label("unused", "x"),
		onMachine("web").NodeSelector("disk", "ssd"),
		onStatic("plain"), onStatic("agent").Daemon("agent"), onStatic("etcd").Mirror(), onStatic("done").Phase(corev1.PodSucceeded))
	want := []podneeds.StaticNode{{ID: "node/s", Labels: map[string]string{"disk": "ssd", corev1.LabelTopologyZone: "a"},
		Free: capacity.Resources{corev1.ResourceCPU: 2500, corev1.ResourcePods: 2}}}
	if diff := cmp.Diff(want, room); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

func TestAStaticNodeThatNoRunningPodCanUseIsLeftOut(t *testing.T) {
	type pods = []*builders.PodBuilder
	web := pods{onMachine("web")}
	for name, tc := range map[string]struct {
		node       *builders.NodeBuilder
		pods       pods
		onAllNodes bool
	}{
		"it is cordoned":           {openStatic().Unschedulable(), web, false},
		"it is not Ready":          {builders.Node("s").Allocatable("cpu", "4", "pods", "5"), web, false},
		"it has a taint":           {openStatic().Taint("team", "x", corev1.TaintEffectNoSchedule), web, false},
		"it has a soft taint":      {openStatic().Taint("DeletionCandidateOfClusterAutoscaler", "", corev1.TaintEffectPreferNoSchedule), web, false},
		"it is Karpenter's":        {openStatic().Label("karpenter.sh/nodepool", "default"), web, false},
		"it lacks a label":         {openStatic(), pods{onMachine("web").NodeSelector("disk", "ssd")}, false},
		"it lacks a resource":      {openStatic(), pods{onMachine("web").Requests("nvidia.com/gpu", "1")}, false},
		"it is at its pod limit":   {openStatic().Allocatable("pods", "1"), pods{onMachine("web"), onStatic("db")}, false},
		"it refuses the only need": {openStatic(), pods{onMachine("web").HostPort(80), onStatic("db").HostPort(80)}, false},
		"no pod runs on a machine": {openStatic(), pods{onStatic("db")}, false},
		"pods count there, too":    {openStatic(), web, true},
	} {
		if room, _ := besideStatic(t, tc.onAllNodes, tc.node, tc.pods...); len(room) > 0 {
			t.Errorf("%s: got %v, want no room", name, room)
		}
	}
}

func TestAStaticNodeAtItsAttachLimitRefusesANeedInWhichFewPodsHaveVolumes(t *testing.T) {
	pods := []*builders.PodBuilder{onStatic("db").Claim("a").Claim("b"), onMachine("with-volume").Claim("c")}
	for i := range 9 {
		pods = append(pods, onMachine(fmt.Sprint("plain-", i)))
	}
	pods = append(pods, onMachine("other").Requests("cpu", "2"))
	room, _ := besideStatic(t, false, openStatic(), pods...)
	if len(room) != 1 || len(room[0].Refuses) != 1 {
		t.Errorf("got %v, want one node that refuses one need", room)
	}
}

func TestAStaticNodeRefusesTheNeedsThatItsPodsExclude(t *testing.T) {
	const host = corev1.LabelHostname
	serving := func(pod *builders.PodBuilder) *builders.PodBuilder {
		return pod.Owner("ReplicaSet", "web").PrefersApart(host, "app", "web").Phase(corev1.PodRunning).
			Condition(corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
	}
	spread := corev1.TopologySpreadConstraint{TopologyKey: host, MaxSkew: 1, WhenUnsatisfiable: corev1.DoNotSchedule,
		LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}}
	for name, tc := range map[string]struct {
		moving, there *builders.PodBuilder
		refused       bool
	}{
		"the same host port":               {onMachine("web").HostPort(80), onStatic("db").HostPort(80), true},
		"the host port of a DaemonSet":     {onMachine("web").HostPort(80), onStatic("db").HostPort(80).Daemon("db"), true},
		"the host port of a mirror pod":    {onMachine("web").HostPort(80), onStatic("db").HostPort(80).Mirror(), true},
		"another host port":                {onMachine("web").HostPort(80), onStatic("db").HostPort(81), false},
		"its anti-affinity to itself":      {onMachine("web").PodAntiAffinity(host, "app", "web"), onStatic("web"), true},
		"its anti-affinity to others":      {onMachine("web").PodAntiAffinity(host, "app", "db"), onStatic("db"), true},
		"the anti-affinity of others":      {onMachine("web"), onStatic("db").PodAntiAffinity(host, "app", "web"), true},
		"an anti-affinity to a third kind": {onMachine("web"), onStatic("db").PodAntiAffinity(host, "app", "cache"), false},
		"a pod that has ended":             {onMachine("web").PodAntiAffinity(host, "app", "db"), onStatic("db").Phase(corev1.PodFailed), false},
		"a pod that its spread counts":     {onMachine("web").SpreadConstraint(spread), onStatic("web"), true},
		"a pod that its spread ignores":    {onMachine("web").SpreadConstraint(spread), onStatic("db"), false},
		"its volumes leave room for one":   {onMachine("web").Claim("a"), onStatic("db").Claim("b"), false},
		"its volumes are at the limit":     {onMachine("web").Claim("a"), onStatic("db").Claim("b").Claim("c"), true},
		"its workload's only other node":   {serving(onMachine("web")), serving(onStatic("web")), true},
	} {
		t.Run(name, func(t *testing.T) {
			room, needs := besideStatic(t, false, openStatic(), tc.moving, tc.there, onMachine("other").Requests("cpu", "2"))
			if len(room) != 1 {
				t.Fatalf("got %v, want the node, as the other pod can use it", room)
			}
			for _, n := range needs {
				want := tc.refused && n.Profile.Resources[corev1.ResourceCPU] == 1000
				if got := slices.Contains(room[0].Refuses, n.ID); got != want {
					t.Errorf("the need with %v is refused: %t, want %t", n.Profile.Resources, got, want)
				}
			}
		})
	}
}
