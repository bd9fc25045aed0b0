package plannednodes

import (
	corev1 "k8s.io/api/core/v1"
	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/eviction"
)

// These are the parts of the score that says how well a node suits a pod. The chart gives the plugin a weight of 10. With that weight,
// their sum counts about as much as bin packing, and less than the taint of a retiring node or a preference of the pod.
const (
	// colocationScore is what an unmovable pod gives to a node that already has an unmovable pod.
	colocationScore = 9
	// maxSizeScore is what an unmovable pod gives to any other node if it would fill that node. A larger node gets less.
	maxSizeScore = 4
	// maxAcceleratorScore is what a pod gives to a node on which it would leave no accelerator unused.
	maxAcceleratorScore = 6
)

// suitabilityKey is the key of suitabilityState in CycleState.
const suitabilityKey = Name + "/suitability"

// suitabilityState holds what Score needs to rate how well a node suits the pod. PreScore writes it for an unmovable pod, and for every pod
// if the cluster has accelerators.
type suitabilityState struct {
	requests     capacity.Resources
	unmovable    bool
	accelerators []corev1.ResourceName
}

// Clone implements fwk.StateData. It makes no copy, because the state is never modified.
func (s *suitabilityState) Clone() fwk.StateData { return s }

// score returns how well the node suits the pod. Higher is better.
func (s *suitabilityState) score(nodeInfo fwk.NodeInfo, cluster eviction.Cluster) int64 {
	score := maxAcceleratorScore * s.acceleratorFit(nodeInfo)
	if s.unmovable {
		if hasUnmovablePod(nodeInfo, cluster) {
			score += colocationScore
		} else {
			score += maxSizeScore * s.dominantShare(nodeInfo)
		}
	}
	return int64(score + 0.5) // round to the nearest integer
}

// acceleratorFit returns a value from 0 to 1 that says how well the pod uses the node's accelerators.
//
// For a pod that requests accelerators, it is the fraction of them that would be in use with the pod. For another pod, it is 0 if the node
// has free accelerators, because the pod would take CPU and memory that they need. Otherwise it is 1.
func (s *suitabilityState) acceleratorFit(nodeInfo fwk.NodeInfo) float64 {
	fit := 1.0
	for _, name := range s.accelerators {
		if s.requests[name] > 0 {
			return utilizationWith(nodeInfo, name, s.requests[name])
		}
		if amountOf(nodeInfo.GetRequested(), name) < amountOf(nodeInfo.GetAllocatable(), name) {
			fit = 0
		}
	}
	return fit
}

// dominantShare returns the fraction of the node's CPU or memory that the pod requests, whichever is larger.
func (s *suitabilityState) dominantShare(nodeInfo fwk.NodeInfo) float64 {
	largest := 0.0
	for _, name := range []corev1.ResourceName{corev1.ResourceCPU, corev1.ResourceMemory} {
		if allocatable := amountOf(nodeInfo.GetAllocatable(), name); allocatable > 0 {
			share := min(1, float64(s.requests[name])/float64(allocatable))
			largest = max(largest, share)
		}
	}
	return largest
}
