package plannednodes

import (
	"testing"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
)

// The request of a pod that did not fit on its node gets exclusions, and so belongs to another need. The pod has to follow the plans of that need.
func TestPodFollowsThePlanOfItsNewRequest(t *testing.T) {
	for name, attempts := range map[string]int{"between the attempts on its own node and on all": 1, "after both attempts": 2} {
		t.Run(name, func(t *testing.T) {
			w := newWorld()
			pod := cpuPod("p", "1")
			w.refuses.Insert("p/first")
			w.announce("first", pod, 1)
			w.node("first", "1")
			w.add(pod)
			for range attempts {
				w.schedule(w.pods["p"])
			}
			profile := podneeds.ProfileOfPod(pod.Obj())
			profile.Exclusions = []podneeds.Exclusion{{Offerings: []string{"first"}}}
			w.plugin.Requested(demand.RequestFor(pod.Obj(), profile))
			second := upcoming("second")
			second.Spec.Plan[profile.ID()] = 1
			w.plugin.SetMachine(second)
			if status := w.plugin.PreEnqueue(t.Context(), pod.Obj()); status.IsSuccess() || w.plugin.plans.pods["p"].waitReason != heldForMachine {
				t.Error("the pod does not wait for the node that is launched for it")
			}
		})
	}
}
