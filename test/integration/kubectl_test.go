package integration

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/controlplane"
)

// slowOfferings has nodes that start slowly, and no stock of GPU nodes.
const slowOfferings = `
apiVersion: config.drover.sh/v1alpha1
kind: OfferingList
offerings:
- name: cpu-16
  allocatable: {cpu: "16", memory: 64Gi}
  cost: 1
  provisioningTime: 1h
  domains: [{name: zone-a, stock: 20}]
- name: gpu-8
  allocatable: {cpu: "96", memory: 1000Gi, nvidia.com/gpu: "8"}
  cost: 30
  domains: [{name: zone-a, stock: 0}]
`

// TestKubectlDrover checks the output of the kubectl plugin with running programs.
func TestKubectlDrover(t *testing.T) {
	t.Run("pods that wait", func(t *testing.T) {
		startFleet(t, fleetOptions{offerings: slowOfferings, autoscaler: func(c *configv1alpha1.AutoscalerConfiguration) {
			c.Provider.KWOK.LaunchLatency = of(time.Hour)
		}})
		ns := namespace(t, "kubectl")
		staticNode(t, "small", "cpu", "1")
		pod(t, ns, "web", requests("cpu", "2"))
		pod(t, ns, "train", requests("nvidia.com/gpu", "8"))
		expectOutput(t, `
Pod kubectl/web
  pod        web has waited for a node for TIME.
  scheduler  drover-scheduler says: NODES: 1 Insufficient cpu
  request    cr-web-ID was written TIME ago, and the autoscaler has received it.
  roll-up    Row ID has 1 pod that needs 2 cpu. 1 has no node.
  verdict    1 node is on the way, with room for 1 of these pods.
  machine    cpu-16-ID (cpu-16 in zone-a) is Provisioning.
  time       It is expected to be ready in TIME.
`, "why", "web", "-n", ns)
		expectOutput(t, `
Pod kubectl/train
  pod        train has waited for a node for TIME.
  scheduler  drover-scheduler says: NODES: 1 Insufficient nvidia.com/gpu
  request    cr-train-ID was written TIME ago, and the autoscaler has received it.
  roll-up    Row ID has 1 pod that needs 8 nvidia.com/gpu. 1 has no node.
  verdict    The autoscaler cannot serve 1 pod of this shape: no stock left of gpu-8 (zone-a); the nearest offering is gpu-8.
`, "why", "train", "-n", ns)
		expectOutput(t, `
Cost: 1.00 an hour; the lowest possible cost of the pods is 30.00
Evictions in the last hour: ANY

Demand:
  PENDING  PODS  CPU  MEMORY  OTHER             WORKLOADS      GANG
  1        1     -    -       8 nvidia.com/gpu  kubectl/train
  1        1     2    -       -                 kubectl/web

Machines:
  NODES  INSTANCE TYPE  PHASE         READY IN  MESSAGE
  1      cpu-16         Provisioning  TIME

Shortfalls:
  WORKLOADS      REASON
  kubectl/train  The autoscaler cannot serve 1 pod of this shape: no stock left of gpu-8 (zone-a); the nearest offering is gpu-8

Other pending pods:
  PODS  WORKLOAD     REASON
  1     kubectl/web  nodes are on the way for such pods

Offerings:
  OFFERING  AVAILABLE  AVAILABILITY  COST/H
  cpu-16    19         High          1
  gpu-8     0          None          30

Groups: no sharded controller
`, "status")
	})
	t.Run("a workload of Kueue", func(t *testing.T) {
		k := startKueue(t, "kubectl-kueue")
		k.hint("h100", 1)
		k.queue(fleetv1alpha1.CapacityCheckConfigSpec{}, "64", "h100")
		k.job("train", 4, "8")
		expectOutput(t, `
Job kubectl-kueue/train
  kueue      Workload job-train-ID has waited in queue queue for TIME.
  quota      Quota reserved in ClusterQueue kubectl-kueue
  check      kubectl-kueue is Pending: needs 4 × 8 nvidia.com/gpu in flavor h100; no node has room for a pod, and machines can be launched for only 1 pod; its start is unknown, as there are too few nodes and too little stock, even after all running jobs have ended; next check in 40 s
`, "why", "job/train", "-n", k.ns)
	})
}

// Text that differs from run to run, and messages of kube-scheduler about other nodes.
var (
	nodesSay = regexp.MustCompile(`0/\d+ nodes are available: (1 Insufficient [a-z./]*[a-z]).*`)
	evicted  = regexp.MustCompile(`(Evictions in the last hour: ).*`) // by earlier tests
	times    = regexp.MustCompile(`\b(\d+[hms])+\b`)
	ids      = regexp.MustCompile(`\b[0-9a-f]{16}\b|\b((?:cr-\w+|cpu-16|job-train)-)\w+`)
	// ownPods are the rows of Drover's own pods, which the suite holds with a scheduling gate. They also widen the column of workloads.
	ownPods = regexp.MustCompile(`(?m)^ +\d+ +fleet-system/.*\n`)
	padding = regexp.MustCompile(`  +`)
)

// expectOutput runs kubectl drover until it prints the text, in which TIME replaces durations and ID generated names.
func expectOutput(t *testing.T, want string, args ...string) {
	t.Helper()
	awaitOutput(t, args, want, func(got string) bool {
		got = evicted.ReplaceAllString(nodesSay.ReplaceAllString(got, "NODES: $1"), "${1}ANY")
		got = ids.ReplaceAllString(times.ReplaceAllString(got, "TIME"), "${1}ID")
		got = ownPods.ReplaceAllString(got, "")
		return padding.ReplaceAllString(strings.TrimSpace(got), "  ") == padding.ReplaceAllString(strings.TrimSpace(want), "  ")
	})
}

// expectParts runs kubectl drover until its output contains all parts.
func expectParts(t *testing.T, args []string, parts ...string) {
	t.Helper()
	awaitOutput(t, args, "\n"+strings.Join(parts, "\n"), func(got string) bool {
		return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(got, part) })
	})
}

func awaitOutput(t *testing.T, args []string, want string, matches func(string) bool) {
	t.Helper()
	path, err := controlplane.Program("kubectl-drover")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", filepath.Dir(path)+string(os.PathListSeparator)+os.Getenv("PATH"))
	eventually(t, "kubectl drover "+strings.Join(args, " ")+" prints"+want, func(ctx context.Context) (bool, string) {
		cmd := exec.CommandContext(ctx, env.kubectl, slices.Concat([]string{"drover"}, args, []string{"--kubeconfig", env.cp.Kubeconfig()})...)
		out, err := cmd.CombinedOutput()
		return err == nil && matches(string(out)), fmt.Sprint("\n", string(out), err)
	})
}
