package search

import (
	"context"
	"fmt"
	"testing"

	"github.com/go-logr/logr"
	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/tools/cache"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"

	"github.com/drover-sh/drover/internal/harness/builders"
)

func nodeName(i int) string { return fmt.Sprint("node-", i) }

func (s *side) addNodes(count int) {
	for i := range count {
		s.addNode(builders.Node(nodeName(i)).Label(corev1.LabelHostname, nodeName(i)).Zone(fmt.Sprint("z", i%3)).
			Allocatable("cpu", "4", "memory", "8Gi", "pods", "110").Obj())
	}
}

func smallPod(name string) *builders.PodBuilder {
	return builders.Pod("ns", name).UID(name).Label("app", "web").Requests("cpu", "1")
}

func spreadPod(topologyKey string) *corev1.Pod {
	return smallPod("spread").SpreadConstraint(corev1.TopologySpreadConstraint{
		MaxSkew: 1, TopologyKey: topologyKey, WhenUnsatisfiable: corev1.DoNotSchedule, NodeTaintsPolicy: new(corev1.NodeInclusionPolicyHonor),
		LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}},
	}).Obj()
}

// expectFeasible fails unless both schedulers find so many feasible nodes.
func (w twins) expectFeasible(t *testing.T, pod *corev1.Pod, want int) {
	t.Helper()
	kube := w.kube.try(pod).Feasible
	if got := w.drover.try(pod).Feasible; got != want || kube != want {
		t.Errorf("%d nodes are feasible, and %d for kube-scheduler; want %d", got, kube, want)
	}
}

// countingFilter counts the calls that the search makes without the framework.
type countingFilter struct {
	fwk.FilterPlugin
	calls int
}

func (f *countingFilter) Filter(ctx context.Context, state fwk.CycleState, pod *corev1.Pod, node fwk.NodeInfo) *fwk.Status {
	f.calls++
	return f.FilterPlugin.Filter(ctx, state, pod, node)
}

func count(plugin *fwk.FilterPlugin) *countingFilter {
	counter := &countingFilter{FilterPlugin: *plugin}
	*plugin = counter
	return counter
}

func TestAnEqualPodFiltersOnlyTheNodesThatHaveChanged(t *testing.T) {
	indexed := func(pod *corev1.Pod) {
		pod.Labels["batch.kubernetes.io/job-completion-index"] = "1"
		pod.Spec.Hostname = "job-1"
		pod.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "RANK", Value: "1"}}
		pod.Spec.Containers[0].VolumeMounts = []corev1.VolumeMount{{Name: "kube-api-access-x7k2p"}}
		pod.Spec.Volumes = []corev1.Volume{{Name: "kube-api-access-x7k2p"}}
	}
	for name, test := range map[string]struct {
		change func(*corev1.Pod)
		want   int
	}{
		"a replica":             {func(*corev1.Pod) {}, 1},
		"a pod of Indexed Jobs": {indexed, 1},
		"other requests":        {func(pod *corev1.Pod) { pod.Spec.Containers = smallPod("").Requests("cpu", "2").Obj().Spec.Containers }, 50},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSide(t, "", true)
			s.addNodes(50)
			filters := s.search.profiles["s"].localFilters
			fit := count(&filters[len(filters)-1])
			s.addPod(smallPod("first").Node(s.try(smallPod("first").Obj()).Chosen).Obj())

			fit.calls = 0
			second := smallPod("second").Obj()
			test.change(second)
			if got := s.try(second).Feasible; got != 50 || fit.calls != test.want {
				t.Errorf("%d nodes are feasible after %d calls of %s, want 50 after %d", got, fit.calls, fit.Name(), test.want)
			}
		})
	}
}

func TestASpreadIsCheckedForFewNodesOfEachZone(t *testing.T) {
	s := newSide(t, "", true)
	s.addNodes(90)
	s.addPod(smallPod("first").Node(nodeName(0)).Obj())
	var spread *countingFilter
	for _, f := range s.search.profiles["s"].otherFilters {
		if f.name == "PodTopologySpread" {
			spread = count(&f.plugin)
		}
	}
	got := s.try(spreadPod(corev1.LabelTopologyZone))
	// The view has the node of the first pod, and an empty node of each zone. Each zone has one more call for all its other nodes.
	if got.Feasible != 60 || spread.calls != 7 {
		t.Errorf("%d nodes are feasible after %d calls, want 60 after 7", got.Feasible, spread.calls)
	}
}

func TestASpreadByHostCountsANominatedPodOnAnyEmptyHost(t *testing.T) {
	for nominated := range 4 {
		w := newTwins(t, "")
		info, _ := framework.NewPodInfo(smallPod("nominated").Obj())
		w.each(func(s *side) {
			s.addNodes(4)
			s.nominated.add(nodeName(nominated), info)
		})
		w.expectFeasible(t, spreadPod(corev1.LabelHostname), 3)
	}
}

func TestAnEmptyZoneCountsWhileOneOfItsNodesHasNoTaint(t *testing.T) {
	w := newTwins(t, "")
	w.each(func(s *side) {
		s.addNodes(6)
		s.addPod(smallPod("a").Node(nodeName(1)).Obj())
		s.addPod(smallPod("b").Node(nodeName(2)).Obj())
	})
	pod := spreadPod(corev1.LabelTopologyZone)
	w.expectFeasible(t, pod, 2)
	for _, step := range []struct{ node, feasible int }{{0, 1}, {3, 4}} {
		w.each(func(s *side) {
			info, err := s.nodeInfos().Get(nodeName(step.node))
			s.must(err)
			tainted := info.Node().DeepCopy()
			tainted.Spec.Taints = []corev1.Taint{{Key: "team", Effect: corev1.TaintEffectNoSchedule}}
			s.sched.Cache.UpdateNode(logr.Discard(), info.Node(), tainted)
		})
		w.expectFeasible(t, pod, step.feasible)
	}
}

func TestASelectorForMostOfALargeClusterUsesNoView(t *testing.T) {
	w := newTwins(t, "")
	w.each(func(s *side) {
		s.addNodes(60)
		for i := range 1200 {
			s.addPod(builders.Pod("ns", fmt.Sprint(i)).UID(fmt.Sprint(i)).Label("app", "web").Node(nodeName(i % 20 * 3)).Obj())
		}
	})
	w.expectFeasible(t, spreadPod(corev1.LabelTopologyZone), 40)
	w.expectFeasible(t, smallPod("apart").PodAntiAffinity(corev1.LabelHostname, "app", "web").Obj(), 40)
	if w.drover.search.cluster.View("InterPodAffinity") == nil {
		t.Error("PreScore has no view, although the pod has no preferred terms")
	}
	w.drover.try(smallPod("too-large").Requests("cpu", "5").PodAntiAffinity(corev1.LabelHostname, "app", "web").Obj())
	if w.drover.search.cluster.View("InterPodAffinity") != nil {
		t.Error("PreFilter has a view with all pods")
	}
}

func TestServicesThatTakeTurnsShareNodes(t *testing.T) {
	const services, replicas = 5, 10
	// Each sample has 100 of the 1,000 nodes.
	w := newTwins(t, `percentageOfNodesToScore: 10, pluginConfig: [{name: NodeResourcesFit, args: {scoringStrategy: {type: MostAllocated}}}]`)
	used := map[*side]sets.Set[string]{w.kube: {}, w.drover: {}}
	w.each(func(s *side) {
		s.addNodes(1000)
		for i := range services * replicas {
			app := fmt.Sprint("app-", i%services)
			pod := smallPod(fmt.Sprint(i)).Requests("cpu", "500m").Label("app", app).PodAntiAffinity(corev1.LabelHostname, "app", app).Obj()
			pod.Spec.NodeName = s.try(pod).Chosen
			s.addPod(pod)
			used[s].Insert(pod.Spec.NodeName)
		}
	})
	if kube := used[w.kube].Len(); used[w.drover].Len() > kube*2/3 {
		t.Errorf("the pods are on %d nodes, and with kube-scheduler's samples on %d; want a third fewer", used[w.drover].Len(), kube)
	}
}

func TestAnUnknownPluginSeesEachNodeForEachPod(t *testing.T) {
	s := newSide(t, withOwnPlugin, true)
	s.addNodes(50)
	pod := smallPod("p").Label(labelOwn, "true").Obj()
	first := s.try(pod).Chosen
	s.own.rejects = first
	if second := s.try(pod); second.Chosen == first || second.Feasible != 49 || s.own.filtered.Len() != 50 {
		t.Errorf("the plugin has seen %d of 50 nodes and rejected %s, and the search has found %+v", s.own.filtered.Len(), first, second.outcome)
	}
}

func TestAWrongResultInTheCachePlacesNoPod(t *testing.T) {
	w := newTwins(t, "")
	w.each(func(s *side) { s.addNodes(3) })
	pod := smallPod("p").Requests("cpu", "5").Obj()
	w.drover.try(pod)
	results := w.drover.search.profiles["s"].classes.findOrAdd(classKey(pod)).results
	for i := range results {
		results[i].status = nil
	}
	want := w.kube.try(pod).outcome
	if diff := cmp.Diff(want, w.drover.try(pod).outcome); diff != "" || want.Chosen != "" {
		t.Errorf("want a failure like kube-scheduler's %q (-want +got):\n%s", want.Message, diff)
	}
}

func TestMoreClassesThanTheCacheHasGetNoResultsOfOthers(t *testing.T) {
	w := newTwins(t, "")
	w.each(func(s *side) { s.addNodes(3) })
	for i := range 3 * maxClasses {
		pod := smallPod("p").Requests("cpu", fmt.Sprint(i%(maxClasses+9)*50, "m")).Obj()
		if diff := cmp.Diff(w.kube.try(pod).outcome, w.drover.try(pod).outcome); diff != "" {
			t.Fatalf("pod %d (-want +got):\n%s", i, diff)
		}
	}
}

// A DeviceClass changes what NodeResourcesFit says about a node, and no node's generation.
func TestANewDeviceClassEndsTheReuseOfResults(t *testing.T) {
	w := newTwins(t, "")
	w.each(func(s *side) { s.addNodes(3) })
	pod := smallPod("p").Container("example.com/gpu", "1").Obj()
	before := w.drover.try(pod).Message
	class := &resourcev1.DeviceClass{ObjectMeta: metav1.ObjectMeta{Name: "gpu"}, Spec: resourcev1.DeviceClassSpec{ExtendedResourceName: new("example.com/gpu")}}
	w.each(func(s *side) {
		s.framework.SharedDRAManager().DeviceClassResolver().(cache.ResourceEventHandler).OnAdd(class, false)
	})
	want := w.kube.try(pod).Message
	if got := w.drover.try(pod).Message; got != want || got == before {
		t.Errorf("got %q, want %q; without the class it was %q", got, want, before)
	}
}

func TestEachReusedScoreHasAColumn(t *testing.T) {
	reused := 0
	for _, how := range scoreReuse {
		if how == forEqualPods {
			reused++
		}
	}
	if reused != scoreColumns {
		t.Errorf("scoreColumns is %d, want %d", scoreColumns, reused)
	}
}

// If Kubernetes stopped showing a plugin, or renamed it, the search would still be right, but slow.
func TestTheDefaultPluginsAreReused(t *testing.T) {
	p := newSide(t, "", true).search.profiles["s"]
	if len(p.localFilters) != 6 || !p.hasOnlyKnownPostFilters {
		t.Errorf("%d filters are reused for equal pods, want 6; only known PostFilter plugins: %t", len(p.localFilters), p.hasOnlyKnownPostFilters)
	}
	for _, f := range p.otherFilters {
		if f.plugin == nil {
			t.Errorf("only the framework can call the filter %s", f.name)
		}
	}
	for _, s := range p.scorers {
		if s.reuse == noneInParallel {
			t.Errorf("only the framework calls the score of %s", s.name)
		}
	}
}
