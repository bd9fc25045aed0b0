package nomination

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// hasRules reports whether a node with room may be of no use to the pods.
func hasRules(p podneeds.Profile) bool {
	return len(p.Requirements)+len(p.AntiAffinity)+len(p.Joins)+len(p.Avoids)+len(p.Exclusions) > 0 || hasHardSpread(p)
}

func hasHardSpread(p podneeds.Profile) bool {
	return slices.ContainsFunc(p.Spread, func(s podneeds.Spread) bool { return s.WhenUnsatisfiable == corev1.DoNotSchedule })
}

// skews reports whether one more nomination for a node would keep one of its nominated pods from it. kube-scheduler filters a node as if
// its nominated pods ran there, but not those of other nodes. So they alone must not exceed the skew of a spread.
func skews(nominated []*Pod, next *Pod) bool {
	pods := append(slices.Clip(nominated), next)
	for _, pod := range pods {
		for _, spread := range pod.Spec.TopologySpreadConstraints {
			if spread.WhenUnsatisfiable == corev1.DoNotSchedule && len(pods) > int(spread.MaxSkew) &&
				selected(pods, pod.Namespace, spread.LabelSelector) > int(spread.MaxSkew) {
				return true
			}
		}
	}
	return false
}

func selected(pods []*Pod, namespace string, by *metav1.LabelSelector) (count int) {
	selector, err := metav1.LabelSelectorAsSelector(by)
	if err != nil {
		return 0 // kube-scheduler places no pod with such a selector
	}
	for _, pod := range pods {
		if pod.Namespace == namespace && selector.Matches(labels.Set(pod.Labels)) {
			count++
		}
	}
	return count
}
