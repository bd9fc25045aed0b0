package pass

import (
	"github.com/drover-sh/drover/internal/kueue/assess"
)

const doubtedText = "another launch may just have used the available nodes"

// recordLaunch tells the ledger which stock the workload's launch needs.
func (it *waiter) recordLaunch(a *assess.Result, world assess.World) {
	if a.Outlook == assess.LaunchFirst || a.Outlook == assess.RoomOnNodes {
		world.Taken.Launch(it.w.Key, a.Nodes, it.launch.exists())
	}
	if a.Lacks() && !it.stuck(a) {
		it.history.origin = outOfTurn
	} else if a.Outlook == assess.LaunchFirst && len(a.Nodes) > 0 && a.Found == a.Ready {
		it.history.origin = inTurn
	}
	if a.Launch == assess.Settling { // it holds nothing, and may need all
		for _, h := range a.Hints {
			world.Taken.Doubt(h.Name, h.Count, it.history.moved.Add(settle))
		}
	}
}

// defers reports whether the workload has to wait until the doubt is over. A launch that is under way does not, as the nodes may be its own.
func (it *waiter) defers(a *assess.Result, world assess.World) bool {
	return !it.underWay() && (a.Launch == assess.Settling || assess.DependsOnDoubted(&it.w, a, world, it.launch.exists()))
}
