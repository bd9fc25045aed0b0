package integration

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/harness/pages"
)

// TestReadmeEnablesTheKueueCheck runs the commands of the README, at most five. Then a workload is admitted.
func TestReadmeEnablesTheKueueCheck(t *testing.T) {
	commands := commandsOf(t, "README.md", "Enable the Kueue admission check")
	if len(commands) == 0 || len(commands) > 5 {
		t.Fatalf("%d commands, expected one to five: %q", len(commands), commands)
	}
	t.Cleanup(func() { redeploy(t) }) // after the manager has stopped, because this deletes its roles
	k := startKueue(t, "kueue-readme")
	k.hint("a3-highgpu-8g", 4)
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		background := client.PropagationPolicy(metav1.DeletePropagationBackground)
		if err := k.client.DeleteAllOf(ctx, &batchv1.Job{}, client.InNamespace("default"), background); err != nil {
			t.Error(err)
		}
		if out, err := kubectl(ctx, "delete", "-n", "default", "localqueue", "training"); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	})
	for _, command := range commands[:len(commands)-1] {
		mustEnter(t, command)
	}
	// A user repeats the command until there is a workload.
	eventually(t, "the last command shows the admitted workload", func(ctx context.Context) (bool, string) {
		last := commands[len(commands)-1]
		out, err := enter(ctx, last)
		if err != nil && ctx.Err() == nil {
			t.Fatalf("%s: %v\n%s", last, err, out)
		}
		return strings.Contains(out, "ADMITTED"), out
	})
	eventually(t, "the example's workload is admitted", func(ctx context.Context) (bool, string) {
		var wls kueue.WorkloadList
		if err := k.client.List(ctx, &wls, client.InNamespace("default")); err != nil {
			return false, err.Error()
		}
		byName := map[string]*kueue.Workload{}
		for i := range wls.Items {
			byName[wls.Items[i].Name] = &wls.Items[i]
		}
		return len(wls.Items) == 1 && is(&wls.Items[0], kueue.WorkloadAdmitted), summary(byName)
	})
	if out, err := kubectl(t.Context(), "wait", "--for=condition=Active", "--timeout=60s", "clusterqueue/training"); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// enter runs a command of a page with additional arguments.
func enter(ctx context.Context, command pages.Command, more ...string) (string, error) {
	args := append(slices.Clone(command.Args[1:]), more...)
	if command.Args[0] == "helm" {
		// The suite has created some of the objects with kubectl.
		return chart.Helm(ctx, append(args, "--take-ownership", "--force-conflicts", "--kubeconfig", env.cp.Kubeconfig())...)
	}
	run := exec.CommandContext(ctx, env.kubectl, args...)
	run.Dir = env.root
	run.Env = append(os.Environ(), "KUBECONFIG="+env.cp.Kubeconfig())
	out, err := run.CombinedOutput()
	return string(out), err
}

// commandsOf returns the commands in a section of a page.
func commandsOf(t *testing.T, page, title string) []pages.Command {
	t.Helper()
	commands, err := pages.Commands(filepath.Join(env.root, page), title, "kubectl", "helm", "make")
	if err != nil {
		t.Fatal(err)
	}
	return commands
}

// redeploy installs the suite's manifests again. It first deletes all pods: a Deployment without available pods does not delete
// those of an old template.
func redeploy(t *testing.T) {
	t.Helper()
	ctx, cancel := cleanupContext()
	defer cancel()
	if err := scaleToZero(ctx); err != nil {
		t.Error(err)
	}
	if err := installChart(ctx); err != nil {
		t.Error(err)
	}
}

// scaleToZero deletes all pods of the manifests.
func scaleToZero(ctx context.Context) error {
	if out, err := kubectl(ctx, "-n", system, "scale", "deployment", "--all", "--replicas=0"); err != nil {
		return fmt.Errorf("%w\n%s", err, out)
	}
	state, gone := poll(ctx, func(ctx context.Context) (bool, string) {
		var pods corev1.PodList
		failure := list(ctx, &pods, client.InNamespace(system))
		return failure == "" && len(pods.Items) == 0, fmt.Sprintf("%d pods %s", len(pods.Items), failure)
	})
	if !gone {
		return fmt.Errorf("pods of the manifests are not deleted: %s", state)
	}
	return nil
}
