package ec2

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// Accelerators are the resources of the GPUs and other accelerators that Karpenter knows.
var Accelerators = []corev1.ResourceName{"nvidia.com/gpu", "amd.com/gpu", "aws.amazon.com/neuron", "aws.amazon.com/neuroncore", "habana.ai/gaudi"}

// Specialization returns the field of that name: 1 for bare metal, accelerators or both. Such types often have the deepest spot discounts,
// but start slowly or need drivers. Karpenter avoids them too, so NodePools rarely exclude them. Among them, the price decides.
func Specialization(o *provider.Offering) int32 {
	// A type with a fraction of a GPU has the label, but no resource.
	named := o.Labels[prefix+"instance-gpu-name"] != "" || o.Labels[prefix+"instance-accelerator-name"] != ""
	accelerated := named || slices.ContainsFunc(Accelerators, func(name corev1.ResourceName) bool { return o.Allocatable[name] > 0 })
	if accelerated || isMetal(o.InstanceType) {
		return 1
	}
	return 0
}

func isMetal(instanceType string) bool { return strings.Contains(instanceType, ".metal") }
