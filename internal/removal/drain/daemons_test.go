package drain_test

import (
	"testing"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/fit"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
)

func TestRoomIsKeptForADaemonSetOnlyWhereItCanStart(t *testing.T) {
	rejected := func(message string) func(*world) {
		return func(w *world) {
			w.daemons = []fit.Daemon{{UID: builders.DaemonSet("ns", "agent").Obj().UID,
				Daemon: podneeds.Daemon{Resources: capacity.Resources{"cpu": 2000}}}}
			w.add(builders.Pod("ns", "agent").Daemon("agent").ForNode("x").Unschedulable(message))
			w.slow["cordon a"] = true
			draining(w, surplus)
		}
	}
	check(t, []rule{
		{"the node is not ready for it yet", rejected("1 node(s) had untolerated taint(s)"), "0s Kept a: pod ns/a1 fits on no other node..."},
		{"the node has no room for it", rejected("1 Insufficient cpu"), "0s cordon a a1"},
	})
}
