package plannednodes

import (
	corev1 "k8s.io/api/core/v1"
	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/eviction"
)

// Parts of the score for how a node suits a pod. With the chart's weight of 10, their sum is comparable with packing, and counts less than
// the taint of a retiring node, or a preference of the pod.
const (
	// togetherScore is for a node that unmovable pods keep anyway.
	togetherScore = 9
	// sizeScore is for any other node that an unmovable pod would fill.
	sizeScore = 4
	// acceleratorScore is for a node that has no unused accelerators with the pod.
	acceleratorScore = 6
)

// suitabilityKey is the key of suitability in the cycle's state.
const suitabilityKey = Name + "/suitability"

// suitability scores nodes for a pod that cannot be moved, and for any pod in a cluster with accelerators.
type suitability struct {
	requests     capacity.Resources
	unmovable    bool
	accelerators []corev1.ResourceName
}

// Clone implements StateData. The value does not change.
func (s *suitability) Clone() fwk.StateData { return s }

func (s *suitability) score(info fwk.NodeInfo, cluster eviction.Cluster) int64 {
	score := acceleratorScore * s.acceleratorUse(info)
	switch {
	case !s.unmovable:
	case hasUnmovable(info, cluster):
		score += togetherScore
	default:
		score += sizeScore * s.share(info)
	}
	return int64(score + 0.5)
}

// acceleratorUse returns the part of the node's accelerators that is used with the pod. For a pod without any it is 0 if some are free, as the
// pod takes the cores and memory that they need.
func (s *suitability) acceleratorUse(info fwk.NodeInfo) float64 {
	use := 1.0
	for _, name := range s.accelerators {
		if s.requests[name] > 0 {
			return usedWith(info, name, s.requests[name])
		}
		if amountOf(info.GetRequested(), name) < amountOf(info.GetAllocatable(), name) {
			use = 0
		}
	}
	return use
}

// share returns the largest part of the node's cores or memory that the pod requests.
func (s *suitability) share(info fwk.NodeInfo) (share float64) {
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		if all := amountOf(info.GetAllocatable(), name); all > 0 {
			share = max(share, min(1, float64(s.requests[name])/float64(all)))
		}
	}
	return share
}
