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
	// firmSince is a copy of history.firmSince.
	firmSince time.Time
}

// estimateStart finds the start of a workload that stays in its flavors, and adds the workload to the schedule.
func (e *entry) estimateStart() {
	if e.assessment.Outlook >= assess.CertainStock {
		e.fallback.schedule.Occupy(e.podSets(), workloads.End(e.object, e.world.Now.Add(timeline.Admission)))
		return
	}
	slot, unknown := e.findSlot()
	e.updateStart(slot, unknown == "")
	e.start = e.describeStart(unknown)
	e.start.firmSince = e.history.firmSince
}

// updateStart updates the history with the slot that this pass has found.
func (e *entry) updateStart(slot timeline.Slot, found bool) {
	h := e.history
	protection := collect.MayBeOvertaken
	if e.assessment.Outlook == assess.LaunchFirst || e.phase.Collects() || e.phase == phase.Vacating {
		protection = collect.Protected
	}
	h.start.Protection = min(h.start.Protection, protection) // the last start counts only if it was protected, and still is
	h.start.Update(slot, found, e.world.Now)
	h.start.Protection = protection

	if h.start.Exists() {
		h.startKnownAt = e.world.Now
	}
	switch {
	case h.start.Exists() && (e.assessment.LacksRoom() || e.phase.Collects()):
		h.startBasis = collect.TimeLimits
	case h.start.Exists():
	case h.firmSince.IsZero() || e.world.Now.Sub(h.startKnownAt) >= e.w.Config.LaunchTimeout.Duration:
		h.startBasis = collect.NoLimits // until then, the pods before it may only be slow to stop
	}
	if nodes := slot.Nodes(); len(nodes) > 0 {
		h.awaitedNodes = nodes
	}
	if h.startBasis == collect.TimeLimits && e.phase.Collects() {
		h.firmSince = cmp.Or(h.firmSince, e.world.Now)
	}
}

func (e *entry) describeStart(unknown string) shownStart {
	start := &e.history.start
	from := collector(&e.w).EligibleAt()
	switch other := e.otherCheck(); {
	case !start.Exists():
		return shownStart{text: timeline.Unknown(cmp.Or(unknown, "its launch takes longer than expected"))}
	case other != "":
		return shownStart{text: timeline.Unknown("it also waits for the check " + other)}
	case start.Protection == collect.Protected:
		return shownStart{text: start.Starts(), protection: collect.Protected}
	case from.After(e.world.Now) && !e.w.HasPods && e.w.StrictQueue != "":
		return shownStart{text: start.Unless("workloads of other queues may overtake it until " + timeline.Format(from))}
	case from.After(e.world.Now) && !e.w.HasPods:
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
	return "no " + a.OfferingsText + " has the label " + a.MissingLabel
}

// findSlot books the workload, and returns its slot, or why that is unknown.
func (e *entry) findSlot() (slot timeline.Slot, unknown string) {
	a := &e.assessment
	world := e.world
	s := e.fallback.schedule
	if a.Outlook == assess.LaunchFirst {
		slot, unknown = e.launchSlot()
		if a.MissingLabel != "" {
			return timeline.Slot{}, noLabelText(a)
		}
		return slot, unknown
	}
	e.history.launchedAt = time.Time{}
	switch {
	case a.Reason == assess.ReasonLaunchTimeout:
		return slot, "it needs another launch"
	case !a.LacksRoom() && a.Reason != reasonCollecting && a.Reason != assess.ReasonPodsTerminating:
		return slot, "that has to change first"
	case a.MissingLabel != "" && !e.wouldFit(a, world):
		return slot, noLabelText(a)
	case a.LacksRoom() && !e.wouldFit(a, world) && world.FixedNodes:
		return slot, "there are too few nodes, even after all running jobs have ended"
	case a.LacksRoom() && !e.wouldFit(a, world):
		return slot, "there are too few nodes and too little stock, even after all running jobs have ended"
	}
	sets := e.podSets()
	found := false
	if s.ends.Any() || e.phase == phase.Vacating {
		queue := e.object.Status.Admission.ClusterQueue
		s.searches[queue]++
		if s.searches[queue] > maxStarts && e.history.firmSince.IsZero() && !e.phase.KeepsNodes() {
			s.Block(sets)
			s.isTruncated = true
			return slot, tooManyText
		}
		slot, found = s.Earliest(sets, timeline.Stock(a.Launch != assess.Declined))
	}
	if found && !slot.Free.After(world.Now) && !e.phase.Defers() { // the assessment has shown that it cannot have this stock
		slot, found = s.Earliest(sets, timeline.OnlyNodes)
		found = found && slot.Free.After(world.Now)
	}
	switch {
	case found:
		s.Book(sets, slot, workloads.End(e.object, slot.Start.Add(timeline.Admission)))
		return slot, ""
	case s.Exhausted():
		return slot, tooManyText
	}
	s.Block(sets)
	if s.cluster.reservationOnNodes(s.cluster.unused.ofLaunches, sets) != nil {
		return slot, "the launch of another workload holds nodes"
	}
	if e.history.firmSince.IsZero() && !s.HasEnds(sets) {
		return slot, "it waits for jobs without a time limit"
	}
	if s.isTruncated {
		return slot, tooManyText
	}
	return slot, timeline.NoSlot
}

// launchSlot is findSlot for a workload that waits for a launch.
func (e *entry) launchSlot() (slot timeline.Slot, unknown string) {
	a := &e.assessment
	world := e.world
	s := e.fallback.schedule
	h := e.history
	own, _ := upcomingOf(s.cluster, []*item{e.item})
	if a.Found < a.Wanted || len(s.certain(own)) < len(own) {
		h.launchedAt = time.Time{}
		s.Occupy(e.podSets(), workloads.End(e.object, world.Now.Add(e.launchTime()+timeline.Admission)))
		return slot, "not all of its machines have been launched"
	}
	h.launchedAt = cmp.Or(h.launchedAt, world.Now)
	slot = timeline.Slot{Free: h.launchedAt, Start: h.launchedAt.Add(e.launchTime())}
	s.Occupy(e.podSets(), workloads.End(e.object, slot.Start.Add(timeline.Admission)))
	return slot, ""
}

// launchTime returns how long the launch of the workload's nodes takes at most.
func (e *entry) launchTime() time.Duration {
	var offerings []*assess.Offering
	for _, set := range e.w.ConcernedSets() {
		offerings = append(offerings, slices.DeleteFunc(e.world.Matching(set), func(o *assess.Offering) bool {
			pods, _ := o.Node().Fits(set.OnOffering())
			return pods == 0
		})...)
	}
	return e.fallback.schedule.launchOf(offerings...)
}
