package kubectl

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// assumingLabel returns the search for a cluster whose namespace kube-system allows evictions, as after the steps of the installation.
func (s *blockerSearch) assumingLabel() *blockerSearch {
	assumed := *s
	assumed.labelAssumed = true
	return &assumed
}

// needsLabel reports whether the plan may move pods of kube-system, and that namespace is not known to allow it.
func (s *blockerSearch) needsLabel() bool {
	if ns := find[*corev1.Namespace](s.objects, "", metav1.NamespaceSystem); ns != nil && ns.Labels[labelAllowEviction] == "true" {
		return false
	}
	for node, pods := range s.pods {
		if node != "" && s.unmanaged[node] == "" && slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return pod.Namespace == metav1.NamespaceSystem }) {
			return true
		}
	}
	return false
}

// noteAssumedLabel says that the plan assumes the label, and what it would cost without it.
func (p *Plan) noteAssumedLabel(c *plannedCluster, list *prices, search *blockerSearch) {
	if !search.needsLabel() {
		return
	}
	note := "The plan assumes that Drover may move the pods of kube-system: run kubectl label namespace kube-system " + labelAllowEviction + "=true."
	c.progress.Show("planning again, without moving the pods of kube-system")
	cost := planFrom(c, list, search.blockers()).Drover.Total.CostPerHour
	if round(cost-p.Drover.Total.CostPerHour) >= leastDifference {
		note += fmt.Sprintf(" Without that label, the planned cost is %.2f.", cost)
	}
	p.Notes = slices.Insert(p.Notes, 0, note)
}
