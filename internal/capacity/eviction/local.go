package eviction

import (
	"slices"
	"strconv"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
)

// NamesNode reports whether a requirement of a volume ties it to its node. Drivers such as TopoLVM have their own label with the node's name.
func NamesNode(key string, values []string, node string) bool {
	return key == corev1.LabelHostname || key == metav1.ObjectNameField || (len(values) == 1 && values[0] == node)
}

// IsLocal reports whether a volume that is used on a node can be used on no other.
func IsLocal(v *corev1.PersistentVolume, node string) bool {
	return slices.ContainsFunc(requirementsOf(v), func(r corev1.NodeSelectorRequirement) bool { return NamesNode(r.Key, r.Values, node) })
}

func requirementsOf(v *corev1.PersistentVolume) (all []corev1.NodeSelectorRequirement) {
	if affinity := v.Spec.NodeAffinity; affinity != nil && affinity.Required != nil {
		for _, t := range affinity.Required.NodeSelectorTerms {
			all = slices.Concat(all, t.MatchExpressions, t.MatchFields)
		}
	}
	return all
}

// AwaitedClaims finds the claims on a node's local volumes that belong to current replicas of a StatefulSet. Their pods may not exist yet: after
// a failure, a StatefulSet creates one after the other.
type AwaitedClaims struct {
	cluster Cluster
	// byValue has the claims of bound volumes, by each value that their node affinity requires.
	byValue map[string][]*corev1.ObjectReference
}

// AwaitedClaims reads all volumes.
func (c Cluster) AwaitedClaims() AwaitedClaims {
	a := AwaitedClaims{cluster: c, byValue: map[string][]*corev1.ObjectReference{}}
	if c.Volumes == nil || c.StatefulSet == nil {
		return a
	}
	for _, v := range c.Volumes() {
		for _, r := range requirementsOf(v) {
			if v.Status.Phase == corev1.VolumeBound && v.Spec.ClaimRef != nil && r.Operator == corev1.NodeSelectorOpIn && len(r.Values) == 1 {
				a.byValue[r.Values[0]] = append(a.byValue[r.Values[0]], v.Spec.ClaimRef)
			}
		}
	}
	return a
}

// On returns the first such claim of a node as namespace/name; empty if it has none.
func (a AwaitedClaims) On(node *corev1.Node) (first string) {
	for _, claim := range slices.Concat(a.byValue[node.Name], a.byValue[node.Labels[corev1.LabelHostname]]) {
		if name := claim.Namespace + "/" + claim.Name; (first == "" || name < first) && a.ofReplica(claim) {
			first = name
		}
	}
	return first
}

// ofReplica goes by the claim's name, which is TEMPLATE-STATEFULSET-ORDINAL. By default, it has no owner.
func (a AwaitedClaims) ofReplica(claim *corev1.ObjectReference) bool {
	parts := strings.Split(claim.Name, "-")
	last := len(parts) - 1
	ordinal, err := strconv.Atoi(parts[last])
	for i := 1; i < last && err == nil; i++ {
		if set := a.cluster.StatefulSet(claim.Namespace, strings.Join(parts[i:last], "-")); set != nil && hasOrdinal(set, ordinal) {
			return true
		}
	}
	return false
}

func hasOrdinal(set *appsv1.StatefulSet, ordinal int) bool {
	if set.Spec.Ordinals != nil {
		ordinal -= int(set.Spec.Ordinals.Start)
	}
	return ordinal >= 0 && ordinal < int(ptr.Deref(set.Spec.Replicas, 1))
}
