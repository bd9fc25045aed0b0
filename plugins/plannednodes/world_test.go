package plannednodes

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"
	testingclock "k8s.io/utils/clock/testing"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/harness/builders"
)

// world is a cluster with a simplified scheduler: one loop, a queue, and filters for taints and resources. It requeues pods like
// kube-scheduler: those that other filters rejected when a node changes or a pod is deleted, and all pods when they are activated.
type world struct {
	// stalled: the scheduler tries no pod.
	stalled    bool
	fwk.Handle // the methods that the plugin does not call
	plugin     *PlannedNodes
	clock      *testingclock.FakeClock
	nodes      cache.Indexer
	cached     cache.Indexer // pods
	late       bool          // events of pods do not arrive
	infos      map[string]fwk.NodeInfo
	pods       map[string]*worldPod
	// twice has the places that were assigned to two pods.
	twice []string
	// refuses has the nodes that another filter rejects for a pod, by "pod/node".
	refuses sets.Set[string]
	// gated pods are kept out of the queue by another plugin.
	gated sets.Set[string]
}

type worldPod struct {
	pod      *corev1.Pod
	queued   bool
	held     bool
	rejected bool // by the plugin alone
	failures int
}

const reservation = time.Minute

func newWorld() *world {
	w := &world{
		clock:  testingclock.NewFakeClock(time.Unix(1_000_000, 0)),
		nodes:  cache.NewIndexer(cache.MetaNamespaceKeyFunc, nodeIndexers()),
		cached: cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{}),
		infos:  map[string]fwk.NodeInfo{}, pods: map[string]*worldPod{}, refuses: sets.New[string](), gated: sets.New[string](),
	}
	w.plugin = &PlannedNodes{
		handle: w, plans: newPlanTracker(reservation), nodes: w.nodes, pods: corelisters.NewPodLister(w.cached),
		clock: w.clock, logger: klog.Background(),
	}
	return w
}

func (w *world) SnapshotSharedLister() fwk.SharedLister { return lister{w: w} }
func (w *world) Activate(_ klog.Logger, pods map[string]*corev1.Pod) {
	for _, pod := range pods {
		if p := w.pods[pod.Name]; p != nil && p.pod.UID == pod.UID && p.pod.Spec.NodeName == "" {
			w.enqueue(p)
		}
	}
}

type lister struct {
	fwk.SharedLister
	fwk.NodeInfoLister
	w *world
}

func (l lister) NodeInfos() fwk.NodeInfoLister { return l }
func (l lister) Get(name string) (fwk.NodeInfo, error) {
	if info := l.w.infos[name]; info != nil {
		return info, nil
	}
	return nil, fmt.Errorf("no node %s", name)
}

func (w *world) enqueue(p *worldPod) {
	if w.gated.Has(p.pod.Name) {
		return
	}
	p.held = !w.plugin.PreEnqueue(context.Background(), p.pod).IsSuccess()
	p.queued = !p.held
}

// requeue queues pods after an event, except those that only this plugin rejected. The order decides which of several equivalent pods is
// not held, so it is fixed.
func (w *world) requeue() {
	for _, name := range slices.Sorted(maps.Keys(w.pods)) {
		p := w.pods[name]
		if p.pod.Spec.NodeName == "" && !p.queued && !p.held && !p.rejected {
			w.enqueue(p)
		}
	}
}

// needOf returns the id of the pod's need.
func needOf(pod *corev1.Pod) string { return podneeds.ProfileOfPod(pod).ID() }

func cpuPod(name, cpu string) *builders.PodBuilder {
	return builders.Pod("ns", name).UID(name).Requests("cpu", cpu)
}

func (w *world) create(pods ...*builders.PodBuilder) {
	w.add(pods...)
	w.run()
}

// add puts pods into the queue.
func (w *world) add(pods ...*builders.PodBuilder) {
	for _, b := range pods {
		p := &worldPod{pod: b.Obj()}
		w.pods[p.pod.Name] = p
		if err := w.cached.Add(p.pod); err != nil {
			panic(err)
		}
		if !w.late {
			w.plugin.setPod(nil, p.pod)
		}
		w.enqueue(p)
	}
}

// ignore creates a pod of another scheduler.
func (w *world) ignore(b *builders.PodBuilder) { w.plugin.setPod(nil, b.Obj()) }

// count counts the pods on the node.
func (w *world) count(node string) int { return len(w.infos[node].GetPods()) }

func (w *world) delete(name string) {
	p := w.pods[name]
	w.leave(p)
	w.plugin.deletePod(p.pod)
	w.run()
}

// leave removes the pod from the scheduler.
func (w *world) leave(p *worldPod) {
	delete(w.pods, p.pod.Name)
	if node := p.pod.Spec.NodeName; node != "" && w.infos[node] != nil {
		if err := w.infos[node].RemovePod(klog.Background(), p.pod); err != nil {
			panic(err)
		}
		w.requeue()
	}
}

// announce creates or changes an UpcomingNode. The plan has pairs of a pod with the need, and a count.
func (w *world) announce(machine string, plan ...any) {
	w.plugin.SetMachine(upcoming(machine, plan...))
	w.run()
}

func upcoming(machine string, plan ...any) *fleetv1alpha1.UpcomingNode {
	un := builders.UpcomingNode(machine).Phase(fleetv1alpha1.UpcomingNodeProvisioning).Resources("cpu", "1").Obj()
	un.Spec.Plan = map[string]int32{}
	for i := 0; i < len(plan); i += 2 {
		un.Spec.Plan[needOf(plan[i].(*builders.PodBuilder).Obj())] = int32(plan[i+1].(int))
	}
	return un
}

func (w *world) fail(machine string) {
	un := upcoming(machine)
	un.Status.Phase = fleetv1alpha1.UpcomingNodeFailed
	w.plugin.SetMachine(un)
	w.run()
}

// node creates a ready Node. It belongs to the machine with the same name, if there is one.
func (w *world) node(name, cpu string) {
	w.setNode(builders.Node(name).Label(fleetv1alpha1.LabelProvisioned, name).Allocatable("cpu", cpu, "pods", "110").Obj())
}

func (w *world) setNode(node *corev1.Node) {
	info := w.infos[node.Name]
	if info == nil {
		info = framework.NewNodeInfo()
		w.infos[node.Name] = info
	}
	before, _, _ := w.nodes.GetByKey(node.Name)
	info.SetNode(node)
	if err := w.nodes.Update(node); err != nil {
		panic(err)
	}
	old, _ := before.(*corev1.Node)
	w.plugin.setNode(old, node)
	w.requeue()
	w.run()
}

func (w *world) removeNode(name string) {
	node, _, _ := w.nodes.GetByKey(name)
	delete(w.infos, name)
	if err := w.nodes.Delete(node); err != nil {
		panic(err)
	}
	w.plugin.deleteNode(node.(*corev1.Node))
	w.run()
}

// wait advances the clock in steps of releasePeriod.
func (w *world) wait(d time.Duration) {
	for end := w.clock.Now().Add(d); w.clock.Now().Before(end); {
		w.clock.Step(releasePeriod)
		w.run()
	}
}

// run runs the scheduler until its queue is empty.
func (w *world) run() {
	for {
		w.plugin.Release()
		next := w.next()
		if next == nil || w.stalled {
			return
		}
		w.schedule(next)
	}
}

// next returns the first pod in the queue; nil if it is empty.
func (w *world) next() *worldPod {
	queued := slices.DeleteFunc(slices.Collect(maps.Values(w.pods)), func(p *worldPod) bool { return !p.queued })
	if len(queued) == 0 {
		return nil
	}
	return slices.MinFunc(queued, func(a, b *worldPod) int {
		if a, b := priority(a.pod), priority(b.pod); a != b {
			return int(b - a)
		}
		return slices.Compare([]byte(a.pod.Name), []byte(b.pod.Name))
	})
}

func isHard(t corev1.Taint) bool { return t.Effect != corev1.TaintEffectPreferNoSchedule }

func priority(pod *corev1.Pod) int32 {
	if pod.Spec.Priority == nil {
		return 0
	}
	return *pod.Spec.Priority
}

func (w *world) schedule(p *worldPod) {
	p.queued = false
	state := framework.NewCycleState()
	result, status := w.plugin.PreFilter(context.Background(), state, p.pod, nil)
	names := slices.Sorted(maps.Keys(w.infos))
	if result != nil && !status.IsSkip() {
		names = sets.List(result.NodeNames)
	}
	p.rejected = len(w.infos) > 0
	for _, name := range names {
		info := w.infos[name]
		if info == nil || slices.ContainsFunc(info.Node().Spec.Taints, isHard) || w.refuses.Has(p.pod.Name+"/"+name) ||
			!hasRoom(info, podneeds.RequestsOf(&p.pod.Spec), nil, 0) {
			p.rejected = false
			continue
		}
		if !status.IsSkip() && !w.plugin.Filter(context.Background(), state, p.pod, info).IsSuccess() {
			continue
		}
		assumed := p.pod.DeepCopy()
		assumed.Spec.NodeName = name
		podInfo, err := framework.NewPodInfo(assumed)
		if err != nil {
			panic(err)
		}
		info.AddPodInfo(podInfo)
		if m := w.plugin.plans.index.machineOfNode(name); result != nil && m != nil && m.places[needOf(p.pod)].open() <= 0 {
			w.twice = append(w.twice, p.pod.Name+" on "+name)
		}
		w.plugin.Reserve(context.Background(), state, assumed, name)
		w.plugin.setPod(p.pod, assumed)
		p.pod = assumed
		return
	}
	p.failures++
	w.plugin.Requested(demand.RequestFor(p.pod, podneeds.ProfileOfPod(p.pod)))
}

// where returns the pod's node, or why it is pending.
func (w *world) where(name string) string {
	switch p := w.pods[name]; {
	case p.pod.Spec.NodeName != "":
		return p.pod.Spec.NodeName
	case p.held:
		return "held"
	default:
		return "pending"
	}
}

func (w *world) failures() (n int) {
	for _, p := range w.pods {
		n += p.failures
	}
	return n
}
