package drain_test

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestTheConditionReadyCountsInsteadOfItsTaints(t *testing.T) {
	target := func(ready bool, key string, effect corev1.TaintEffect) func(*world) {
		return func(w *world) {
			w.node("a", 4, "a1")
			w.node("x", 1)
			x := w.nodes["x"]
			if x.Spec.Taints = []corev1.Taint{{Key: key, Effect: effect}}; !ready {
				x.Status.Conditions = nil
			}
			w.slow["cordon a"] = true
			w.send(reclaim("r", surplus, 1, "a"))
		}
	}
	const drained, kept = "0s cordon a a1", "0s Kept a: pod ns/a1 fits on no other node: "
	check(t, []rule{
		{"a new node is tainted after it became Ready", target(true, corev1.TaintNodeNotReady, corev1.TaintEffectNoExecute), drained},
		{"a Ready node still has the taint", target(true, corev1.TaintNodeNotReady, corev1.TaintEffectNoSchedule), drained},
		{"a node is reachable again", target(true, corev1.TaintNodeUnreachable, corev1.TaintEffectNoExecute), drained},
		{"a node is not Ready", target(false, corev1.TaintNodeNotReady, corev1.TaintEffectNoExecute), kept + "1 are closed to pods"},
		{"a Ready node is under pressure", target(true, corev1.TaintNodeDiskPressure, corev1.TaintEffectNoSchedule), kept + "1 have taints..."},
	})
}
