package plan

import (
	"cmp"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// All pods are placed before headroom, as the scheduler may have put them there. Then the headroom returns to its last
// places, as far as there is room.

// restoreHeadroom puts headroom of d back to its last places, and returns for how much there is no room any more.
func restoreHeadroom(p *model.Placement, d *model.Demand, places []model.HostLoad) (lost int32) {
	for _, e := range places {
		if e.Demand != d {
			continue
		}
		n := min(e.Pods, p.Missing(d))
		if !e.Host.Reclaiming() {
			fit := min(n, p.Room(e.Host, d, model.ForNewPods))
			p.Place(e.Host, d, fit)
			n -= fit
		}
		lost += n
	}
	return lost
}

// withdrawHeadroom removes headroom from machines without pods, if a limit of the cluster keeps pods from getting new nodes
// and reclaiming these machines frees enough of it. Until the machines are gone, no nodes are launched for headroom.
func (p *planner) withdrawHeadroom() {
	model.Assign(p.Placement, &p.NoNewHeadroom, false)
	var idle []*model.Host
	for _, h := range p.Hosts {
		model.Assign(p.Placement, &h.NoHeadroom, false)
		if !h.Added() && h.Pool != nil && h.Pods == 0 && h.Keeps == 0 && !h.Machine.ReclaimRefused {
			idle = append(idle, h)
		}
	}
	short := slices.DeleteFunc(slices.Clone(p.Units), func(u *model.Unit) bool { return u.IsHeadroom() || p.Placed(u) == u.Total })
	if len(idle) == 0 || len(short) == 0 || len(p.Left) == 0 {
		return
	}
	missing := p.beyondLimits(short, idle)
	hadHeadroom := map[*model.Host]bool{}
	for _, e := range p.lastHeadroom {
		hadHeadroom[e.Host] = true
	}
	slices.SortStableFunc(idle, func(a, b *model.Host) int {
		return cmp.Or(mathutil.TrueFirst(!hadHeadroom[a], !hadHeadroom[b]), cmp.Compare(b.Cost, a.Cost))
	})
	for _, h := range idle {
		helps := false
		for j := range missing {
			helps = helps || (missing[j] > mathutil.Tiny && p.in.Limits[j].returned(h.Pool) > 0)
		}
		if !helps {
			continue
		}
		for j := range missing {
			missing[j] -= p.in.Limits[j].returned(h.Pool)
		}
		model.Assign(p.Placement, &h.NoHeadroom, true)
		model.Assign(p.Placement, &p.NoNewHeadroom, true)
	}
}

// beyondLimits returns how much more of each limit the units need, if the idle machines are reclaimed.
func (p *planner) beyondLimits(units []*model.Unit, idle []*model.Host) []float64 {
	left := slices.Clone(p.Left)
	missing := make([]float64, len(p.Left))
	p.Suppose(func() {
		for j := range p.Left {
			for _, h := range idle {
				p.RaiseLimit(j, p.in.Limits[j].returned(h.Pool))
			}
		}
		raised := slices.Clone(p.Left)
		trial := &planner{placer: newPlacer(p.Placement, p.in, p.evictionPrice), lastHeadroom: p.lastHeadroom} // its reasons are not for the verdicts
		for _, u := range units {
			trial.serveUnit(u)
		}
		for j := range missing {
			if taken := raised[j] - p.Left[j]; taken > mathutil.Tiny {
				missing[j] = taken - left[j]
			}
		}
	})
	return missing
}

// returned is how much of the limit becomes free when a machine of the pool is reclaimed.
func (l *Limit) returned(pl *model.Pool) float64 {
	if l.Unit == UnitLaunches {
		return 0
	}
	return l.usedBy(pl)
}
