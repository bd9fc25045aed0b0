package podsets

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

// NeededTolerations returns the tolerations that pods may get. kinds has the taints of each kind of node that matches the pods and is large
// enough, whatever its stock is. selected is whether a flavor selects the nodes by labels.
//
// A taint that is named after a device of the pods is always tolerated, as the API server's plugin ExtendedResourceToleration does. Others
// keep nodes for other purposes. They are tolerated only on selected nodes, and only if no kind needs just a part of these tolerations.
// Simulated nodes do not count, unless the pods tolerate their taint already.
func NeededTolerations(p *podneeds.Profile, kinds [][]corev1.Taint, selected bool) []corev1.Toleration {
	kinds = slices.DeleteFunc(slices.Clone(kinds), func(taints []corev1.Taint) bool {
		at := slices.IndexFunc(taints, simulated.IsTaint)
		return at >= 0 && !podneeds.Tolerates(p.Tolerations, taints[at:at+1])
	})
	ofDevices := slices.DeleteFunc(slices.Concat(kinds...), func(t corev1.Taint) bool { return !NamesDevice(p, t.Key) })
	out := Missing(p.Tolerations, ofDevices)
	if !selected {
		return out
	}
	have := slices.Concat(p.Tolerations, out)
	var needs [][]corev1.Toleration
	for _, taints := range kinds {
		need := Missing(have, taints)
		if !slices.ContainsFunc(needs, func(other []corev1.Toleration) bool { return includes(need, other) }) {
			needs = slices.DeleteFunc(needs, func(other []corev1.Toleration) bool { return includes(other, need) })
			needs = append(needs, need)
		}
	}
	for _, t := range slices.Concat(needs...) {
		if !slices.Contains(out, t) {
			out = append(out, t)
		}
	}
	return out
}

// NamesDevice reports whether the key of a taint is an extended resource that the pods request.
func NamesDevice(p *podneeds.Profile, key string) bool {
	return strings.Contains(key, "/") && p.Resources[corev1.ResourceName(key)] > 0
}

func includes(all, part []corev1.Toleration) bool {
	return !slices.ContainsFunc(part, func(t corev1.Toleration) bool { return !slices.Contains(all, t) })
}

// Missing returns a toleration for each taint that keeps pods away in spite of those that they have. It returns none for the
// taint of simulated nodes.
func Missing(have []corev1.Toleration, taints []corev1.Taint) (out []corev1.Toleration) {
	for _, t := range taints {
		if simulated.IsTaint(t) || podneeds.Tolerates(slices.Concat(have, out), []corev1.Taint{t}) {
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
