package plannednodes

import (
	"context"
	"slices"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/eviction"
)

// unmovable reports whether no consolidation would evict the pod, so that it keeps its node until it ends.
func unmovable(pod *corev1.Pod, cluster eviction.Cluster) bool {
	if _, mirror := pod.Annotations[corev1.MirrorPodAnnotationKey]; mirror || pod.DeletionTimestamp != nil || capacity.IsDaemonPod(pod) {
		return false
	}
	facts := eviction.Of(pod)
	return facts.Stays(cluster, false) != ""
}

// mayKeepNode is unmovable, but also holds for a pod that stays if it is the last one of its workload, such as that of a StatefulSet.
func mayKeepNode(pod *corev1.Pod, cluster eviction.Cluster) bool {
	facts := eviction.Of(pod)
	facts.Ready = true
	return !capacity.IsDaemonPod(pod) && facts.Stays(cluster, true) != ""
}

// hasUnmovable reports whether a pod keeps the node.
func hasUnmovable(info fwk.NodeInfo, cluster eviction.Cluster) bool {
	return slices.ContainsFunc(info.GetPods(), func(p fwk.PodInfo) bool { return unmovable(p.GetPod(), cluster) })
}

// usedWith returns the part of a resource of the node that is used with this much more; 0 if the node has none.
func usedWith(info fwk.NodeInfo, name corev1.ResourceName, more int64) float64 {
	all := amountOf(info.GetAllocatable(), name)
	if all <= 0 {
		return 0
	}
	return min(1, float64(amountOf(info.GetRequested(), name)+more)/float64(all))
}

// deferralKey is the key of deferral in the cycle's state. It is set if the pod may be kept off retiring nodes.
const deferralKey = Name + "/deferral"

// deferral is the state of a cycle for an unmovable pod.
type deferral struct {
	requests capacity.Resources
	// happened: Filter has kept the pod off a node on which it fits. All copies share it.
	happened *atomic.Bool
	// preempting: this is the copy with which preemption tries to remove pods from a node.
	preempting bool
}

// Clone implements StateData.
func (d *deferral) Clone() fwk.StateData {
	return &deferral{requests: d.requests, happened: d.happened, preempting: d.preempting}
}

// deferralOf returns nil if the cycle has none.
func deferralOf(state fwk.CycleState) *deferral {
	data, err := state.Read(deferralKey)
	if err != nil {
		return nil
	}
	return data.(*deferral)
}

// wastes reports whether the pod would keep a large retiring node, and leave most of it unused. Other unmovable pods may keep the node for
// long anyway, so beside them it has to be almost unused.
func (d *deferral) wastes(info fwk.NodeInfo, cluster eviction.Cluster) bool {
	if !isLargeRetiring(info.Node()) {
		return false
	}
	used := max(usedWith(info, corev1.ResourceCPU, d.requests[corev1.ResourceCPU]), usedWith(info, corev1.ResourceMemory, d.requests[corev1.ResourceMemory]))
	return used < 1.0/6 || (used < 0.5 && !hasUnmovable(info, cluster))
}

// preemptionWatch tells Filter that preemption calls it. A pod that fits on a retiring node must not evict other pods instead.
type preemptionWatch struct{}

func (preemptionWatch) AddPod(context.Context, fwk.CycleState, *corev1.Pod, fwk.PodInfo, fwk.NodeInfo) *fwk.Status {
	return nil
}

func (preemptionWatch) RemovePod(_ context.Context, state fwk.CycleState, _ *corev1.Pod, _ fwk.PodInfo, _ fwk.NodeInfo) *fwk.Status {
	if d := deferralOf(state); d != nil {
		d.preempting = true
	}
	return nil
}
