// Package simulated has the two marks of a node that the provider kwok simulates: its provider ID and its taint. Such a node has no
// machine, so its pods are reported as running although they do not run.
package simulated

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// TaintKey is the key of the taint that the chart gives to simulated nodes. A pod asks for such a node by tolerating it, so no part of
// Drover adds that toleration.
const TaintKey = "drover.sh/simulated"

// IsTaint reports whether a taint has TaintKey.
func IsTaint(t corev1.Taint) bool { return t.Key == TaintKey }

const scheme = "kwok://"

// ProviderID returns the spec.providerID of a simulated machine's Node.
func ProviderID(cluster, machine string) string { return scheme + cluster + "/" + machine }

// IsMachine reports whether a provider ID belongs to this simulated machine, in any cluster. Other programs that simulate nodes, such as
// Karpenter's provider for kwok, use the same scheme without a cluster.
func IsMachine(providerID, machine string) bool {
	path, hasScheme := strings.CutPrefix(providerID, scheme)
	return hasScheme && strings.HasSuffix(path, "/"+machine)
}
