package load

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/drover-sh/drover/internal/providers/karpenter/nodepool"
)

const nodePoolName = "general"

// newNodePool allows the on-demand types of three categories.
func newNodePool() *unstructured.Unstructured {
	in := func(key string, values ...any) any {
		return map[string]any{"key": key, "operator": "In", "values": values}
	}
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "karpenter.sh/v1", "kind": "NodePool", "metadata": map[string]any{"name": nodePoolName},
		"spec": map[string]any{"template": map[string]any{"spec": map[string]any{
			"nodeClassRef": map[string]any{"group": "karpenter.k8s.aws", "kind": "EC2NodeClass", "name": "default"},
			"requirements": []any{
				in(nodepool.LabelCapacityType, "on-demand"), in(corev1.LabelArchStable, "amd64"), in("karpenter.k8s.aws/instance-category", "c", "m", "r"),
			},
		}}},
	}}
}

func newNodeClass() *unstructured.Unstructured {
	var subnets []any
	for _, zone := range zones {
		subnets = append(subnets, map[string]any{"zone": zone, "zoneID": "id-" + zone})
	}
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": "karpenter.k8s.aws/v1", "kind": "EC2NodeClass", "metadata": map[string]any{"name": "default"},
		"spec":   map[string]any{"amiFamily": "AL2023"},
		"status": map[string]any{"subnets": subnets, "amis": []any{map[string]any{"id": "ami-1"}}},
	}}
}
