//go:build !kubernetes1.38

package simulate

import (
	resourceslicetracker "k8s.io/dynamic-resource-allocation/resourceslice/tracker"
	fwk "k8s.io/kube-scheduler/framework"
	podapi "k8s.io/kubernetes/pkg/api/pod"
)

var validationOptionsOf = podapi.GetValidationOptionsFromPodTemplate

// NominatedPodsForNode implements fwk.PodNominator.
func (n *nominated) NominatedPodsForNode(node string) []fwk.PodInfo { return n.pods[node] }

func (o *objects) trackerOptions() resourceslicetracker.Options {
	return resourceslicetracker.Options{SliceInformer: o.factory.Resource().V1().ResourceSlices()}
}
