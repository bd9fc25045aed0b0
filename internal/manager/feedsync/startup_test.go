package feedsync

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/simulated"
)

// A launch that was in flight at an upgrade was planned without the taint that its Node gets.
func TestTheTaintOfSimulatedNodesIsNoStartupTaint(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	ready := corev1.NodeCondition{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastTransitionTime: metav1.NewTime(now)}
	for key, want := range map[string]time.Duration{simulated.TaintKey: 0, "example.com/agent": startupLimit} {
		node := &corev1.Node{
			Spec:   corev1.NodeSpec{Taints: []corev1.Taint{{Key: key, Effect: corev1.TaintEffectNoSchedule}}},
			Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{ready}},
		}
		if got := UnusableFor(node, &fleetv1alpha1.UpcomingNodeSpec{}, now, now); got != want {
			t.Errorf("with the taint %s, the node is unusable for %v, want %v", key, got, want)
		}
	}
}
