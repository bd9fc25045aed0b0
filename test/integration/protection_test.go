package integration

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// A cloud takes some time to terminate a machine, and its Node stays Ready meanwhile. A finalizer stands for that time.
func TestANodeCannotBeOpenedWhileItsMachineIsTerminated(t *testing.T) {
	f := startDearFleet(t)
	ns := namespace(t, "opened")
	web := replicas(t, ns, "web", 1, requests("cpu", "3"))
	node := &corev1.Node{}
	node.Name = waitRunning(t, ns, "web", 1)[0].Spec.NodeName
	patch := func(ctx context.Context, body string) error {
		return env.client.Patch(ctx, node, client.RawPatch(types.MergePatchType, []byte(body)))
	}
	if err := patch(t.Context(), `{"metadata":{"finalizers":["example.com/termination"]}}`); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		ctx, cancel := cleanupContext()
		defer cancel()
		if err := patch(ctx, `{"metadata":{"finalizers":null}}`); err != nil {
			t.Error(err)
		}
	})
	remove(t, web)
	eventually(t, "the machine is being terminated", func(ctx context.Context) (bool, string) {
		err := env.client.Get(ctx, client.ObjectKeyFromObject(node), node)
		return node.DeletionTimestamp != nil, fmt.Sprint(node.Spec.Taints, err)
	})
	f.takeDown("manager") // the refusal needs no program of Drover

	for _, args := range [][]string{
		{"patch", "node", node.Name, `-p={"spec":{"unschedulable":null}}`}, // as kubectl uncordon, which exits with 0 after an error
		{"taint", "node", node.Name, fleetv1alpha1.TaintReclaiming + "-"},
		{"patch", "node", node.Name, `-p={"spec":{"unschedulable":null,"taints":null}}`},
		{"annotate", "node", node.Name, podneeds.AnnotationNoScaleDown + "=true"},
		{"annotate", "node", node.Name, eviction.AnnotationDoNotDisrupt + "=true"},
	} {
		if out, _ := kubectl(t.Context(), args...); !strings.Contains(out, "may be terminated at any moment") {
			t.Errorf("kubectl %v is not refused: %s", args, out)
		}
	}
	must(t, "taint", "node", node.Name, "karpenter.sh/disrupted:NoSchedule")
	must(t, "label", "node", node.Name, "team=blue")
	must(t, "annotate", "node", node.Name, "fleet.lucy.sh/drained-")
	must(t, "taint", "node", node.Name, fleetv1alpha1.TaintReclaiming+"-")
	f.start("manager")
}

// The descheduler evicts a pod that does not tolerate a NoSchedule taint of its node. Here, the successor of an only replica never
// starts, so the old pod stays on the cordoned node.
func TestTheDeschedulerHasNoReasonToEvictALastReadyPod(t *testing.T) {
	f := startDearFleet(t)
	ns := namespace(t, "descheduler")
	replicas(t, ns, "web", 1, requests("cpu", "3"))
	old := waitRunning(t, ns, "web", 1)[0]
	must(t, "patch", "replicaset", "-n", ns, "web", `-p={"spec":{"template":{"spec":{"schedulingGates":[{"name":"example.com/never"}]}}}}`)
	f.setOfferings(t, dearOffering+cheapOffering)

	var node corev1.Node
	eventually(t, "the node has both taints of a drain", func(ctx context.Context) (bool, string) {
		err := env.client.Get(ctx, client.ObjectKey{Name: old.Spec.NodeName}, &node)
		cordoned := slices.ContainsFunc(node.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeUnschedulable })
		return cordoned && drain.ReclaimOf(&node) != "", fmt.Sprint(node.Spec.Taints, err)
	})
	if err := env.client.Get(t.Context(), client.ObjectKeyFromObject(&old), &old); err != nil {
		t.Fatal(err)
	}
	if taint := podneeds.FirstUntolerated(old.Spec.Tolerations, node.Spec.Taints); taint != nil {
		t.Errorf("the pod does not tolerate %s", taint.ToString())
	}
}

// The manager's ServiceAccount can add the tolerations for a drain to a pod on a node, and change nothing else in its spec.
func TestSecurityManagerAddsOnlyTheTolerationsForADrain(t *testing.T) {
	const policy = "drover-manager-pods"
	manager := as(t, system, "drover-manager")
	ns := namespace(t, "tolerations")
	node := ownNode(t, "tolerations")
	bound := pod(t, ns, "bound", func(s *corev1.PodSpec) { s.NodeName = node.Name })
	pending := pod(t, ns, "pending", func(s *corev1.PodSpec) { s.SchedulerName = "nobody" })
	patch := func(read *corev1.Pod, changes ...func(*corev1.Pod)) error {
		changed := read.DeepCopy()
		for _, change := range changes {
			change(changed)
		}
		return manager.Patch(t.Context(), changed, client.MergeFrom(read), client.DryRunAll)
	}
	tolerateAll := func(p *corev1.Pod) {
		p.Spec.Tolerations = append(p.Spec.Tolerations, corev1.Toleration{Operator: corev1.TolerationOpExists})
	}
	if err := patch(bound, eviction.AddDrainTolerations); err != nil {
		t.Error(err)
	}
	refused(t, "letting a pending pod use a closed node", policy, patch(pending, eviction.AddDrainTolerations))
	refused(t, "adding another toleration", policy, patch(bound, tolerateAll))
	refused(t, "adding a further toleration", policy, patch(bound, eviction.AddDrainTolerations, tolerateAll))
	refused(t, "also changing an image", policy, patch(bound, eviction.AddDrainTolerations, func(p *corev1.Pod) { p.Spec.Containers[0].Image = "other" }))
}
