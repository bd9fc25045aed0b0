package assess

import (
	"cmp"
	"slices"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/describe"
	"github.com/drover-sh/drover/internal/kueue/fence"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// Outlook is how near a workload is to its nodes. A greater one is better.
type Outlook int

// The values of Outlook.
const (
	// Never: the workload can never run in these flavors.
	Never Outlook = iota - 1
	NoCapacity
	// LaunchFirst: there may be nodes, and only a launch can show it.
	LaunchFirst
	// CertainStock: the hints have the nodes that Ready nodes do not replace.
	CertainStock
	RoomOnNodes
)

// LaunchResult is what a launch has shown about the counts.
type LaunchResult int

// The values of LaunchResult.
const (
	ShowsNothing LaunchResult = iota
	// Settling: the counts are too low for the launch, which may be its own doing.
	Settling
	// JustSoldOut: an unknown stock has sold out. That counts at once, so the launch may have nodes that were not seen yet.
	JustSoldOut
	// Declined: the counts may be enough, but the autoscaler launches no more nodes.
	Declined
)

// Result is what a workload can get in its flavors. It has no waiting time and no timeout: the decision adds them.
type Result struct {
	Outlook Outlook
	// Reason is that of a decision, and Text its message.
	Reason, Text string
	// Notes are the parts of Text that name a cause other than too few nodes.
	Notes string
	// MissingLabel is a label that the new nodes need, and that no matching offering has; empty if there is none. LackedBy are the words
	// for these offerings. Explain sets both.
	MissingLabel, LackedBy string

	// Nodes are the new nodes by hint, and Room is the room on existing and upcoming nodes, for as many pods as have found any.
	Nodes map[string]int32
	Room  []nodefit.Placement
	// stock has the pods on the new nodes. Its workload is no longer valid, as results are shared. priority is that of the pods.
	stock    *stock
	priority int32
	// Updates are what the pods need to run there.
	Updates []kueue.PodSetUpdate
	// Wanted is the number of pods. Of these, Ready have room on Ready nodes, and Found on Ready or upcoming nodes.
	Wanted, Ready, Found int32
	// Lacking are the pod sets that need new nodes, or only the one that gets none. Hints are the fresh hints that match them.
	Lacking []*PodSet
	Hints   []*Hint
	// OneByOne: a gang needs nodes that are not launched all together or not at all.
	OneByOne bool
	// Behind: an earlier workload waits for nodes of one of the hints.
	Behind bool
	// Launch is set by the pass, which has watched the launch.
	Launch LaunchResult
	// Afterwards is what a workload without capacity gets when other pods have left; nil: not enough.
	Afterwards *Result
	// LendsUntil is set for a workload that collects: see ledger.Hold.Until.
	LendsUntil time.Time
}

// Of returns what a workload without a launch can get. It changes nothing, so it can be called for any choice of flavors.
func Of(w *Workload, world World) Result { return WithLaunch(w, world, false) }

// WithLaunch is Of for a workload that may have a launch. Then upcoming nodes count, too, and no stock is certain.
func WithLaunch(w *Workload, world World, launched bool) Result {
	return ask(&world, w, question{topic: "capacity", launched: launched}, func() *Result {
		assess := func(stage *Workload) Result { return ofStage(stage, world, launched) }
		return new(withStages(w, assess(w), assess))
	}).copyFor(w)
}

// ofStage assesses the concerned pod sets.
func ofStage(w *Workload, world World, launched bool) Result {
	if a, is := Trivial(w); is {
		return a
	}
	if w.PodsMissing != "" {
		return Result{Reason: reasonPodsMissing, Text: w.PodsMissing}
	}
	for _, set := range w.Concerned() {
		if set.UnusableVolume != "" {
			return Result{Reason: reasonVolumeUnusable, Text: Needs(set) + set.UnusableVolume}
		}
		if podsets.LacksClass(&set.Profile) {
			return Result{Reason: reasonClassMissing, Text: Needs(set) + "the DeviceClass of its ResourceClaims does not exist"}
		}
	}
	sets := w.ForRoom(w.Concerned())
	view := world.Taken.For(w.StrictQueue, sets)
	p := view.Ready().Place(sets)
	placed := []nodefit.Placement{p}
	nodefit.Return(placed)
	if p.Complete() {
		return Result{
			Outlook: RoomOnNodes, Reason: ReasonNodesReady, Text: roomOnReady(p.Placed), Nodes: ledger.Stock{}, Room: placed, priority: w.PodPriority,
			Updates: updates(w, world, nil, placed), Wanted: p.Wanted, Ready: p.Placed, Found: p.Placed,
		}
	}
	var a Result
	if !launched && !w.Dispatched && w.Config.Mode != fleetv1alpha1.CapacityCheckProvision {
		a = attempt(newStock(w, world), view.Certain())
	}
	if a.Lacks() {
		s := newStock(w, world)
		s.hopeful = true
		s.launched = launched
		free := view.Expected
		if launched {
			free = view.Launched
		}
		a = attempt(s, free())
	}
	if world.FixedNodes && a.Outlook == LaunchFirst {
		a.ruleOutLaunch(w)
	}
	a.Wanted = p.Wanted
	a.Ready = p.Placed
	a.Behind = slices.ContainsFunc(a.Hints, func(h *Hint) bool { return world.Taken.Contested(h.Name, w.StrictQueue) })
	return a
}

// Trivial returns the assessment of a workload that needs no capacity, and whether it is one.
func Trivial(w *Workload) (Result, bool) {
	switch {
	case w.Running:
		return Result{Outlook: RoomOnNodes, Reason: ReasonAlreadyRunning, Text: "the workload was admitted before it met this check"}, true
	case len(w.Concerned()) > 0:
		return Result{}, false
	case slices.ContainsFunc(w.PodSets, func(set PodSet) bool { return set.Fenced }):
		return Result{Outlook: RoomOnNodes, Reason: ReasonLeftToKarpenter, Text: messages.LeftToKarpenter(fence.Scheduler)}, true
	case w.HasPods:
		return Result{Outlook: RoomOnNodes, Reason: ReasonNotConcerned, Text: "the job's pods run, and it adds none that need nodes"}, true
	}
	return Result{Outlook: RoomOnNodes, Reason: ReasonNotConcerned, Text: "this check has no pod to decide about: they use other flavors, or another check decides"}, true
}

// Explain adds the causes to the message that the numbers of nodes do not show.
func (a *Result) Explain(w *Workload, world World) {
	if a.NoNodeHelps() {
		return
	}
	a.AddNote(taintNote(w, a, world))
	a.MissingLabel = missingLabel(w, a, world)
	if a.MissingLabel != "" {
		a.LackedBy = world.offeringsWithout(a.MissingLabel)
		a.AddNote("; its topology needs the node label " + a.MissingLabel + ", which no " + a.LackedBy + " has")
	}
}

// AddNote adds a cause to the message. The note begins with a semicolon, or is empty.
func (a *Result) AddNote(note string) {
	a.Text += note
	a.Notes += note
}

// Lacks reports whether the workload has no capacity now.
func (a *Result) Lacks() bool { return a.Outlook <= NoCapacity }

// LacksRoom reports whether the reason is one that the end of other pods could remove.
func (a *Result) LacksRoom() bool {
	return a.Reason == ReasonCapacityShort || a.Reason == ReasonNoOffering || a.Reason == ReasonNoDevices
}

// LaunchMayHelp reports whether requests are of any use to a workload without capacity.
func (a *Result) LaunchMayHelp() bool {
	return a.Outlook != Never && !a.NoNodeHelps() && a.Reason != ReasonNotAtomic && a.Reason != ReasonLaunchTimeout
}

// NoNodeHelps reports whether no node can help, because of a volume, a missing DeviceClass or missing pods.
func (a *Result) NoNodeHelps() bool {
	return a.Reason == reasonVolumeUnusable || a.Reason == reasonClassMissing || a.Reason == reasonPodsMissing
}

// OnUnknownStock reports whether the stock of a hint that the workload needs is unknown.
func (a *Result) OnUnknownStock() bool {
	return slices.ContainsFunc(a.Hints, func(h *Hint) bool { return h.Stock == fleetv1alpha1.StockUnknown })
}

// Hold takes the room and the nodes of the assessment from the world, for the rest of the pass.
func (a *Result) Hold(world World, kind ledger.Kind) {
	h := ledger.Hold{Kind: kind, Priority: a.priority, Room: a.Room, Until: a.LendsUntil}
	if kind != ledger.Promised { // a promise has its stock
		h.Stock = a.Nodes
	}
	if !a.Lacks() && len(a.Nodes) > 0 {
		h.Opened = a.stock.opened()
	}
	world.Taken.Add(h)
}

// ForRoom returns some of the workload's pod sets for placement on existing nodes.
func (w *Workload) ForRoom(sets []*PodSet) []nodefit.PodSet {
	out := make([]nodefit.PodSet, len(sets))
	for i, set := range sets {
		out[i] = set.OnNodes(w.Config.AtomicProvisioning)
	}
	if w.Config.AtomicProvisioning != fleetv1alpha1.AtomicWaive {
		podsets.AllOrNone(out)
	}
	return out
}

// UnitsOf returns the pod sets that are placed together: those of one gang, or a single other one.
func UnitsOf(sets []*PodSet) [][]*PodSet { return unitsInOrder(hardestFirst(sets)) }

// hardestFirst sorts pod sets: gangs come first, then large pods, as they have the fewest possible places.
func hardestFirst(sets []*PodSet) []*PodSet {
	slices.SortStableFunc(sets, func(a, b *PodSet) int {
		return cmp.Or(podneeds.CompareBools(b.Gang(), a.Gang()), describe.CompareSizes(b.Profile.Resources, a.Profile.Resources))
	})
	return sets
}

func unitsInOrder(sets []*PodSet) [][]*PodSet {
	var units [][]*PodSet
	for _, set := range sets {
		i := slices.IndexFunc(units, func(u []*PodSet) bool {
			return set.Gang() && u[0].Gang() && u[0].Profile.Group.Name == set.Profile.Group.Name
		})
		if i < 0 {
			i = len(units)
			units = append(units, nil)
		}
		units[i] = append(units[i], set)
	}
	return units
}
