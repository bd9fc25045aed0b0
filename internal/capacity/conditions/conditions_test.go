package conditions

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestAConditionOfAPodCountsOnlyWithItsStatusAndReason(t *testing.T) {
	type facts struct {
		ready, unscheduled, unschedulable, preempted bool
		message                                      string
	}
	const (
		yes = corev1.ConditionTrue
		no  = corev1.ConditionFalse
	)
	for name, test := range map[string]struct {
		condition corev1.PodCondition
		want      facts
	}{
		"ready":     {corev1.PodCondition{Type: corev1.PodReady, Status: yes, Message: "m"}, facts{ready: true}},
		"not ready": {corev1.PodCondition{Type: corev1.PodReady, Status: no}, facts{}},
		"bound":     {corev1.PodCondition{Type: corev1.PodScheduled, Status: yes}, facts{}},
		"gated":     {corev1.PodCondition{Type: corev1.PodScheduled, Status: no, Reason: corev1.PodReasonSchedulingGated}, facts{unscheduled: true}},
		"unschedulable": {corev1.PodCondition{Type: corev1.PodScheduled, Status: no, Reason: corev1.PodReasonUnschedulable, Message: "m"},
			facts{unscheduled: true, unschedulable: true, message: "m"}},
		"preempted": {corev1.PodCondition{Type: corev1.DisruptionTarget, Status: yes, Reason: corev1.PodReasonPreemptionByScheduler},
			facts{preempted: true}},
		"no longer preempted": {corev1.PodCondition{Type: corev1.DisruptionTarget, Status: no, Reason: corev1.PodReasonPreemptionByScheduler}, facts{}},
		"evicted":             {corev1.PodCondition{Type: corev1.DisruptionTarget, Status: yes, Reason: "EvictionByEvictionAPI"}, facts{}},
	} {
		pod := &corev1.Pod{Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodInitialized, Status: yes}, test.condition}}}
		got := facts{
			ready:         PodHas(pod, corev1.PodReady),
			unscheduled:   Unscheduled(pod) != nil,
			unschedulable: IsUnschedulable(pod),
			preempted:     IsPreempted(pod),
			message:       SchedulerMessage(pod),
		}
		if got != test.want {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
}

func TestANodeIsReadyOnlyIfItsConditionIsTrue(t *testing.T) {
	for status, want := range map[corev1.ConditionStatus]bool{corev1.ConditionTrue: true, corev1.ConditionFalse: false, corev1.ConditionUnknown: false} {
		node := &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{
			{Type: corev1.NodeDiskPressure, Status: corev1.ConditionTrue},
			{Type: corev1.NodeReady, Status: status},
		}}}
		if got := NodeReady(node) != nil; got != want {
			t.Errorf("with the status %s: ready is %t, want %t", status, got, want)
		}
	}
	if NodeReady(&corev1.Node{}) != nil {
		t.Error("a Node without conditions is ready")
	}
}
