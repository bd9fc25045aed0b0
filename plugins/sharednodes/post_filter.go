package sharednodes

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	corev1helpers "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/kubernetes/pkg/scheduler/framework"

	"github.com/drover-sh/drover/internal/model/preemption"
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
	record := p.tracker.recordFailure(pod)
	if !record.roomTaken && !p.isRoomTaken(ctx, state, pod, statuses, record) {
		return nil, fwk.NewStatus(fwk.Unschedulable)
	}
	p.tracker.recordRoomTaken(pod.UID)
	state.Write(Name, &cycleState{preemptionEnded: true})
	state.SetSkipFilterPlugins(state.GetSkipFilterPlugins().Clone().Delete(Name)) // PreFilter may have asked to skip Filter
	return framework.NewPostFilterResultWithNominatedNode(""), fwk.NewStatus(fwk.Unschedulable, preemption.RoomTakenMessage)
}

// isRoomTaken reports whether the pod will not fit on its nominated node when the victims are gone, although it would without the pods that
// other schedulers have bound or nominated there since the preemption.
//
// If it would not fit even then, the cause is another one, such as a taint or a pod of this scheduler with a higher priority. The pod may
// then preempt again, as with kube-scheduler.
func (p *sharedNodes) isRoomTaken(
	ctx context.Context, state fwk.CycleState, pod *corev1.Pod, statuses fwk.NodeToStatusReader, record preemptionRecord,
) bool {
	nodeName := pod.Status.NominatedNodeName
	if nodeName == "" || statuses.Get(nodeName).Code() != fwk.Unschedulable {
		return false
	}
	nodeInfo, err := p.handle.SnapshotSharedLister().NodeInfos().Get(nodeName)
	if err != nil {
		return false
	}
	var stopping, newcomers []fwk.PodInfo
	for _, podInfo := range nodeInfo.GetPods() {
		other := podInfo.GetPod()
		hasLowerPriority := corev1helpers.PodPriority(other) < corev1helpers.PodPriority(pod)
		if other.DeletionTimestamp != nil && hasLowerPriority {
			stopping = append(stopping, podInfo)
		} else if p.tracker.isBoundByOtherSince(other, record.since) {
			newcomers = append(newcomers, podInfo)
		}
	}
	if len(newcomers) == 0 && len(readState(state).nominations.byNode[nodeName]) == 0 {
		return false
	}

	state = state.Clone()
	nodeInfo = nodeInfo.Snapshot()
	withoutVictims := p.removeAndFilter(ctx, state, pod, nodeInfo, stopping)
	if !withoutVictims.IsRejected() {
		return false
	}
	state.Delete(Name) // drops the nominations of other schedulers
	return p.removeAndFilter(ctx, state, pod, nodeInfo, newcomers).IsSuccess()
}

// removeAndFilter removes pods from nodeInfo and from state, and then runs the Filter plugins.
func (p *sharedNodes) removeAndFilter(
	ctx context.Context, state fwk.CycleState, pod *corev1.Pod, nodeInfo fwk.NodeInfo, removed []fwk.PodInfo,
) *fwk.Status {
	for _, podInfo := range removed {
		if err := nodeInfo.RemovePod(klog.FromContext(ctx), podInfo.GetPod()); err != nil {
			return fwk.AsStatus(err)
		}
		if status := p.handle.RunPreFilterExtensionRemovePod(ctx, state, pod, podInfo, nodeInfo); !status.IsSuccess() {
			return status
		}
	}
	return p.handle.RunFilterPluginsWithNominatedPods(ctx, state, pod, nodeInfo)
}
