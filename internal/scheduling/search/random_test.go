package search

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/go-logr/logr"
	"github.com/google/go-cmp/cmp"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/kubernetes/pkg/scheduler/framework"
)

var (
	firstSeed = flag.Uint64("first-seed", 0, "the first seed of the random clusters")
	seeds     = flag.Uint64("seeds", 60, "the number of random clusters")
)

const withOwnPlugin = `plugins: {multiPoint: {enabled: [{name: Own, weight: 2}]}}`

// profiles are what users write into a profile.
var profiles = []string{
	withOwnPlugin,
	`percentageOfNodesToScore: 60, pluginConfig: [
		{name: NodeResourcesFit, args: {scoringStrategy: {type: MostAllocated, resources: [{name: cpu}, {name: nvidia.com/gpu, weight: 3}]}}},
		{name: NodeResourcesBalancedAllocation, args: {resources: [{name: cpu}, {name: nvidia.com/gpu}]}},
		{name: InterPodAffinity, args: {hardPodAffinityWeight: 50}}]`,
	withOwnPlugin + `, pluginConfig: [
		{name: InterPodAffinity, args: {ignorePreferredTermsOfExistingPods: true}},
		{name: PodTopologySpread, args: {defaultingType: List, defaultConstraints: [
			{maxSkew: 1, topologyKey: topology.kubernetes.io/zone, whenUnsatisfiable: DoNotSchedule},
			{maxSkew: 1, topologyKey: rack, whenUnsatisfiable: ScheduleAnyway}]}}]`,
	`plugins: {
		multiPoint: {enabled: [{name: Own}]},
		filter: {enabled: [{name: TaintToleration}, {name: InterPodAffinity}, {name: Own}]},
		preFilter: {enabled: [{name: InterPodAffinity}]},
		preScore: {disabled: [{name: PodTopologySpread}]},
		score: {enabled: [{name: ImageLocality, weight: 7}], disabled: [{name: PodTopologySpread}]}},
	 pluginConfig: [{name: NodeAffinity, args: {addedAffinity: {preferredDuringSchedulingIgnoredDuringExecution: [
		{weight: 9, preference: {matchExpressions: [{key: disk, operator: In, values: [hdd]}]}}]}}}]`,
	`plugins: {multiPoint: {disabled: [{name: InterPodAffinity}]}}, pluginConfig: [{name: PodTopologySpread, args: {defaultingType: List}}]`,
}

// Run it with more seeds after a change to this package or to podindex, and after an update of Kubernetes: -args -seeds 5000.
func TestRandomClustersGetTheResultsOfKubeScheduler(t *testing.T) {
	var total coverage
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newWorld(t, seed, &total)
			for range 150 {
				for w.oneIn(2) {
					w.change()
				}
				w.schedule()
			}
		})
	}
	t.Logf("%+v", total)
	if *seeds >= 20 && min(total.scored, total.windowed, total.failed, total.failedByRule) == 0 {
		t.Errorf("a kind of search has not occurred: %+v", total)
	}
}

// coverage counts searches.
type coverage struct{ scored, windowed, failed, failedByRule int }

// A world is a random cluster, which both schedulers see.
type world struct {
	dice
	twins
	t        *testing.T
	coverage *coverage

	sharesHostnames bool
	nodes           []*corev1.Node
	running         []*corev1.Pod
	templates       []*corev1.Pod
	names           int
}

func newWorld(t *testing.T, seed uint64, c *coverage) *world {
	d := dice{Rand: rand.New(rand.NewPCG(seed, 0))}
	w := &world{dice: d, twins: newTwins(t, profiles[seed%uint64(len(profiles))]), t: t, coverage: c, sharesHostnames: d.oneIn(5)}
	for range pick(d, 3, 12, 40, 40, 260) {
		w.addNode()
	}
	for range 10 {
		w.templates = append(w.templates, w.template(w.someNode))
		w.changeObjects()
	}
	for range len(w.nodes) * pick(d, 0, 1, 2) / 2 {
		w.bind(w.newPod(), w.someNode())
	}
	return w
}

func (w *world) newName(prefix string) string {
	w.names++
	return fmt.Sprint(prefix, w.names)
}

func (w *world) someNode() string {
	if len(w.nodes) == 0 || w.oneIn(30) {
		return "gone"
	}
	return pick(w.dice, w.nodes...).Name
}

// newPod returns a pod of a template, with what differs between the pods of a workload.
func (w *world) newPod() *corev1.Pod {
	pod := pick(w.dice, w.templates...).DeepCopy()
	pod.Name = w.newName("pod-")
	pod.UID = types.UID(pod.Name)
	pod.Spec.Hostname = pod.Name
	pod.Labels["index"] = pod.Name
	return pod
}

func (w *world) bind(pod *corev1.Pod, node string) {
	pod.Spec.NodeName = node
	w.running = append(w.running, pod)
	w.each(func(s *side) { s.addPod(pod) })
}

func (w *world) change() {
	pick(w.dice, w.addNode, w.changeNode, w.changeNode, w.removeNode, w.changePod, w.removePod, w.removePod, w.changeObjects, w.nominate,
		w.changeTemplate, w.changeOwnPlugin)()
}

func (w *world) addNode() {
	node := w.node(w.newName("node-"), w.sharesHostnames)
	w.nodes = append(w.nodes, node)
	w.each(func(s *side) { s.addNode(node) })
}

// changeNode changes one part of a node, so that no other change hides it.
func (w *world) changeNode() {
	if len(w.nodes) == 0 {
		return
	}
	i := w.IntN(len(w.nodes))
	old := w.nodes[i]
	other := w.node(old.Name, w.sharesHostnames)
	node := old.DeepCopy()
	pick(w.dice, func() { node.Labels = other.Labels }, func() { node.Spec = other.Spec }, func() { node.Status = other.Status })()
	w.nodes[i] = node
	w.each(func(s *side) { s.sched.Cache.UpdateNode(logr.Discard(), old, node) })
}

// removeNode may bring a node of the same name back before the next search. The node's pods stay, as they do for a moment in a cluster.
func (w *world) removeNode() {
	if len(w.nodes) == 0 {
		return
	}
	i := w.IntN(len(w.nodes))
	old := w.nodes[i]
	w.nodes = slices.Delete(w.nodes, i, i+1)
	w.each(func(s *side) { s.must(s.sched.Cache.RemoveNode(logr.Discard(), old)) })
	if w.oneIn(3) {
		node := w.node(old.Name, w.sharesHostnames)
		w.nodes = append(w.nodes, node)
		w.each(func(s *side) { s.addNode(node) })
	}
}

func (w *world) changePod() {
	if len(w.running) == 0 {
		return
	}
	i := w.IntN(len(w.running))
	old := w.running[i]
	w.running[i] = w.changed(old)
	w.each(func(s *side) { s.must(s.sched.Cache.UpdatePod(logr.Discard(), old, w.running[i])) })
}

func (w *world) removePod() {
	if len(w.running) == 0 {
		return
	}
	i := w.IntN(len(w.running))
	w.each(func(s *side) { s.must(s.sched.Cache.RemovePod(logr.Discard(), w.running[i])) })
	w.running = slices.Delete(w.running, i, i+1)
}

// changeObjects writes or deletes a namespace, a Service or a ReplicaSet.
func (w *world) changeObjects() {
	app := pick(w.dice, apps...)
	meta := metav1.ObjectMeta{Namespace: pick(w.dice, namespaces...), Name: app}
	for _, object := range []runtime.Object{
		&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: meta.Namespace, Labels: map[string]string{"tier": pick(w.dice, "1", "2")}}},
		&corev1.Service{ObjectMeta: meta, Spec: corev1.ServiceSpec{Selector: pick(w.dice, map[string]string{"app": app}, map[string]string{"version": "1"})}},
		&appsv1.ReplicaSet{ObjectMeta: meta, Spec: appsv1.ReplicaSetSpec{Selector: w.selector(app)}},
	} {
		if w.oneIn(5) {
			w.each(func(s *side) { s.must(s.storeOf(object).Delete(object)) })
		} else {
			w.each(func(s *side) { s.must(s.storeOf(object).Add(object)) })
		}
	}
}

func (w *world) nominate() {
	node := w.someNode()
	info, _ := framework.NewPodInfo(w.newPod())
	endsAll := w.oneIn(10)
	w.each(func(s *side) {
		if endsAll {
			s.nominated.removeAll()
		}
		s.nominated.add(node, info)
	})
}

// changeTemplate replaces a template, or makes it differ from another in only one field.
func (w *world) changeTemplate() {
	other := w.template(w.someNode)
	pod := pick(w.dice, w.templates...).DeepCopy()
	pick(w.dice,
		func() { pod = other },
		func() { pod.Spec.Tolerations = other.Spec.Tolerations },
		func() { pod.Spec.Affinity = other.Spec.Affinity },
		func() { pod.Spec.NodeSelector = other.Spec.NodeSelector },
		func() { pod.Spec.Volumes = other.Spec.Volumes },
		func() { pod.Spec.Containers = other.Spec.Containers },
		func() { pod.Spec.TopologySpreadConstraints = other.Spec.TopologySpreadConstraints },
	)()
	w.templates[w.IntN(len(w.templates))] = pod
}

func (w *world) changeOwnPlugin() {
	salt := w.Int()
	w.each(func(s *side) { s.own.salt = salt })
}

// schedule gives a new pod to both schedulers, compares what they find, and binds the pod.
func (w *world) schedule() {
	pod := w.newPod()
	if w.oneIn(10) {
		pod.Status.NominatedNodeName = w.someNode()
	}
	want, got := w.try(pod)
	if diff := cmp.Diff(want.outcome, got.outcome); diff != "" {
		w.t.Fatalf("the search differs from kube-scheduler's (-want +got):\n%s\nfor %v", diff, pod)
	}
	w.count(want.outcome)
	if want.Chosen != "" || (want.statuses != nil && want.statuses.Len() > 0) {
		w.compareDryRun(pod, want, got)
	}
	if want.statuses != nil && len(w.nodes) < 100 { // in a larger cluster, preemption takes a random sample
		w.comparePreemption(pod, want, got)
	}
	if want.Chosen != "" {
		w.bind(pod, want.Chosen)
	}
}

func (w *world) count(o outcome) {
	switch {
	case len(o.Totals) >= 100 && o.Evaluated < len(w.nodes):
		w.coverage.windowed++
	case len(o.Totals) > 0:
		w.coverage.scored++
	case slices.Contains(o.Plugins, "PodTopologySpread"), slices.Contains(o.Plugins, "InterPodAffinity"):
		w.coverage.failedByRule++
	case o.Chosen == "":
		w.coverage.failed++
	}
}

// comparePreemption compares whether preemption finds victims, and otherwise its reasons. Of equal nodes, it takes a random one.
func (w *world) comparePreemption(pod *corev1.Pod, kube, drover attempt) {
	preempt := func(s *side, a attempt) string {
		s.must(s.storeOf(pod).Add(pod))
		_, status := s.framework.RunPostFilterPlugins(s.ctx, a.state, pod, a.statuses)
		return describe(status)
	}
	want := preempt(w.kube, kube)
	if got := preempt(w.drover, drover); got != want {
		w.t.Fatalf("preemption has the result %q, and in kube-scheduler %q, for %v", got, want, pod)
	}
}

// compareDryRun removes the pods of a node one by one, as preemption does. The filters have to agree after each step.
func (w *world) compareDryRun(pod *corev1.Pod, kube, drover attempt) {
	name := pick(w.dice, w.nodes...).Name
	dryRun := func(s *side, a attempt) (results []string) {
		original, err := s.nodeInfos().Get(name)
		s.must(err)
		node := original.Snapshot()
		state := a.state.Clone()
		for _, victim := range original.GetPods() {
			s.must(node.RemovePod(logr.Discard(), victim.GetPod()))
			s.must(s.framework.RunPreFilterExtensionRemovePod(s.ctx, state, pod, victim, node).AsError())
			results = append(results, describe(s.framework.RunFilterPluginsWithNominatedPods(s.ctx, state, pod, node)))
		}
		return results
	}
	if diff := cmp.Diff(dryRun(w.kube, kube), dryRun(w.drover, drover)); diff != "" {
		w.t.Fatalf("a dry run on %s differs from kube-scheduler's (-want +got):\n%s\nfor %v", name, diff, pod)
	}
}
