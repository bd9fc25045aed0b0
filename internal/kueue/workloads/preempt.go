package workloads

import (
	"context"
	"strings"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
)

// preemptedText is followed by the UID of the preemptor. Its name would show one team the jobs of another.
const preemptedText = "Drover has preempted it, as its nodes are needed by the Workload with the UID "

// PreemptionMessage returns the message of a victim's conditions and Event.
func PreemptionMessage(preemptor *kueue.Workload) string {
	return preemptedText + string(preemptor.UID)
}

// Preempt evicts a victim as Kueue would, so that it is queued again at once. Both workloads have quota.
func (s *Store) Preempt(ctx context.Context, victim, preemptor *kueue.Workload, now time.Time) error {
	reason := kueue.InCohortReclamationReason
	if victim.Status.Admission.ClusterQueue == preemptor.Status.Admission.ClusterQueue {
		reason = kueue.InClusterQueueReason
	}
	message := PreemptionMessage(preemptor)
	return s.changeStatus(ctx, new(*victim), func(wl *kueue.Workload) {
		evict(wl, kueue.WorkloadEvictedByPreemption, message, now)
		setCondition(wl, metav1.Condition{Type: kueue.WorkloadPreempted, Status: metav1.ConditionTrue, Reason: reason, Message: message}, now)
	})
}

// Preemption is the last preemption of a workload, if Drover has made it.
type Preemption struct {
	For types.UID
	// Ongoing is true until the victim gets quota again. Since is then the time of that, and before it the time of the eviction.
	Ongoing bool
	Since   time.Time
}

// PreemptionOf reads a workload's last preemption. Kueue keeps the message when it resets the condition.
func PreemptionOf(wl *kueue.Workload) (p Preemption, byDrover bool) {
	c := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadPreempted)
	if c == nil {
		return p, false
	}
	_, uid, byDrover := strings.Cut(c.Message, preemptedText)
	return Preemption{For: types.UID(uid), Ongoing: c.Status == metav1.ConditionTrue, Since: c.LastTransitionTime.Time}, byDrover
}
