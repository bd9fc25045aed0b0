package autoscaler

import (
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
)

func TestTheLaunchedMembersOfAFailedGroupAreDrained(t *testing.T) {
	for name, readyFirst := range map[string]bool{"their Nodes are Ready": true, "their Nodes come later": false} {
		t.Run(name, func(t *testing.T) {
			atomic := cpu4(byZone{"a": 9})
			atomic.Atomic = true
			w := newWorld(t, testPolicy(), atomic)
			var members []string
			w.editList(func(i *provider.Instance) {
				if slices.Contains(members, i.ID) {
					i.Outdated = "the launch of its group has failed"
				}
			})
			o := w.operator("east")
			o.joins = func(string) bool { return readyFirst }
			o.slow = true
			var last provider.Ref
			w.cloud.Events = func(e provider.Event) int {
				if len(w.cloud.Launched()) == 3 && e.ID == w.cloud.Launched()[2] {
					last = e.Ref
					return 0
				}
				return 1
			}
			w.demand("east", nodes(0, 3, true))
			w.advance(2 * time.Second)
			members = w.cloud.Launched()[:2]
			w.cloud.Vanish(last.ID)
			for _, id := range append(slices.Clone(members), last.ID) {
				w.runner.Event(provider.Event{Type: provider.LaunchFailed, Ref: provider.Ref{Cluster: "east", ID: id}, Message: "no power"})
			}
			w.advance(time.Minute)
			o.joins = nil
			w.advance(time.Minute)
			for _, id := range members {
				if state, _, _ := w.machine("east", id); state != machine.Reclaiming {
					t.Fatalf("%s is %q, want Reclaiming: %q", id, state, w.notes)
				}
			}
			o.slow = false
			w.advance(time.Minute)
			w.want("east", states{machine.Active: 3, machine.Failed: 1})
			if slices.ContainsFunc(w.existing(), func(id string) bool { return slices.Contains(members, id) }) {
				t.Errorf("the machines are %q, want none of %q", w.existing(), members)
			}
		})
	}
}
