package main

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/conditions"
)

// The message of preemption shows which search has run. Only kube-scheduler's own makes a dry run on a node without a lower pod.
func TestOnlyAProfileWithAPluginOfDroverUsesItsSearch(t *testing.T) {
	c, ns := newClient(t)
	addNode(t, c, "full", "2")
	running := pod(ns, "running", "2")
	running.Spec.NodeName = "full"
	create(t, c, running)
	plainProfile := "- schedulerName: plain\n  plugins: {queueSort: {disabled: [{name: PrioritySort}], enabled: [{name: UntriedFirst}]}}\n"
	p := startScheduler(t, configFile(t, "manifests/chart/config/scheduler.yaml", "profiles:\n", "profiles:\n"+plainProfile))
	defer p.stop(t)
	for profile, want := range map[string]string{"drover-scheduler": "1 Preemption is not helpful", "plain": "1 No preemption victims found"} {
		pending := pod(ns, profile, "1")
		pending.Spec.SchedulerName = profile
		create(t, c, pending)
		eventually(t, p, "the pod of "+profile+" has the message "+want, func(ctx context.Context) (bool, error) {
			err := c.Get(ctx, client.ObjectKeyFromObject(pending), pending)
			message := conditions.SchedulerMessage(pending)
			return strings.Contains(message, "1 Insufficient cpu") && strings.Contains(message, want), err
		})
	}
}

func TestTheWrittenConfigurationLacksThePluginsOfTheIndex(t *testing.T) {
	file := configFile(t, "manifests/chart/config/scheduler.yaml")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), self, "--config="+file, "--secure-port=0", "--write-config-to="+file+".out")
	cmd.Env = append(os.Environ(), asScheduler+"=1")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	written, err := os.ReadFile(file + ".out")
	if err != nil || !strings.Contains(string(written), "name: PodTopologySpread") || strings.Contains(string(written), "Indexed") {
		t.Errorf("got error %v and this configuration:\n%s", err, written)
	}
}
