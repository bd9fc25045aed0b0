package podsets

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/drover-sh/drover/internal/capacity/nodetaints"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

// DeviceTolerations returns the tolerations that pods lack for the taints that are named after their own devices. The API server's plugin
// ExtendedResourceToleration adds the same. Any other taint keeps nodes for other pods, so only a user or a flavor may tolerate it.
func DeviceTolerations(p *podneeds.Profile, taints []corev1.Taint) (out []corev1.Toleration) {
	for _, t := range taints {
		if !namesDevice(p, t) || podneeds.Tolerates(slices.Concat(p.Tolerations, out), []corev1.Taint{t}) {
			continue
		}
		toleration := corev1.Toleration{Key: t.Key, Operator: corev1.TolerationOpEqual, Value: t.Value, Effect: t.Effect}
		if t.Value == "" {
			toleration.Operator = corev1.TolerationOpExists
		}
		out = append(out, toleration)
	}
	return out
}

// DeviceTaints returns the distinct taints of the nodes that may be named after a device, in a fixed order.
func DeviceTaints(nodes []*corev1.Node) []corev1.Taint {
	distinct := sets.New[corev1.Taint]()
	for _, n := range nodes {
		for _, t := range n.Spec.Taints {
			if strings.Contains(t.Key, "/") && !nodetaints.IsTemporary(t) {
				distinct.Insert(corev1.Taint{Key: t.Key, Value: t.Value, Effect: t.Effect})
			}
		}
	}
	return slices.SortedFunc(maps.Keys(distinct), func(a, b corev1.Taint) int { return strings.Compare(a.ToString(), b.ToString()) })
}

// namesDevice reports whether the key of a taint is an extended resource that the pods request.
func namesDevice(p *podneeds.Profile, t corev1.Taint) bool {
	return strings.Contains(t.Key, "/") && p.Resources[corev1.ResourceName(t.Key)] > 0 && !simulated.IsTaint(t)
}
