package plan

import (
	"fmt"

	"github.com/drover-sh/drover/internal/plan/model"
)

// planner runs the phases of a plan. Its methods in this file find places for the pods that have none, unit by unit.
type planner struct {
	*placer
	// plan has what the phases have reported so far. result adds the rest.
	plan Plan
	// lastHeadroom is where the last plan had headroom.
	lastHeadroom []model.PodsOnNode
	// retiring and savings are the results of the consolidation.
	retiring retiringMachines
	savings  map[*model.Node]float64
	// launchedForMoves has the needs that have got a new node because other pods took the room that a consolidation had planned for them.
	launchedForMoves []*model.Need
	// repacked is true once Repack was called for the new nodes.
	repacked bool
	// removedForbidden is true once RemoveForbiddenPlaces has removed places. Moving pods between new nodes may have caused that, so no more pods are moved.
	removedForbidden bool
}

func newPlanner(p preparation) *planner {
	return &planner{placer: newPlacer(model.NewPlacement(p.Problem), p.in, evictionPrice(p.CorePrice, p.in.Search))}
}

const (
	// maxAttempts bounds how often needs with unplaced pods are tried again, unless that places more pods than before. Stock may have become free, or
	// other pods may have got the places that a rule waits for.
	maxAttempts = 8
	// maxVerifiedAttempts bounds how often places are removed because later ones break a rule. Pods that follow others because of their affinity
	// would cause that for ever. The places that then remain are valid in the order in which they were planned.
	maxVerifiedAttempts = 5
)

// placeUnits places all units, highest priority first, until no more pods can be placed.
func (p *planner) placeUnits() {
	// version counts the changes of the placement. A unit with unplaced pods is tried again only if the placement has changed since.
	version := 0
	triedAt := map[*model.Unit]int{}
	mostPlaced := int64(0)
	placedMore := false
	for attempt := 0; attempt < maxAttempts || placedMore; attempt++ {
		versionBefore := version
		headroomIsChecked := attempt > 0 && !p.NoNewHeadroom
		for _, unit := range p.Units {
			at, tried := triedAt[unit]
			if p.Placed(unit) >= unit.Total || (tried && at == version) {
				continue
			}
			if unit.IsHeadroom() && !headroomIsChecked {
				p.withdrawHeadroom()
				headroomIsChecked = true
			}
			if p.ChangedBy(func() { p.placeUnit(unit) }) {
				version++
			}
			triedAt[unit] = version
		}
		if p.reduceCost() {
			version++
		}
		if version == versionBefore {
			return
		}
		if attempt < maxVerifiedAttempts && p.RemoveForbiddenPlaces() {
			p.DropEmpty()
			p.removedForbidden = true
			version++
		}
		placed := int64(0)
		for _, unit := range p.Units {
			placed += int64(p.Placed(unit))
		}
		placedMore = placed > mostPlaced
		mostPlaced = max(mostPlaced, placed)
	}
}

func (p *planner) placeUnit(unit *model.Unit) {
	for _, need := range unit.Needs {
		p.reasons[need.Index] = reason{}
	}
	p.Visits -= len(p.Nodes)
	switch {
	case p.Visits <= 0:
		p.explain(unit, tooManyKinds)
	case unit.SameNode:
		p.placeOnOneNode(unit)
	case len(unit.SameDomain) > 0:
		p.placeInOneDomain(unit)
	default:
		if placed, ok := p.placeAtLeast(unit, unit.MinPods(), model.NodeFilter{}, p.lastHeadroom); !ok {
			p.GiveUpGang(unit)
			p.explain(unit, fmt.Sprintf("group needs %d members at once and there is room for %d", unit.MinPods(), p.in.round(placed)))
		}
	}
}

// placeAtLeast places the unit within the filter, unless fewer than least members have room. Its headroom first returns to the
// given places. It returns how many members have room.
func (p *planner) placeAtLeast(unit *model.Unit, least int32, filter model.NodeFilter, headroom []model.PodsOnNode) (placed int32, ok bool) {
	ok = p.Try(func() bool {
		for _, need := range unit.Needs {
			restoreHeadroom(p.Placement, need, headroom)
		}
		placed = p.placeAll(unit, filter)
		return placed >= least
	})
	return placed, ok
}

// placeAll places as many of the unit's pods as there is room for within the filter, and returns how many have a place then.
func (p *planner) placeAll(unit *model.Unit, filter model.NodeFilter) int32 {
	for _, need := range unit.Needs {
		p.placeNeed(need, p.Unplaced(need), filter)
		p.placeAtNodeLimit(need, filter)
	}
	return p.Placed(unit)
}

// explain sets the reason of the unit's needs that are short, followed by their own reason if they have one.
func (p *planner) explain(unit *model.Unit, why string) {
	for _, need := range unit.Needs {
		if p.Unplaced(need) <= 0 {
			continue
		}
		r := &p.reasons[need.Index]
		if r.why == "" {
			r.why = why
		} else {
			r.why = why + "; " + r.why
		}
	}
}
