// Package nodetaints separates the taints that show a node's state from those that reserve a node for some pods.
package nodetaints

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// temporary are prefixes of keys.
var temporary = []string{"node.kubernetes.io/", "node.cloudprovider.kubernetes.io/", "karpenter.sh/", "ToBeDeletedByClusterAutoscaler",
	"DeletionCandidateOfClusterAutoscaler", fleetv1alpha1.TaintRetiring, fleetv1alpha1.TaintReclaiming, fleetv1alpha1.TaintClosed, fleetv1alpha1.TaintSteering}

// IsTemporary reports whether a node has a taint only for some time, as while it starts or is removed.
func IsTemporary(t corev1.Taint) bool {
	return slices.ContainsFunc(temporary, func(prefix string) bool { return strings.HasPrefix(t.Key, prefix) })
}
