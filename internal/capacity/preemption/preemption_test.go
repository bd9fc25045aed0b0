package preemption

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestWaitEnd(t *testing.T) {
	start := time.Unix(1_000_000, 0)
	at := func(seconds time.Duration) time.Time { return start.Add(seconds * time.Second) }
	urgent := func() *builders.PodBuilder {
		return builders.Pod("ns", "urgent").Priority(10).UnschedulableSince(start)
	}
	other := func() *builders.PodBuilder { return builders.Pod("ns", "other").Node("a") }
	lateVictim := other().Terminating(at(3600)).Condition(corev1.PodCondition{
		Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, Reason: corev1.PodReasonPreemptionByScheduler,
		LastTransitionTime: metav1.NewTime(at(600)),
	})
	for _, c := range []struct {
		name   string
		pod    *builders.PodBuilder
		others []*builders.PodBuilder
		want   time.Time
	}{
		{"a victim", urgent().Nominated("a"), []*builders.PodBuilder{other().Preempted(at(30))}, at(35)},
		{"the last victim", urgent().Nominated("a"), []*builders.PodBuilder{other().Preempted(at(40)), other().Preempted(at(2))}, at(45)},
		{"a long grace period", urgent().Nominated("a"), []*builders.PodBuilder{other().Preempted(at(3600))}, at(60)},
		{"a pod that had a gate, or was pending", urgent().Nominated("a"), []*builders.PodBuilder{lateVictim}, at(660)},
		{"no victim", urgent().Nominated("a"), []*builders.PodBuilder{other(), other().Terminating(at(30))}, time.Time{}},
		{"the victim of a higher priority", urgent().Nominated("a"), []*builders.PodBuilder{other().Priority(10).Preempted(at(30))}, time.Time{}},
		{"no nomination", urgent(), []*builders.PodBuilder{other().Preempted(at(30))}, time.Time{}},
		{"a bound pod", urgent().Nominated("a").Node("a"), []*builders.PodBuilder{other().Preempted(at(30))}, time.Time{}},
	} {
		var others []*corev1.Pod
		for _, b := range c.others {
			others = append(others, b.Obj())
		}
		if got := WaitEnd(c.pod.Obj(), others); !got.Equal(c.want) {
			t.Errorf("%s: the wait ends at %v, want %v", c.name, got, c.want)
		}
	}
}

// Pending pods keep the text across an upgrade.
func TestAStoredMessageSaysThatTheRoomWasTaken(t *testing.T) {
	const stored = "0/1 nodes are available: 1 Insufficient cpu. pods of another scheduler took the room that preemption made for this pod, " +
		"so no more pods are preempted for it, no new claims to deallocate"
	if !IsRoomTaken(builders.Pod("ns", "p").Unschedulable(stored).Obj()) {
		t.Error("the message is not recognized")
	}
	if IsRoomTaken(builders.Pod("ns", "p").Unschedulable("0/1 nodes are available: 1 Insufficient cpu.").Obj()) {
		t.Error("an ordinary message is taken for it")
	}
}
