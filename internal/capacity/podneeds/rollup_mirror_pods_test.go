package podneeds_test

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/plan"
)

// withMirrorPods returns a roll-up with a node for each part of the text. Words like pool=a are its labels, and words like 250m its static pods.
func withMirrorPods(t *testing.T, nodes string) *podneeds.Rollup {
	t.Helper()
	r := podneeds.NewRollup()
	for i, text := range strings.Split(nodes, ", ") {
		name := fmt.Sprint("n", i)
		node := builders.Node(name).Zone(fmt.Sprint(i % 2))
		if !strings.Contains(text, "starting") {
			node.Ready()
		}
		if !strings.Contains(text, "foreign") {
			node.Machine(name)
		}
		for j, word := range strings.Fields(text) {
			if key, value, isLabel := strings.Cut(word, "="); isLabel {
				node.Label(key, value)
			} else if strings.HasSuffix(word, "0m") {
				if err := r.UpsertPod(builders.Pod("kube-system", fmt.Sprint(j, "-", name)).Mirror().Requests("cpu", word).Node(name).Obj()); err != nil {
					t.Fatal(err)
				}
			}
		}
		r.UpsertNode(node.Obj())
		r.Snapshot() // its result must not outlast the next node
	}
	return r
}

// reservedOn returns the millicores that a new node with the labels in the text reserves.
func reservedOn(r *podneeds.Rollup, text string) (sum int64) {
	labels := map[string]string{}
	for word := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(word, "=")
		labels[key] = value
	}
	for _, d := range r.Snapshot().Daemons {
		if d.RunsOn(labels, []corev1.Taint{{Key: "gpu", Effect: corev1.TaintEffectNoSchedule}}) {
			sum += d.Resources[corev1.ResourceCPU]
		}
	}
	return sum
}

func TestNewNodesReserveRoomForTheStaticPodsOfSimilarNodes(t *testing.T) {
	const twoPools = "pool=a type=s 250m, pool=a type=m 250m, pool=b type=l, pool=b type=s"
	for _, test := range []struct {
		rule, nodes, newNode string
		want                 int64
	}{
		{"all nodes have it", "pool=a 250m, pool=b 250m", "pool=c", 250},
		{"one node is enough", "pool=a 250m", "pool=a", 250},
		{"several pods", "100m 100m 50m, 100m 50m 100m", "", 250},
		{"another type in a pool that has it", twoPools, "pool=a type=l", 250},
		{"a pool that lacks it", twoPools, "pool=b type=m", 0},
		{"pools differ in its size", "pool=a 250m, pool=b 100m", "pool=b", 100},
		{"the size in the older pool", "pool=a 250m, pool=b 100m", "pool=a", 250},
		{"new nodes have another size", "pool=a 250m, pool=a 250m, pool=a 250m, pool=a 300m", "pool=a", 300},
		{"a mirror pod is late", "pool=a 250m, pool=a 250m, pool=a 250m, pool=a", "pool=b", 250},
		{"it is late in one of two pools", "pool=a 250m, pool=a 250m, pool=a 250m, pool=a, pool=b", "pool=a", 250},
		{"a small pool lacks it", "os=l pool=a 250m, os=l pool=a 250m, os=l pool=a 250m, os=l pool=b", "os=l pool=b", 0},
		{"nodes that lack it have a label", "250m, os=windows", "", 250},
		{"a new node has that label", "250m, os=windows", "os=windows", 0},
		{"most pools have it", "pool=a 250m, pool=b 250m, pool=c", "pool=d", 250},
		{"one node of a pool has it", "pool=a 250m, pool=a", "pool=a topology.kubernetes.io/zone=0", 0},
		{"a node that is starting", "250m, starting", "", 250},
		{"other workers, until there is a machine", "foreign 250m, foreign 250m", "", 250},
		{"only some other workers", "foreign pool=a 250m, foreign pool=b", "pool=a", 0},
		{"machines come before other workers", "foreign 250m, pool=a", "", 0},
		{"the control plane", "foreign node-role.kubernetes.io/control-plane= 900m", "", 0},
		{"workers beside the control plane", "foreign node-role.kubernetes.io/control-plane= 900m, foreign 100m", "", 100},
	} {
		if got := reservedOn(withMirrorPods(t, test.nodes), test.newNode); got != test.want {
			t.Errorf("%s: %dm are reserved, want %dm", test.rule, got, test.want)
		}
	}
}

func TestTheRoomOfAStaticPodIsFreeWhenItIsDeleted(t *testing.T) {
	for _, nodes := range []string{"250m", "250m 100m"} {
		r := withMirrorPods(t, nodes)
		before := reservedOn(r, "")
		version := r.Version()
		r.DeletePod(types.NamespacedName{Namespace: "kube-system", Name: "0-n0"})
		if got := reservedOn(r, ""); got != before-250 || r.Version() == version {
			t.Errorf("%s: %dm are still reserved, and the version went from %d to %d", nodes, got, version, r.Version())
		}
	}
}

func TestTheFirstLaunchHasRoomForStaticPods(t *testing.T) {
	profile := podneeds.Profile{Resources: capacity.Resources{corev1.ResourceCPU: 1000}}
	offering := capacity.Offering{Name: "m", Cost: 1, Labels: map[string]string{"pool": "a"}, Allocatable: capacity.Resources{corev1.ResourceCPU: 4000},
		Domains: []capacity.Domain{{Name: "a", Available: 10}}}
	c := &plan.Cluster{Needs: []podneeds.Need{{ID: "n", Profile: profile, Count: 12, Pending: 12}},
		Daemons: withMirrorPods(t, "pool=a 250m, pool=a 250m, pool=b, pool=b").Snapshot().Daemons}
	for _, daemons := range [][]podneeds.Daemon{c.Daemons, withMirrorPods(t, "pool=a 250m, pool=a 250m, pool=a 250m").Snapshot().Daemons} {
		c.Daemons = daemons
		if got := len(plan.Make([]capacity.Offering{offering}, c).Launches); got != 4 {
			t.Errorf("%d launches, want 4 with three pods each", got)
		}
	}
}

func TestTheHostPortOfAStaticPodDoesNotKeepAPodFromAnEmptyPool(t *testing.T) {
	r := podneeds.NewRollup()
	for _, name := range []string{"n0", "n1", "n2"} {
		r.UpsertNode(builders.Node(name).Ready().Machine(name).Label("pool", "a").Obj())
		if err := r.UpsertPod(builders.Pod("kube-system", "proxy-"+name).Mirror().Requests("cpu", "100m").HostPort(443).Node(name).Obj()); err != nil {
			t.Fatal(err)
		}
	}
	ingress := podneeds.ProfileOfPod(builders.Pod("ns", "ingress").Requests("cpu", "1").HostPort(443).Obj())
	offering := capacity.Offering{Name: "m", Cost: 1, Labels: map[string]string{"pool": "b"}, Allocatable: capacity.Resources{corev1.ResourceCPU: 4000},
		Domains: []capacity.Domain{{Name: "a", Available: 10}}}
	c := &plan.Cluster{Needs: []podneeds.Need{{ID: "n", Profile: ingress, Count: 1, Pending: 1}}, Daemons: r.Snapshot().Daemons}
	if got := len(plan.Make([]capacity.Offering{offering}, c).Launches); got != 1 || len(c.Daemons) != 1 {
		t.Errorf("%d launches with %d static pods, want one of each", got, len(c.Daemons))
	}
}
