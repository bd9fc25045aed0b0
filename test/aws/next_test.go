package aws

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/machines"
)

// newNextBench starts a bench with Karpenter 1.15 and these feature gates.
func newNextBench(t *testing.T, gates string) *bench {
	if machines.NextKarpenter() == "" {
		t.Skip("make test-next-karpenter runs it")
	}
	t.Parallel()
	return newBench(t, func(e *machines.EC2) { e.FeatureGates = gates })
}

func (b *bench) setDisruption(pool, json string) {
	b.t.Helper()
	b.kubectl("patch", "nodepool", pool, "--type=merge", "-p", `{"spec": {"disruption": `+json+`}}`)
}

func TestNextKarpenterErasesDeletionCostsOnce(t *testing.T) {
	b := newNextBench(t, "PodDeletionCostManagement=true")
	b.timeout = 8 * time.Minute // in a quiet cluster, Karpenter looks at the costs only every five minutes
	b.apply(nodePool("general", "default", in(corev1.LabelInstanceTypeStable, "m5.xlarge"), in(capacityTypeLabel, "on-demand")))
	b.setDisruption("general", `{"consolidateAfter": "0s"}`)
	b.install("autoscaler.config.policy.evictionPrice=1000")
	b.takeOver("general")
	b.deploy(2, app("batch", "cpu", "2100m"))
	b.awaitRunning("batch", 2)
	b.deploy(4, app("web", "cpu", "700m"))
	b.awaitRunning("web", 4)
	b.kubectl("delete", "deployment", "batch")

	var erased []corev1.Pod
	b.eventually("Karpenter has erased the costs on the retiring node", func() error {
		erased = slices.DeleteFunc(b.running("web"), func(p corev1.Pod) bool {
			return p.Annotations[fleetv1alpha1.AnnotationDeletionCost] == "" || p.Annotations[corev1.PodDeletionCost] != ""
		})
		return unless(len(erased) == 2, "%d pods have lost theirs", len(erased))
	})
	// When the manager restores a mark for the second time, it has finished a step for this node.
	retiring := erased[0].Spec.NodeName
	for range 2 {
		b.kubectl("annotate", "node", retiring, fleetv1alpha1.AnnotationRetiring+"-")
		b.eventually("the node is marked again", func() error {
			return unless(b.node(retiring).Annotations[fleetv1alpha1.AnnotationRetiring] != "", "it is not")
		})
	}
	for _, pod := range erased {
		if now := b.kubectl("get", "pod", pod.Name, "-o=jsonpath={.metadata.resourceVersion}"); now != pod.ResourceVersion {
			t.Errorf("%s was written again", pod.Name)
		}
	}

	b.install("autoscaler.config.policy.evictionPrice=0")
	b.eventually("a node is removed", func() error { return unless(len(b.instances()) == 1, "%v run", b.instances()) })
	b.awaitRunning("web", 4)
}

func TestNextKarpenterAndItsNewFields(t *testing.T) {
	b := newNextBench(t, "NodeRepair=true")
	instanceTypes := in(corev1.LabelInstanceTypeStable, "m5.large", "m5.xlarge")
	onDemand := in(capacityTypeLabel, "on-demand")
	b.apply(nodeClass("enclaves", "enclaveOptions: {enabled: false}"), nodePool("enclaves", "enclaves", instanceTypes, onDemand),
		nodePool("repaired", "default", instanceTypes, onDemand))
	b.setDisruption("repaired", `{"budgets": [{"nodes": "0", "reasons": ["Unhealthy"]}]}`)
	b.install()
	b.takeOver("enclaves", "repaired")

	b.run("Karpenter gets a NodePool with enclaves back", func(b *bench) {
		b.apply(nodeClass("enclaves", "enclaveOptions: {enabled: true}"))
		b.awaitEvent("enclaves", "keeps the NodePool: EC2NodeClass enclaves: spec.enclaveOptions")
		b.deploy(1, alone("enclaves"))
		if l := b.awaitLaunches("enclaves", 1)[0]; !b.plannedByKarpenter(l) || l.Type != "m5.xlarge" {
			b.t.Errorf("got %s, want m5.xlarge from Karpenter", l)
		}
		if plan := b.kubectl("drover", "plan"); !strings.Contains(plan, "spec.enclaveOptions") {
			b.t.Errorf("the plan does not name the field:\n%s", plan)
		}
	})
	b.run("a budget for Unhealthy does not limit drift", func(b *bench) {
		b.deploy(1, alone("repaired"))
		old := b.awaitLaunches("repaired", 1)[0]
		b.apply(nodeClass("default", "kubelet: {serializeImagePulls: false}"))
		b.awaitTermination(old)
		if warnings := b.kubectl("get", "events", "--field-selector=involvedObject.name=repaired,reason=NotHonoured"); warnings != "" {
			b.t.Errorf("the NodePool has warnings:\n%s", warnings)
		}
	})
	b.run("Karpenter repairs a node of Drover", func(b *bench) {
		old := b.awaitLaunches("repaired", 1)[0]
		const fault = `{"status": {"conditions": [{"type": "KernelReady", "status": "False", "reason": "Test", "lastTransitionTime": %q}]}}`
		b.kubectl("patch", "node", old.Node, "--subresource=status", "-p", fmt.Sprintf(fault, time.Now().Add(-2*time.Hour).Format(time.RFC3339)))
		b.setDisruption("repaired", `{"budgets": [{"nodes": "1", "reasons": ["Unhealthy"]}]}`)
		b.awaitEvent("repaired", "its node repair has to replace Node "+old.Node)
		b.awaitTermination(old)
		b.awaitRunning("repaired", 1)
	})
}
