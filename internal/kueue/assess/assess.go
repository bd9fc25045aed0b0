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

// Outlook says how certain it is that a workload gets its nodes. A greater value is better.
type Outlook int

// The values of Outlook.
const (
	// Never: the workload can never run in these flavors.
	Never Outlook = iota - 1
	NoCapacity
	// LaunchFirst: there may be nodes, and only a launch can show it.
	LaunchFirst
	// CertainStock: the offerings certainly have nodes for the pods that do not fit on Ready nodes.
	CertainStock
	RoomOnNodes
)

// LaunchResult is what a launch has shown about the counts.
type LaunchResult int

// The values of LaunchResult.
const (
	ShowsNothing LaunchResult = iota
	// Settling: the counts are too low for the launch, but the launch itself may have lowered them.
	Settling
	// JustSoldOut: an unknown stock has sold out. That counts at once, so the launch may have nodes that were not seen yet.
	JustSoldOut
	// Declined: the counts may be enough, but the autoscaler launches no more nodes.
	Declined
)

// Result is what a workload can get in its flavors. It has no waiting time and no timeout: the decision adds them.
type Result struct {
	Outlook Outlook
	// Reason and Text become the reason and the message of a decision.
	Reason, Text string
	// Notes are the parts of Text that name a cause other than too few nodes.
	Notes string
	// MissingLabel is a label that the new nodes need, and that no matching offering has; empty if there is none. OfferingsText names these
	// offerings in a message. Explain sets both.
	MissingLabel, OfferingsText string

	// Nodes are the new nodes by offering, and Room is the room on existing and upcoming nodes, for as many pods as have found any.
	Nodes map[string]int32
	Room  []nodefit.Placement
	// stock has the pods on the new nodes. Do not use its workload, as several workloads share a result. priority is the priority of the pods.
	stock    *stock
	priority int32
	// Updates are what the pods need to run there.
	Updates []kueue.PodSetUpdate
	// Wanted is the number of pods. Of these, Ready have room on Ready nodes, and Found on Ready or upcoming nodes.
	Wanted, Ready, Found int32
	// Lacking are the pod sets that need new nodes, or only the one that gets none. Offerings are the fresh offerings that match them.
	Lacking   []*PodSet
	Offerings []*Offering
	// OneByOne: a gang needs nodes that are not launched all together or not at all.
	OneByOne bool
	// BehindOthers is true if an earlier workload waits for nodes of one of the offerings.
	BehindOthers bool
	// Launch is set by the pass, which has watched the launch.
	Launch LaunchResult
	// AfterPodsLeave is what a workload without capacity gets when other pods have left. It is nil if that is not enough.
	AfterPodsLeave *Result
	// LendsUntil is set for a workload that collects: see ledger.Assumption.LendsUntil.
	LendsUntil time.Time
}

// Of returns what a workload without a launch can get. It changes nothing, so it can be called for any choice of flavors.
func Of(w *Workload, world World) Result { return WithLaunch(w, world, false) }

// WithLaunch is Of for a workload that may have a launch. Then upcoming nodes count, too, and no stock is certain.
func WithLaunch(w *Workload, world World, launched bool) Result {
	return cached(&world, w, query{topic: "capacity", launched: launched}, func() *Result {
		assess := func(stage *Workload) Result { return ofStage(stage, world, launched) }
		return new(withStages(w, assess(w), assess))
	}).copyFor(w)
}

// ofStage assesses the concerned pod sets.
func ofStage(w *Workload, world World, launched bool) Result {
	if a, is := WithoutCapacityNeeds(w); is {
		return a
	}
	if w.PodsMissing != "" {
		return Result{Reason: reasonPodsMissing, Text: w.PodsMissing}
	}
	for _, set := range w.ConcernedSets() {
		if set.UnusableVolume != "" {
			return Result{Reason: reasonVolumeUnusable, Text: NeedsText(set) + set.UnusableVolume}
		}
		if podsets.LacksClass(&set.Profile) {
			return Result{Reason: reasonClassMissing, Text: NeedsText(set) + "the DeviceClass of its ResourceClaims does not exist"}
		}
	}
	sets := w.ForRoom(w.ConcernedSets())
	view := world.Taken.For(w.StrictQueue, sets)
	placement := view.Ready().Place(sets)
	placed := []nodefit.Placement{placement}
	nodefit.GiveBackAll(placed)
	if placement.Complete() {
		return Result{
			Outlook: RoomOnNodes, Reason: ReasonNodesReady, Text: readyRoomText(placement.Placed), Nodes: ledger.Stock{}, Room: placed, priority: w.PodPriority,
			Updates: updates(w, world, nil, placed), Wanted: placement.Wanted, Ready: placement.Placed, Found: placement.Placed,
		}
	}
	var a Result
	if !launched && !w.Dispatched && w.Config.Mode != fleetv1alpha1.CapacityCheckProvision {
		a = tryPlacing(newStock(w, world), view.Certain())
	}
	if a.LacksCapacity() {
		s := newStock(w, world)
		s.optimistic = true
		s.launched = launched
		free := view.Expected
		if launched {
			free = view.Launched
		}
		a = tryPlacing(s, free())
	}
	if world.FixedNodes && a.Outlook == LaunchFirst {
		a.ruleOutLaunch(w)
	}
	a.Wanted = placement.Wanted
	a.Ready = placement.Placed
	a.BehindOthers = slices.ContainsFunc(a.Offerings, func(o *Offering) bool { return world.Taken.Contended(o.Name, w.StrictQueue) })
	return a
}

// WithoutCapacityNeeds returns the assessment of a workload that needs no capacity, and whether it is one.
func WithoutCapacityNeeds(w *Workload) (Result, bool) {
	switch {
	case w.Running:
		return Result{Outlook: RoomOnNodes, Reason: ReasonAlreadyRunning, Text: "the workload was admitted before it met this check"}, true
	case len(w.ConcernedSets()) > 0:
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
		a.OfferingsText = world.offeringsWithout(a.MissingLabel)
		a.AddNote("; its topology needs the node label " + a.MissingLabel + ", which no " + a.OfferingsText + " has")
	}
}

// AddNote adds a cause to the message. The note begins with a semicolon, or is empty.
func (a *Result) AddNote(note string) {
	a.Text += note
	a.Notes += note
}

// LacksCapacity reports whether the workload has no capacity now.
func (a *Result) LacksCapacity() bool { return a.Outlook <= NoCapacity }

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

// OnUnknownStock reports whether the stock of an offering that the workload needs is unknown.
func (a *Result) OnUnknownStock() bool {
	return slices.ContainsFunc(a.Offerings, func(o *Offering) bool { return o.Stock == fleetv1alpha1.StockUnknown })
}

// Assume takes the room and the nodes of the assessment from the world, for the rest of the pass.
func (a *Result) Assume(world World, kind ledger.Kind) {
	assumption := ledger.Assumption{Kind: kind, Priority: a.priority, Room: a.Room, LendsUntil: a.LendsUntil}
	if kind != ledger.Reserved { // the ledger has the stock of a reservation already
		assumption.Stock = a.Nodes
	}
	if !a.LacksCapacity() && len(a.Nodes) > 0 {
		assumption.NewNodes = a.stock.newNodes()
	}
	world.Taken.Assume(assumption)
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

// UnitsOf returns the pod sets that are placed together: the sets of one gang, or a single other one.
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
