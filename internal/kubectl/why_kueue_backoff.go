package kubectl

import (
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file explains a workload that Drover keeps out of its queue for a while.

// waitsForLargerNode reports whether a workload is kept out of its queue because a pod is too large.
func waitsForLargerNode(workload *kueue.Workload) bool {
	chosen := apimeta.FindStatusCondition(workload.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen)
	return chosen != nil && chosen.Reason == messages.ReasonPodTooLarge && !workloads.QueuedAgainAt(workload).IsZero()
}

// checkMessage returns the message of a check, without a pause that does not apply.
func checkMessage(workload *kueue.Workload, check *kueue.AdmissionCheckState) string {
	if workloads.IsInadmissible(workload) {
		return messages.WithoutPause(check.Message)
	}
	return check.Message
}

// addBackoff says what a workload in a back-off waits for.
func (w *Why) addBackoff(workload *kueue.Workload, now time.Time) {
	const oldMessage = "The message of its check is from the start of the back-off."
	due := workloads.QueuedAgainAt(workload)
	end := due.UTC().Format(time.RFC3339)
	switch {
	case due.IsZero():
	case waitsForLargerNode(workload):
		w.add("kueue", "It stays out of its queue until a node or offering is large enough for each of its pods.")
		w.add("remedy", "Submit the job again with lower requests, or add a larger node or offering.")
	case workloads.IsInadmissible(workload):
		w.add("kueue", "It stays out of its queue until the nodes and the known stock can carry it.")
		w.add("remedy", "Submit the job again with fewer pods or lower requests, or add stock.")
	case due.Before(now):
		w.add("kueue", "Its back-off ended at %s, and Drover has not queued it again yet. %s", end, oldMessage)
		w.add("remedy", "If this lasts, check that drover-manager runs, and read its log.")
	default:
		w.add("kueue", "Its back-off ends at %s. %s", end, oldMessage)
	}
}
