package model

import (
	"cmp"
	"math"
	"slices"
)

// SpareRoom is the fraction of a machine that a consolidation leaves free if the machine has several kinds of pods. The scheduler may place them in
// another order than planned.
const SpareRoom = 0.05

// NodeSpec is the part of a Node that does not change during a plan.
type NodeSpec struct {
	Machine   *Machine // nil for a node that this plan adds
	Pool      *Pool    // nil for a machine whose pool is not offered any more
	Zone      int      // in Problem.Zones
	Shape     *Shape
	Cost      float64
	Tier      int
	Prepaid   bool
	Unchanged UnchangedPods
}

// IsNew reports whether this plan launches the node.
func (n *NodeSpec) IsNew() bool { return n.Machine == nil }

// Spot reports whether the provider may interrupt the node.
func (n *NodeSpec) Spot() bool { return n.Pool != nil && n.Pool.Offering.Spot }

// Preempts reports whether this is a new node that another cluster has to give up first.
func (n *NodeSpec) Preempts() bool { return n.IsNew() && n.Pool.Occupied != nil }

// PoolName returns the node's offering and domain.
func (n *NodeSpec) PoolName() PoolName {
	if n.IsNew() {
		return n.Pool.PoolName
	}
	return n.Machine.PoolName
}

// State returns the machine's state. A new node counts as starting.
func (n *NodeSpec) State() MachineState {
	if n.IsNew() {
		return StateInFlight
	}
	return n.Machine.State
}

// Active reports whether the node has become Ready, and is not being drained.
func (n *NodeSpec) Active() bool { return n.State() == StateActive }

// Unschedulable reports whether the node is cordoned, or not Ready any more.
func (n *NodeSpec) Unschedulable() bool { return !n.IsNew() && n.Machine.Unschedulable }

// Settled reports whether the scheduler has had time to place pods on the node.
func (n *NodeSpec) Settled() bool { return n.Active() && n.Machine.Settled }

// Node is a machine or a new node, with the pods that are planned there.
type Node struct {
	NodeSpec
	Free      Vector
	PodCounts []PodCount
	Pods      int64
	Marks
	// inPlacement is false for a draft.
	inPlacement bool
	entry       indexEntry
}

// NewTargetUsage is the TargetUsage of a node that is launched for a consolidation.
const NewTargetUsage = 1

// Marks is what the phases of a plan have decided about a node. Only the function Assign changes them.
type Marks struct {
	// FullFor has the needs of which the scheduler has placed fewer pods here than planned. TrialFor has the needs for which the node is a trial.
	FullFor, TrialFor []*Need
	// TargetUsage is positive if the node is the target of a consolidation. See plan.Assignment.
	TargetUsage int32
	// ChosenByPacker is true if a packer has selected the offering together with those of other nodes. The node is then not downsized.
	ChosenByPacker bool
	// GrowthRoom is the free room for expected pods, because of which the offering was selected.
	GrowthRoom Vector
	// MaxPrice is set if a consolidation launches the node. It is the most that the provider's choice may cost without undoing the savings.
	MaxPrice float64
	// SpotPoolChosen is true once the pass that spreads spot nodes over pools has examined the node.
	SpotPoolChosen bool
	// LostPods is true if pods were removed from the machine, so that FullFor is no longer valid.
	LostPods bool
	// Leaving is true if the node's pods have places elsewhere. A machine will then be reclaimed, and a new node has returned to the stock.
	Leaving bool
	// HasUnmovablePods is true if the machine runs a pod that must not be evicted.
	HasUnmovablePods bool
	// NoPendingPods keeps pending pods off the machine, because new nodes for them cost far less.
	NoPendingPods bool
	// NoNewPods keeps all further pods off the machine, because a consolidation removes it.
	NoNewPods bool
	// NoHeadroom keeps headroom off the machine, because pods need the machine's part of a limit.
	NoHeadroom bool
}

// NewDraft returns a draft: a node of the pool that is not part of the plan.
func NewDraft(pool *Pool) *Node {
	return &Node{NodeSpec: NodeSpec{Pool: pool, Zone: pool.Zone, Shape: pool.Shape, Cost: pool.Cost, Tier: pool.Tier, Prepaid: pool.Prepaid},
		Free: slices.Clone(pool.Shape.Room)}
}

// DraftIn returns a draft of the pool with the node's pods, whether they fit or not.
func (node *Node) DraftIn(pool *Pool) *Node {
	draft := NewDraft(pool)
	for _, count := range node.PodCounts {
		draft.Put(count.Need, count.Pods)
	}
	return draft
}

// DraftOfReplacement is like DraftIn, for a node that a consolidation launches. The draft counts as a target, so it needs spare room.
func (node *Node) DraftOfReplacement(pool *Pool, maxPrice float64) *Node {
	draft := node.DraftIn(pool)
	draft.MaxPrice = maxPrice
	draft.TargetUsage = NewTargetUsage
	return draft
}

// PodCount is a number of pods of one need.
type PodCount struct {
	Need *Need
	Pods int32
	// slot and running are set only in the PodCounts of a placement's node. slot is the index in NeedState.places. running is how many pods of the
	// need run on the node.
	slot, running int32
}

// Running returns how many pods of the need run on the node. The count has to be one of the PodCounts of a placement's node.
func (count PodCount) Running() int32 { return count.running }

// ByNeed sorts pod counts in the order in which their needs are placed.
func ByNeed(a, b PodCount) int { return cmp.Compare(a.Need.Index, b.Need.Index) }

// SortByNeed sorts pod counts in the order of ByNeed.
func SortByNeed(counts []PodCount) { sortByKey(counts, func(need *Need) int { return need.Index }) }

// sortByKey sorts pod counts by a number of their needs. Each plan sorts the pod counts of all nodes several times. Sorting integers is
// faster than slices.SortFunc, which would read two needs for each comparison.
func sortByKey(counts []PodCount, key func(*Need) int) {
	const usualCounts = 64                 // so many are on the stack
	order := make([]int64, 0, usualCounts) // the key is in the upper 32 bits, and the position in the lower
	for position, count := range counts {
		order = append(order, int64(key(count.Need))<<32|int64(position))
	}
	if slices.IsSorted(order) {
		return
	}
	slices.Sort(order)
	unsorted := append(make([]PodCount, 0, usualCounts), counts...)
	for i, entry := range order {
		counts[i] = unsorted[entry&math.MaxUint32]
	}
}

// RunsAsPlanned reports whether exactly the planned pods run on a machine.
func (node *Node) RunsAsPlanned() bool {
	differs := func(count PodCount) bool { return count.running != count.Pods || count.Need.Headroom > 0 }
	return len(node.PodCounts) == len(node.Machine.RunningToPlan) && !slices.ContainsFunc(node.PodCounts, differs)
}

// SortPodCountsByID sorts the node's pod counts by the IDs of their needs.
func (node *Node) SortPodCountsByID() {
	sortByKey(node.PodCounts, func(need *Need) int { return need.byID })
}

// SortPodCountsAsAfterFailedMove sorts the pod counts in the reverse order of ByNeed, as undoing a move does. Their order breaks ties. So after this
// call, the plan is the same whether a move that must fail was tried or skipped.
func (node *Node) SortPodCountsAsAfterFailedMove() {
	sortByKey(node.PodCounts, func(need *Need) int { return -need.Index })
}

// PodsOnNode is a pod count on a node.
type PodsOnNode struct {
	Node *Node
	PodCount
}

// Put adds n pods of the need to a draft; a negative n removes them. For a node of the plan, call Placement.Place.
func (node *Node) Put(need *Need, n int32) {
	if node.inPlacement {
		panic("Put on a host of the plan, which Try could not undo")
	}
	Take(node.Free, need, n)
	node.Pods += int64(n)
	node.PodCounts = addPodCount(node.PodCounts, PodCount{Need: need, Pods: n})
}

// addPodCount adds pods to the entry of their need. It deletes an entry that has no pods afterwards.
func addPodCount(counts []PodCount, more PodCount) []PodCount {
	i := slices.IndexFunc(counts, func(count PodCount) bool { return count.Need == more.Need })
	if i < 0 {
		return append(counts, more)
	}
	counts[i].Pods += more.Pods
	if counts[i].Pods == 0 {
		return slices.Delete(counts, i, i+1)
	}
	return counts
}

// returnedToStock reports whether the plan had added the node, and has given it back to the stock.
func (node *Node) returnedToStock() bool { return node.IsNew() && node.Leaving }

// WithoutSpareRoom returns a draft with the node's pods that keeps no room free.
func (node *Node) WithoutSpareRoom() *Node {
	draft := &Node{}
	node.copyWithoutSpareRoom(draft)
	return draft
}

// copyWithoutSpareRoom is like WithoutSpareRoom, but reuses the memory of an earlier draft.
func (node *Node) copyWithoutSpareRoom(draft *Node) {
	counts := draft.PodCounts
	free := draft.Free
	*draft = *node
	draft.inPlacement = false
	draft.PodCounts = append(counts[:0], node.PodCounts...)
	draft.Free = node.freeWithSpareRoom(free)
}

// FreeWithSpareRoom returns what the node's pods leave free, including the room that is set aside.
func (node *Node) FreeWithSpareRoom() Vector { return node.freeWithSpareRoom(nil) }

func (node *Node) freeWithSpareRoom(buffer Vector) Vector {
	free := node.roomForChangedNeeds(buffer)
	for _, count := range node.PodCounts {
		Take(free, count.Need, count.Pods)
	}
	return free
}

// Reclaiming reports whether the machine is or will be reclaimed. It gets pods only if that saves a launch.
func (node *Node) Reclaiming() bool { return node.Leaving || node.State() == StateReclaiming }

// Vacating reports whether the machine still runs pods, and the plan has them all elsewhere.
func (node *Node) Vacating() bool {
	return !node.IsNew() && node.Reclaiming() && node.Pods == 0 && len(node.Machine.Running) > 0
}

// PodsOf returns how many pods of the need have a place on the node.
func (node *Node) PodsOf(need *Need) int32 {
	for _, count := range node.PodCounts {
		if count.Need == need {
			return count.Pods
		}
	}
	return 0
}

// indexOf returns the index of the need's pod count; -1 if it has none.
func (node *Node) indexOf(need *Need) int {
	for i := range node.PodCounts {
		if node.PodCounts[i].Need == need {
			return i
		}
	}
	return -1
}

// PodsOfUnit returns how many pods of the unit have a place on the node.
func (node *Node) PodsOfUnit(unit *Unit) (n int64) {
	for _, count := range node.PodCounts {
		if count.Need.Unit == unit {
			n += int64(count.Pods)
		}
	}
	return n
}

// HasNeed reports whether the node has pods of a need for which is returns true.
func (node *Node) HasNeed(is func(*Need) bool) bool {
	return slices.ContainsFunc(node.PodCounts, func(count PodCount) bool { return is(count.Need) })
}

// AwaitsPodsOf reports whether it is not known yet if the scheduler will put pods of the need on the node.
func (node *Node) AwaitsPodsOf(need *Need) bool {
	if slices.Contains(node.TrialFor, need) {
		return true
	}
	isReused := !node.IsNew() && node.Machine.Reused
	return !node.Settled() && !isReused && node.PodsOf(need) > 0
}

// IsOnlyTrial reports whether the node exists only for pods that the scheduler has left pending. Nothing else in the cluster waits for such a node.
func (node *Node) IsOnlyTrial() bool {
	if len(node.TrialFor)+len(node.FullFor) == 0 || node.Leaving || node.Unchanged.Pods > 0 {
		return false
	}
	return !node.HasNeed(func(need *Need) bool { return !slices.Contains(node.TrialFor, need) })
}

// Utilization returns the used fraction of the node's most used resource, from 0 to 1.
func (node *Node) Utilization() float64 {
	part, _ := node.mostUsed()
	return part
}

func (node *Node) mostUsed() (part float64, resource int) {
	for i, room := range node.Shape.Room {
		if room <= 0 || room >= Unlimited/2 {
			continue
		}
		if used := 1 - float64(node.Free[i])/float64(room); used > part {
			part = used
			resource = i
		}
	}
	return part, resource
}

// UtilizationWith returns what Utilization would return with one more pod of the need.
func (node *Node) UtilizationWith(need *Need) (part float64) {
	for i, room := range node.Shape.Room {
		if room > 0 && room < Unlimited/2 {
			part = max(part, 1-float64(node.Free[i]-need.Request[i])/float64(room))
		}
	}
	return part
}

// RequiredRoom returns the room that another node needs for this node's pods and its GrowthRoom. For the target of a consolidation, it includes SpareRoom.
func (node *Node) RequiredRoom() Vector {
	v := make(Vector, len(node.Free))
	copy(v, node.GrowthRoom)
	for _, count := range node.PodCounts {
		Take(v, count.Need, -count.Pods)
	}
	for i := range v {
		if v[i] == 0 {
			v[i] = -Unlimited // DaemonSets may request more of it than the node has
		} else if node.TargetUsage > 0 && len(node.PodCounts) > 1 {
			v[i] = min(node.Shape.Room[i], int64(float64(v[i])/(1-SpareRoom)))
		}
	}
	return v
}

// SortedNode is a node with the key by which it is sorted.
type SortedNode struct {
	*Node
	SortKey float64
	// position breaks ties. A stable sort would take twice as long.
	position int
}

// SortNodes returns the nodes for which keep returns true, each with its sort key, in the order of compare.
func SortNodes(nodes []*Node, keep func(*Node) bool, sortKey func(*Node) float64, compare func(a, b SortedNode) int) (list []SortedNode) {
	for _, node := range nodes {
		if keep(node) {
			list = append(list, SortedNode{Node: node, SortKey: sortKey(node), position: len(list)})
		}
	}
	slices.SortFunc(list, func(a, b SortedNode) int { return cmp.Or(compare(a, b), a.position-b.position) })
	return list
}

// FullestFirst returns nodes in the order in which they get pods: Ready machines, then starting ones, then new nodes. Within each group the fullest
// come first, so that empty nodes stay empty.
func FullestFirst(nodes []*Node, keep func(*Node) bool) []SortedNode {
	return SortNodes(nodes, keep, (*Node).Utilization, func(a, b SortedNode) int {
		return cmp.Or(cmp.Compare(a.readiness(), b.readiness()), cmp.Compare(b.SortKey, a.SortKey), cmp.Compare(a.Shape.Key, b.Shape.Key))
	})
}

// BySortKey sorts nodes by their figure, the lowest first.
func BySortKey(a, b SortedNode) int {
	return cmp.Or(cmp.Compare(a.SortKey, b.SortKey), cmp.Compare(a.Shape.Key, b.Shape.Key))
}

// AnyNode is the filter that keeps all nodes.
func AnyNode(*Node) bool { return true }

// ZoneName returns the node's zone label; empty if it has none.
func (n *NodeSpec) ZoneName() string { return n.Shape.zone }

// MinCost returns the least that the node's pods would cost on other nodes. Pods with anti-affinity to each other leave room vacant. Pods of
// different needs can share that room, so only the largest such cost counts.
func (node *Node) MinCost() float64 {
	vacant := node.Unchanged.vacantCost
	for _, count := range node.PodCounts {
		vacant = max(vacant, float64(count.Pods)*count.Need.footprintOn(node).vacantCost())
	}
	return node.MinSharedCost() + vacant
}

// MinSharedCost is like MinCost, but assumes that other pods use all the room that the node's pods leave vacant.
func (node *Node) MinSharedCost() float64 {
	sum := node.Unchanged.minSharedCost
	for _, count := range node.PodCounts {
		f := count.Need.footprintOn(node)
		sum += float64(count.Pods) * (f.minCostIn(node.Tier) - f.vacantCost())
	}
	return sum
}

// TotalCost returns the sum of the nodes' costs.
func TotalCost(nodes []*Node) (sum float64) {
	for _, node := range nodes {
		sum += node.Cost
	}
	return sum
}

// AppendUnique appends an entry to a list, unless the list has it.
func AppendUnique[T comparable](list []T, entry T) []T {
	if slices.Contains(list, entry) {
		return list
	}
	return append(list, entry)
}

// TotalPods returns how many pods have a place on the nodes.
func TotalPods(nodes []*Node) (sum int64) {
	for _, node := range nodes {
		sum += node.Pods
	}
	return sum
}
