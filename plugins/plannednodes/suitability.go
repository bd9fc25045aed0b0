package plannednodes

import (
	corev1 "k8s.io/api/core/v1"
	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/eviction"
)

// These constants are the components of a node's suitability score. At the plugin's weight of 10 in the chart, they add up to about as much
// as the bin packing score. The taint of a retiring node and the pod's own preferences both weigh more.
const (
	// colocationScore is added if the pod is unmovable and the node already runs an unmovable pod.
	colocationScore = 9
	// maxSizeScore applies if the pod is unmovable and the node runs no unmovable pod. A node that the pod would fill gets all of it, and
	// larger nodes get less.
	maxSizeScore = 4
	// maxAcceleratorScore is added in full if the node would have no unused accelerator once the pod runs there.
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
func (s *suitabilityState) score(nodeInfo fwk.NodeInfo, cache *unmovableCache, cluster eviction.Cluster) int64 {
	score := maxAcceleratorScore * s.acceleratorFit(nodeInfo)
	if s.unmovable {
		if cache.hasUnmovablePod(nodeInfo, cluster) {
			score += colocationScore
		} else {
			score += maxSizeScore * s.dominantShare(nodeInfo)
		}
	}
	return int64(score + 0.5) // round to the nearest integer
}

// acceleratorFit returns a value from 0 to 1 that says how well the pod uses the node's accelerators.
//
// If the pod requests accelerators, the value is the fraction of the node's accelerators that would then be in use. Any other pod gets 0 on
// a node with free accelerators, because it would take CPU and memory that are needed to use them. It gets 1 on all other nodes.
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
