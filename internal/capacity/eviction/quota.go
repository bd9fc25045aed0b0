package eviction

import (
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
)

// exceededQuota is part of the API server's error for a pod that does not fit into a ResourceQuota. Quotas are checked last, so the pod has
// passed all other admission checks.
const exceededQuota = "exceeded quota: "

// OnlyQuotaForbidsSurge reports whether a ResourceQuota refuses a further pod of the workload, and would admit it in place of a running one.
func (c Cluster) OnlyQuotaForbidsSurge(w Workload) bool {
	if c.Quotas == nil || !strings.Contains(c.creationError(w), exceededQuota) {
		return false
	}
	return !slices.ContainsFunc(c.Quotas(w.Namespace), isOverdrawn)
}

// creationError returns why a ReplicaSet of the workload cannot create a pod. It is empty if none says so.
func (c Cluster) creationError(w Workload) string {
	if w.Kind == kindDeployment && c.Deployment != nil {
		if failures := DeploymentFailures(c.Deployment(w.Namespace, w.Name)); len(failures) > 0 {
			return failures[0].Message
		}
	}
	if w.Kind != kindReplicaSet || c.ReplicaSet == nil {
		return ""
	}
	set := c.ReplicaSet(w.Namespace, w.Name)
	if set == nil {
		return ""
	}
	for _, condition := range set.Status.Conditions {
		if condition.Type == appsv1.ReplicaSetReplicaFailure && condition.Status == corev1.ConditionTrue {
			return condition.Message
		}
	}
	return ""
}

// DeploymentFailures returns the conditions that say why a Deployment cannot create pods. d may be nil.
func DeploymentFailures(d *appsv1.Deployment) (failures []appsv1.DeploymentCondition) {
	if d == nil {
		return nil
	}
	for _, condition := range d.Status.Conditions {
		if condition.Type == appsv1.DeploymentReplicaFailure && condition.Status == corev1.ConditionTrue {
			failures = append(failures, condition)
		}
	}
	return failures
}

// isOverdrawn reports whether pods use more than a quota allows, as after it was lowered. It may then refuse the successor of a pod, too.
func isOverdrawn(q *corev1.ResourceQuota) bool {
	for name, limit := range q.Status.Hard {
		used := q.Status.Used[name]
		if limitsPods(name) && used.Cmp(limit) > 0 {
			return true
		}
	}
	return false
}

func limitsPods(name corev1.ResourceName) bool {
	if slices.Contains([]corev1.ResourceName{corev1.ResourcePods, "count/pods", corev1.ResourceCPU, corev1.ResourceMemory, corev1.ResourceEphemeralStorage}, name) {
		return true
	}
	hasPrefix := func(prefix string) bool { return strings.HasPrefix(string(name), prefix) }
	return name != corev1.ResourceRequestsStorage && slices.ContainsFunc([]string{"requests.", "limits.", corev1.ResourceHugePagesPrefix}, hasPrefix)
}
