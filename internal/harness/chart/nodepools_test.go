package chart

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/drover-sh/drover/internal/harness/controlplane"
	"github.com/drover-sh/drover/internal/harness/machines"
)

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) kubectl(args ...string) error {
	path, err := controlplane.Binary("kubectl")
	c.check(err)
	if out, err := exec.CommandContext(c.t.Context(), path, append(args, "--kubeconfig", c.plane.Kubeconfig())...).CombinedOutput(); err != nil {
		return fmt.Errorf("kubectl %v: %w: %s", args, err, out)
	}
	return nil
}

// refuses checks that an installation or upgrade fails with a reason.
func (c *cluster) refuses(values, reason string) {
	c.t.Helper()
	_, err := Helm(c.t.Context(), "upgrade", "--install", "drover", Dir, "--set", values, "--kubeconfig", c.plane.Kubeconfig())
	if !strings.Contains(message(err), reason) {
		c.t.Fatalf("%s: got error %v, want one with %q", values, err, reason)
	}
}

// installKarpenter creates Karpenter's CRDs and testdata/nodepools.yaml.
func (c *cluster) installKarpenter() {
	c.t.Helper()
	root, err := controlplane.RepositoryRoot()
	c.check(err)
	_, crds, err := machines.KarpenterModule(root)
	c.check(err)
	c.check(c.kubectl("create", "-f", strings.Join(crds, ",")))
	c.until("Karpenter's objects exist", func(context.Context) string { return message(c.kubectl("apply", "-f", "testdata/nodepools.yaml")) })
}

// The chart reads the cluster for these decisions, so they share one API server.
func TestReleaseWithNodePools(t *testing.T) {
	c := startCluster(t)
	c.refuses(nodePoolMode, "First install Karpenter")
	c.installKarpenter()
	c.refuses(nodePoolMode, "karpenter.nodePools.namespace: kube-system: must be karpenter")

	const values = nodePoolMode + "karpenter.nodePools.namespace=karpenter,"
	c.helm("install", "drover", Dir, "--set", values)
	checkPatchesOfTheAutoscaler(c)
	checkPatchesOfTheManager(c)
	checkProtectionOfNodes(c)

	c.check(c.kubectl("annotate", "nodepool", "general", "fleet.lucy.sh/taken-over=true"))
	const off = fileMode + "karpenter.fence=false"
	c.refuses(off, "must be true while NodePool general is taken over")
	c.check(c.kubectl("annotate", "nodepool", "general", "fleet.lucy.sh/taken-over-"))
	// An installation before Kubernetes 1.36 has this annotation.
	c.check(c.kubectl("annotate", "-n", system, "deployment/drover-manager", "drover.sh/serves-kube-scheduler=true"))
	c.helm("upgrade", "drover", Dir, "--set", off)
	config, err := c.clients.CoreV1().ConfigMaps(system).Get(t.Context(), "drover-manager-config", metav1.GetOptions{})
	c.check(err)
	if text := config.Data["manager.yaml"]; !strings.Contains(text, "default-scheduler") {
		t.Errorf("after an upgrade of the cluster, the manager does not serve kube-scheduler any more:\n%s", text)
	}
}

func checkPatchesOfTheAutoscaler(c *cluster) {
	const (
		takeOver = `{"metadata":{"annotations":{"fleet.lucy.sh/taken-over":"true"}},"spec":{"limits":{"fleet.lucy.sh/taken-over":"-1"}}}`
		adopt    = `{"metadata":{"labels":{"fleet.lucy.sh/provisioned":"a"},` +
			`"annotations":{"karpenter.sh/do-not-disrupt":"true","fleet.lucy.sh/taken-over":"true","fleet.lucy.sh/request":"{}"}}}`
		giveBack = `{"metadata":{"labels":{"fleet.lucy.sh/provisioned":null,"fleet.lucy.sh/machine":null},` +
			`"annotations":{"karpenter.sh/do-not-disrupt":null,"fleet.lucy.sh/cordoned-by-reclaim":null}},"spec":{"unschedulable":null}}`
	)
	checkPatches(c, "drover-autoscaler", []patchCase{
		{"node/system", adopt, "only nodes and NodeClaims with the label karpenter.sh/nodepool"},
		{"nodepool/general", takeOver, ""},
		{"nodepool/unlimited", takeOver, ""},
		{"nodepool/general", `{"metadata":{"labels":{"fleet.lucy.sh/managed":"false"}}}`, ""},
		{"nodepool/general", `{"metadata":{"labels":{"fleet.lucy.sh/managed":"true"}}}`, "only to false"},
		{"nodepool/general", `{"spec":{"limits":{"cpu":2000}}}`, "of a NodePool"},
		{"nodepool/general", `{"spec":{"limits":null}}`, "of a NodePool"},
		{"nodepool/general", `{"spec":{"template":{"spec":{"expireAfter":"1h"}}}}`, "of a NodePool"},
		{"nodeclaim/general-1", adopt, ""},
		{"nodeclaim/general-1", `{"metadata":{"finalizers":null}}`, "of a node or NodeClaim"},
		{"node/cordoned", adopt, ""},
		{"node/cordoned", `{"metadata":{"labels":{"team":"blue"}}}`, "of a node or NodeClaim"},
		{"node/cordoned", giveBack, "uncordon only those"},
		{"node/draining", giveBack, ""},
		{"node/draining", `[{"op":"remove","path":"/spec/taints/0"}]`, ""},
		{"node/draining", `{"spec":{"taints":null}}`, "remove only those of fleet.lucy.sh"},
		{"node/draining", `[{"op":"add","path":"/spec/taints/-","value":{"key":"fleet.lucy.sh/new","effect":"NoExecute"}}]`, "may add no taint"},
	})
}

func checkPatchesOfTheManager(c *cluster) {
	const refusal = "may only remove the limit"
	// Unlike the manager, kubectl reads an object before it patches it.
	c.check(c.kubectl("create", "clusterrole", "reader", "--verb=get", "--resource=nodepools"))
	c.check(c.kubectl("create", "clusterrolebinding", "reader", "--clusterrole=reader", "--serviceaccount="+system+":drover-manager"))
	checkPatches(c, "drover-manager", []patchCase{
		{"nodepool/general", `{"spec":{"limits":{"fleet.lucy.sh/taken-over":"-1"}}}`, refusal},
		{"nodepool/general", `{"spec":{"limits":{"fleet.lucy.sh/taken-over":null}}}`, ""},
		{"nodepool/unlimited", `{"spec":{"limits":{"fleet.lucy.sh/taken-over":null}}}`, ""},
		{"nodepool/general", `{"spec":{"limits":null}}`, refusal},
		{"nodepool/general", `{"spec":{"weight":7}}`, refusal},
		{"nodepool/general", `{"metadata":{"labels":{"fleet.lucy.sh/managed":"false"}}}`, refusal},
	})
}

type patchCase struct{ object, patch, refusal string }

// checkPatches tries patches with a ServiceAccount. The first one has to be refused, which shows that the API server has loaded the policy.
func checkPatches(c *cluster, account string, cases []patchCase) {
	for _, p := range cases {
		kind := "merge"
		if strings.HasPrefix(p.patch, "[") {
			kind = "json"
		}
		c.until(p.object+" "+p.patch, func(context.Context) string {
			err := c.kubectl("patch", p.object, "--type", kind, "-p", p.patch, "--dry-run=server", "--as", "system:serviceaccount:"+system+":"+account)
			if (err == nil) != (p.refusal == "") || !strings.Contains(message(err), p.refusal) {
				return fmt.Sprintf("got error %v, want %q", err, p.refusal)
			}
			return ""
		})
	}
}
