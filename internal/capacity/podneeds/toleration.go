package podneeds

import (
	"cmp"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/capacity"
)

// stateTaints are taints that Kubernetes adds to a node because of its state. They do not depend on the offering, so
// tolerating them does not affect which node to launch. The DaemonSet controller tolerates all of them.
var stateTaints = []string{
	corev1.TaintNodeNotReady,
	corev1.TaintNodeUnreachable,
	corev1.TaintNodeUnschedulable,
	corev1.TaintNodeMemoryPressure,
	corev1.TaintNodeDiskPressure,
	corev1.TaintNodePIDPressure,
	corev1.TaintNodeNetworkUnavailable,
}

func withoutStateTaints(taints []corev1.Taint) []corev1.Taint {
	return slices.DeleteFunc(slices.Clone(taints), func(t corev1.Taint) bool { return slices.Contains(stateTaints, t.Key) })
}

// Tolerates reports whether the tolerations match every NoSchedule and NoExecute taint.
func Tolerates(tolerations []corev1.Toleration, taints []corev1.Taint) bool {
	return FirstUntolerated(tolerations, taints) == nil
}

// FirstUntolerated returns the first NoSchedule or NoExecute taint that the tolerations do not match, or nil.
func FirstUntolerated(tolerations []corev1.Toleration, taints []corev1.Taint) *corev1.Taint {
	for i := range taints {
		t := &taints[i]
		if t.Effect != corev1.TaintEffectPreferNoSchedule && !anyTolerates(tolerations, t) {
			return t
		}
	}
	return nil
}

// ToleratesSoftTaints reports whether the tolerations match every PreferNoSchedule taint.
func ToleratesSoftTaints(tolerations []corev1.Toleration, taints []corev1.Taint) bool {
	return !slices.ContainsFunc(taints, func(t corev1.Taint) bool { return isPreference(t) && !anyTolerates(tolerations, &t) })
}

func anyTolerates(tolerations []corev1.Toleration, taint *corev1.Taint) bool {
	return slices.ContainsFunc(tolerations, func(tol corev1.Toleration) bool { return tolerates(&tol, taint) })
}

func tolerates(tol *corev1.Toleration, taint *corev1.Taint) bool {
	if tol.Effect != "" && tol.Effect != taint.Effect {
		return false
	}
	if tol.Key != "" && tol.Key != taint.Key {
		return false
	}
	switch tol.Operator {
	case "", corev1.TolerationOpEqual:
		return tol.Value == taint.Value
	case corev1.TolerationOpExists:
		return true
	case corev1.TolerationOpLt:
		return taintCompares(taint.Value, capacity.OperatorLt, tol.Value)
	case corev1.TolerationOpGt:
		return taintCompares(taint.Value, capacity.OperatorGt, tol.Value)
	default:
		return false
	}
}

// taintCompares compares integers like the scheduler, which accepts only their canonical form.
func taintCompares(taint string, op capacity.Operator, bound string) bool {
	t, ok := decimal(taint)
	b, known := decimal(bound)
	return ok && known && ((op == capacity.OperatorGt && t > b) || (op == capacity.OperatorLt && t < b))
}

func decimal(s string) (int64, bool) {
	n, err := strconv.ParseInt(s, 10, 64)
	return n, err == nil && strconv.FormatInt(n, 10) == s
}

// canonicalTolerations sorts tolerations, removes duplicates, and removes those that do not affect which node to launch: of taints for a
// node's state, and with tolerationSeconds, as such pods would be evicted again. A toleration for all taints replaces the others.
func canonicalTolerations(in []corev1.Toleration) []corev1.Toleration {
	var out []corev1.Toleration
	for _, t := range in {
		if t.TolerationSeconds != nil || slices.Contains(stateTaints, t.Key) {
			continue
		}
		if t.Operator == "" {
			t.Operator = corev1.TolerationOpEqual
		}
		if t.Operator == corev1.TolerationOpExists {
			t.Value = ""
			if t.Key == "" && t.Effect == "" {
				return []corev1.Toleration{t}
			}
		}
		out = append(out, t)
	}
	slices.SortFunc(out, compareTolerations)
	return slices.CompactFunc(out, func(a, b corev1.Toleration) bool { return compareTolerations(a, b) == 0 })
}

func compareTolerations(a, b corev1.Toleration) int {
	return cmp.Or(
		cmp.Compare(a.Key, b.Key),
		cmp.Compare(a.Operator, b.Operator),
		cmp.Compare(a.Value, b.Value),
		cmp.Compare(a.Effect, b.Effect),
	)
}
