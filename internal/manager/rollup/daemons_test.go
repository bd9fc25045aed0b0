package rollup

import (
	"fmt"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestADaemonSetCountsOnceItsStatusIsWritten(t *testing.T) {
	c := api(t)
	writeStatus := func(ds *appsv1.DaemonSet, desired int32) {
		t.Helper()
		ds.Status = appsv1.DaemonSetStatus{ObservedGeneration: ds.Generation, DesiredNumberScheduled: desired}
		if err := c.Status().Update(t.Context(), ds); err != nil {
			t.Fatal(err)
		}
	}
	agent := builders.DaemonSet("default", "agent").Requests("cpu", "1").Obj()
	later := builders.DaemonSet("default", "later").Requests("cpu", "2").Obj()
	agent.Spec.Template.Spec.NodeSelector = map[string]string{"canary": "true"}
	create(t, c, agent, later)
	canary := builders.Pod("default", "agent").Daemon("agent").Requests("cpu", "1").Node("node-00").Obj()
	canary.OwnerReferences[0].UID = agent.UID
	create(t, c, managed(0), canary)
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	want := func(daemons ...string) {
		t.Helper()
		eventually(t, func() error {
			var got []string
			for _, d := range autoscaler.lastRollup().GetDaemons() {
				got = append(got, fmt.Sprintf("cpu %s, selectors %d", d.Resources["cpu"], len(d.NodeAffinity)))
			}
			return is(autoscaler.rollupCount() > 0 && slices.Equal(got, daemons), "the roll-up has the DaemonSets %q, want %q", got, daemons)
		})
	}
	writeStatus(agent, 1)
	want("cpu 1, selectors 1")

	agent.Spec.Template.Spec.NodeSelector = nil
	if err := c.Update(t.Context(), agent); err != nil {
		t.Fatal(err)
	}
	writeStatus(later, 0) // the manager sees this after the update
	want("cpu 1, selectors 1", "cpu 2, selectors 0")
	writeStatus(agent, 2)
	want("cpu 1, selectors 0", "cpu 2, selectors 0")
}

func TestTheLabelOfItsNamespaceDecidesWhetherADaemonSetMovesOtherPods(t *testing.T) {
	c := api(t)
	tenant := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "daemon-tenant"}}
	if err := c.Create(t.Context(), tenant); client.IgnoreAlreadyExists(err) != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cleanNamespace(t, c, tenant.Name) })
	agent := builders.DaemonSet(tenant.Name, "agent").Requests("cpu", "2").Obj()
	node := managed(0)
	create(t, c, agent, node, builders.Pod("default", "web").Node(node.Name).Obj())
	agent.Status = appsv1.DaemonSetStatus{ObservedGeneration: agent.Generation, DesiredNumberScheduled: 1}
	if err := c.Status().Update(t.Context(), agent); err != nil {
		t.Fatal(err)
	}
	pending := builders.Pod(tenant.Name, "agent").Daemon("agent").Requests("cpu", "2").ForNode(node.Name).Unschedulable("1 Insufficient cpu").Obj()
	pending.OwnerReferences[0].UID = agent.UID
	pending.Status.Phase = corev1.PodPending // create writes only a status with a phase
	create(t, c, pending)
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	for _, step := range []struct {
		label                  string
		wantMachines, wantKept int
	}{{"null", 0, 1}, {`"true"`, 1, 0}, {"null", 0, 1}} {
		patch := fmt.Appendf(nil, `{"metadata":{"labels":{%q:%s}}}`, fleetv1alpha1.LabelTrustedDaemonSets, step.label)
		if err := c.Patch(t.Context(), tenant, client.RawPatch(types.MergePatchType, patch)); err != nil {
			t.Fatal(err)
		}
		eventually(t, func() error {
			daemons := autoscaler.lastRollup().GetDaemons()
			isWanted := func(d *fleetpb.DaemonOverhead) bool {
				return len(d.GetPending().GetMachines()) == step.wantMachines && len(d.GetPending().GetKept()) == step.wantKept
			}
			return is(slices.ContainsFunc(daemons, isWanted), "the roll-up has the DaemonSets %v, want %+v", daemons, step)
		})
	}
}
