package engine

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/removal"
)

// The data of a local volume ends with its machine. So a bound claim keeps the machine, unless the provider ends it anyway. This file takes
// such machines out of plans and drains. Repairs, replacements and preemption do not choose them.

const localVolumeReason = "it has the local volume of a bound claim"

// describeLocalVolumes tells the planner to move no pods off a machine with a local volume. While no pod uses such a volume, the planner also
// moves no pods there, because they would take the room of a pod that can run nowhere else. offerRoom lifts that rule.
func (c *cluster) describeLocalVolumes(m *machine.Machine, input *plan.Machine, offerRoom bool) {
	if !c.demand.HasLocalVolume(m) {
		return
	}
	input.ReclaimRefused = true
	if _, surveyed := c.demand.PodsOn(m); surveyed && c.demand.Last.Local[m.ID] == 0 && !offerRoom {
		input.Unschedulable = true
	}
}

// lacksPlaceAtDeadline reports whether a machine is being replaced at a deadline, after an earlier attempt found no place for its pods.
func lacksPlaceAtDeadline(m *machine.Machine) bool {
	wasPostponed := !m.Pauses.Get().PostponedAt.IsZero()
	return wasPostponed && m.Up() && m.Cause == capacity.RemovalReplaced && m.IsDeadline(m.Replaced.Kind)
}

// keepVolumesInPlan edits a plan so that no machine with a local volume is surplus. It may still retire: the taint then keeps its room
// free for the pod of the volume, which can run nowhere else.
func (c *cluster) keepVolumesInPlan(p *plan.Plan) {
	hasVolume := func(id string) bool {
		m := c.machines.ByID[id]
		return m != nil && c.demand.HasLocalVolume(m)
	}
	for _, sets := range [][]plan.ReclaimSet{p.Reclaims, p.Withheld} {
		for i := range sets {
			set := &sets[i]
			set.Candidates = slices.DeleteFunc(set.Candidates, hasVolume)
			before := len(set.Surplus)
			set.Surplus = slices.DeleteFunc(set.Surplus, hasVolume)
			set.Count -= int32(before - len(set.Surplus))
		}
	}
}

// cancelRemovalsOfVolumes cancels the drains and replacements of machines whose claims were bound after the removal began.
func (c *cluster) cancelRemovalsOfVolumes(now time.Time) {
	for _, m := range c.machines.Sorted() {
		if !m.Up() || !removalOf(m.Cause).Obeys(removal.LocalVolume) || !c.demand.HasLocalVolume(m) {
			continue
		}
		if m.State == machine.Reclaiming {
			c.reclaims.withdraw(now, m, localVolumeReason)
		} else if m.AwaitsReplacement() {
			c.replacer.cancel(m, localVolumeReason)
		}
	}
}

// KeptState says why a kept node would otherwise be removed.
type KeptState string

// States of kept nodes.
const (
	KeptNotReady KeptState = "NotReady"
	KeptOutdated KeptState = "Outdated"
	KeptEmpty    KeptState = "Empty"
)

// KeptNode is a node that waits for a person, because it has a local volume, or because an annotation forbids its repair.
type KeptNode struct {
	Name string
	// Claim is namespace/name. It is empty if an annotation keeps the node, or if the cluster does not name its claims.
	Claim string
	State KeptState
}

// keptNodes returns the nodes that would be removed without their local volumes, or repaired without their annotations.
func (c *cluster) keptNodes() (nodes []KeptNode) {
	for _, m := range c.machines.Sorted() {
		if m.State != machine.Active || !c.demand.ForbidsRepair(m) {
			continue
		}
		node := KeptNode{Name: m.NodeName, Claim: c.demand.LocalClaim(m)}
		switch {
		case !m.Downtime.Get().UnreadySince.IsZero():
			node.State = KeptNotReady
		case m.Due():
			node.State = KeptOutdated
		case !c.demand.HasPods(m):
			node.State = KeptEmpty
		default:
			continue
		}
		nodes = append(nodes, node)
	}
	return nodes
}
