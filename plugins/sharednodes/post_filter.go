package sharednodes

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"

	"github.com/drover-sh/drover/internal/capacity/preemption"
)

// PostFilter ends preemption for a pod if other schedulers' pods have taken the room that was made for it. It always returns Unschedulable,
// so that the later PostFilter plugins run.
func (p *sharedNodes) PostFilter(
	ctx context.Context, state fwk.CycleState, queued *corev1.Pod, statuses fwk.NodeToStatusReader,
) (*fwk.PostFilterResult, *fwk.Status) {
	// The queue's copy of the pod may not have the nomination yet. DefaultPreemption reads the cache, too.
	pod, err := p.pods.Pods(queued.Namespace).Get(queued.Name)
	if err != nil || pod.UID != queued.UID {
		return nil, fwk.NewStatus(fwk.Unschedulable)
	}
	record := p.tracker.preemptionOf(pod)
	if !record.roomTaken && !p.isRoomTaken(ctx, state, pod, statuses, record) {
		p.tracker.recordFailure(pod, readState(state).start)
		if p.snapshotLacksNewcomer(pod) {
			activate(klog.FromContext(ctx), p.handle, []*corev1.Pod{pod})
		}
		return nil, fwk.NewStatus(fwk.Unschedulable)
	}
	p.tracker.recordRoomTaken(pod.UID)
	state.Write(preemption.RoomTakenKey, &cycleState{})
	state.SetSkipFilterPlugins(state.GetSkipFilterPlugins().Clone().Delete(Name)) // PreFilter may have asked to skip Filter
	return framework.NewPostFilterResultWithNominatedNode(""), fwk.NewStatus(fwk.Unschedulable, preemption.RoomTakenMessage)
}

// snapshotLacksNewcomer reports whether the attempt has missed a binding to the preemptor's node. The tracker and the scheduler's cache get
// the events of pods independently, so the attempt that the tracker starts for a binding can come too early.
func (p *sharedNodes) snapshotLacksNewcomer(preemptor *corev1.Pod) bool {
	newcomer := p.tracker.newcomerOf(preemptor)
	if newcomer == nil {
		return false
	}
	nodeInfo, err := p.handle.SnapshotSharedLister().NodeInfos().Get(newcomer.Spec.NodeName)
	return err == nil && !hasPod(nodeInfo, newcomer)
}

// isRoomTaken reports whether the pod will not fit on the node of its victims when they are gone, although it would without the pods that
// other schedulers have bound or nominated since the preemption.
//
// If it would not fit even then, the cause is another one, such as a taint or a pod of this scheduler with a higher priority. The pod may
// then preempt again, as with kube-scheduler.
func (p *sharedNodes) isRoomTaken(
	ctx context.Context, state fwk.CycleState, pod *corev1.Pod, statuses fwk.NodeToStatusReader, record preemptionRecord,
) bool {
	if !record.hasVictims || statuses.Get(record.node).Code() != fwk.Unschedulable {
		return false
	}
	nodes := p.handle.SnapshotSharedLister().NodeInfos()
	nodeInfo, err := nodes.Get(record.node)
	if err != nil {
		return false
	}
	t := &trial{handle: p.handle, state: state.Clone(), pod: pod, node: nodeInfo.Snapshot()}
	isStopping := func(other *corev1.Pod) bool {
		return other.DeletionTimestamp != nil && corev1helpers.PodPriority(other) < corev1helpers.PodPriority(pod)
	}
	if !t.remove(ctx, nodeInfo, isStopping) || !t.filter(ctx).IsRejected() {
		return false
	}

	// A pod on another node can take the room too, through an anti-affinity or a spread constraint.
	allNodes, err := nodes.List()
	if err != nil {
		return false
	}
	isNewcomer := func(other *corev1.Pod) bool {
		return !isStopping(other) && p.tracker.isBoundByOtherSince(other, record.since)
	}
	for _, other := range allNodes {
		if !t.remove(ctx, other, isNewcomer) {
			return false
		}
	}
	t.state.Delete(Name) // drops the nominations of other schedulers
	return t.filter(ctx).IsSuccess()
}

// A trial finds out whether a pod would fit on a node if some pods were gone. It has its own copies of the state and of the node.
type trial struct {
	handle fwk.Handle
	state  fwk.CycleState
	pod    *corev1.Pod
	node   fwk.NodeInfo
}

// remove leaves the matching pods of one node of the snapshot out of the trial. It returns false if that fails.
func (t *trial) remove(ctx context.Context, from fwk.NodeInfo, matches func(*corev1.Pod) bool) bool {
	for _, podInfo := range from.GetPods() {
		if !matches(podInfo.GetPod()) {
			continue
		}
		if from.Node().Name == t.node.Node().Name {
			if err := t.node.RemovePod(klog.FromContext(ctx), podInfo.GetPod()); err != nil {
				return false
			}
		}
		if !t.handle.RunPreFilterExtensionRemovePod(ctx, t.state, t.pod, podInfo, from).IsSuccess() {
			return false
		}
	}
	return true
}

func (t *trial) filter(ctx context.Context) *fwk.Status {
	return t.handle.RunFilterPluginsWithNominatedPods(ctx, t.state, t.pod, t.node)
}
