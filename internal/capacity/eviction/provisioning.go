package eviction

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/component-helpers/storage/ephemeral"
)

// The scheduler binds a pod only after its volumes are provisioned. Meanwhile the claims name the node that it has chosen, and no other helps.

// annotationSelectedNode is that of package volume in k8s.io/component-helpers, which imports a client.
const annotationSelectedNode = "volume.kubernetes.io/selected-node"

// ChosenNode returns the node for which a claim's volume is being provisioned; empty if there is none. claim may be nil.
func ChosenNode(claim *corev1.PersistentVolumeClaim) string {
	if claim == nil || claim.Spec.VolumeName != "" {
		return ""
	}
	return claim.Annotations[annotationSelectedNode]
}

// AllClaims returns the claims of a pod, also those of its ephemeral volumes.
func AllClaims(pod *corev1.Pod) []string { return append(claimsOf(pod), EphemeralClaims(pod)...) }

// EphemeralClaims returns only those.
func EphemeralClaims(pod *corev1.Pod) (names []string) {
	for i := range pod.Spec.Volumes {
		if v := &pod.Spec.Volumes[i]; v.Ephemeral != nil {
			names = append(names, ephemeral.VolumeClaimName(pod, v))
		}
	}
	return names
}

// Provisioning returns the first claim of an unbound pod that has a ChosenNode, and that node. Both are empty if there is none.
func (c Cluster) Provisioning(pod *corev1.Pod) (claim, node string) {
	if c.Claim == nil || pod.Spec.NodeName != "" || pod.DeletionTimestamp != nil {
		return "", ""
	}
	for _, name := range AllClaims(pod) {
		if node := ChosenNode(c.Claim(pod.Namespace, name)); node != "" {
			return name, node
		}
	}
	return "", ""
}
