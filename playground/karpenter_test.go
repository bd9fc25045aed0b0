package playground

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/process"
)

// Karpenter launches nodes for the pods of the default scheduler. Drover launches nodes, also through Karpenter, for the pods of
// drover-scheduler. Neither launches nodes for the other's pods.
func TestKarpenterBesideDrover(t *testing.T) {
	p := startForTest(t, Options{Provider: "karpenter", OwnPodsOnly: true, KubeScheduler: true})
	run := func(args ...string) {
		t.Helper()
		if out, err := p.kubectl(t.Context(), args...); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	run("delete", "-f", stories+"node.yaml")
	run("apply", "-f", "manifests/chart/karpenter/fence.yaml")
	fenced := func(ctx context.Context, node string) (bool, error) {
		pod := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "default", Name: "probe"}, Spec: corev1.PodSpec{
			SchedulerName: "drover-scheduler", NodeName: node, Containers: []corev1.Container{{Name: "main", Image: "any"}}}}
		err := p.client.Create(ctx, pod, client.DryRunAll)
		return pod.Spec.Affinity != nil, err
	}
	if err := wait.PollUntilContextTimeout(t.Context(), 100*time.Millisecond, stepTimeout, true, func(ctx context.Context) (bool, error) {
		return fenced(ctx, "")
	}); err != nil {
		t.Fatalf("waiting for the policy: %v", err)
	}
	if is, err := fenced(t.Context(), "any"); is || err != nil {
		t.Errorf("the policy changes a pod with a node name, such as that of kubectl debug node: %v, %v", is, err)
	}
	run("apply", "-f", "playground/testdata/side-by-side.yaml")
	// look returns the node pools of the running pods by app, and the number of nodes by node pool.
	look := func(ctx context.Context) (pods map[string][]string, pools map[string]int, err error) {
		var podList corev1.PodList
		var nodeList corev1.NodeList
		// Without the hundreds of pending pods, whose lists would slow the API server down.
		running := client.MatchingFields{"status.phase": string(corev1.PodRunning)}
		if err := errors.Join(p.client.List(ctx, &nodeList), p.client.List(ctx, &podList, client.InNamespace("default"), running)); err != nil {
			return nil, nil, err
		}
		poolOf := map[string]string{}
		pods = map[string][]string{}
		pools = map[string]int{}
		for _, n := range nodeList.Items {
			poolOf[n.Name] = n.Labels["karpenter.sh/nodepool"]
			if n.Labels[fleetv1alpha1.LabelProvisioned] != "" {
				poolOf[n.Name] = "drover"
			}
			pools[poolOf[n.Name]]++
		}
		for _, pod := range podList.Items {
			if pod.DeletionTimestamp == nil {
				pods[pod.Labels["app"]] = append(pods[pod.Labels["app"]], poolOf[pod.Spec.NodeName])
			}
		}
		return pods, pools, nil
	}
	await := func(what string, holds func(pods map[string][]string, pools map[string]int) bool) {
		t.Helper()
		t.Log(time.Now().Format(time.TimeOnly), what)
		var pods map[string][]string
		var pools map[string]int
		if err := wait.PollUntilContextTimeout(t.Context(), 200*time.Millisecond, stepTimeout, true, func(ctx context.Context) (_ bool, err error) {
			pods, pools, err = look(ctx)
			return err == nil && holds(pods, pools), err
		}); err != nil {
			t.Fatalf("%s: %v; pods by node pool: %v, nodes: %v\n%s", what, err, pods, pools, process.Tail(p.group.LogFile("karpenter"), 10))
		}
	}
	all := func(pools []string, n int, want string) bool {
		for _, pool := range pools {
			if pool != want {
				t.Fatalf("a pod runs on a node of %q, want %q", pool, want)
			}
		}
		return len(pools) == n
	}
	await("Karpenter and Drover have launched nodes for their own pods", func(pods map[string][]string, pools map[string]int) bool {
		return all(pods["stock"], 20, "default") && all(pods["drover"], 20, "drover") && pools["default"] == 2 && pools["drover"] == 2
	})
	run("scale", "deployment", "anywhere", "--replicas=4") // each node has room for 11 of these pods
	await("pods that tolerate any node use the free room of both", func(pods map[string][]string, pools map[string]int) bool {
		slices.Sort(pods["anywhere"])
		return slices.Equal(pods["anywhere"], []string{"default", "default", "drover", "drover"}) && pools["default"] == 2 && pools["drover"] == 2
	})
	run("delete", "deployment", "anywhere")

	// A NodeClaim that cannot launch would block Karpenter's provisioning until it is deleted.
	list, err := p.provider.readOfferings()
	if err != nil {
		t.Fatal(err)
	}
	for i := range list.Offerings[1].Domains {
		list.Offerings[1].Domains[i].Stock = 0
	}
	if err := p.provider.machines.SetStock(list.Offerings); err != nil { // only the simulated cloud knows; the autoscaler still plans with the old stock
		t.Fatal(err)
	}
	const waiting = 500
	run("scale", "deployment", "gpu", fmt.Sprint("--replicas=", waiting))
	await("a launch has failed", func(map[string][]string, map[string]int) bool {
		var upcoming fleetv1alpha1.UpcomingNodeList
		return p.client.List(t.Context(), &upcoming) == nil && slices.ContainsFunc(upcoming.Items, func(n fleetv1alpha1.UpcomingNode) bool {
			return strings.Contains(n.Status.Message, "a3-highgpu-8g")
		})
	})
	await("all pods have a request", func(map[string][]string, map[string]int) bool {
		var requests fleetv1alpha1.CapacityRequestList
		return p.client.List(t.Context(), &requests, client.InNamespace("default"), client.Limit(1)) == nil &&
			int64(len(requests.Items))+ptr.Deref(requests.RemainingItemCount, 0) >= waiting
	})
	run("scale", "deployment", "stock", "drover", "--replicas=40")
	await("pods without GPUs get their nodes during a stock-out", func(pods map[string][]string, pools map[string]int) bool {
		return all(pods["stock"], 40, "default") && all(pods["drover"], 40, "drover")
	})
	run("delete", "deployment", "gpu")

	// Migrate the node pool to Drover and back, as in docs/providers.md#migrate-from-another-autoscaler.
	move := func(scheduler, nodes string) {
		run("patch", "deployment", "stock", "--patch", fmt.Sprintf(`{"spec":{"template":{"spec":{"schedulerName":%q}}}}`, scheduler))
		await("the pods move to nodes of "+nodes, func(pods map[string][]string, _ map[string]int) bool {
			return len(pods["stock"]) == 40 && !slices.ContainsFunc(pods["stock"], func(pool string) bool { return pool != nodes })
		})
	}
	move("drover-scheduler", "drover")
	run("delete", "nodepool", "default", "--wait=false")
	await("the old pool is gone", func(_ map[string][]string, pools map[string]int) bool { return pools["default"] == 0 })
	run("apply", "-f", "playground/testdata/side-by-side.yaml", "--selector=part=pool")
	move(corev1.DefaultSchedulerName, "default")
}
