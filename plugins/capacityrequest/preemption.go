package capacityrequest

import (
	"context"
	"maps"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"
	extenderv1 "k8s.io/kube-scheduler/extender/v1"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework/plugins/defaultpreemption"
	"k8s.io/kubernetes/pkg/scheduler/framework/preemption"
	"k8s.io/utils/lru"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/demand/newnode"
)

var (
	_ fwk.PreEnqueuePlugin  = &CapacityRequest{}
	_ fwk.EnqueueExtensions = &CapacityRequest{}
)

// PreEnqueue admits every pod, and need not be enabled. The scheduler calls EventsToRegister only for a plugin that could reject a pod.
func (p *CapacityRequest) PreEnqueue(context.Context, *corev1.Pod) *fwk.Status { return nil }

// EventsToRegister returns no events, and joins the profile's DefaultPreemption. It is the only call that a plugin gets after all plugins
// have been created, and before the first pod is tried.
func (p *CapacityRequest) EventsToRegister(context.Context) ([]fwk.ClusterEventWithHint, error) {
	profile, ok := p.handle.(interface {
		EnqueueExtensions() []fwk.EnqueueExtensions
	})
	if !ok || p.waits.length == 0 {
		return nil, nil
	}
	for _, plugin := range profile.EnqueueExtensions() {
		if plugin, ok := plugin.(*defaultpreemption.DefaultPreemption); ok {
			p.guard.joinOnce.Do(func() { p.guard.join(plugin) })
		}
	}
	return nil, nil
}

// maxGroupPreemptions is more than the number of PodGroups whose victims the scheduler evicts at the same time.
const maxGroupPreemptions = 128

// preemptionGuard stops a preemption whose victims would lose work, while the preemptor waits for a new node. DefaultPreemption calls it only
// after its dry run has found victims, so it costs other pods nothing.
type preemptionGuard struct {
	plugin   *CapacityRequest
	cluster  eviction.Cluster
	joinOnce sync.Once

	mu sync.Mutex
	// stoppedPod is the pod whose preemption was stopped in the current scheduling cycle, and stoppedBy is its wait.
	stoppedPod types.UID
	stoppedBy  newnode.Wait
	// groupDecisions has the result of stopsGroup for each recent preemption.Candidate.
	groupDecisions *lru.Cache
}

func newPreemptionGuard(plugin *CapacityRequest) *preemptionGuard {
	namespaces := plugin.handle.SharedInformerFactory().Core().V1().Namespaces().Lister()
	namespaceOf := func(name string) *corev1.Namespace {
		namespace, _ := namespaces.Get(name) // an unknown namespace is nil
		return namespace
	}
	return &preemptionGuard{
		plugin:         plugin,
		cluster:        eviction.Cluster{Namespace: namespaceOf},
		groupDecisions: lru.New(maxGroupPreemptions),
	}
}

// join makes DefaultPreemption ask the guard. For a pod, the guard acts as the last of its extenders, which no other part of the scheduler
// sees. A PodGroup that preempts as a whole passes no extenders, so the guard skips the evictions of its victims.
func (g *preemptionGuard) join(plugin *defaultpreemption.DefaultPreemption) {
	evaluator := plugin.Evaluator
	extenders := append(slices.Clone(evaluator.Handler.Extenders()), &guardExtender{guard: g, evaluator: evaluator})
	evaluator.Handler = handleWithExtenders{Handle: evaluator.Handler, extenders: extenders}
	skipEvictions(plugin.Executor, g.stopsGroup)
	g.plugin.waits.setPreemption(plugin)
}

// await reports whether the preemptor waits for a new node instead of preempting these victims.
func (g *preemptionGuard) await(preemptor *corev1.Pod, victims *extenderv1.Victims) (wait newnode.Wait, isWaiting bool) {
	losesWork := func(victim *corev1.Pod) bool { return newnode.LosesWork(victim, g.cluster, g.podsIn) }
	if !g.mayWait(preemptor) || !slices.ContainsFunc(victims.Pods, losesWork) {
		return newnode.Wait{}, false
	}
	return g.plugin.waits.await(preemptor)
}

func (g *preemptionGuard) podsIn(namespace string) []*corev1.Pod {
	pods, _ := g.plugin.waits.pods.Pods(namespace).List(labels.Everything()) // a cache in memory returns no errors
	return pods
}

func (g *preemptionGuard) mayWait(pod *corev1.Pod) bool {
	return g.plugin.serves(pod) && newnode.MayWait(pod)
}

// stopsPod reports whether the pod must not preempt these victims now. It leaves the reason for PostFilter.
func (g *preemptionGuard) stopsPod(pod *corev1.Pod, victims *extenderv1.Victims) bool {
	wait, isWaiting := g.await(pod, victims)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stoppedPod = ""
	if isWaiting {
		g.stoppedPod = pod.UID
		g.stoppedBy = wait
	}
	return isWaiting
}

// takeStopped reports whether the guard has stopped the pod's preemption since the last call.
func (g *preemptionGuard) takeStopped(pod *corev1.Pod) (wait newnode.Wait, stopped bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	stopped = g.stoppedPod != "" && g.stoppedPod == pod.UID
	g.stoppedPod = ""
	return g.stoppedBy, stopped
}

// stopsGroup reports whether the victims of a PodGroup must not be evicted now. It is called for each victim, and gives the same answer for
// all of them. It runs outside the scheduling cycle, so it must not read the scheduler's snapshot.
func (g *preemptionGuard) stopsGroup(candidate preemption.Candidate, preemptor preemption.ExecutorPreemptor) bool {
	if preemptor.Type() == "pod" {
		return false // stopsPod has decided
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if stops, known := g.groupDecisions.Get(candidate); known {
		return stops.(bool)
	}
	stops := g.awaitAll(slices.Collect(maps.Values(preemptor.Pods())), candidate.Victims())
	g.groupDecisions.Add(candidate, stops)
	return stops
}

// awaitAll reports whether all members wait, and then requests their nodes. The scheduler calls no later plugin for them, as it takes the
// preemption for a success.
func (g *preemptionGuard) awaitAll(members []*corev1.Pod, victims *extenderv1.Victims) bool {
	for _, member := range members {
		if _, isWaiting := g.await(member, victims); !isWaiting {
			return false
		}
	}
	for _, member := range members {
		if g.plugin.waits.hasOutdatedRequest(member) {
			g.plugin.writer.Verify(member)
			g.plugin.enqueue(member, nil)
		}
	}
	return len(members) > 0
}

type handleWithExtenders struct {
	fwk.Handle
	extenders []fwk.Extender
}

func (h handleWithExtenders) Extenders() []fwk.Extender { return h.extenders }

// guardExtender has the methods of an extender that preemption calls.
type guardExtender struct {
	fwk.Extender
	guard     *preemptionGuard
	evaluator *preemption.Evaluator
}

func (e *guardExtender) Name() string                      { return Name }
func (e *guardExtender) SupportsPreemption() bool          { return true }
func (e *guardExtender) IsIgnorable() bool                 { return false }
func (e *guardExtender) IsInterested(pod *corev1.Pod) bool { return e.guard.mayWait(pod) }

// ProcessPreemption returns the node that DefaultPreemption prefers, or none if the pod waits.
//
// It does not turn to another node whose victims lose no work. Those have a higher priority or a disruption budget, or are only as good a
// choice, and a new node spares them, too.
func (e *guardExtender) ProcessPreemption(
	pod *corev1.Pod, victimsByNode map[string]*extenderv1.Victims, _ fwk.NodeInfoLister,
) (map[string]*extenderv1.Victims, error) {
	candidates := make([]preemption.Candidate, 0, len(victimsByNode))
	for node, victims := range victimsByNode {
		candidates = append(candidates, nodeCandidate{name: node, victims: victims})
	}
	best := e.evaluator.SelectCandidate(klog.NewContext(context.Background(), e.guard.plugin.waits.logger), candidates)
	if best == nil || e.guard.stopsPod(pod, best.Victims()) {
		return nil, nil
	}
	return map[string]*extenderv1.Victims{best.Name(): best.Victims()}, nil
}

// nodeCandidate implements preemption.Candidate.
type nodeCandidate struct {
	name    string
	victims *extenderv1.Victims
}

func (c nodeCandidate) Name() string                 { return c.name }
func (c nodeCandidate) Victims() *extenderv1.Victims { return c.victims }

// NumPodGroupDisruptions is only for a metric of Kubernetes 1.37. Extenders do not get the number.
func (c nodeCandidate) NumPodGroupDisruptions() int { return 0 }
