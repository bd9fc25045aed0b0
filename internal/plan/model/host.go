package model

import (
	"cmp"
	"slices"
)

// SpareRoom is the part of a machine that a consolidation leaves free if it has several kinds of pods: the scheduler may place them in
// another order than planned.
const SpareRoom = 0.05

// Node is what does not change about a host.
type Node struct {
	Machine *Machine // nil for a node that this plan adds
	Pool    *Pool    // nil for a machine whose pool is not offered any more
	Zone    int      // in Problem.Zones
	Shape   *Shape
	Cost    float64
	Tier    int
	Prepaid bool
	Resting Resting
}

// Added reports whether this plan launches the node.
func (n *Node) Added() bool { return n.Machine == nil }

// Spot reports whether the provider may interrupt the node.
func (n *Node) Spot() bool { return n.Pool != nil && n.Pool.Offering.Spot }

// Claimed reports whether another cluster has to give up the node first.
func (n *Node) Claimed() bool { return n.Added() && n.Pool.Occupied != nil }

// At returns the node's offering and domain.
func (n *Node) At() PoolName {
	if n.Added() {
		return n.Pool.PoolName
	}
	return n.Machine.At
}

// State returns the machine's state. An added node counts as on its way.
func (n *Node) State() MachineState {
	if n.Added() {
		return StateInFlight
	}
	return n.Machine.State
}

// Active reports whether the node has become Ready, and is not being drained.
func (n *Node) Active() bool { return n.State() == StateActive }

// Unschedulable reports whether the node is cordoned, or not Ready any more.
func (n *Node) Unschedulable() bool { return !n.Added() && n.Machine.Unschedulable }

// Settled reports whether the scheduler has had time to place pods on the node.
func (n *Node) Settled() bool { return n.Active() && n.Machine.Settled }

// Host is a machine, or a node that this plan adds, with the pods that are planned there.
type Host struct {
	Node
	Free  Vector
	Loads []Load
	Pods  int64
	Marks
	// planned: it is part of a placement. Other hosts are drafts.
	planned bool
	entry   entry
}

// Marks is what the phases of a plan have decided about a host. They are changed only with the function Assign.
type Marks struct {
	// Full and Keeps: see plan.Allotment. Trial: see plan.Launch.
	Full, Trial []*Demand
	Keeps       int32
	// Chosen: the offering was selected for many nodes together, and is not replaced.
	Chosen bool
	// ForLater is the free room for which the offering was selected.
	ForLater Vector
	// MaxPrice is the most that the provider's choice for an added node may cost, so that the saving that launches it remains; 0 for other nodes.
	MaxPrice float64
	// Spread: the pass that spreads spot nodes has decided about its pool.
	Spread bool
	// Shrunk: pods were removed from this machine, so earlier "full" marks are no longer valid.
	Shrunk bool
	// Leaving: its pods have places elsewhere. A machine will be reclaimed, and an added node has returned to the stock.
	Leaving bool
	// Fixed: a pod here cannot move.
	Fixed bool
	// Spared: pending pods are not placed here, as new nodes for them cost far less.
	Spared bool
	// StaysEmpty: nor are any others, as a saving removes the machine.
	StaysEmpty bool
	// Busy: pods are on their way to the machine or away from it, so a consolidation leaves it alone.
	Busy bool
	// Deferred: this step of a search for savings does not try to vacate the machine.
	Deferred bool
	// Tied: where its pods may go depends on pods that are on their way.
	Tied bool
	// Retiring: the machine should run empty. Fits: its pods would fit on others. Oversized: see plan.Retiring.
	Retiring, Fits, Oversized bool
	// Toll is the price of evicting its pods, divided by the hours for which the saving is likely to last. Saving is per hour, if it is leaving.
	Toll, Saving float64
	// NoHeadroom: headroom is not placed here, as pods need the machine's part of a limit.
	NoHeadroom bool
}

// NewHost returns a draft: a node of the pool that is not part of the plan.
func NewHost(pl *Pool) *Host {
	return &Host{Node: Node{Pool: pl, Zone: pl.Zone, Shape: pl.Shape, Cost: pl.Cost, Tier: pl.Tier, Prepaid: pl.Prepaid}, Free: slices.Clone(pl.Shape.Room)}
}

// DraftIn returns a draft of the pool with the host's pods, whether they fit or not.
func (h *Host) DraftIn(pl *Pool) *Host {
	draft := NewHost(pl)
	for _, l := range h.Loads {
		draft.Put(l.Demand, l.Pods)
	}
	return draft
}

// DraftOfReplacement is DraftIn for a node that a consolidation launches. As it gets moved pods, it needs spare room.
func (h *Host) DraftOfReplacement(pl *Pool, maxPrice float64) *Host {
	draft := h.DraftIn(pl)
	draft.MaxPrice = maxPrice
	draft.Keeps = 1
	return draft
}

// Load is a number of pods of one demand.
type Load struct {
	Demand *Demand
	Pods   int32
	// For a load in Host.Loads of a placement, slot is its index in Tally.places, and running its pods in the survey.
	slot, running int32
}

// Running returns how many pods of the demand the survey shows on the host. The load has to be from Host.Loads of a placement.
func (l Load) Running() int32 { return l.running }

// ByDemand sorts loads in the order in which their demands are served.
func ByDemand(a, b Load) int { return cmp.Compare(a.Demand.Index, b.Demand.Index) }

// MatchesSurvey reports whether the survey shows exactly the pods that have places on a machine.
func (h *Host) MatchesSurvey() bool {
	differs := func(l Load) bool { return l.running != l.Pods || l.Demand.Headroom > 0 }
	return len(h.Loads) == len(h.Machine.RunningDemands) && !slices.ContainsFunc(h.Loads, differs)
}

// SortLoadsByID sorts the host's loads by the IDs of their needs.
func (h *Host) SortLoadsByID() {
	slices.SortFunc(h.Loads, func(a, b Load) int { return a.Demand.byID - b.Demand.byID })
}

// SortLoadsAsAfterFailedMove gives the loads the order that Try leaves after they were removed in the order of ByDemand. It breaks ties, so
// a plan then does not depend on whether a move that must fail was tried.
func (h *Host) SortLoadsAsAfterFailedMove() {
	slices.SortFunc(h.Loads, func(a, b Load) int { return ByDemand(b, a) })
}

// HostLoad is a load on a host.
type HostLoad struct {
	Host *Host
	Load
}

// Put adds n pods of d to a draft; a negative n removes them. For a host of the plan, call Placement.Place.
func (h *Host) Put(d *Demand, n int32) {
	if h.planned {
		panic("Put on a host of the plan, which Try could not undo")
	}
	Take(h.Free, d, n)
	h.Pods += int64(n)
	h.Loads = addLoad(h.Loads, Load{Demand: d, Pods: n})
}

// addLoad adds pods to the load of their demand. It deletes a load that has no pods then.
func addLoad(loads []Load, more Load) []Load {
	i := slices.IndexFunc(loads, func(l Load) bool { return l.Demand == more.Demand })
	if i < 0 {
		return append(loads, more)
	}
	loads[i].Pods += more.Pods
	if loads[i].Pods == 0 {
		return slices.Delete(loads, i, i+1)
	}
	return loads
}

// returned reports whether the plan had added the node, and has given it back to the stock.
func (h *Host) returned() bool { return h.Added() && h.Leaving }

// WithoutSpareRoom returns a draft with the host's pods that keeps no room free.
func (h *Host) WithoutSpareRoom() *Host {
	draft := &Host{}
	h.copyWithoutSpareRoom(draft)
	return draft
}

// copyWithoutSpareRoom is WithoutSpareRoom into the memory of an earlier draft.
func (h *Host) copyWithoutSpareRoom(draft *Host) {
	loads := draft.Loads
	free := draft.Free
	*draft = *h
	draft.planned = false
	draft.Loads = append(loads[:0], h.Loads...)
	draft.Free = h.freeWithSpareRoom(free)
}

// FreeWithSpareRoom returns what the host's pods leave free, including the room that is set aside.
func (h *Host) FreeWithSpareRoom() Vector { return h.freeWithSpareRoom(nil) }

func (h *Host) freeWithSpareRoom(buffer Vector) Vector {
	free := h.roomForDemands(buffer)
	for _, l := range h.Loads {
		Take(free, l.Demand, l.Pods)
	}
	return free
}

// Reclaiming reports whether the machine is or will be reclaimed. It gets pods only if that saves a launch.
func (h *Host) Reclaiming() bool { return h.Leaving || h.State() == StateReclaiming }

// Vacating reports whether the machine still runs pods, and the plan has them all elsewhere.
func (h *Host) Vacating() bool {
	return !h.Added() && h.Reclaiming() && h.Pods == 0 && len(h.Machine.Running) > 0
}

// PodsOf returns how many pods of d have a place on the host.
func (h *Host) PodsOf(d *Demand) int32 {
	for _, l := range h.Loads {
		if l.Demand == d {
			return l.Pods
		}
	}
	return 0
}

// indexOf returns the index of the demand's load; -1 if it has none.
func (h *Host) indexOf(d *Demand) int {
	for i := range h.Loads {
		if h.Loads[i].Demand == d {
			return i
		}
	}
	return -1
}

// MembersOf returns how many pods of the unit have a place on the host.
func (h *Host) MembersOf(u *Unit) (n int64) {
	for _, l := range h.Loads {
		if l.Demand.Unit == u {
			n += int64(l.Pods)
		}
	}
	return n
}

// Has reports whether the host has pods of a demand for which is returns true.
func (h *Host) Has(is func(*Demand) bool) bool {
	return slices.ContainsFunc(h.Loads, func(l Load) bool { return is(l.Demand) })
}

// Awaits reports whether it is still open if the host gets pods of d.
func (h *Host) Awaits(d *Demand) bool {
	return slices.Contains(h.Trial, d) || (!h.Settled() && h.PodsOf(d) > 0 && (h.Added() || !h.Machine.Reused))
}

// OnTrial reports whether the host is there only for pods that the scheduler has refused. Nothing else in the cluster waits for it.
func (h *Host) OnTrial() bool {
	return len(h.Trial)+len(h.Full) > 0 && !h.Leaving && h.Resting.Pods == 0 &&
		!h.Has(func(d *Demand) bool { return !slices.Contains(h.Trial, d) })
}

// Used returns the used part of the host, from 0 to 1, of the resource that is used most.
func (h *Host) Used() float64 {
	part, _ := h.mostUsed()
	return part
}

func (h *Host) mostUsed() (part float64, resource int) {
	for i, room := range h.Shape.Room {
		if room <= 0 || room >= Unlimited/2 {
			continue
		}
		if used := 1 - float64(h.Free[i])/float64(room); used > part {
			part = used
			resource = i
		}
	}
	return part, resource
}

// UsedWith returns what Used would return with one more pod of d.
func (h *Host) UsedWith(d *Demand) (part float64) {
	for i, room := range h.Shape.Room {
		if room > 0 && room < Unlimited/2 {
			part = max(part, 1-float64(h.Free[i]-d.Request[i])/float64(room))
		}
	}
	return part
}

// Needed returns the room that another node needs for the host's pods, and ForLater. The target of a consolidation keeps its spare room.
func (h *Host) Needed() Vector {
	v := make(Vector, len(h.Free))
	copy(v, h.ForLater)
	for _, l := range h.Loads {
		Take(v, l.Demand, -l.Pods)
	}
	for i := range v {
		if v[i] == 0 {
			v[i] = -Unlimited // DaemonSets may request more of it than the node has
		} else if h.Keeps > 0 && len(h.Loads) > 1 {
			v[i] = min(h.Shape.Room[i], int64(float64(v[i])/(1-SpareRoom)))
		}
	}
	return v
}

// Ranked is a host with a figure to sort by.
type Ranked struct {
	*Host
	Figure float64
	// position breaks ties. A stable sort would take twice as long.
	position int
}

// Rank returns the hosts for which keep returns true, each with its figure, in the order of compare.
func Rank(hosts []*Host, keep func(*Host) bool, figure func(*Host) float64, compare func(a, b Ranked) int) (list []Ranked) {
	for _, h := range hosts {
		if keep(h) {
			list = append(list, Ranked{Host: h, Figure: figure(h), position: len(list)})
		}
	}
	slices.SortFunc(list, func(a, b Ranked) int { return cmp.Or(compare(a, b), a.position-b.position) })
	return list
}

// FullestFirst returns hosts in the order in which they get pods: Ready machines, then those on their way, then added
// nodes; the fullest first, so that empty hosts stay empty.
func FullestFirst(hosts []*Host, keep func(*Host) bool) []Ranked {
	return Rank(hosts, keep, (*Host).Used, func(a, b Ranked) int {
		return cmp.Or(cmp.Compare(a.readiness(), b.readiness()), cmp.Compare(b.Figure, a.Figure), cmp.Compare(a.Shape.Key, b.Shape.Key))
	})
}

// LeastUsed returns hosts by the worth of their pods and their toll, compared with their cost.
func LeastUsed(hosts []*Host, keep func(*Host) bool) []Ranked {
	return Rank(hosts, keep, func(h *Host) float64 { return (h.Worth() + h.Toll) / h.Cost }, ByRank)
}

// ByRank sorts hosts by their figure, the lowest first.
func ByRank(a, b Ranked) int {
	return cmp.Or(cmp.Compare(a.Figure, b.Figure), cmp.Compare(a.Shape.Key, b.Shape.Key))
}

// EveryHost is the filter that keeps all hosts.
func EveryHost(*Host) bool { return true }

// ZoneName returns the node's zone label; empty if it has none.
func (n *Node) ZoneName() string { return n.Shape.zone }

// Worth is the least that the host's pods would cost on other nodes. Pods of different demands can share the room that each leaves vacant.
func (h *Host) Worth() float64 {
	vacant := h.Resting.vacant
	for _, l := range h.Loads {
		vacant = max(vacant, float64(l.Pods)*l.Demand.footprintOn(h).vacant())
	}
	return h.SharedWorth() + vacant
}

// SharedWorth is Worth if other pods use all the room that the host's pods leave vacant.
func (h *Host) SharedWorth() float64 {
	sum := h.Resting.sharedWorth
	for _, l := range h.Loads {
		f := l.Demand.footprintOn(h)
		sum += float64(l.Pods) * (f.priceIn(h.Tier) - f.vacant())
	}
	return sum
}

// TotalCost returns the sum of the hosts' costs.
func TotalCost(hosts []*Host) (sum float64) {
	for _, h := range hosts {
		sum += h.Cost
	}
	return sum
}

// Including appends an entry to a list, unless the list has it.
func Including[T comparable](list []T, entry T) []T {
	if slices.Contains(list, entry) {
		return list
	}
	return append(list, entry)
}

// TotalPods returns how many pods have a place on the hosts.
func TotalPods(hosts []*Host) (sum int64) {
	for _, h := range hosts {
		sum += h.Pods
	}
	return sum
}
