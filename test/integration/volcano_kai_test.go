package integration

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/demand/pending"
	"github.com/drover-sh/drover/internal/harness/process"
)

// batchScheduler is Volcano or KAI.
type batchScheduler struct{ name, annotation, api string }

var (
	volcano = batchScheduler{"volcano", pending.AnnotationVolcano, "scheduling.volcano.sh/v1beta1"}
	kai     = batchScheduler{"kai-scheduler", pending.AnnotationKAI, "scheduling.run.ai/v2alpha2"}
)

// TestGangsOfVolcanoAndKAI writes what these schedulers would write.
func TestGangsOfVolcanoAndKAI(t *testing.T) {
	crds := filepath.Join("testdata", "gang-crds.yaml")
	t.Run("a gang gets all nodes or none, also if its kind is new", func(t *testing.T) {
		f := startBatchFleet(t, 5)
		installBatchCRDs(t, crds)
		ns := namespace(t, "volcano")
		seen := record(t)
		volcano.apply(t, "PodGroup", ns, "train", "spec: {minMember: 8}")
		pods := volcano.members(t, ns, "train", 8)
		markPending(t, "Schedulable", pods[:3])
		markPending(t, corev1.PodReasonUnschedulable, pods[3:])
		expectParts(t, []string{"why", "train-0", "-n", ns}, "group needs 8 members at once")
		seen.expectNodes(t, 0)

		f.kill("manager")
		f.setOfferings(t, batchOfferings(20))
		waitNodes(t, 8)
		seen.expectNodes(t, 8)
	})
	t.Run("a gang gets no nodes while it is refused", func(t *testing.T) {
		installBatchCRDs(t, crds)
		startBatchFleet(t, 20)
		ns := namespace(t, "refused")
		seen := record(t)
		const overLimit = "spec: {minMember: 3}, status: {schedulingConditions: [{reasons: [{reason: OverLimit}]}]}"
		kai.apply(t, "PodGroup", ns, "kai", overLimit)
		volcano.apply(t, "Queue", "", "team", "spec: {capability: {nvidia.com/gpu: 8}}")
		volcano.apply(t, "PodGroup", ns, "volcano", "spec: {minMember: 2, queue: team}")
		markPending(t, corev1.PodReasonUnschedulable, append(kai.members(t, ns, "kai", 3), volcano.members(t, ns, "volcano", 2)...))
		awaitPodEvent(t, ns, "kai-2", "PodGroupRefused", "OverLimit")
		awaitPodEvent(t, ns, "volcano-1", "PodGroupRefused", "queue team has too little nvidia.com/gpu")
		expectParts(t, []string{"why", "kai-0", "-n", ns}, "the scheduler refuses PodGroup kai: OverLimit")
		expectParts(t, []string{"plan"}, "the scheduler refuses PodGroup kai", "queue team has too little")
		seen.expectNodes(t, 0)

		kai.apply(t, "PodGroup", ns, "kai", "spec: {minMember: 3}, status: {schedulingConditions: []}")
		volcano.apply(t, "Queue", "", "team", "spec: {capability: {nvidia.com/gpu: 16}}")
		waitNodes(t, 5)
		kai.apply(t, "PodGroup", ns, "kai", overLimit)
		volcano.apply(t, "Queue", "", "team", "status: {state: Closed}")
		waitNodes(t, 0)
		seen.expectNodes(t, 5)
	})
	t.Run("pods are served without their PodGroup, and keep their nodes when it appears", func(t *testing.T) {
		installBatchCRDs(t, crds)
		startBatchFleet(t, 20)
		ns := namespace(t, "late-group")
		seen := record(t)
		pods := kai.members(t, ns, "late", 2)
		markPending(t, corev1.PodReasonUnschedulable, pods)
		awaitPodEvent(t, ns, "late-0", "PodGroupUnreadable", "it does not exist")
		for i, node := range waitNodes(t, 2) {
			binding := &corev1.Binding{Target: corev1.ObjectReference{Name: node.Name}}
			binding.Name = pods[i].Name
			if err := env.client.SubResource("binding").Create(t.Context(), pods[i], binding); err != nil {
				t.Fatal(err)
			}
		}
		waitRunning(t, ns, "late", 2)
		kai.apply(t, "PodGroup", ns, "late", "spec: {minMember: 2}")
		// This pod's node shows that the autoscaler has planned again.
		kai.apply(t, "PodGroup", ns, "single", "spec: {minMember: 1}")
		markPending(t, corev1.PodReasonUnschedulable, kai.members(t, ns, "single", 1))
		waitNodes(t, 3)
		seen.expectNodes(t, 3)
	})
}

// TestRealVolcano runs Volcano's scheduler with its default configuration, and without its controllers.
func TestRealVolcano(t *testing.T) {
	dir := os.Getenv("DROVER_VOLCANO")
	if dir == "" {
		t.Skip("needs Volcano's scheduler: make test-volcano")
	}
	installBatchCRDs(t, filepath.Join(dir, "crds"))
	for name, spec := range map[string]string{"enqueued": "", "not-enqueued": ", minResources: {nvidia.com/gpu: 64}"} {
		t.Run(name, func(t *testing.T) {
			f := startBatchFleet(t, 5)
			f.startVolcano(dir)
			ns := namespace(t, name)
			seen := record(t)
			staticNode(t, "two-members", "cpu", "96", "memory", "900Gi", "nvidia.com/gpu", "16")
			volcano.apply(t, "Queue", "", name, "spec: {capability: {nvidia.com/gpu: 56}}")
			if out, err := kubectl(t.Context(), "patch", "queues.scheduling.volcano.sh", name, "--subresource=status", "--type=merge",
				"-p", `{"status": {"state": "Open"}}`); err != nil {
				t.Fatal(err, out)
			}
			volcano.apply(t, "PodGroup", ns, "train", "spec: {minMember: 8, queue: "+name+spec+"}")
			volcano.members(t, ns, "train", 8)
			awaitPodEvent(t, ns, "train-7", "PodGroupRefused", "too little nvidia.com/gpu")

			volcano.apply(t, "Queue", "", name, "spec: {capability: {nvidia.com/gpu: 64}}")
			expectParts(t, []string{"status"}, "group needs 6 members at once")
			seen.expectNodes(t, 0)

			f.setOfferings(t, batchOfferings(20))
			waitRunning(t, ns, "train", 8)
			seen.expectNodes(t, 6)
		})
	}
}

func (f *fleet) startVolcano(dir string) {
	f.t.Helper()
	if _, err := f.group.Start(process.Spec{
		Name: "volcano",
		Path: filepath.Join(dir, "scheduler"),
		Args: []string{"--kubeconfig=" + env.cp.Kubeconfig(), "--leader-elect=false", "--scheduler-conf=" + filepath.Join(dir, "scheduler.conf")},
		Env:  []string{"DEBUG_SOCKET_DIR=" + f.t.TempDir()},
	}); err != nil {
		f.t.Fatal(err)
	}
}

func batchOfferings(stock int) string {
	return fmt.Sprintf(`apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- {name: gpu, allocatable: {cpu: "96", memory: 900Gi, nvidia.com/gpu: "8"}, cost: 30, atomic: true, domains: [{name: zone-a, stock: %d}]}
`, stock)
}

func startBatchFleet(t *testing.T, stock int) *fleet {
	t.Helper()
	return startFleet(t, fleetOptions{offerings: batchOfferings(stock), without: []string{"scheduler"},
		// Without a scheduler, the pods stay pending. The autoscaler must not try other nodes for them.
		autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) { c.Policy.SettleTime.Duration = 2 * waitTimeout },
		manager:    func(c *configv1alpha1.ManagerConfiguration) { c.Backstop.SchedulerNames = nil }})
}

// installBatchCRDs leaves them installed, as the deletion of a kind stalls the garbage collector for later tests.
func installBatchCRDs(t *testing.T, path string) {
	t.Helper()
	crds := envtest.CRDInstallOptions{Paths: []string{path}, ErrorIfPathMissing: true, MaxTime: time.Minute}
	if _, err := envtest.InstallCRDs(env.cp.Config(), crds); err != nil {
		t.Fatal(err)
	}
}

func (s batchScheduler) apply(t *testing.T, kind, ns, name, fields string) {
	t.Helper()
	object := fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {namespace: %q, name: %s}, %s}", s.api, kind, ns, name, fields)
	if out, err := kubectlWithInput(t.Context(), object, "apply", "--server-side", "--force-conflicts", "--validate=false", "-f", "-"); err != nil {
		t.Fatal(err, out)
	}
}

// members creates pods that need a node each.
func (s batchScheduler) members(t *testing.T, ns, group string, n int) (pods []*corev1.Pod) {
	t.Helper()
	for i := range n {
		p := &corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: fmt.Sprintf("%s-%d", group, i),
				Labels: map[string]string{"app": group}, Annotations: map[string]string{s.annotation: group}},
			Spec: podSpec(requests("nvidia.com/gpu", "8")),
		}
		p.Spec.SchedulerName = s.name
		create(t, p)
		pods = append(pods, p)
	}
	return pods
}

func markPending(t *testing.T, reason string, pods []*corev1.Pod) {
	t.Helper()
	patch := fmt.Appendf(nil, `{"status": {"conditions": [{"type": "PodScheduled", "status": "False", "reason": %q}]}}`, reason)
	for _, p := range pods {
		if err := env.client.Status().Patch(t.Context(), p, client.RawPatch(types.MergePatchType, patch)); err != nil {
			t.Fatal(err)
		}
	}
}

func awaitPodEvent(t *testing.T, ns, name, reason, part string) {
	t.Helper()
	eventually(t, fmt.Sprintf("pod %s has the event %s with %q", name, reason, part), func(ctx context.Context) (bool, string) {
		var events corev1.EventList
		state := list(ctx, &events, client.InNamespace(ns), client.MatchingFields{"involvedObject.name": name, "reason": reason})
		for _, event := range events.Items {
			state += event.Message + "\n"
		}
		return strings.Contains(state, part), state
	})
}
