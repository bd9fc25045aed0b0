package plannednodes

import (
	corev1 "k8s.io/api/core/v1"
	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/capacity"
)

// hasRoom reports whether a pod with the given requests fits on the node. reservedPods is the number of other pods that have room reserved
// there, and reservedResources is the sum of their requests. If any room is reserved, hasRoom only checks the resources that those pods
// request.
func hasRoom(nodeInfo fwk.NodeInfo, requests, reservedResources capacity.Resources, reservedPods int) bool {
	if len(nodeInfo.GetPods())+reservedPods >= nodeInfo.GetAllocatable().GetAllowedPodNumber() {
		return false
	}
	for name, request := range requests {
		allocatable := amountOf(nodeInfo.GetAllocatable(), name)
		if allocatable <= 0 {
			continue // the node does not report this resource, for example the devices of ResourceClaims
		}
		if reservedPods > 0 && reservedResources[name] <= 0 {
			continue
		}
		free := allocatable - amountOf(nodeInfo.GetRequested(), name)
		if request+reservedResources[name] > free {
			return false
		}
	}
	return true
}

// utilizationWith returns the node's utilization of one resource, from 0 to 1, if the given request were added. It returns 0 if the node
// does not have the resource.
func utilizationWith(nodeInfo fwk.NodeInfo, name corev1.ResourceName, request int64) float64 {
	allocatable := amountOf(nodeInfo.GetAllocatable(), name)
	if allocatable <= 0 {
		return 0
	}
	requested := amountOf(nodeInfo.GetRequested(), name) + request
	return min(1, float64(requested)/float64(allocatable))
}

// amountOf returns the amount of one resource. CPU is in millicores.
func amountOf(resources fwk.Resource, name corev1.ResourceName) int64 {
	switch name {
	case corev1.ResourceCPU:
		return resources.GetMilliCPU()
	case corev1.ResourceMemory:
		return resources.GetMemory()
	case corev1.ResourceEphemeralStorage:
		return resources.GetEphemeralStorage()
	default:
		return resources.GetScalarResources()[name]
	}
}
