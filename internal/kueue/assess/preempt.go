package assess

import (
	"fmt"

	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// This file finds room that other pods have to leave first: those that are terminating, and those that the scheduler, Kueue or Drover would preempt.

// AfterOthers returns what a workload with the assessment a gets when other pods have left; nil if it has capacity now, or none then.
//
// It waits for terminating pods, such as those that Kueue has preempted for it. If these are not enough and its pods can preempt the rest, it
// has to be admitted, as nothing is preempted for it before.
func AfterOthers(w *Workload, a *Result, world World) *Result {
	if a.Outlook != NoCapacity || a.NoNodeHelps() || w.Dispatched {
		return nil
	}
	world.wary = true
	if a.Launch == Declined || a.Reason == ReasonLaunchTimeout {
		world.Hints = nil // the launch has shown that the counts do not help
	}
	then := ask(&world, w, question{topic: "after others"}, func() *Result { return afterOthers(w, world) })
	if then == nil {
		return nil
	}
	return new(then.copyFor(w))
}

func afterOthers(w *Workload, world World) *Result {
	if then := awaitRoom(ledger.Victims{}, w, world); then != nil {
		return then
	}
	if w.Victims.By == ledger.Kueue {
		world.Hints = nil // Kueue preempts only if the nodes that exist are enough
	}
	then := attemptOn(w.Victims, w, world)
	if then != nil {
		then.Outlook = CertainStock
		then.Reason = ReasonPreempting
		then.Text = fmt.Sprintf("%swith priority %d, it can preempt enough other pods", w.Needs(), w.Victims.Below)
	}
	return then
}

// AfterEvicting returns what a workload gets when Drover has evicted the victims; nil if that is not enough.
func AfterEvicting(victims ledger.Victims, w *Workload, world World) *Result {
	world.Answers = nil
	return awaitRoom(victims, w, world)
}

func awaitRoom(victims ledger.Victims, w *Workload, world World) *Result {
	then := attemptOn(victims, w, world)
	if then != nil {
		then.Outlook = NoCapacity
		then.Reason = ReasonPodsTerminating
		then.Text = w.Needs() + "it waits for the room of terminating pods"
	}
	return then
}

// attemptOn returns the assessment of a workload on vacated nodes and the stock; nil if they are not enough.
func attemptOn(victims ledger.Victims, w *Workload, world World) *Result {
	vacated := func(stage *Workload) *nodefit.Room {
		return world.Taken.For(w.StrictQueue, w.ForRoom(stage.Concerned())).Vacated(victims)
	}
	if len(vacated(w).Members()) == 0 {
		return nil
	}
	assess := func(stage *Workload) Result {
		s := newStock(stage, world)
		s.hopeful = true
		return attempt(s, vacated(stage))
	}
	if a := withStages(w, assess(w), assess); !a.Lacks() {
		return &a
	}
	return nil
}
