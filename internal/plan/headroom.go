package plan

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// All pods are placed before headroom, because the scheduler may have put them into its room. Then the headroom returns to its last places, as far as
// there is room.

// restoreHeadroom returns the need's headroom to its last places. It returns how many of its pods no longer fit there.
func restoreHeadroom(p *model.Placement, need *model.Need, places []model.PodsOnNode) (lost int32) {
	for _, entry := range places {
		if entry.Need != need {
			continue
		}
		n := min(entry.Pods, p.Unplaced(need))
		if !entry.Node.Reclaiming() {
			fit := min(n, p.PodsThatFit(entry.Node, need, model.ForNewPods))
			p.Place(entry.Node, need, fit)
			n -= fit
		}
		lost += n
	}
	return lost
}

// withdrawHeadroom keeps headroom off machines without pods, so that they are reclaimed. It does that if a limit of the cluster keeps pods from
// getting new nodes, and these machines use the limit. Until the machines are gone, no nodes are launched for headroom.
func (p *planner) withdrawHeadroom() {
	model.Assign(p.Placement, &p.NoNewHeadroom, false)
	var idle []*model.Node
	for _, node := range p.Nodes {
		model.Assign(p.Placement, &node.NoHeadroom, false)
		hasNoPods := !node.IsNew() && node.Pods == 0 && node.TargetUsage == 0
		if hasNoPods && node.Pool != nil && !node.Machine.ReclaimRefused {
			idle = append(idle, node)
		}
	}
	short := slices.DeleteFunc(slices.Clone(p.Units), func(unit *model.Unit) bool { return unit.IsHeadroom() || p.Placed(unit) == unit.Total })
	if len(idle) == 0 || len(short) == 0 || len(p.LimitsLeft) == 0 {
		return
	}
	excess := p.beyondLimits(short, idle)
	hadHeadroom := map[*model.Node]bool{}
	for _, entry := range p.lastHeadroom {
		hadHeadroom[entry.Node] = true
	}
	// Machines that had no headroom are given up first, and then the most expensive ones.
	slices.SortStableFunc(idle, func(a, b *model.Node) int {
		return cmp.Or(mathutil.TrueFirst(!hadHeadroom[a], !hadHeadroom[b]), cmp.Compare(b.Cost, a.Cost))
	})
	for _, node := range idle {
		freesExceededLimit := false
		for j := range excess {
			if excess[j] > mathutil.Tiny && p.in.Limits[j].returned(node.Pool) > 0 {
				freesExceededLimit = true
			}
		}
		if !freesExceededLimit {
			continue
		}
		for j := range excess {
			excess[j] -= p.in.Limits[j].returned(node.Pool)
		}
		model.Assign(p.Placement, &node.NoHeadroom, true)
		model.Assign(p.Placement, &p.NoNewHeadroom, true)
	}
}

// beyondLimits returns by how much the units would exceed each limit, if they could also use the part that the idle machines take.
func (p *planner) beyondLimits(units []*model.Unit, idle []*model.Node) []float64 {
	left := slices.Clone(p.LimitsLeft)
	missing := make([]float64, len(p.LimitsLeft))
	p.DryRun(func() {
		for j := range p.LimitsLeft {
			for _, node := range idle {
				p.RaiseLimit(j, p.in.Limits[j].returned(node.Pool))
			}
		}
		raised := slices.Clone(p.LimitsLeft)
		// A separate planner keeps the reasons of this dry run out of the verdicts.
		scratch := &planner{placer: newPlacer(p.Placement, p.in, p.evictionPrice), lastHeadroom: p.lastHeadroom}
		for _, unit := range units {
			scratch.placeUnit(unit)
		}
		for j := range missing {
			if taken := raised[j] - p.LimitsLeft[j]; taken > mathutil.Tiny {
				missing[j] = taken - left[j]
			}
		}
	})
	return missing
}

// returned returns how much of the limit becomes free when a machine of the pool is reclaimed.
func (l *Limit) returned(pool *model.Pool) float64 {
	if l.Unit == UnitLaunches {
		return 0
	}
	return l.usedBy(pool)
}
