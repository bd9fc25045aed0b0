package pass

import (
	"cmp"
	"slices"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/collect"
	"github.com/drover-sh/drover/internal/kueue/phase"
	"github.com/drover-sh/drover/internal/kueue/timeline"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file finds the latest time at which a waiting workload starts.

// shownStart describes when a workload starts. Its text is empty if the workload need not wait.
type shownStart struct {
	text       string
	protection collect.Protection
	// firmSince is that of the history.
	firmSince time.Time
}

// foresee finds the start of a workload that stays in its flavors, and adds the workload to the schedule.
func (t *turn) foresee() {
	if t.got.Outlook >= assess.CertainStock {
		t.fallback.schedule.Occupy(t.podSets(), workloads.End(t.object, t.world.Now.Add(timeline.Admission)))
		return
	}
	slot, unknown := t.findSlot()
	t.followStart(slot, unknown == "")
	t.start = t.describeStart(unknown)
	t.start.firmSince = t.history.firmSince
}

// followStart updates the history with the slot that this pass has found.
func (t *turn) followStart(slot timeline.Slot, found bool) {
	h := t.history
	protection := collect.MayBeOvertaken
	if t.got.Outlook == assess.LaunchFirst || t.phase.Collects() || t.phase == phase.Vacating {
		protection = collect.Protected
	}
	h.start.Protection = min(h.start.Protection, protection) // the last start counts only if it was protected, and still is
	h.start.Follow(slot, found, t.world.Now)
	h.start.Protection = protection

	if h.start.Made() {
		h.lastKnown = t.world.Now
	}
	switch {
	case h.start.Made() && (t.got.LacksRoom() || t.phase.Collects()):
		h.basis = collect.TimeLimits
	case h.start.Made():
	case h.firmSince.IsZero() || t.world.Now.Sub(h.lastKnown) >= t.w.Config.LaunchTimeout.Duration:
		h.basis = collect.NoLimits // until then, the pods before it may only be slow to stop
	}
	if nodes := slot.Nodes(); len(nodes) > 0 {
		h.awaited = nodes
	}
	if h.basis == collect.TimeLimits && t.phase.Collects() {
		h.firmSince = cmp.Or(h.firmSince, t.world.Now)
	}
}

func (t *turn) describeStart(unknown string) shownStart {
	start := &t.history.start
	from := collector(&t.w).From()
	switch other := t.otherCheck(); {
	case !start.Made():
		return shownStart{text: timeline.Unknown(cmp.Or(unknown, "its launch takes longer than expected"))}
	case other != "":
		return shownStart{text: timeline.Unknown("it also waits for the check " + other)}
	case start.Protection == collect.Protected:
		return shownStart{text: start.Starts(), protection: collect.Protected}
	case from.After(t.world.Now) && !t.w.HasPods && t.w.StrictQueue != "":
		return shownStart{text: start.Unless("workloads of other queues may overtake it until " + timeline.Format(from))}
	case from.After(t.world.Now) && !t.w.HasPods:
		return shownStart{text: start.Unless("later workloads may overtake it until " + timeline.Format(from))}
	}
	return shownStart{text: start.Unless("later workloads may overtake it")}
}

// otherCheck returns the name of another check that is not Ready; empty if there is none.
func (it *waiter) otherCheck() string {
	for _, s := range it.object.Status.AdmissionChecks {
		if string(s.Name) != it.check && s.State != kueue.CheckStateReady {
			return string(s.Name)
		}
	}
	return ""
}

const tooManyText = "too many workloads come before it"

func noLabelText(a *assess.Result) string {
	return "no " + a.LackedBy + " has the label " + a.MissingLabel
}

// findSlot books the workload, and returns its slot, or why that is unknown.
func (t *turn) findSlot() (slot timeline.Slot, unknown string) {
	a := &t.got
	world := t.world
	s := t.fallback.schedule
	if a.Outlook == assess.LaunchFirst {
		slot, unknown = t.launchSlot()
		if a.MissingLabel != "" {
			return timeline.Slot{}, noLabelText(a)
		}
		return slot, unknown
	}
	t.history.launched = time.Time{}
	switch {
	case a.Reason == assess.ReasonLaunchTimeout:
		return slot, "it needs another launch"
	case !a.LacksRoom() && a.Reason != reasonCollecting && a.Reason != assess.ReasonPodsTerminating:
		return slot, "that has to change first"
	case a.MissingLabel != "" && !t.wouldFit(a, world):
		return slot, noLabelText(a)
	case a.LacksRoom() && !t.wouldFit(a, world) && world.FixedNodes:
		return slot, "there are too few nodes, even after all running jobs have ended"
	case a.LacksRoom() && !t.wouldFit(a, world):
		return slot, "there are too few nodes and too little stock, even after all running jobs have ended"
	}
	sets := t.podSets()
	found := false
	if s.ends.Any() || t.phase == phase.Vacating {
		queue := t.object.Status.Admission.ClusterQueue
		s.searches[queue]++
		if s.searches[queue] > maxStarts && t.history.firmSince.IsZero() && !t.phase.KeepsNodes() {
			s.Block(sets)
			s.isCut = true
			return slot, tooManyText
		}
		slot, found = s.Earliest(sets, timeline.Stock(a.Launch != assess.Declined))
	}
	if found && !slot.Free.After(world.Now) && !t.phase.Defers() { // the assessment has shown that it cannot have this stock
		slot, found = s.Earliest(sets, timeline.OnlyNodes)
		found = found && slot.Free.After(world.Now)
	}
	switch {
	case found:
		s.Book(sets, slot, workloads.End(t.object, slot.Start.Add(timeline.Admission)))
		return slot, ""
	case s.Exhausted():
		return slot, tooManyText
	}
	s.Block(sets)
	if s.cluster.holdOn(s.cluster.unused.ofLaunches, sets) != nil {
		return slot, "the launch of another workload holds nodes"
	}
	if t.history.firmSince.IsZero() && !s.HasEnds(sets) {
		return slot, "it waits for jobs without a time limit"
	}
	if s.isCut {
		return slot, tooManyText
	}
	return slot, timeline.NoSlot
}

// launchSlot is findSlot for a workload that waits for a launch.
func (t *turn) launchSlot() (slot timeline.Slot, unknown string) {
	a := &t.got
	world := t.world
	s := t.fallback.schedule
	h := t.history
	own, _ := upcomingOf(s.cluster, []*item{t.item})
	if a.Found < a.Wanted || len(s.certain(own)) < len(own) {
		h.launched = time.Time{}
		s.Occupy(t.podSets(), workloads.End(t.object, world.Now.Add(t.launchTime()+timeline.Admission)))
		return slot, "not all of its machines have been launched"
	}
	h.launched = cmp.Or(h.launched, world.Now)
	slot = timeline.Slot{Free: h.launched, Start: h.launched.Add(t.launchTime())}
	s.Occupy(t.podSets(), workloads.End(t.object, slot.Start.Add(timeline.Admission)))
	return slot, ""
}

// launchTime returns how long the launch of the workload's nodes takes at most.
func (t *turn) launchTime() time.Duration {
	var hints []*assess.Hint
	for _, set := range t.w.Concerned() {
		hints = append(hints, slices.DeleteFunc(t.world.Matching(set), func(h *assess.Hint) bool {
			pods, _ := h.Node().Fits(set.OnHint())
			return pods == 0
		})...)
	}
	return t.fallback.schedule.launchOf(hints...)
}
