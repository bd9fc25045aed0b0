package integration

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/chart"
)

// newInstallation is the first step of TestRelease. It replaces the suite's installation by one with the chart's defaults, beside a
// Deployment of kube-scheduler. It then adds simulated nodes, and uninstalls.
func newInstallation(t *testing.T) {
	removeInstallationOfTheSuite(t)
	shop := namespace(t, "release-shop")
	must(t, "create", "deployment", "-n", shop, "shop", "--replicas=8", "--image", pauseImage(t))
	must(t, "set", "resources", "-n", shop, "deployment/shop", "--requests=cpu=10m")

	notes := helm(t, "install", "drover", chart.Dir, "--wait", "--timeout=3m", "--set", "image.pullPolicy=Never,image.tag="+currentTag)
	if !strings.Contains(notes, "launches nothing") {
		t.Errorf("the notes do not say that Drover launches nothing:\n%s", notes)
	}
	expectAutoscalersOnTwoNodes(t)
	large := pod(t, shop, "large", requests("cpu", "16"), tolerateSimulated)
	eventually(t, "the pod's request is acknowledged", func(ctx context.Context) (bool, string) {
		var requests fleetv1alpha1.CapacityRequestList
		failure := list(ctx, &requests, client.InNamespace(shop))
		return len(requests.Items) == 1 && requests.Items[0].Status.Phase == fleetv1alpha1.CapacityRequestAcknowledged, fmt.Sprint(requests.Items, failure)
	})
	waitNodes(t, 0)

	helm(t, append(documentedHelm(t, "docs/install.md", "Try it with simulated nodes"), "--timeout=3m")...)
	simulated := waitRunning(t, shop, "large", 1)[0].Spec.NodeName
	must(t, "rollout", "restart", "-n", shop, "deployment/shop")
	must(t, "rollout", "status", "-n", shop, "deployment/shop", "--timeout=3m")
	if on := hostsOf(waitRunning(t, shop, "shop", 8)); on[simulated] > 0 {
		t.Errorf("ordinary pods are on the simulated node %s: %v", simulated, on)
	}

	remove(t, large)
	helm(t, "uninstall", "drover", "--wait", "--timeout=3m")
	waitNodes(t, 0)
	must(t, "delete", "namespace", system)
}

func removeInstallationOfTheSuite(t *testing.T) {
	t.Helper()
	if err := stopKueue(); err != nil { // that other tests have started on the host
		t.Fatal(err)
	}
	must(t, "taint", "nodes", firstWorker, secondWorker, "test-")
	helm(t, "uninstall", "drover", "--wait", "--ignore-not-found", "--no-hooks") // the pods of this installation have a scheduling gate
	// Other tests have applied these.
	must(t, "delete", "--ignore-not-found", "-f", filepath.Join(env.root, chart.Dir, "vnaffinity"), "-f", filepath.Join(env.root, chart.Dir, "kueue"))
	must(t, "delete", "namespace", system, "--ignore-not-found")
}

func expectAutoscalersOnTwoNodes(t *testing.T) {
	t.Helper()
	var autoscalers []corev1.Pod
	for _, p := range droverPods(t) {
		if p.Labels["app.kubernetes.io/name"] == "drover-autoscaler" {
			autoscalers = append(autoscalers, p)
		}
	}
	if on := hostsOf(autoscalers); len(on) != 2 {
		t.Errorf("the autoscaler's pods by node: %v, want two nodes", on)
	}
}
