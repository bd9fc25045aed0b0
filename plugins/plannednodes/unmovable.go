package plannednodes

import (
	"context"
	"slices"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// isUnmovable reports whether the pod must never be evicted by a consolidation. The node of such a pod cannot be removed until the pod ends.
func isUnmovable(pod *corev1.Pod, cluster eviction.Cluster) bool {
	if _, isMirrorPod := pod.Annotations[corev1.MirrorPodAnnotationKey]; isMirrorPod {
		return false
	}
	if pod.DeletionTimestamp != nil || podneeds.IsDaemonPod(pod) {
		return false
	}
	const isLastReadyPod = false
	facts := eviction.Of(pod)
	return facts.Stays(cluster, isLastReadyPod) != ""
}

// mayBeUnmovable reports whether the pod is unmovable, or would be unmovable as the last Ready pod of its workload. The pod of a StatefulSet
// is an example of the second case.
func mayBeUnmovable(pod *corev1.Pod, cluster eviction.Cluster) bool {
	if podneeds.IsDaemonPod(pod) {
		return false
	}
	const isLastReadyPod = true
	facts := eviction.Of(pod)
	facts.Ready = true
	return facts.Stays(cluster, isLastReadyPod) != ""
}

// hasUnmovablePod reports whether an unmovable pod runs on the node.
func hasUnmovablePod(nodeInfo fwk.NodeInfo, cluster eviction.Cluster) bool {
	return slices.ContainsFunc(nodeInfo.GetPods(), func(podInfo fwk.PodInfo) bool { return isUnmovable(podInfo.GetPod(), cluster) })
}

// isDeferrable reports whether the pod may have to be deferred, that is, kept off large retiring nodes for a short time. Filter decides that
// for each node.
func (p *PlannedNodes) isDeferrable(pod *corev1.Pod) bool {
	if !p.specialNodes.hasLargeRetiring() {
		return false
	}
	if pod.Status.NominatedNodeName != "" {
		return false // the pod may already have preempted other pods for its node
	}
	return mayBeUnmovable(pod, p.cluster)
}

// tryDefer reports whether Filter should reject the node so that the pod waits for a cheaper one.
func (p *PlannedNodes) tryDefer(deferral *deferralState, pod *corev1.Pod, nodeInfo fwk.NodeInfo) bool {
	if deferral.inPreemption {
		// A deferred pod fits on a retiring node, so it must not preempt other pods on any node.
		return deferral.deferred.Load()
	}
	if !wouldWasteNode(deferral.requests, nodeInfo, p.cluster) {
		return false
	}
	return p.plans.tryDefer(pod.UID, p.clock.Now())
}

const (
	// minUtilization is the lowest utilization at which a large retiring node accepts an unmovable pod right away. The pod's own requests
	// count towards it.
	minUtilization = 0.5
	// minUtilizationWithOtherUnmovable replaces minUtilization if the node already has an unmovable pod. It is lower, because that pod may
	// keep the node running for a long time anyway.
	minUtilizationWithOtherUnmovable = 1.0 / 6
)

// wouldWasteNode reports whether an unmovable pod with the given requests would keep a large, mostly unused retiring node running.
func wouldWasteNode(requests capacity.Resources, nodeInfo fwk.NodeInfo, cluster eviction.Cluster) bool {
	if !isLargeRetiring(nodeInfo.Node()) {
		return false
	}
	cpu := utilizationWith(nodeInfo, corev1.ResourceCPU, requests[corev1.ResourceCPU])
	memory := utilizationWith(nodeInfo, corev1.ResourceMemory, requests[corev1.ResourceMemory])
	utilization := max(cpu, memory)
	if utilization < minUtilizationWithOtherUnmovable {
		return true
	}
	return utilization < minUtilization && !hasUnmovablePod(nodeInfo, cluster)
}

// deferralKey is the key of deferralState in CycleState. It is only set if the pod may be kept off retiring nodes.
const deferralKey = Name + "/deferral"

// deferralState is the state of a scheduling cycle for a pod that may be kept off retiring nodes.
type deferralState struct {
	requests capacity.Resources
	// deferred is true if Filter has kept the pod off a node on which it fits. All clones of the state share this flag.
	deferred *atomic.Bool
	// inPreemption is true in the clones that preemption uses to simulate removing pods from a node.
	inPreemption bool
}

// Clone implements fwk.StateData.
func (s *deferralState) Clone() fwk.StateData {
	return &deferralState{requests: s.requests, deferred: s.deferred, inPreemption: s.inPreemption}
}

// getDeferralState returns the cycle's deferralState, or nil if PreFilter has not written one.
func getDeferralState(state fwk.CycleState) *deferralState {
	data, err := state.Read(deferralKey)
	if err != nil {
		return nil
	}
	return data.(*deferralState)
}

// preemptionDetector lets Filter know that it is running as part of preemption. Preemption calls RemovePod before it runs the filters, so
// RemovePod sets deferralState.inPreemption.
type preemptionDetector struct{}

func (preemptionDetector) AddPod(context.Context, fwk.CycleState, *corev1.Pod, fwk.PodInfo, fwk.NodeInfo) *fwk.Status {
	return nil
}

func (preemptionDetector) RemovePod(_ context.Context, state fwk.CycleState, _ *corev1.Pod, _ fwk.PodInfo, _ fwk.NodeInfo) *fwk.Status {
	if deferral := getDeferralState(state); deferral != nil {
		deferral.inPreemption = true
	}
	return nil
}
