package drain_test

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestTaintsMayLagBehindTheConditionReady(t *testing.T) {
	target := func(ready corev1.ConditionStatus, age time.Duration, key string, effect corev1.TaintEffect) func(*world) {
		return func(w *world) {
			w.node("a", 4, "a1")
			w.node("x", 1)
			x := w.nodes["x"]
			x.Spec.Taints = []corev1.Taint{{Key: key, Effect: effect}}
			x.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready, LastTransitionTime: metav1.NewTime(w.now.Add(-age))}}
			w.slow["cordon a"] = true
			w.send(reclaim("r", surplus, 1, "a"))
		}
	}
	const (
		ready         = corev1.ConditionTrue
		notReady      = corev1.ConditionFalse
		noExecute     = corev1.TaintEffectNoExecute
		noSchedule    = corev1.TaintEffectNoSchedule
		drained, kept = "0s cordon a a1", "0s Kept a: pod ns/a1 fits on no other node: "
	)
	check(t, []rule{
		{"a new node is tainted after it became Ready", target(ready, time.Second, corev1.TaintNodeNotReady, noExecute), drained},
		{"a Ready node still has the taint", target(ready, time.Second, corev1.TaintNodeNotReady, noSchedule), drained},
		{"a node is reachable again", target(ready, time.Second, corev1.TaintNodeUnreachable, noExecute), drained},
		{"nothing removes the taint", target(ready, time.Minute, corev1.TaintNodeNotReady, noSchedule), kept + "1 have taints..."},
		{"a node is not Ready", target(notReady, time.Second, corev1.TaintNodeNotReady, noExecute), kept + "1 take no new pods"},
		{"a Ready node is under pressure", target(ready, time.Second, corev1.TaintNodeDiskPressure, noSchedule), kept + "1 have taints..."},
	})
}
