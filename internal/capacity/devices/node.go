package devices

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// countedAnnotation lists the resources that AddCounts has added to a copy of a Node. It is never stored.
const countedAnnotation = fleetv1alpha1.GroupName + "/counted-devices"

// AddCounts returns a copy of a node with further allocatable resources. Those that the node reports itself do not change.
func AddCounts(node *corev1.Node, counts corev1.ResourceList) *corev1.Node {
	out := *node
	out.Status.Allocatable = corev1.ResourceList{}
	maps.Copy(out.Status.Allocatable, node.Status.Allocatable)
	var added []string
	for name, amount := range counts {
		if !ReportsItself(node, name) {
			out.Status.Allocatable[name] = amount
			added = append(added, string(name))
		}
	}
	slices.Sort(added)
	out.Annotations = map[string]string{}
	maps.Copy(out.Annotations, node.Annotations)
	out.Annotations[countedAnnotation] = strings.Join(added, " ")
	return &out
}

// ReportsItself reports whether a node has a resource from its kubelet, and not from AddCounts.
func ReportsItself(node *corev1.Node, name corev1.ResourceName) bool {
	amount := node.Status.Allocatable[name]
	return !amount.IsZero() && !slices.Contains(strings.Fields(node.Annotations[countedAnnotation]), string(name))
}
