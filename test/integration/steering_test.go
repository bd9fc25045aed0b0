package integration

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// Two pods with a loose zone spread are left on a large node each. Each would fit beside the other, and moves to a small node in its own zone.
func TestASavingKeepsALooseSpread(t *testing.T) {
	offerings := "apiVersion: config.drover.sh/v1alpha1\nkind: OfferingList\nofferings:\n"
	for _, cpu := range []int{4, 16} { // so dear that the saving pays for any eviction
		offerings += fmt.Sprintf("- {name: m%d, allocatable: {cpu: \"%[1]d\"}, cost: %[1]d000, domains: [{name: a, stock: 1}, {name: b, stock: 1}]}\n", cpu)
	}
	startFleet(t, fleetOptions{offerings: offerings, manager: func(c *configv1alpha1.ManagerConfiguration) {
		c.Reclaim.EvictionRetry = &metav1.Duration{Duration: 500 * time.Millisecond} // only to save time
	}})
	ns := namespace(t, "steering")
	filler := replicas(t, ns, "filler", 2, requests("cpu", "14500m"))
	waitRunning(t, ns, "filler", 2)
	slowDeployment(t, ns, "web", 2, requests("cpu", "1"), func(s *corev1.PodSpec) {
		s.TopologySpreadConstraints = []corev1.TopologySpreadConstraint{{TopologyKey: corev1.LabelTopologyZone, MaxSkew: 5,
			WhenUnsatisfiable: corev1.ScheduleAnyway, LabelSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "web"}}}}
	})
	waitRunning(t, ns, "web", 2)
	remove(t, filler)

	eventually(t, "there are only two small nodes, which are not steered", func(ctx context.Context) (bool, string) {
		found, failure := nodes(ctx)
		kinds := valuesOf(found, corev1.LabelInstanceTypeStable)
		steered := slices.ContainsFunc(found, func(n corev1.Node) bool { return drain.Steered(&n) })
		return kinds["m4"] == 2 && kinds["m16"] == 0 && !steered, fmt.Sprint(kinds, steered, failure)
	})
	if hosts := hostsOf(waitRunning(t, ns, "web", 2)); len(hosts) != 2 {
		t.Errorf("the pods run on %v, want two nodes", hosts)
	}
}
