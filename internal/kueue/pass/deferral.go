package pass

import (
	"github.com/drover-sh/drover/internal/kueue/assess"
)

const unconfirmedText = "another launch may just have used the available nodes"

// recordLaunch tells the ledger which stock the workload's launch needs.
func (it *waiter) recordLaunch(a *assess.Result, world assess.World) {
	if a.Outlook == assess.LaunchFirst || a.Outlook == assess.RoomOnNodes {
		world.Taken.RecordLaunch(it.w.Key, a.Nodes, it.launch.exists())
	}
	if a.LacksCapacity() && !it.stuck(a) {
		it.history.origin = notGranted
	} else if a.Outlook == assess.LaunchFirst && len(a.Nodes) > 0 && a.Found == a.Ready {
		it.history.origin = grantedByPass
	}
	if a.Launch == assess.Settling { // it assumes nothing, and may need the whole stock
		for _, o := range a.Offerings {
			world.Taken.MarkUnconfirmed(o.Name, o.Count, it.history.progressAt.Add(settle))
		}
	}
}

// awaitsConfirmation reports whether the workload has to wait until the stock is confirmed. A workload with an active launch does not wait, as
// its own launch may have used that stock.
func (it *waiter) awaitsConfirmation(a *assess.Result, world assess.World) bool {
	return !it.hasActiveLaunch() && (a.Launch == assess.Settling || assess.DependsOnUnconfirmed(&it.w, a, world, it.launch.exists()))
}
