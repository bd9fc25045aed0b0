package integration

import (
	"context"
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// TestKill kills a program at several moments of a training story. In the end, all pods run, no pod has had two requests, and no
// unnecessary node was launched.
func TestKill(t *testing.T) {
	const size = 16
	moments := []struct {
		name string
		come func(context.Context, string) (bool, string)
	}{
		{"the first requests are there", func(ctx context.Context, ns string) (bool, string) {
			var requests fleetv1alpha1.CapacityRequestList
			failure := list(ctx, &requests, client.InNamespace(ns))
			return len(requests.Items) > 0, fmt.Sprintf("%d requests %s", len(requests.Items), failure)
		}},
		{"the first nodes are there", func(ctx context.Context, _ string) (bool, string) {
			found, failure := nodes(ctx)
			return len(found) > 0, fmt.Sprintf("%d nodes %s", len(found), failure)
		}},
		{"the first pods run", func(ctx context.Context, ns string) (bool, string) {
			pods, failure := running(ctx, ns, "trainer")
			return len(pods) > 0, fmt.Sprintf("%d pods run %s", len(pods), failure)
		}},
	}
	for _, victim := range []string{"scheduler", "manager", "autoscaler"} {
		t.Run(victim, func(t *testing.T) {
			f := startFleet(t, fleetOptions{autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
				// If no scheduler binds pods for the settle time, the autoscaler plans more nodes. The result must not depend on
				// how fast the scheduler restarts.
				if victim == "scheduler" {
					c.Policy.SettleTime = &metav1.Duration{Duration: waitTimeout}
				}
			}})
			ns := namespace(t, "kill-"+victim)
			seen := record(t)
			staticNode(t, "kill-"+victim, "cpu", "1")
			training := job(t, ns, "trainer", size, requests("nvidia.com/gpu", "8"), tolerateGPU, sameRack("trainer"))
			for _, moment := range moments {
				eventually(t, moment.name, func(ctx context.Context) (bool, string) { return moment.come(ctx, ns) })
				f.kill(victim)
			}
			waitRunning(t, ns, "trainer", size)
			seen.expectOneRequestPerPod(t, nil)
			seen.expectNodes(t, size)

			remove(t, training)
			eventually(t, "the first nodes are reclaimed", func(ctx context.Context) (bool, string) {
				found, failure := nodes(ctx)
				draining := 0
				for _, n := range found {
					if n.Spec.Unschedulable {
						draining++
					}
				}
				return failure == "" && (draining > 0 || len(found) < size),
					fmt.Sprintf("%d nodes, %d of them draining %s", len(found), draining, failure)
			})
			f.kill(victim)
			waitQuiet(t)
			seen.expectNodes(t, size)
		})
	}
}
