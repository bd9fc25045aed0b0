package autoscaler

import (
	"slices"
	"strings"
	"testing"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

func TestTheFeedNamesEndedMachinesWhoseNodesRemain(t *testing.T) {
	for name, test := range map[string]struct {
		happen func(w *world, id string)
		// strangers are Ready Nodes of machines that the provider does not list.
		strangers int32
		ended     bool
	}{
		"the machine exists":              {func(*world, string) {}, 0, false},
		"the provider says that it ended": {func(w *world, id string) { w.cloud.Delete(id) }, 1, true},
		"the list lacks it":               {func(w *world, id string) { w.cloud.Vanish(id) }, 0, true},
		"the list lacks running ones too": {func(w *world, id string) { w.cloud.Vanish(id) }, 1, false},
		"it has ended before a restart": {func(w *world, id string) {
			w.cloud.Delete(id)
			w.advance(time.Second)
			w.start()
		}, 0, true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, testPolicy(), small(5))
			var notReady []string
			reportNodes(w, func(s *fleetpb.NodeStates) {
				s.NotReady = notReady
				s.Ready.InService += test.strangers
			})
			w.active("east", 3)
			id := w.existing()[0]
			test.happen(w, id)
			w.advance(time.Minute)
			if got := w.feed("east").GetEnded(); len(got) > 0 {
				t.Errorf("%v have ended while all Nodes are Ready", got)
			}
			notReady = []string{id}
			w.advance(2 * time.Minute)
			if got := w.feed("east").GetEnded(); slices.Equal(got, notReady) != test.ended {
				t.Errorf("%v have ended; want %s: %t", got, id, test.ended)
			}
		})
	}
}

func TestAMachineThatWasWronglyReportedAsEndedReturnsToService(t *testing.T) {
	w := newWorld(t, testPolicy(), small(1))
	reportNodes(w, func(*fleetpb.NodeStates) {})
	w.active("east", 1)
	id := w.existing()[0]
	w.engine().Event(w.clock.Now(), provider.Event{Type: provider.Terminated, Ref: provider.Ref{ID: id, Cluster: "east"}})
	w.advance(3 * time.Minute)
	if state, _, _ := w.machine("east", id); state != machine.Active {
		t.Errorf("it is %q, want Active\n%s", state, strings.Join(w.notes, "\n"))
	}
}

func TestAMachineWithoutANodeNamesALabelThatAKubeletRefuses(t *testing.T) {
	o := small(5)
	o.Labels = map[string]string{"node-role.kubernetes.io/worker": "true"}
	w := newWorld(t, testPolicy(), o)
	w.operator("east").joins = func(string) bool { return false }
	w.demand("east", cpuNeed(10, 1))
	w.advance(30 * time.Minute)
	if notes := strings.Join(w.notes, "\n"); !strings.Contains(notes, "if it is given the label node-role.kubernetes.io/worker") {
		t.Errorf("no note names the label:\n%s", notes)
	}
}
