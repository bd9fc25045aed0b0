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
	lastHeadroom []model.HostLoad
	// launchedForMoves has the demands that have got a new node because a saving has lost their room.
	launchedForMoves []*model.Demand
	// repacked: Repack was called for the added nodes.
	repacked bool
	// corrected: Verify has taken back places. Moving pods to save a node may have caused that, so no more pods are moved.
	corrected bool
}

func newPlanner(p preparation) *planner {
	return &planner{placer: newPlacer(model.NewPlacement(p.Problem), p.in, evictionPrice(p.CorePrice, p.in.Review))}
}

const (
	// attempts bounds how often needs that came short are tried again, unless that places more pods than before. Stock may have become
	// free, or other pods may have got the places that a rule waits for.
	attempts = 8
	// verifiedAttempts bounds how often places are taken back because later ones break a rule. Pods that follow the others, because of their
	// affinity, would do that for ever. The places that then remain are right in the order in which they were made.
	verifiedAttempts = 5
)

// serve places all units, highest priority first, until no more pods can be placed.
func (p *planner) serve() {
	// A unit that came short is tried again only if the placement has changed since.
	version := 0
	servedAt := map[*model.Unit]int{}
	for attempt, most, grew := 0, int64(0), false; attempt < attempts || grew; attempt++ {
		before := version
		yielded := attempt > 0 && !p.NoNewHeadroom
		for _, u := range p.Units {
			if at, served := servedAt[u]; p.Placed(u) >= u.Total || (served && at == version) {
				continue
			}
			if u.IsHeadroom() && !yielded {
				p.withdrawHeadroom()
				yielded = true
			}
			if p.Changes(func() { p.serveUnit(u) }) {
				version++
			}
			servedAt[u] = version
		}
		if p.reduceCost() {
			version++
		}
		if version != before && attempt < verifiedAttempts && p.Verify() {
			p.DropEmpty()
			p.corrected = true
			version++
		}
		if version == before {
			return
		}
		placed := int64(0)
		for _, u := range p.Units {
			placed += int64(p.Placed(u))
		}
		grew = placed > most
		most = max(most, placed)
	}
}

func (p *planner) serveUnit(u *model.Unit) {
	for _, d := range u.Demands {
		p.reasons[d.Index] = reason{}
	}
	p.Visits -= len(p.Hosts)
	switch {
	case p.Visits <= 0:
		p.explain(u, tooManyKinds)
	case u.SameHost:
		p.placeOnOneHost(u)
	case len(u.Same) > 0:
		p.placeTogether(u)
	default:
		if placed, ok := p.placeAtLeast(u, u.Required(), model.Where{}, p.lastHeadroom); !ok {
			p.GiveUp(u)
			p.explain(u, fmt.Sprintf("group needs %d members at once and there is room for %d", u.Required(), p.in.round(placed)))
		}
	}
}

// placeAtLeast places the unit within w, unless fewer than least members have room. Its headroom first returns to the
// given places. It returns how many members have room.
func (p *planner) placeAtLeast(u *model.Unit, least int32, w model.Where, headroom []model.HostLoad) (placed int32, ok bool) {
	ok = p.Try(func() bool {
		for _, d := range u.Demands {
			restoreHeadroom(p.Placement, d, headroom)
		}
		placed = p.placeAll(u, w)
		return placed >= least
	})
	return placed, ok
}

// placeAll places as many of the unit's pods as there is room for within w, and returns how many have a place then.
func (p *planner) placeAll(u *model.Unit, w model.Where) int32 {
	for _, d := range u.Demands {
		p.put(d, p.Missing(d), w)
		p.putAtNodeLimit(d, w)
	}
	return p.Placed(u)
}

// explain sets the reason of the unit's needs that are short, followed by their own reason if they have one.
func (p *planner) explain(u *model.Unit, why string) {
	for _, d := range u.Demands {
		if r := &p.reasons[d.Index]; p.Missing(d) > 0 && r.why != "" {
			r.why = why + "; " + r.why
		} else if p.Missing(d) > 0 {
			r.why = why
		}
	}
}
