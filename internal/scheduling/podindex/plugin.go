package podindex

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/util/workqueue"
	fwk "k8s.io/kube-scheduler/framework"
	frameworkruntime "k8s.io/kubernetes/pkg/scheduler/framework/runtime"
)

// A rule knows which part of the cluster an in-tree plugin has to see for a pod. It adds that part to an empty view.
type rule interface {
	showForFilter(*View, *corev1.Pod)
	showForScore(*View, *corev1.Pod)
}

type inTreePlugin interface {
	fwk.PreFilterPlugin
	fwk.PreScorePlugin
	fwk.SignPlugin
}

// plugin takes the place of an in-tree plugin in PreFilter and PreScore. It has that plugin's name and writes that plugin's state, so that
// its Filter and Score work as before.
type plugin struct {
	// inTreePlugin reads the whole snapshot.
	inTreePlugin
	// onView is a second instance, which reads the view of handle.
	onView inTreePlugin
	handle *viewHandle
	rule   rule
}

var _ fwk.EnqueueExtensions = &plugin{}

func newPlugin(ctx context.Context, factory frameworkruntime.PluginFactory, args runtime.Object, handle fwk.Handle) (*plugin, error) {
	onSnapshot, err := factory(ctx, args, handle)
	if err != nil {
		return nil, err
	}
	h := &viewHandle{Handle: handle}
	onView, err := factory(ctx, args, h)
	if err != nil {
		return nil, err
	}
	return &plugin{inTreePlugin: onSnapshot.(inTreePlugin), onView: onView.(inTreePlugin), handle: h}, nil
}

// EventsToRegister returns no events, because the in-tree plugin registers them under the same name.
func (p *plugin) EventsToRegister(context.Context) ([]fwk.ClusterEventWithHint, error) {
	return nil, nil
}

// PreFilter runs the in-tree plugin's PreFilter on the pods that can count for this pod.
func (p *plugin) PreFilter(ctx context.Context, state fwk.CycleState, pod *corev1.Pod, all []fwk.NodeInfo) (*fwk.PreFilterResult, *fwk.Status) {
	if !p.setView(state, pod, p.rule.showForFilter) {
		return p.inTreePlugin.PreFilter(ctx, state, pod, all)
	}
	return p.onView.PreFilter(ctx, state, pod, p.handle.view.nodes)
}

// PreScore runs the in-tree plugin's PreScore on the pods that can count for this pod.
func (p *plugin) PreScore(ctx context.Context, state fwk.CycleState, pod *corev1.Pod, feasible []fwk.NodeInfo) *fwk.Status {
	if !p.setView(state, pod, p.rule.showForScore) {
		return p.inTreePlugin.PreScore(ctx, state, pod, feasible)
	}
	return p.onView.PreScore(ctx, state, pod, feasible)
}

// setView reports whether there is a view for the pod. Otherwise the plugin has to read the snapshot.
func (p *plugin) setView(state fwk.CycleState, pod *corev1.Pod, show func(*View, *corev1.Pod)) bool {
	cluster := Of(state)
	if cluster == nil {
		return false
	}
	p.handle.view = cluster.newView(p.Name())
	show(p.handle.view, pod)
	return !p.handle.view.isTooLarge
}

// viewHandle has a view in place of the snapshot.
type viewHandle struct {
	fwk.Handle
	view *View
}

func (h *viewHandle) SnapshotSharedLister() fwk.SharedLister {
	return viewSnapshot{SharedLister: h.Handle.SnapshotSharedLister(), handle: h}
}

func (h *viewHandle) Parallelizer() fwk.Parallelizer {
	return smallLoops{Parallelizer: h.Handle.Parallelizer()}
}

type viewSnapshot struct {
	fwk.SharedLister
	handle *viewHandle
}

func (s viewSnapshot) NodeInfos() fwk.NodeInfoLister {
	return viewLister{NodeInfoLister: s.SharedLister.NodeInfos(), handle: s.handle}
}

type viewLister struct {
	fwk.NodeInfoLister
	handle *viewHandle
}

func (l viewLister) List() ([]fwk.NodeInfo, error)                     { return l.handle.view.nodes, nil }
func (l viewLister) HavePodsWithAffinityList() ([]fwk.NodeInfo, error) { return l.List() }

func (l viewLister) HavePodsWithRequiredAntiAffinityList() ([]fwk.NodeInfo, error) { return l.List() }

func (l viewLister) HavePodsWithRequiredNonHostScopedAntiAffinityList() ([]fwk.NodeInfo, error) {
	return l.List()
}

// minParallelNodes is the size of a view from which goroutines save more time than it takes to start them.
const minParallelNodes = 500

// smallLoops runs small loops in the calling goroutine.
type smallLoops struct{ fwk.Parallelizer }

func (l smallLoops) Until(ctx context.Context, pieces int, work workqueue.DoWorkPieceFunc, operation string) {
	if pieces >= minParallelNodes {
		l.Parallelizer.Until(ctx, pieces, work, operation)
		return
	}
	for i := range pieces {
		work(i)
	}
}
