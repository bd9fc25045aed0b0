package playground

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/polling"
)

var poller = polling.Poller{Interval: 200 * time.Millisecond, Timeout: stepTimeout}

func TestWithoutOptionsPodsOfTheDefaultSchedulerGetNodes(t *testing.T) {
	p := startForTest(t, Options{})
	createPlainPod(t, p, "large", "8")
	awaitPod(t, p, "large", "runs", isRunning)
}

// The example's pod gets a node. kube-scheduler binds the pods of default-scheduler, and Drover launches no node for them.
func TestWithTheChartsDefaultsOnlyPodsOfDroversSchedulerGetNodes(t *testing.T) {
	p := startForTest(t, Options{KubeScheduler: true})
	createPlainPod(t, p, "small", "1")
	awaitPod(t, p, "small", "runs", isRunning)
	createPlainPod(t, p, "large", "8")
	awaitPod(t, p, "large", "is unschedulable", conditions.IsUnschedulable)

	_, err := p.kubectl(t.Context(), "apply", "-f", "manifests/examples/pod.yaml")
	must(t, err)
	awaitPod(t, p, "trainer", "runs", isRunning)

	// The large pod is older than the trainer, so its request would exist by now.
	var requests fleetv1alpha1.CapacityRequestList
	must(t, p.client.List(t.Context(), &requests))
	for _, request := range requests.Items {
		if !strings.HasPrefix(request.Name, "cr-trainer-") {
			t.Errorf("there is a request %s, want none for the pods of default-scheduler", request.Name)
		}
	}
	awaitPod(t, p, "large", "is still unschedulable", conditions.IsUnschedulable)
}

// startForTest starts a playground, and stops it after the test.
func startForTest(t *testing.T, o Options) *Playground {
	t.Helper()
	o.Dir = t.TempDir()
	o.Console = NewConsole(os.Stdout)
	p, err := Start(t.Context(), o)
	must(t, err)
	t.Cleanup(func() {
		if err := p.Stop(); err != nil {
			t.Error(err)
		}
	})
	return p
}

// createPlainPod creates a pod of default-scheduler.
func createPlainPod(t *testing.T, p *Playground, name, cpu string) {
	t.Helper()
	pod := builders.Pod(metav1.NamespaceDefault, name).Scheduler(corev1.DefaultSchedulerName).Requests("cpu", cpu).Obj()
	must(t, p.client.Create(t.Context(), pod))
}

func awaitPod(t *testing.T, p *Playground, name, state string, holds func(*corev1.Pod) bool) {
	t.Helper()
	poller.Until(t, "pod "+name+" "+state, func(ctx context.Context) error {
		var pod corev1.Pod
		if err := p.client.Get(ctx, client.ObjectKey{Namespace: metav1.NamespaceDefault, Name: name}, &pod); err != nil {
			return err
		}
		return polling.Expect(holds(&pod), fmt.Sprint(pod.Status.Phase, pod.Status.Conditions))
	})
}

func isRunning(pod *corev1.Pod) bool { return pod.Status.Phase == corev1.PodRunning }
