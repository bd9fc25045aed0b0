package aws

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/harness/chart"
	"github.com/drover-sh/drover/internal/harness/machines"
)

const agentTaint = "node.cilium.io/agent-not-ready"

func TestAnOfferingsFile(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.changeEC2(func(e *machines.EC2) {
		e.Reservations = []machines.Reservation{{ID: "cr-1", Type: "m5.xlarge", Zone: zoneB, Count: 1}}
	})
	b.apply(nodeClass("default", withReservations), nodePool("general", "default"))
	b.must("helm", "install", "drover", chart.Dir, "-f", writeOfferings(b),
		"--set", "karpenter.enabled=true,karpenter.startupTaints[0].effect=NoSchedule,karpenter.startupTaints[0].key="+agentTaint)
	b.awaitDrover()

	pods := map[string]*builders.PodBuilder{
		"c6g.large/us-west-2c/on-demand": app("arm", "ephemeral-storage", "10Gi", "vpc.amazonaws.com/pod-eni", "1").
			NodeSelector("karpenter.k8s.aws/instance-family", "c6g").NodeSelector("topology.ebs.csi.aws.com/zone", zoneC),
		"g4dn.8xlarge/us-west-2a/on-demand": app("efa", "nvidia.com/gpu", "1", "vpc.amazonaws.com/efa", "1").NodeSelector(corev1.LabelTopologyZone, zoneA),
		"m5.xlarge/us-west-2b/reserved":     app("plain", "cpu", "3").NodeSelector(corev1.LabelTopologyZone, zoneB),
	}
	for _, pod := range pods {
		b.deploy(1, pod.Scheduler("drover-scheduler"))
	}
	startAgents(b, 0, len(pods))
	for want, pod := range pods {
		if l := b.awaitLaunches(pod.Obj().Name, 1)[0]; l.Pool.String() != want {
			t.Errorf("%s runs on %s, want %s", pod.Obj().Name, l, want)
		}
	}
	if periods := b.kubectl("get", "nodeclaims", "-o=jsonpath={.items[*].spec.terminationGracePeriod}"); periods != "" {
		t.Errorf("Karpenter would delete protected pods after %s", periods)
	}

	b.eventually("Karpenter no longer looks for a NodePool without a name", func() error {
		claims := b.kubectl("get", "nodeclaims", "-o=name", "-l", poolLabel)
		return unless(claims == "", "these have the label %s: %s", poolLabel, claims)
	})
	b.run("a new image replaces only the nodes that need it", func(b *bench) {
		old := b.awaitLaunches("arm", 1)[0]
		b.changeEC2(func(e *machines.EC2) { e.Images = map[string]int{"arm64": 1} })
		startAgents(b, len(pods), 1)
		b.awaitTermination(old)
		b.awaitRunning("arm", 1)
		if all := b.launches(); len(all) != len(pods)+1 {
			b.t.Errorf("got the launches %v, want one for each pod and one replacement", all)
		}
	})
	b.run("the autoscaler may not adopt a NodeClaim of Karpenter", func(b *bench) {
		b.deploy(1, app("other"))
		_, err := b.command("", "kubectl", "label", "nodeclaim", b.awaitLaunches("other", 1)[0].NodeClaim, "fleet.lucy.sh/provisioned=true",
			"--as=system:serviceaccount:fleet-system:drover-autoscaler")
		b.check(unless(err != nil && strings.Contains(err.Error(), "may change only NodeClaims with the label"), "got %v", err))
	})
	b.run("only administrators read that the node class is not Ready", func(b *bench) {
		b.kubectl("patch", "ec2nodeclass", "default", "--type=merge", "-p", `{"spec": {"subnetSelectorTerms": [{"tags": {"no": "such"}}]}}`)
		b.kubectl("wait", "--for=condition=Ready=False", "--timeout="+waitTimeout.String(), "ec2nodeclass/default")
		b.create(app("late").Scheduler("drover-scheduler").NodeSelector(corev1.LabelInstanceTypeStable, "t3.large").Obj())
		const cause = "EC2NodeClass default is not Ready"
		var events string
		b.eventually("an Event of the request says that the launch has failed", func() error {
			events = b.kubectl("get", "events", "--field-selector=involvedObject.kind=CapacityRequest")
			return unless(strings.Contains(events, "failed: only administrators see the error"), "got %s", events)
		})
		b.check(unless(!strings.Contains(events, cause), "tenants read the provider's text: %s", events))
		b.eventually("an UpcomingNode names the node class", func() error {
			upcoming := b.kubectl("get", "upcomingnodes", "-n", droverNamespace, "-o=yaml")
			return unless(strings.Contains(strings.Join(strings.Fields(upcoming), " "), cause), "got %s", upcoming)
		})
	})
}

// writeOfferings writes values with all instance types, from the metrics of Karpenter's leader. The standby has none.
func writeOfferings(b *bench) (file string) {
	b.kubectl("wait", "--for=jsonpath={.status.capacityReservations}", "--timeout="+waitTimeout.String(), "ec2nodeclass/default")
	class := b.kubectl("get", "ec2nodeclass", "default", "-o", "yaml")
	leader, err := b.karpenter.Leader(b.t.Context())
	b.check(err)
	file = filepath.Join(b.t.TempDir(), "values.yaml")
	for replica, url := range b.karpenter.Metrics {
		command := []string{"drover-autoscaler", "offerings", "--url", url, "--node-class", "-", "-o", "values"}
		if replica != leader {
			_, err := b.command(class, command...)
			b.check(unless(err != nil && strings.Contains(err.Error(), "leader"), "got %v from the standby, want an error that names the leader", err))
			continue
		}
		b.eventually("the offerings have the reservation", func() error {
			values, err := b.command(class, command...)
			b.check(os.WriteFile(file, []byte(values), 0o600))
			return unless(strings.Contains(values, "cr-1"), "got %q, %v", values, err)
		})
	}
	return file
}

// startAgents removes the startup taint from the nodes of count launches, beginning with the index first. It fails if a node lacks the taint.
func startAgents(b *bench, first, count int) {
	b.t.Helper()
	for i := first; i < first+count; i++ {
		b.eventually("a new node has the startup taint", func() error {
			all := b.launches()
			if err := unless(i < len(all) && all[i].NodeClaim != "", "the launches are %v", all); err != nil {
				return err
			}
			// Karpenter adds the taint again until it has registered the node.
			b.kubectl("wait", "--for=condition=Registered", "--timeout="+waitTimeout.String(), "nodeclaim", all[i].NodeClaim)
			node := b.node(all[i].Node)
			at := slices.IndexFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == agentTaint })
			b.check(unless(at >= 0, "%s has the taints %v, want %s", node.Name, node.Spec.Taints, agentTaint))
			node.Spec.Taints = slices.Delete(node.Spec.Taints, at, at+1)
			return b.client.Update(b.t.Context(), node)
		})
	}
}
