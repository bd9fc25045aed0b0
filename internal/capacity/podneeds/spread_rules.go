package podneeds

import (
	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podspread"
)

// SpreadRulesOf returns how a pod with this profile is kept apart from the other pods of its workload. A replica of a service that has no
// rule gets podspread.DefaultRules, unless it asks to run together with other pods.
func SpreadRulesOf(pod *corev1.Pod, profile *Profile, terms *eviction.Pod) podspread.SpreadRules {
	own := podspread.RulesOf(profile.Spread, profile.AntiAffinity).OfPod(&pod.Spec, terms.Workload.Replicated())
	_, released := pod.Annotations[fleetv1alpha1.AnnotationReleased] // its successor is no second replica
	if own.Nodes || released || profile.Group != nil || !terms.IsReplica() {
		return own
	}
	return podspread.DefaultRules()
}
