package integration

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/harness/chart"
)

// The workers of the kind cluster.
const (
	firstWorker  = "drover-worker"
	secondWorker = "drover-worker2"
)

// The tags of the images that hack/kind/images.sh builds.
const (
	releasedTag = "released"
	currentTag  = "current"
)

// releaseValues is the file with the values of the chart, from the root of the repository.
const releaseValues = "test/integration/testdata/release-values.yaml"

// stateClaim has the state of the released autoscaler.
const stateClaim = "pvc/state-drover-autoscaler-0"

func must(t *testing.T, args ...string) string {
	t.Helper()
	out, err := kubectl(t.Context(), args...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return out
}

func mustApply(t *testing.T, manifest string, flags ...string) {
	t.Helper()
	if out, err := kubectlWithInput(t.Context(), manifest, append([]string{"apply", "-f", "-"}, flags...)...); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func helm(t *testing.T, args ...string) string {
	t.Helper()
	out, err := chart.Helm(t.Context(), append(args, "--kubeconfig", env.cp.Kubeconfig())...)
	if err != nil {
		state, _ := kubectl(t.Context(), "get", "pods", "-A", "-o", "wide")
		t.Fatalf("%v\n%s", err, state)
	}
	return out
}

// kindScript runs a script of hack/kind, and returns its output.
func kindScript(t *testing.T, script string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), filepath.Join(env.root, "hack", "kind", script), args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s%s", script, strings.Join(args, " "), err, out, &stderr)
	}
	return strings.TrimSpace(string(out))
}

// onNode runs a command in the container of a node.
func onNode(t *testing.T, node string, command ...string) string {
	t.Helper()
	return kindScript(t, "cluster.sh", append([]string{"exec", node}, command...)...)
}

// wholeNode makes a pod need a node with GPUs for itself.
func wholeNode(s *corev1.PodSpec) {
	requests("nvidia.com/gpu", "8")(s)
	tolerateGPU(s)
	tolerateSimulated(s)
}

func tolerateSimulated(s *corev1.PodSpec) {
	s.Tolerations = append(s.Tolerations, corev1.Toleration{Key: "drover.sh/simulated", Operator: corev1.TolerationOpExists})
}

// podGetsNode creates a pod, and waits until it runs on a node that was launched for it. It deletes the pod after the test.
func podGetsNode(t *testing.T, name string) {
	t.Helper()
	waitQuiet(t) // otherwise the pod could get the node of an earlier one
	ns := namespace(t, "release-"+name)
	pod(t, ns, name, wholeNode)
	waitRunning(t, ns, name, 1)
}

// droverPods returns the pods of Drover by name, without those that have ended in the shutdown of a node.
func droverPods(t *testing.T) map[string]corev1.Pod {
	t.Helper()
	var pods corev1.PodList
	if failure := list(t.Context(), &pods, client.InNamespace(system)); failure != "" {
		t.Fatal(failure)
	}
	found := map[string]corev1.Pod{}
	for _, p := range pods.Items {
		if p.Status.Phase != corev1.PodSucceeded && p.Status.Phase != corev1.PodFailed {
			found[p.Name] = p
		}
	}
	return found
}
