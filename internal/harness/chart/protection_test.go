package chart

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const (
	doNotDisrupt = "karpenter.sh/do-not-disrupt"
	noScaleDown  = "cluster-autoscaler.kubernetes.io/scale-down-disabled"
)

// checkProtectionOfNodes tries each way to set Karpenter's annotation. It is refused only where it would not protect the Node.
func checkProtectionOfNodes(c *cluster) {
	const (
		drovers   = "labels: {fleet.lucy.sh/provisioned: a, karpenter.sh/nodepool: general}"
		protected = doNotDisrupt + ": 'true'"
		takenOver = "fleet.lucy.sh/taken-over: 'true'"
		set       = doNotDisrupt + "=true"
		patch     = `-p={"metadata":{"annotations":{"` + doNotDisrupt + `":"true"}}}`
	)
	manifest := func(name, labels, annotations string) string {
		file := filepath.Join(c.t.TempDir(), "node.yaml")
		text := fmt.Sprintf("apiVersion: v1\nkind: Node\nmetadata:\n  name: %s\n  %s\n  annotations: {%s}\n", name, labels, annotations)
		c.check(os.WriteFile(file, []byte(text), 0o600))
		return "--filename=" + file
	}
	taken := manifest("taken", drovers, protected+","+takenOver)
	c.check(c.kubectl("create", taken,
		manifest("removed", drovers, takenOver),
		manifest("protected-before", drovers, protected),
		manifest("of-another-provider", "labels: {fleet.lucy.sh/provisioned: a}", "")))
	c.check(c.kubectl("label", "nodeclaim/general-1", "fleet.lucy.sh/provisioned=a"))
	c.check(c.kubectl("annotate", "nodeclaim/general-1", set, "fleet.lucy.sh/taken-over=true"))

	for _, args := range [][]string{
		{"annotate", "node/taken", set},
		{"annotate", "node/taken", set, "--overwrite"},
		{"annotate", "node/removed", set},
		{"annotate", "nodeclaim/general-1", set},
		{"patch", "node/taken", patch},
		{"patch", "node/removed", patch, "--field-manager=kubectl-edit"},
		{"apply", manifest("taken", "", protected)},
		{"apply", manifest("taken", "", protected+",reason: debugging"), "--server-side"},
		{"apply", manifest("taken", "", protected), "--server-side", "--field-manager=terraform"},
	} {
		c.until(fmt.Sprint(args, " is refused"), func(context.Context) string {
			if err := c.kubectl(append(args, "--dry-run=server")...); !strings.Contains(message(err), noScaleDown) {
				return fmt.Sprintf("got error %v, want one that names %s", err, noScaleDown)
			}
			return ""
		})
	}
	c.until("another client is warned", func(context.Context) string {
		if err := c.kubectl("patch", "node/taken", patch, "--field-manager=script", "--warnings-as-errors"); !strings.Contains(message(err), noScaleDown) {
			return fmt.Sprintf("got %v, want a warning that names %s", err, noScaleDown)
		}
		return ""
	})
	for _, args := range [][]string{
		{"annotate", "node/taken", noScaleDown + "=true"},
		{"annotate", "node/taken", noScaleDown + "=true", set},
		{"annotate", "node/taken", "team=blue"},
		{"annotate", "node/taken", doNotDisrupt + "-"},
		{"annotate", "node/protected-before", set},
		{"annotate", "node/of-another-provider", set},
		{"cordon", "taken"},
		{"apply", taken},
		{"apply", taken, "--server-side"},
		{"apply", manifest("taken", "", "team: blue"), "--server-side"},
		{"patch", "node/taken", patch, "--field-manager=kubelet"},
		{"patch", "node/taken", patch, "--field-manager=karpenter"},
		{"patch", "nodeclaim/general-1", patch, "--type=merge", "--field-manager=karpenter"},
		{"patch", "node/removed", patch, "--field-manager=drover-autoscaler", "--as=system:serviceaccount:" + system + ":drover-autoscaler"},
	} {
		if err := c.kubectl(append(args, "--dry-run=server")...); err != nil {
			c.t.Error(err)
		}
	}
}
