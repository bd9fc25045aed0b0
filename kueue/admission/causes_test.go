package admission

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestTheMessageNamesALabelOfTheTopologyThatNoOfferingHas(t *testing.T) {
	const note = "its topology needs the node label rack, which no offering has"
	for name, c := range map[string]struct {
		w *kueue.Workload
		// ofOffering are the racks of the offering, and ofNode the labels of a node that was launched.
		ofOffering, ofNode []string
		named              bool
	}{
		"a required level":           {w: inOneRack("w", 2), named: true},
		"a level of the flavor":      {w: reservedFor("w", 2, 0), named: true},
		"a node lacks it, too":       {w: reservedFor("w", 2, 0), ofNode: []string{"other", "a"}, named: true},
		"the offering has it":        {w: inOneRack("w", 2), ofOffering: []string{"a", "b"}},
		"the cloud adds it to nodes": {w: reservedFor("w", 2, 0), ofNode: []string{"rack", "a"}},
	} {
		t.Run(name, func(t *testing.T) {
			levels := []kueue.TopologyLevel{{NodeLabel: "rack"}, {NodeLabel: corev1.LabelHostname}}
			l := newTimeline(t, provisionMode, exact, 4, &kueue.Topology{ObjectMeta: metav1.ObjectMeta{Name: "racks"}, Spec: kueue.TopologySpec{Levels: levels}})
			flavor := &kueue.ResourceFlavor{ObjectMeta: metav1.ObjectMeta{Name: "gpu"}}
			l.update(flavor, func() { flavor.Spec.TopologyName = new(kueue.TopologyReference("racks")) })
			if c.ofOffering != nil {
				l.changeOffering(atomicInRacks(c.ofOffering...))
			}
			if c.ofNode != nil {
				l.ready(1, c.ofNode...)
			}
			l.submit(c.w)
			l.acknowledge()
			for _, wait := range []time.Duration{0, settle, settle} {
				l.after(wait)
				message := l.workload("w").Status.AdmissionChecks[0].Message
				if strings.Contains(message, note) != c.named || (c.named && !strings.Contains(message, "unknown, as no offering has the label rack")) {
					t.Fatalf("want the label to be named: %t; the message is %q", c.named, message)
				}
			}
		})
	}
}

func TestTheMessageNamesAStuckLaunchThatHoldsIdleNodes(t *testing.T) {
	l := newTimeline(t, defaultSpec, unknown, 1e6)
	l.submit(reservedFor("large", 4, 0))
	l.acknowledge()
	l.ready(3)
	l.count(0)
	l.after(time.Minute)
	l.submit(reservedFor("small", 1, 0))
	l.expect("small", kueue.CheckStatePending, "the launch of another workload holds idle nodes, until 2026-03-01T12:10:00Z")
	l.expect("small", kueue.CheckStatePending, "its start is unknown, as the launch of another workload holds nodes")
}

func TestALaunchIsNotBlamedForNodesOnWhichThePodWouldNotFit(t *testing.T) {
	l := newTimeline(t, defaultSpec, unknown, 1e6)
	l.submit(changed(reservedFor("large", 4, 0), requesting("nvidia.com/gpu", "4")))
	l.acknowledge()
	l.busy(1, "4", corev1.RestartPolicyNever)
	l.count(0)
	l.after(time.Minute)
	l.create(changed(reservedFor("half", 1, 0), requesting("nvidia.com/gpu", "4")))
	l.submit(reservedFor("whole", 1, 0))
	for name, want := range map[string]bool{"half": true, "whole": false} {
		if message := l.workload(name).Status.AdmissionChecks[0].Message; strings.Contains(message, "holds idle nodes") != want {
			t.Errorf("%s has the message %q", name, message)
		}
	}
}

func TestTheMessageSaysIfOnlyOtherOfferingsHaveALabel(t *testing.T) {
	other := builders.AvailableCapacity("other", 4).Requires("type", corev1.NodeSelectorOpIn, "a100").Requires("rack", corev1.NodeSelectorOpIn, "a").Obj()
	l := newTimeline(t, provisionMode, exact, 4, other)
	l.submit(inOneRack("w", 2))
	l.expect("w", kueue.CheckStatePending, "the node label rack, which no matching offering has")
	l.expect("w", kueue.CheckStatePending, "as no matching offering has the label rack")
}

func TestTheMessageAdvisesOnlyTolerationsThatAFlavorShouldHave(t *testing.T) {
	const gpu = "nvidia.com/gpu"
	small := builders.Node("small").Label("type", "h100").Allocatable("cpu", "8", "pods", "110").Ready().Obj()
	for name, c := range map[string]struct {
		taints []string
		// alone: no node without the taint matches the flavor.
		alone, advised bool
	}{
		"another team":                  {taints: []string{"example.com/team"}, advised: true},
		"the control plane":             {taints: []string{"node-role.kubernetes.io/control-plane"}},
		"Karpenter removes it":          {taints: []string{"karpenter.sh/disrupted"}},
		"Cluster Autoscaler removes it": {taints: []string{"ToBeDeletedByClusterAutoscaler"}},
		"another device":                {taints: []string{gpu}},
		"a team, and another device":    {taints: []string{"example.com/team", gpu}},
		"all nodes have that device":    {taints: []string{gpu}, alone: true, advised: true},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTimeline(t, defaultSpec, exact, 0)
			l.remove(theOffering(0))
			node := h100("tainted")
			for _, key := range c.taints {
				node.Spec.Taints = append(node.Spec.Taints, corev1.Taint{Key: key, Effect: corev1.TaintEffectNoSchedule})
			}
			other := builders.AvailableCapacity("other", 0).Requires("type", corev1.NodeSelectorOpIn, "a100").Obj()
			l.create(node, other, builders.Pod("other", "trains").Requests(gpu, "8").Node("tainted").Obj())
			if !c.alone {
				l.create(small.DeepCopy(), builders.Pod("other", "full").Requests("cpu", "8").Node("small").Obj())
			}
			l.create(changed(reservedFor("w", 1, 0), requesting(corev1.ResourceCPU, "8")))
			l.after(0)
			state := l.workload("w").Status.AdmissionChecks[0]
			if state.State != kueue.CheckStatePending || strings.Contains(state.Message, "tolerations of flavor") != c.advised {
				t.Errorf("the check is %s: %s", state.State, state.Message)
			}
		})
	}
}
