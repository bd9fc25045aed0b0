package main

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/component-base/cli"
	fwk "k8s.io/kube-scheduler/framework"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/cmd/scheduler/app"
)

// ownPlugin is set if the test binary has to run a user's scheduler. Its value is the name of the user's plugin.
const ownPlugin = "DROVER_TEST_OWN_PLUGIN"

func mainWithPlugin(name string) {
	factory := func(context.Context, runtime.Object, fwk.Handle) (fwk.Plugin, error) {
		return labelFilter{name: name}, nil
	}
	os.Exit(cli.Run(app.NewCommand(app.WithPlugin(name, factory))))
}

// labelFilter rejects all nodes for a pod with the label rejected.
type labelFilter struct{ name string }

func (f labelFilter) Name() string { return f.name }

func (labelFilter) Filter(_ context.Context, _ fwk.CycleState, pod *corev1.Pod, _ fwk.NodeInfo) *fwk.Status {
	if pod.Labels["rejected"] != "" {
		return fwk.NewStatus(fwk.UnschedulableAndUnresolvable, "the own plugin has rejected it")
	}
	return nil
}

func TestAUsersPluginRunsBesideDroversPlugins(t *testing.T) {
	c, ns := newClient(t)
	addNode(t, c, "filtered", "2")
	t.Setenv(ownPlugin, "Own")
	const enabled = "    multiPoint:\n      enabled:\n"
	p := startScheduler(t, configFile(t, "manifests/chart/config/scheduler.yaml", enabled, enabled+"      - name: Own\n"))
	defer p.stop(t)
	rejected := pod(ns, "rejected", "1")
	rejected.Labels = map[string]string{"rejected": "true"}
	create(t, c, rejected)
	create(t, c, pod(ns, "big", "4"))
	eventually(t, p, "the user's plugin rejects one pod, and the other has a request", func(ctx context.Context) (bool, error) {
		if err := c.Get(ctx, client.ObjectKeyFromObject(rejected), rejected); err != nil {
			return false, err
		}
		conditions := rejected.Status.Conditions
		isRejected := len(conditions) > 0 && strings.Contains(conditions[0].Message, "the own plugin has rejected it")
		got, err := requests(ctx, c, ns)
		return isRejected && got["big"] != nil, err
	})
}

func TestAPluginWhoseNameIsTakenStopsTheScheduler(t *testing.T) {
	file := configFile(t, "manifests/chart/config/scheduler.yaml")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"CapacityRequest": "adding a plugin to the plugins of drover-scheduler: a plugin named CapacityRequest already exists",
		"NodeAffinity":    "adding a plugin to the plugins of kube-scheduler: a plugin named NodeAffinity already exists",
	} {
		cmd := exec.CommandContext(t.Context(), self, "--config="+file, "--secure-port=0", "--write-config-to="+file+".out")
		cmd.Env = append(os.Environ(), ownPlugin+"="+name)
		if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), want) {
			t.Errorf("%s: got %q and %v, want an error with %q", name, out, err, want)
		}
	}
}
