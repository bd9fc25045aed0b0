package search

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"reflect"
	"sync"
	"testing"

	"github.com/go-logr/logr"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/events"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler"
	"k8s.io/kubernetes/pkg/scheduler/apis/config"
	"k8s.io/kubernetes/pkg/scheduler/apis/config/scheme"
	schedulercache "k8s.io/kubernetes/pkg/scheduler/backend/cache"
	"k8s.io/kubernetes/pkg/scheduler/framework"

	"github.com/drover-sh/drover/internal/scheduling/podindex"
)

// A side is a scheduler that does not run. The test changes its cache, and calls its search.
type side struct {
	t         testing.TB
	ctx       context.Context
	sched     *scheduler.Scheduler
	framework framework.Framework
	informers informers.SharedInformerFactory
	// search is nil on kube-scheduler's side.
	search    *search
	own       *ownPlugin
	nominated *nominator
}

// twins are kube-scheduler, with one goroutine, and a scheduler with the index and the search. Both get the same changes.
type twins struct{ kube, drover *side }

// newTwins takes the fields of a profile in YAML's flow style.
func newTwins(t testing.TB, profile string) twins {
	return twins{kube: newSide(t, profile, false), drover: newSide(t, profile, true)}
}

func (w twins) each(change func(*side)) {
	change(w.kube)
	change(w.drover)
}

// try gives both searches the same starting node, and the pod.
func (w twins) try(pod *corev1.Pod) (kube, drover attempt) {
	w.drover.search.next = int(reflect.ValueOf(w.kube.sched).Elem().FieldByName("nextStartNodeIndex").Int())
	return w.kube.try(pod), w.drover.try(pod)
}

func newSide(t testing.TB, profile string, isFast bool) *side {
	t.Helper()
	text := "apiVersion: kubescheduler.config.k8s.io/v1\nkind: KubeSchedulerConfiguration\nprofiles: [{schedulerName: s, " + profile + "}]"
	settings := &config.KubeSchedulerConfiguration{}
	s := &side{t: t, ctx: klog.NewContext(t.Context(), logr.Discard()), own: &ownPlugin{}, nominated: &nominator{byNode: map[string][]fwk.PodInfo{}}}
	s.must(runtime.DecodeInto(scheme.Codecs.UniversalDecoder(), []byte(text), settings))
	parallelism := int32(1)
	if isFast {
		podindex.Enable(&settings.Profiles[0])
		parallelism = 4
	}
	registry := podindex.Registry()
	registry[s.own.Name()] = func(context.Context, runtime.Object, fwk.Handle) (fwk.Plugin, error) { return s.own, nil }
	instances := RecordInstances(registry)
	client := fake.NewClientset()
	s.informers = informers.NewSharedInformerFactory(client, 0)
	recorder := func(string) events.EventRecorderLogger { return &events.FakeRecorder{} }
	var err error
	s.sched, err = scheduler.New(s.ctx, client, s.informers, nil, recorder,
		scheduler.WithProfiles(settings.Profiles...), scheduler.WithFrameworkOutOfTreeRegistry(registry), scheduler.WithParallelism(parallelism))
	s.must(err)
	s.sched.Profiles["s"].SetPodNominator(s.nominated)
	if isFast {
		s.search, err = install(s.ctx, s.sched, Options{Profiles: settings.Profiles, Instances: instances})
		s.must(err)
	}
	s.framework = s.sched.Profiles["s"]
	return s
}

func (s *side) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// storeOf returns the informer's cache for an object's kind.
func (s *side) storeOf(object runtime.Object) cache.Store {
	switch object.(type) {
	case *corev1.Namespace:
		return s.informers.Core().V1().Namespaces().Informer().GetStore()
	case *corev1.Service:
		return s.informers.Core().V1().Services().Informer().GetStore()
	case *appsv1.ReplicaSet:
		return s.informers.Apps().V1().ReplicaSets().Informer().GetStore()
	default:
		return s.informers.Core().V1().Pods().Informer().GetStore()
	}
}

func (s *side) addNode(node *corev1.Node) { s.sched.Cache.AddNode(logr.Discard(), node) }
func (s *side) addPod(pod *corev1.Pod)    { s.must(s.sched.Cache.AddPod(logr.Discard(), pod)) }

func (s *side) nodeInfos() fwk.NodeInfoLister { return s.framework.SnapshotSharedLister().NodeInfos() }

// outcome is what a search has found.
type outcome struct {
	Chosen              string
	Evaluated, Feasible int
	// Totals has the score of each feasible node, if there are several.
	Totals map[string]int64

	Message string
	// Statuses are by node, and Plugins have rejected a node. Both are only set if no node is feasible.
	Statuses map[string]string
	Plugins  []string
}

// attempt is a search with all that the next steps of a cycle need.
type attempt struct {
	outcome
	state    fwk.CycleState
	statuses *framework.NodeToStatus
}

func (s *side) try(pod *corev1.Pod) attempt {
	s.t.Helper()
	s.must(s.sched.Cache.UpdateSnapshot(logr.Discard(), s.framework.SnapshotSharedLister().(*schedulercache.Snapshot)))
	info, _ := framework.NewPodInfo(pod)
	a := attempt{state: framework.NewCycleState()}
	recorder := &scoreRecorder{Framework: s.framework}
	result, err := s.sched.SchedulePod(s.ctx, recorder, a.state, &framework.QueuedPodInfo{PodInfo: info})
	a.outcome = outcome{Chosen: result.SuggestedHost, Evaluated: result.EvaluatedNodes, Feasible: result.FeasibleNodes, Totals: recorder.totals}
	if s.search != nil && result.FeasibleNodes > 1 && s.search.profiles["s"].canSearchFor(pod) {
		a.Totals = map[string]int64{}
		for i, n := range s.search.buffers.feasible {
			a.Totals[n.Name] = s.search.buffers.totals[i]
		}
	}
	if err != nil {
		a.Message = err.Error()
	}
	if fitError, ok := errors.AsType[*framework.FitError](err); ok {
		a.statuses = fitError.Diagnosis.NodeToStatus
		a.Plugins = sets.List(fitError.Diagnosis.UnschedulablePlugins)
		a.Statuses = map[string]string{}
		nodes, _ := s.nodeInfos().List()
		for _, n := range nodes {
			a.Statuses[n.Node().Name] = describe(a.statuses.Get(n.Node().Name))
		}
	}
	return a
}

func describe(status *fwk.Status) string {
	if status.IsSuccess() {
		return "fits"
	}
	return fmt.Sprint(status.Code(), " ", status.Plugin(), ": ", status.Message())
}

type scoreRecorder struct {
	framework.Framework
	totals map[string]int64
}

func (r *scoreRecorder) RunScorePlugins(
	ctx context.Context, state fwk.CycleState, pod *corev1.Pod, nodes []fwk.NodeInfo,
) ([]fwk.NodePluginScores, *fwk.Status) {
	scores, status := r.Framework.RunScorePlugins(ctx, state, pod, nodes)
	r.totals = map[string]int64{}
	for _, score := range scores {
		r.totals[score.Name] = score.TotalScore
	}
	return scores, status
}

// nominator has the pods that are nominated for each node. Preemption reads them in a goroutine that outlasts the scheduling cycle.
type nominator struct {
	fwk.PodNominator

	mu     sync.Mutex
	byNode map[string][]fwk.PodInfo
}

func (n *nominator) NominatedPodsForNode(name string) []fwk.PodInfo {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.byNode[name]
}

func (n *nominator) add(node string, pod fwk.PodInfo) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.byNode[node] = append(n.byNode[node], pod)
}

func (n *nominator) removeAll() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.byNode)
}

// labelOwn marks the pods that ownPlugin filters and scores.
const labelOwn = "own"

// ownPlugin stands for a user's plugin. Its results depend on a value outside of the cluster.
type ownPlugin struct {
	// salt changes the results. With 0, it accepts all nodes.
	salt int
	// rejects is a node that it always rejects.
	rejects string

	mu sync.Mutex
	// filtered has the nodes that Filter has seen, and copies counts the copies of the cycle's state.
	filtered sets.Set[string]
	copies   int
}

func (p *ownPlugin) Name() string                                 { return "Own" }
func (p *ownPlugin) PreFilterExtensions() fwk.PreFilterExtensions { return nil }
func (p *ownPlugin) ScoreExtensions() fwk.ScoreExtensions         { return nil }

func (p *ownPlugin) Clone() fwk.StateData {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.copies++
	return p
}

func (p *ownPlugin) PreFilter(ctx context.Context, state fwk.CycleState, pod *corev1.Pod, _ []fwk.NodeInfo) (*fwk.PreFilterResult, *fwk.Status) {
	p.filtered = sets.New[string]()
	state.Write(fwk.StateKey(p.Name()), p)
	return nil, p.PreScore(ctx, state, pod, nil)
}

func (p *ownPlugin) PreScore(_ context.Context, _ fwk.CycleState, pod *corev1.Pod, _ []fwk.NodeInfo) *fwk.Status {
	if pod.Labels[labelOwn] == "" {
		return fwk.NewStatus(fwk.Skip)
	}
	return nil
}

func (p *ownPlugin) Filter(_ context.Context, _ fwk.CycleState, _ *corev1.Pod, node fwk.NodeInfo) *fwk.Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.filtered.Insert(node.Node().Name)
	if node.Node().Name == p.rejects || p.valueOf(node)%4 == 1 {
		return fwk.NewStatus(fwk.Unschedulable, "node(s) were rejected by the own plugin")
	}
	return nil
}

func (p *ownPlugin) Score(_ context.Context, _ fwk.CycleState, _ *corev1.Pod, node fwk.NodeInfo) (int64, *fwk.Status) {
	return p.valueOf(node), nil
}

func (p *ownPlugin) valueOf(node fwk.NodeInfo) int64 {
	if p.salt == 0 {
		return 0
	}
	hash := fnv.New32()
	fmt.Fprint(hash, p.salt, node.Node().Name)
	return int64(hash.Sum32() % 101)
}
