package rollup

import (
	"testing"

	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestADaemonSetCountsOnceItsControllerHasSeenIt(t *testing.T) {
	c := api(t)
	agent := builders.DaemonSet("default", "agent").Requests("cpu", "1").Obj()
	create(t, c, agent)
	autoscaler, conn := newFakeAutoscaler(t)
	startManager(t, conn, testConfig())
	eventually(t, func() error { return is(autoscaler.rollupCount() > 0, "no roll-up yet") })
	if daemons := autoscaler.lastRollup().Daemons; len(daemons) > 0 {
		t.Fatalf("the roll-up has %v, although it is not known yet which nodes are to run the DaemonSet", daemons)
	}

	agent.Status.ObservedGeneration = agent.Generation
	if err := c.Status().Update(t.Context(), agent); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error {
		daemons := autoscaler.lastRollup().Daemons
		return is(len(daemons) == 1 && daemons[0].Expected, "the roll-up has %v, want a DaemonSet that is expected on new nodes", daemons)
	})
}
