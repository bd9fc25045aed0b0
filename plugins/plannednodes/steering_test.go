package plannednodes

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestAPlanDoesNotLeadASpreadToASteeredNode(t *testing.T) {
	for want, pod := range map[string]*builders.PodBuilder{
		"planned": servicePod("p", "1"),
		"other":   servicePod("p", "1").Spread(corev1.LabelTopologyZone, 2, corev1.ScheduleAnyway),
	} {
		w := newWorld()
		w.node("other", "8")
		w.announce("planned", pod, 1)
		w.node("planned", "8")
		node := w.infos["planned"].Node().DeepCopy()
		node.Spec.Taints = []corev1.Taint{{Key: fleetv1alpha1.TaintSteering, Effect: corev1.TaintEffectPreferNoSchedule}}
		w.setNode(node)
		w.create(pod)
		expect(t, w, "p", want)
	}
}
