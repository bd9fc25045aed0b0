package kubectl

import (
	"fmt"
	"slices"
	"strings"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// isDeactivated reports whether a workload stays out of its queue until a user acts. Drover ends a back-off by itself.
func isDeactivated(workload *kueue.Workload) bool {
	if slices.ContainsFunc(workload.Status.Conditions, blocksActivation) {
		return true
	}
	return workloads.IsStopped(workload)
}

// blocksActivation reports whether a condition keeps an active workload out of its queue. Kueue 0.19 resets Requeued for the reason
// Deactivated, but not for one such as DeactivatedDueToAdmissionCheck.
func blocksActivation(c metav1.Condition) bool {
	return c.Type == kueue.WorkloadRequeued && c.Status == metav1.ConditionFalse && strings.HasPrefix(c.Reason, kueue.WorkloadDeactivated+"DueTo")
}

// deactivationMessage returns why Kueue has deactivated a workload. It is empty if the workload does not say, as when a user did it.
func deactivationMessage(workload *kueue.Workload) string {
	conditions := workload.Status.Conditions
	if holds(workload, kueue.WorkloadDeactivationTarget) {
		return apimeta.FindStatusCondition(conditions, kueue.WorkloadDeactivationTarget).Message
	}
	// Kueue moves the message to this condition, and resets the checks.
	if holds(workload, kueue.WorkloadEvicted) {
		_, message, _ := strings.Cut(apimeta.FindStatusCondition(conditions, kueue.WorkloadEvicted).Message, "deactivated due to ")
		return message
	}
	return ""
}

func (w *Why) addDeactivated(workload *kueue.Workload) {
	active := ptr.Deref(workload.Spec.Active, true)
	if active {
		w.add("kueue", "Workload %s was deactivated. It is active now, but Kueue has not queued it again.", workload.Name)
	} else {
		w.add("kueue", "Workload %s is deactivated. It does not start until you activate it.", workload.Name)
	}
	if message := deactivationMessage(workload); message != "" {
		w.add("kueue", "The cause: %s", message)
	} else {
		w.add("kueue", "Its spec.active was set to false. Kueue has recorded no cause.")
	}
	if messages.RanOutOfTime(deactivationMessage(workload)) {
		w.add("kueue", "Kueue has reached the limit of retries, retryStrategy.backoffLimitCount of the ProvisioningRequestConfig.")
	}
	patch := fmt.Sprintf("kubectl patch workloads.kueue.x-k8s.io -n %s %s", workload.Namespace, workload.Name)
	if !active {
		w.add("remedy", `When the cause is gone, activate it: %s --type=merge -p '{"spec":{"active":true}}'`, patch)
	}
	if i := slices.IndexFunc(workload.Status.Conditions, blocksActivation); i >= 0 {
		path := fmt.Sprintf("/status/conditions/%d", i)
		w.add("remedy", "Kueue 0.19 queues it only if you also remove its condition Requeued: %s --subresource=status --type=json "+
			`-p '[{"op":"test","path":"%s/type","value":"Requeued"},{"op":"remove","path":"%s"}]'`, patch, path, path)
		w.add("remedy", "Or delete the job, and create it again.")
	}
}
