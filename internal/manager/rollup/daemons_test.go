package rollup

import (
	"fmt"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"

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
