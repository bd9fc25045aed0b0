package integration

import (
	"context"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/conditions"
)

const forLabelledNamespaces = "scheduler.defaultFor=LabelledNamespaces"

// Full nodes get room for one pod at a time, while pods wait that name drover-scheduler, and others that name no scheduler. Two schedulers
// would both bind a pod into that room, and a kubelet would fail the second.
func TestWithTheDefaultSchedulerNoNodeIsBookedTwice(t *testing.T) {
	const (
		nodeCount   = 5
		podsPerNode = 4
		gaps        = nodeCount * podsPerNode
	)
	f := startFleet(t, fleetOptions{values: forLabelledNamespaces, kubeScheduler: true, without: []string{"autoscaler", "manager"}})
	ns := namespace(t, "double-booking")
	f.sendToDrover(ns)
	var old []*corev1.Pod
	for n := range nodeCount {
		node := staticNode(t, fmt.Sprint("full-", n), "cpu", fmt.Sprint(podsPerNode))
		for range podsPerNode {
			old = append(old, pod(t, ns, fmt.Sprint("old-", len(old)), requests("cpu", "1"), func(s *corev1.PodSpec) { s.NodeName = node.Name }))
		}
	}
	other := namespace(t, "not-labelled")
	pod(t, other, "other", noScheduler)
	if got := waitRunning(t, other, "other", 1)[0].Spec.SchedulerName; got != corev1.DefaultSchedulerName {
		t.Fatalf("the pod of a namespace without the label has %s, want kube-scheduler", got)
	}

	replicas(t, ns, "named", gaps, requests("cpu", "1"))
	replicas(t, ns, "unchanged", gaps, requests("cpu", "1"), noScheduler)
	waiting := 2 * gaps
	eventually(t, "the waiting pods exist", func(ctx context.Context) (bool, string) {
		var pods corev1.PodList
		failure := list(ctx, &pods, client.InNamespace(ns))
		return len(pods.Items) == len(old)+waiting, fmt.Sprint(len(pods.Items), failure)
	})
	awaitUnschedulable(t, ns, waiting)
	for _, ends := range old {
		if err := env.client.Delete(t.Context(), ends, client.GracePeriodSeconds(0)); err != nil {
			t.Fatal(err)
		}
		waiting--
		for node, pods := range hostsOf(awaitUnschedulable(t, ns, waiting)) {
			if node != "" && pods > podsPerNode {
				t.Fatalf("node %s has %d pods, and room for %d", node, pods, podsPerNode)
			}
		}
	}
}

func TestUnchangedWorkloadsGetNodesWithTheDefaultScheduler(t *testing.T) {
	f := startFleet(t, fleetOptions{values: forLabelledNamespaces})
	staticNode(t, "small", "cpu", "1")
	ns := namespace(t, "unchanged")
	f.sendToDrover(ns)
	seen := record(t)
	daemonSet(t, ns, "agent", requests("cpu", "1"), priorityClass(""), noScheduler)
	waitRunning(t, ns, "agent", 1)

	replicas(t, ns, "web", 2, requests("cpu", "15"), noScheduler)
	for _, p := range append(waitRunning(t, ns, "web", 2), waitRunning(t, ns, "agent", 3)...) {
		if p.Spec.SchedulerName != "drover-scheduler" {
			t.Errorf("pod %s has %s, want drover-scheduler", p.Name, p.Spec.SchedulerName)
		}
	}
	seen.expectNodes(t, 2)
}

func noScheduler(s *corev1.PodSpec) { s.SchedulerName = "" }

// sendToDrover installs the fleet's policy for scheduler.defaultFor until the test ends. It labels a namespace, and waits until its new pods
// get drover-scheduler.
func (f *fleet) sendToDrover(ns string) {
	f.t.Helper()
	for _, u := range f.chart {
		if !strings.HasPrefix(u.GetKind(), "MutatingAdmissionPolicy") {
			continue
		}
		create(f.t, u.DeepCopy())
		f.t.Cleanup(func() {
			ctx, cancel := cleanupContext()
			defer cancel()
			if err := env.client.Delete(ctx, u); err != nil {
				f.t.Error(err)
			}
		})
	}
	must(f.t, "label", "namespace", ns, "drover.sh/scheduler=true")
	eventually(f.t, "new pods get drover-scheduler", func(ctx context.Context) (bool, string) {
		p := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "probe"}, Spec: podSpec(noScheduler)}
		err := env.client.Create(ctx, p, client.DryRunAll)
		return p.Spec.SchedulerName == "drover-scheduler", fmt.Sprint(p.Spec.SchedulerName, err)
	})
}

// awaitUnschedulable waits until a namespace has at most n pods without a node, and these have all been tried. It returns all its pods.
func awaitUnschedulable(t *testing.T, ns string, n int) []corev1.Pod {
	t.Helper()
	var pods corev1.PodList
	eventually(t, fmt.Sprintf("%d pods are unschedulable", n), func(ctx context.Context) (bool, string) {
		pods = corev1.PodList{}
		failure := list(ctx, &pods, client.InNamespace(ns))
		unbound := hostsOf(pods.Items)[""]
		tried := 0
		for i := range pods.Items {
			if conditions.IsUnschedulable(&pods.Items[i]) {
				tried++
			}
		}
		return failure == "" && unbound <= n && tried == unbound, fmt.Sprintf("%d without a node, %d tried %s", unbound, tried, failure)
	})
	return pods.Items
}
