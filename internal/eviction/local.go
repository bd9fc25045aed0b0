package eviction

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// NamesNode reports whether a requirement of a volume ties it to its node. Drivers such as TopoLVM have their own label with the node's name.
func NamesNode(key string, values []string, node string) bool {
	return key == corev1.LabelHostname || key == metav1.ObjectNameField || len(values) == 1 && values[0] == node
}

// IsLocal reports whether a volume that is used on a node can be used on no other.
func IsLocal(v *corev1.PersistentVolume, node string) bool {
	if v.Spec.NodeAffinity == nil || v.Spec.NodeAffinity.Required == nil {
		return false
	}
	names := func(r corev1.NodeSelectorRequirement) bool { return NamesNode(r.Key, r.Values, node) }
	return slices.ContainsFunc(v.Spec.NodeAffinity.Required.NodeSelectorTerms, func(t corev1.NodeSelectorTerm) bool {
		return slices.ContainsFunc(slices.Concat(t.MatchExpressions, t.MatchFields), names)
	})
}
