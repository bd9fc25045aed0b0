package assess

import (
	"fmt"

	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// This file finds room that other pods have to leave first: those that are terminating, and those that the scheduler, Kueue or Drover would preempt.

// AfterPodsLeave returns what a workload with the assessment a gets when other pods have left; nil if it has capacity now, or none then.
//
// The workload first waits for terminating pods, such as the pods that Kueue has preempted for it. If their room is not enough, and its own pods
// can preempt the rest, it has to be admitted: nothing is preempted for it before its admission.
func AfterPodsLeave(w *Workload, a *Result, world World) *Result {
	if a.Outlook != NoCapacity || a.NoNodeHelps() || w.Dispatched {
		return nil
	}
	world.excludeUnconfirmed = true
	if a.Launch == Declined || a.Reason == ReasonLaunchTimeout {
		world.Offerings = nil // the launch has shown that the counts do not help
	}
	after := cached(&world, w, query{topic: "after others"}, func() *Result { return afterPodsLeave(w, world) })
	if after == nil {
		return nil
	}
	return new(after.copyFor(w))
}

func afterPodsLeave(w *Workload, world World) *Result {
	if after := awaitRoom(ledger.Victims{}, w, world); after != nil {
		return after
	}
	if w.Victims.By == ledger.Kueue {
		world.Offerings = nil // Kueue preempts only if the nodes that exist are enough
	}
	after := tryOnVacated(w.Victims, w, world)
	if after != nil {
		after.Outlook = CertainStock
		after.Reason = ReasonPreempting
		after.Text = fmt.Sprintf("%swith priority %d, it can preempt enough other pods", w.NeedsText(), w.Victims.Below)
	}
	return after
}

// AfterEvicting returns what a workload gets when Drover has evicted the victims; nil if that is not enough.
func AfterEvicting(victims ledger.Victims, w *Workload, world World) *Result {
	world.Cache = nil
	return awaitRoom(victims, w, world)
}

func awaitRoom(victims ledger.Victims, w *Workload, world World) *Result {
	after := tryOnVacated(victims, w, world)
	if after != nil {
		after.Outlook = NoCapacity
		after.Reason = ReasonPodsTerminating
		after.Text = w.NeedsText() + "it waits for the capacity of terminating pods"
	}
	return after
}

// tryOnVacated returns the assessment of a workload on vacated nodes and the stock; nil if they are not enough.
func tryOnVacated(victims ledger.Victims, w *Workload, world World) *Result {
	vacated := func(stage *Workload) *nodefit.Room {
		return world.Taken.For(w.StrictQueue, w.ForRoom(stage.ConcernedSets())).Vacated(victims)
	}
	if len(vacated(w).Members()) == 0 {
		return nil
	}
	assess := func(stage *Workload) Result {
		s := newStock(stage, world)
		s.optimistic = true
		return tryPlacing(s, vacated(stage))
	}
	if a := withStages(w, assess(w), assess); !a.LacksCapacity() {
		return &a
	}
	return nil
}
