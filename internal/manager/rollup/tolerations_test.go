package rollup

import (
	"testing"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// The first pod was on the closed node before the manager started. The second one is bound although the node has its taint.
func TestPodsThatWereMissedGetTheTolerationsOfAClosedNode(t *testing.T) {
	c := api(t)
	closed := managed(0)
	drain.MarkClosed(closed)
	job := func(name, node string) *corev1.Pod {
		return builders.Pod("default", name).Owner("Job", name).Node(node).Obj()
	}
	wantTolerations := func(pod *corev1.Pod) {
		eventually(t, func() error {
			err := c.Get(t.Context(), client.ObjectKeyFromObject(pod), pod)
			return is(podneeds.Tolerates(pod.Spec.Tolerations, closed.Spec.Taints), "%s has %v (%v)", pod.Name, pod.Spec.Tolerations, err)
		})
	}
	first := job("first", closed.Name)
	create(t, c, closed.DeepCopy(), managed(1), job("elsewhere", "node-01"), first)
	autoscaler, conn := newFakeAutoscaler(t)
	autoscaler.sendState(&fleetpb.FeedState{Closed: []string{"m-00"}})
	mgr := startManager(t, conn, testConfig())
	wantTolerations(first)

	second := job("second", closed.Name)
	create(t, c, second)
	wantTolerations(second)
	if n := mgr.writes.of("/pods/elsewhere"); n != 0 {
		t.Errorf("%d writes to a pod on an open node", n)
	}
}

func TestADrainEndsAlthoughPoliciesRefuseTolerationsAndTheMarkOfADrainedNode(t *testing.T) {
	c := api(t)
	pod := replica("a", "node-00").Obj()
	create(t, c, managed(0), builders.Node("room").Allocatable("cpu", "64", "pods", "110").Ready().Obj(), pod)
	dryRun := func(object client.Object, patch string) func() error {
		return func() error {
			return c.Patch(t.Context(), object, client.RawPatch(types.MergePatchType, []byte(patch)), client.DryRunAll)
		}
	}
	admit(t, c, "pods", admissionregistrationv1.Update, "false", dryRun(pod, "{}"))
	t.Run("nodes", func(t *testing.T) { // a policy has the name of its test
		admit(t, c, "nodes", admissionregistrationv1.Update, "!('fleet.lucy.sh/drained' in object.metadata.?annotations.orValue({}))",
			dryRun(managed(0), `{"metadata":{"annotations":{"fleet.lucy.sh/drained":"r-1"}}}`))
		kubelet(t, c)
		autoscaler, conn := newFakeAutoscaler(t)
		startManager(t, conn, testConfig())
		autoscaler.sendState(&fleetpb.FeedState{Reclaims: []*fleetpb.Reclaim{{Id: "r-1", Candidates: candidates(1), Count: 1}}})
		wantReported(t, autoscaler, "m-00", fleetclient.Drained)
	})
}
