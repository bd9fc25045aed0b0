package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// 200 small pods and a large one need the same nodes. Without nominations, kube-scheduler would spread the small pods, and no
// node would have room for the large one.
func TestKubeSchedulerFollowsThePlan(t *testing.T) {
	const scheduler = "kube-scheduler" // so that it ignores the default scheduler's pods of other tests
	f := startFleet(t, fleetOptions{without: []string{"scheduler"}, manager: func(c *configv1alpha1.ManagerConfiguration) {
		c.Backstop.SchedulerNames = []string{scheduler}
		c.Nominations.SchedulerNames = []string{scheduler}
	}, autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
		c.Policy.SettleTime = nil // the default, as the scheduler is started again
	}})
	ns := namespace(t, "nominations")
	f.configureKubeScheduler(f.kubeconfig("scheduler"), map[string]any{
		"profiles": []any{map[string]any{"schedulerName": scheduler}}, "clientConnection.qps": 500, "clientConnection.burst": 1000,
	})
	f.start(kubeScheduler)
	stock := func(s *corev1.PodSpec) { s.SchedulerName = scheduler }
	f.setOfferings(t, strings.ReplaceAll(defaultOfferings, "stock: 20", "stock: 0"))
	waitAvailable(t, "cpu-16", 0)
	small := replicas(t, ns, "small", 200, requests("cpu", "150m"), stock)
	waitRequests(t, ns, 200)
	large := replicas(t, ns, "very-large", 1, requests("cpu", "15"), stock) // a scheduler that starts lists it last
	waitRequests(t, ns, 201)

	seen := record(t)
	// A running kube-scheduler clears the nomination while the node is missing, and then races with the manager: see docs/scheduling.md.
	f.takeDown(kubeScheduler)
	f.setOfferings(t, defaultOfferings)
	waitSchedulable(t, 3)
	nominated := waitNominated(t, ns, "very-large")
	f.start(kubeScheduler)
	waitRunning(t, ns, "small", 200)
	if node := waitRunning(t, ns, "very-large", 1)[0].Spec.NodeName; node != nominated {
		t.Errorf("the large pod runs on %s, and was nominated for %s", node, nominated)
	}
	seen.expectNodes(t, 3) // two for the small pods (30 cores, 110 pods on a node), and one for the large pod
	remove(t, small)
	remove(t, large)
	waitQuiet(t)
}

// waitSchedulable waits until n nodes have lost the taints of their start.
func waitSchedulable(t *testing.T, n int) {
	t.Helper()
	eventually(t, fmt.Sprintf("%d nodes take pods", n), func(ctx context.Context) (bool, string) {
		all, failure := nodes(ctx)
		open := slices.DeleteFunc(all, func(node corev1.Node) bool {
			return !podneeds.IsReady(&node) || !podneeds.Tolerates(nil, node.Spec.Taints)
		})
		return len(open) >= n, fmt.Sprint(len(open), failure)
	})
}

// waitNominated returns the node that the only pod of an app is nominated for.
func waitNominated(t *testing.T, ns, app string) (node string) {
	t.Helper()
	eventually(t, app+" is nominated", func(ctx context.Context) (bool, string) {
		var pods corev1.PodList
		failure := list(ctx, &pods, client.InNamespace(ns), client.MatchingLabels{"app": app})
		if len(pods.Items) == 1 {
			node = pods.Items[0].Status.NominatedNodeName
		}
		return node != "", failure
	})
	return node
}

func waitRequests(t *testing.T, ns string, n int) {
	t.Helper()
	eventually(t, fmt.Sprintf("there are %d requests", n), func(ctx context.Context) (bool, string) {
		var all fleetv1alpha1.CapacityRequestList
		failure := list(ctx, &all, client.InNamespace(ns))
		return len(all.Items) == n, fmt.Sprint(len(all.Items), failure)
	})
}
