package plannednodes

import (
	"testing"
	"time"
)

// Coscheduling has no event that would retry a member that it has rejected in Permit.
func TestARejectedGangIsRetriedWhileItsPlannedNodesAreReady(t *testing.T) {
	for name, c := range map[string]struct {
		planned bool
		want    string
	}{
		"with a plan":    {planned: true, want: "a"},
		"without a plan": {planned: false, want: "pending"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			member := cpuPod("member", "1").PodGroup("g")
			w.create(member)
			if c.planned {
				w.announce("a", member, 1)
			}
			w.gated.Insert("member")
			w.node("a", "1")
			w.gated.Delete("member")
			w.plugin.Reserve(t.Context(), nil, member.Obj(), "a")
			w.plugin.Unreserve(t.Context(), nil, member.Obj(), "a")
			w.wait(probePeriod + time.Second)
			expect(t, w, "member", c.want)
		})
	}
}
