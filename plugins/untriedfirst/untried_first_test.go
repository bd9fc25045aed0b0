package untriedfirst

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/kubernetes/pkg/scheduler/framework"
)

func TestOrder(t *testing.T) {
	queuedPod := func(name string, priority int32, age time.Duration, attempts int, reason string) *framework.QueuedPodInfo {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: corev1.PodSpec{Priority: &priority}}
		if reason != "" {
			pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Status: corev1.ConditionFalse, Reason: reason}}
		}
		info, err := framework.NewPodInfo(pod)
		if err != nil {
			t.Fatal(err)
		}
		queued := &framework.QueuedPodInfo{PodInfo: info}
		queued.Timestamp = time.Unix(0, 0).Add(-age)
		queued.Attempts = attempts
		return queued
	}
	want := []*framework.QueuedPodInfo{
		queuedPod("high priority, tried elsewhere", 1, time.Second, 0, corev1.PodReasonUnschedulable),
		queuedPod("tried here", 0, 4*time.Second, 1, corev1.PodReasonUnschedulable),
		queuedPod("gated until now", 0, 3*time.Second, 0, corev1.PodReasonSchedulingGated),
		queuedPod("new", 0, 2*time.Second, 0, ""),
		queuedPod("old, tried elsewhere", 0, time.Hour, 0, corev1.PodReasonUnschedulable),
		queuedPod("younger, tried elsewhere", 0, time.Minute, 0, corev1.PodReasonUnschedulable),
	}
	less := (&UntriedFirst{}).Less
	for i, a := range want {
		for j, b := range want {
			if got := less(a, b); got != (i < j) {
				t.Errorf("%q before %q: got %v, want %v", a.Pod.Name, b.Pod.Name, got, i < j)
			}
		}
	}
}
