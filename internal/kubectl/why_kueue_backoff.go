package kubectl

import (
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/messages"
)

// This file explains a workload that Drover has deactivated, and activates again.

func isTooLarge(workload *kueue.Workload) bool {
	chosen := apimeta.FindStatusCondition(workload.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen)
	return chosen != nil && chosen.Reason == messages.ReasonPodTooLarge
}

// isDormant reports whether a workload is inactive until the fleet changes, whenever its back-off ends.
func isDormant(workload *kueue.Workload) bool {
	if ptr.Deref(workload.Spec.Active, true) {
		return false
	}
	return isTooLarge(workload) || messages.StaysInactive(chosenMessage(workload))
}

// checkMessage returns the message of a check, without a pause that does not apply.
func checkMessage(workload *kueue.Workload, check *kueue.AdmissionCheckState) string {
	if isDormant(workload) {
		return messages.WithoutPause(check.Message)
	}
	return check.Message
}

// addBackoff says what an inactive workload waits for, and how to stop it.
func (w *Why) addBackoff(workload *kueue.Workload, now time.Time) {
	const oldMessage = "The message of its check is from the start of the back-off."
	end := workload.Annotations[messages.AnnotationQueuedAgain]
	due, err := time.Parse(time.RFC3339, end)
	activates := "Drover activates it again"
	switch {
	case isTooLarge(workload):
		w.add("kueue", "It is deactivated until a node or offering is large enough for each of its pods.")
		w.add("remedy", "Submit the job again with lower requests, or add a larger node or offering.")
		activates = "Drover activates it when it fits"
	case isDormant(workload):
		w.add("kueue", "It is deactivated until the nodes and the known stock can carry it.")
		w.add("remedy", "Submit the job again with fewer pods or lower requests, or add stock.")
		activates = "Drover activates it when it fits"
	case err == nil && due.Before(now):
		w.add("kueue", "It is deactivated.")
		w.add("kueue", "Its back-off ended at %s, and Drover has not activated it yet. %s", end, oldMessage)
		w.add("remedy", "If this lasts, check that drover-manager runs, and read its log.")
	default:
		w.add("kueue", "It is deactivated.")
		w.add("kueue", "Its back-off ends at %s. %s", end, oldMessage)
	}
	w.add("remedy", "%s, also after kueuectl stop. To stop it, remove the annotation: "+
		`kubectl patch workloads.kueue.x-k8s.io -n %s %s --type=merge -p '{"spec":{"active":false},"metadata":{"annotations":{%q:null}}}'`,
		activates, workload.Namespace, workload.Name, messages.AnnotationQueuedAgain)
}
