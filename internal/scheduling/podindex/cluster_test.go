package podindex

import (
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework"

	"github.com/drover-sh/drover/internal/harness/builders"
)

// These tests show that views are small. The random test of package search shows that they are complete.

// synced returns the index of nine nodes in three zones, with the pods.
func synced(pods ...*corev1.Pod) (*Cluster, fwk.CycleState) {
	var nodes []*corev1.Node
	for i := range 9 {
		name := fmt.Sprint("n", i)
		nodes = append(nodes, builders.Node(name).Label(corev1.LabelHostname, name).Zone(fmt.Sprint("z", i%3)).Obj())
	}
	infos, _ := cache.NewSnapshot(pods, nodes).List()
	c := NewCluster()
	state := framework.NewCycleState()
	c.Sync(state, infos)
	return c, state
}

func podOf(app, name string) *builders.PodBuilder {
	return builders.Pod("ns", name).Label("app", app).Label("team", "shop")
}

func running() []*corev1.Pod {
	return []*corev1.Pod{
		podOf("web", "web").Owner("ReplicaSet", "web").Node("n0").Obj(),
		builders.Pod("other", "web-elsewhere").Label("app", "web").Node("n1").Obj(),
		podOf("db", "db").PodAntiAffinity(corev1.LabelTopologyZone, "app", "db").Node("n0").Obj(),
		podOf("cache", "near-web").PodAffinity("rack", "app", "web").Node("n2").Obj(),
		podOf("batch", "batch").Label("job", "other").Node("n3").Obj(),
	}
}

func podsIn(v *View) (names []string) {
	for _, node := range v.nodes {
		for _, pod := range node.GetPods() {
			names = append(names, pod.GetPod().Name)
		}
	}
	slices.Sort(names)
	return names
}

func TestAViewHasOnlyThePodsThatCanCount(t *testing.T) {
	web := &metav1.LabelSelector{MatchLabels: map[string]string{"team": "shop", "app": "web"}}
	spread := func(key string) *builders.PodBuilder {
		return podOf("web", "p").SpreadConstraint(corev1.TopologySpreadConstraint{TopologyKey: key, WhenUnsatisfiable: corev1.DoNotSchedule, LabelSelector: web})
	}
	everywhere := corev1.PodAffinityTerm{
		TopologyKey: "rack", NamespaceSelector: &metav1.LabelSelector{}, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}},
	}
	exclusive := corev1.PodAffinityTerm{TopologyKey: "rack", LabelSelector: &metav1.LabelSelector{MatchExpressions: []metav1.LabelSelectorRequirement{
		{Key: "job", Operator: metav1.LabelSelectorOpExists}, {Key: "job", Operator: metav1.LabelSelectorOpNotIn, Values: []string{"own"}},
	}}}
	for name, test := range map[string]struct {
		rule  rule
		pod   *builders.PodBuilder
		pods  []string
		nodes int
	}{
		"no affinity":             {affinityRule{}, podOf("batch", "p"), nil, 0},
		"selected by another pod": {affinityRule{}, podOf("web", "p"), []string{"near-web"}, 1},
		"its own namespace":       {affinityRule{}, podOf("batch", "p").PodAffinity("rack", "app", "web"), []string{"web"}, 1},
		"all namespaces":          {affinityRule{}, podOf("batch", "p").PodAffinityTerm(everywhere), []string{"web", "web-elsewhere"}, 2},
		"any other job":           {affinityRule{}, podOf("batch", "p").PodAntiAffinityTerm(exclusive), []string{"batch"}, 1},
		"no spread":               {&spreadRule{}, podOf("web", "p"), nil, 0},
		"an empty node a zone":    {&spreadRule{}, spread(corev1.LabelTopologyZone), []string{"web"}, 4},
		"two empty hosts":         {&spreadRule{}, spread(corev1.LabelHostname), []string{"web"}, 3},
	} {
		t.Run(name, func(t *testing.T) {
			c, _ := synced(running()...)
			v := c.newView("plugin")
			test.rule.showForFilter(v, test.pod.Obj())
			if got := podsIn(v); !slices.Equal(got, test.pods) || len(v.nodes) != test.nodes {
				t.Errorf("got %q on %d nodes, want %q on %d", got, len(v.nodes), test.pods, test.nodes)
			}
		})
	}
}

func TestNodesWithPodsOfAController(t *testing.T) {
	replica := func(name, node string) *builders.PodBuilder {
		return podOf("web", name).Owner("ReplicaSet", "web").Node(node)
	}
	controller := metav1.GetControllerOf(replica("", "").Obj()).UID
	for name, test := range map[string]struct {
		pods []*corev1.Pod
		want int
	}{
		"none":        {[]*corev1.Pod{podOf("web", "a").Owner("ReplicaSet", "other").Node("n0").Obj()}, 0},
		"one node":    {[]*corev1.Pod{replica("a", "n0").Obj(), replica("b", "n0").Obj(), replica("c", "n0").Obj()}, 1},
		"terminating": {[]*corev1.Pod{replica("a", "n0").Obj(), replica("b", "n1").Terminating(time.Unix(1, 0)).Obj()}, 1},
		"the limit":   {[]*corev1.Pod{replica("a", "n0").Obj(), replica("b", "n1").Obj(), replica("c", "n2").Obj()}, 2},
	} {
		_, state := synced(test.pods...)
		if nodes, err := NodesWithPodsOf(state, nil, "ns", controller, 2); err != nil || len(nodes) != test.want {
			t.Errorf("%s: got %d nodes and error %v, want %d", name, len(nodes), err, test.want)
		}
	}
}

func TestACopyOfTheStateHasNoIndex(t *testing.T) {
	c, state := synced()
	if Of(state) != c || Of(state.Clone()) != nil || Of(framework.NewCycleState()) != nil {
		t.Error("only the state that was passed to Sync should have the index")
	}
}

func TestTheIndexKeepsNothingOfRemovedNodes(t *testing.T) {
	c, state := synced(append(running(), podOf("db", "alone").PodAntiAffinity(corev1.LabelHostname, "app", "db").Node("n4").Obj())...)
	v := c.newView("plugin")
	affinityRule{}.showForFilter(v, podOf("db", "p").PodAffinity("rack", "team", "shop").Obj())
	if len(c.pods.byLabel) == 0 || len(c.pods.byTerm) == 0 || len(c.pods.aloneOnHost) == 0 {
		t.Fatalf("a part of the index is empty from the start: %+v", c.pods)
	}
	c.Sync(state, nil)
	if left := len(c.pods.byLabel) + len(c.pods.byTerm) + len(c.pods.aloneOnHost) + len(v.nodes); left > 0 || len(c.freeIDs) != 9 {
		t.Errorf("%d entries are left, and %d of 9 IDs are free", left, len(c.freeIDs))
	}
}

func TestKeysThatNoSelectorUsesAnyMoreAreDropped(t *testing.T) {
	c, _ := synced(running()...)
	web := bucket{namespace: "ns", key: "app", value: "web"}
	for i := range 2 * maxDimensions {
		c.podsWith(bucket{namespace: "ns", key: fmt.Sprint("key-", i)})
		if c.podsWith(web).Len() != 1 || c.pods.dimensions.Len() > maxDimensions {
			t.Fatalf("after %d keys: %d pods with the label, and %d dimensions", i, c.podsWith(web).Len(), c.pods.dimensions.Len())
		}
	}
}
