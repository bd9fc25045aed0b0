// Package sharednodes is the scheduler plugin SharedNodes. It is for a scheduler that binds pods to the same nodes as another scheduler.
//
// A scheduler that preempts pods nominates the preemptor for their node, and keeps the room free while the victims stop. But a scheduler
// only reads the nominations of its own pods. Each would bind pods into the room that the other has made, and the other would preempt again.
// The plugin prevents that as far as one scheduler can:
//
//   - Filter treats the nominated pods of other schedulers like the scheduler's own. A pod of the same or a lower priority has to fit
//     beside them.
//   - PostFilter notices when pods of another scheduler have taken the room that was made for a pod. It then clears the nomination, and
//     Filter rejects every node that preemption tries for this pod. So the pod gets a CapacityRequest instead.
//
// The plugin only reads caches, so it cannot keep both schedulers from binding a pod into the same free room at the same moment. The
// webhook of drover-scheduler does that, and keeps a preemptor's room for a minute. PostFilter is for the cases in which that is not enough.
//
// Enable it in multiPoint. List it in postFilter too, which puts it before DefaultPreemption.
//
// Start reading at sharedNodes.Filter, and then sharedNodes.PostFilter.
//
// # Why the webhook cannot replace the plugin
//
// The webhook may be off or unreachable, victims may stop slowly, and a pod on another node can take the room by an anti-affinity or a spread. Each
// further preemption would end in the same way, and evict pods without end. So the plugin checks the outcome. It runs the filters on the victims'
// node without the stopping pods, and then also without the pods that other schedulers have bound since the preemption, on any node. The room
// counts as taken if only the second run succeeds. The pod's condition PodScheduled records that, because the scheduler writes it anyway when it
// clears the nomination. A new leader reads it there.
package sharednodes

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"

	"github.com/drover-sh/drover/internal/capacity/preemption"
)

// Name is the name of the plugin used in the plugin registry and configurations.
const Name = "SharedNodes"

// These are the reasons that Filter gives for a node that it rejects.
const (
	reasonNominated    = "node(s) had room only for pods that another scheduler has nominated"
	reasonNoPreemption = "node(s) were excluded from a second preemption"
)

// sharedNodes is the plugin of one scheduler profile.
type sharedNodes struct {
	handle  fwk.Handle
	pods    corelisters.PodLister
	tracker *tracker
}

var (
	_ fwk.PreFilterPlugin   = &sharedNodes{}
	_ fwk.FilterPlugin      = &sharedNodes{}
	_ fwk.PostFilterPlugin  = &sharedNodes{}
	_ fwk.EnqueueExtensions = &sharedNodes{}
	_ fwk.SignPlugin        = &sharedNodes{}
)

// Name returns name of the plugin. It is used in logs, etc.
func (p *sharedNodes) Name() string { return Name }

// EventsToRegister returns the events after which a pod may fit beside the nominated pods. The scheduler has no event for the end of
// another scheduler's nomination, so the plugin activates the pods itself then.
func (p *sharedNodes) EventsToRegister(context.Context) ([]fwk.ClusterEventWithHint, error) {
	const nodeChanges = fwk.Add | fwk.UpdateNodeAllocatable | fwk.UpdateNodeLabel | fwk.UpdateNodeTaint
	return []fwk.ClusterEventWithHint{
		{Event: fwk.ClusterEvent{Resource: fwk.Pod, ActionType: fwk.Delete | fwk.UpdatePodLabel | fwk.UpdatePodScaleDown}},
		{Event: fwk.ClusterEvent{Resource: fwk.Node, ActionType: nodeChanges}},
	}, nil
}

// SignPod adds nothing to the pod's signature, because the scheduler runs Filter even when it reuses nodes for a batch of pods.
func (p *sharedNodes) SignPod(context.Context, *corev1.Pod) ([]fwk.SignFragment, *fwk.Status) {
	return nil, nil
}

// cycleState is the plugin's state for one scheduling cycle. It is never modified.
type cycleState struct {
	// start is the time of PreFilter, which is just after the scheduler has taken its snapshot.
	start       time.Time
	nominations nominations
}

// Clone implements fwk.StateData.
func (s *cycleState) Clone() fwk.StateData { return s }

// readState returns the plugin's state, which is empty if none was written.
func readState(state fwk.CycleState) *cycleState {
	data, err := state.Read(Name)
	if err != nil {
		return &cycleState{}
	}
	return data.(*cycleState)
}

// PreFilter finds the nominations of other schedulers that the pod has to respect. If there are none, Filter is skipped.
func (p *sharedNodes) PreFilter(
	_ context.Context, state fwk.CycleState, pod *corev1.Pod, _ []fwk.NodeInfo,
) (*fwk.PreFilterResult, *fwk.Status) {
	nominations := p.tracker.nominationsAgainst(pod, p.isInSnapshot)
	state.Write(Name, &cycleState{start: p.tracker.clock.Now(), nominations: nominations})
	if len(nominations.byNode) == 0 {
		return nil, fwk.NewStatus(fwk.Skip)
	}
	return nil, nil
}

// PreFilterExtensions returns nil, because nominations do not depend on the pods that preemption removes.
func (p *sharedNodes) PreFilterExtensions() fwk.PreFilterExtensions { return nil }

// isInSnapshot reports whether the scheduler's snapshot has the bound pod on its node.
func (p *sharedNodes) isInSnapshot(pod *corev1.Pod) bool {
	nodeInfo, err := p.handle.SnapshotSharedLister().NodeInfos().Get(pod.Spec.NodeName)
	return err == nil && hasPod(nodeInfo, pod)
}

func hasPod(nodeInfo fwk.NodeInfo, pod *corev1.Pod) bool {
	return slices.ContainsFunc(nodeInfo.GetPods(), func(podInfo fwk.PodInfo) bool { return podInfo.GetPod().UID == pod.UID })
}

// Filter rejects a node if the pod would not fit there beside the pods that other schedulers have nominated for it.
func (p *sharedNodes) Filter(ctx context.Context, state fwk.CycleState, pod *corev1.Pod, nodeInfo fwk.NodeInfo) *fwk.Status {
	if _, err := state.Read(preemption.RoomTakenKey); err == nil {
		return fwk.NewStatus(fwk.UnschedulableAndUnresolvable, reasonNoPreemption)
	}
	own := readState(state)
	nominated := own.nominations.byNode[nodeInfo.Node().Name]
	if len(nominated) == 0 {
		return nil
	}
	status := p.filterWith(ctx, state, pod, nodeInfo, nominated)
	if !status.IsRejected() {
		return status
	}
	if outdated := p.tracker.markRejected(pod, own.nominations); outdated {
		activate(klog.FromContext(ctx), p.handle, []*corev1.Pod{pod})
	}
	return fwk.NewStatus(fwk.Unschedulable, reasonNominated)
}

// filterWith runs the other Filter plugins as if the additional pods ran on the node.
func (p *sharedNodes) filterWith(
	ctx context.Context, state fwk.CycleState, pod *corev1.Pod, nodeInfo fwk.NodeInfo, additional []*corev1.Pod,
) *fwk.Status {
	state = state.Clone()
	nodeInfo = nodeInfo.Snapshot()
	for _, other := range additional {
		if hasPod(nodeInfo, other) {
			continue
		}
		podInfo, _ := framework.NewPodInfo(other) // like the scheduler, go on without an invalid affinity term
		nodeInfo.AddPodInfo(podInfo)
		if status := p.handle.RunPreFilterExtensionAddPod(ctx, state, pod, podInfo, nodeInfo); !status.IsSuccess() {
			return status
		}
	}
	// PlannedNodes reserves room for the pending pods of all schedulers, so it would count a nominated pod twice.
	state.SetSkipFilterPlugins(state.GetSkipFilterPlugins().Clone().Insert(Name, "PlannedNodes"))
	return p.handle.RunFilterPlugins(ctx, state, pod, nodeInfo)
}
