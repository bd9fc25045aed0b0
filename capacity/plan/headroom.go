package plan

import (
	"cmp"
	"slices"
)

// All pods are placed before headroom, as the scheduler may have put them there. Then the headroom returns to its last
// places, as far as there is room.

// restoreHeadroom puts headroom of d back to its last places, and returns for how much there is no room any more.
func restoreHeadroom(p *placement, d *demand, places []hostLoad) (lost int32) {
	for _, e := range places {
		if e.demand != d {
			continue
		}
		n := min(e.pods, p.missing(d))
		if !e.host.reclaiming() {
			fit := min(n, p.room(e.host, d, forNewPods))
			p.place(e.host, d, fit)
			n -= fit
		}
		lost += n
	}
	return lost
}

// withdrawHeadroom removes headroom from machines without pods, if a limit of the cluster keeps pods from getting new nodes
// and reclaiming these machines frees enough of it. Until the machines are gone, no nodes are launched for headroom.
func (p *planner) withdrawHeadroom() {
	assign(p.placement, &p.noNewHeadroom, false)
	var idle []*host
	for _, h := range p.hosts {
		assign(p.placement, &h.noHeadroom, false)
		if !h.added() && h.pool != nil && h.pods == 0 && h.keeps == 0 && !h.machine.reclaimRefused {
			idle = append(idle, h)
		}
	}
	short := slices.DeleteFunc(slices.Clone(p.units), func(u *unit) bool { return u.isHeadroom() || p.placed(u) == u.total })
	if len(idle) == 0 || len(short) == 0 || len(p.left) == 0 {
		return
	}
	missing := p.beyondLimits(short, idle)
	hadHeadroom := map[*host]bool{}
	for _, e := range p.lastHeadroom {
		hadHeadroom[e.host] = true
	}
	slices.SortStableFunc(idle, func(a, b *host) int {
		return cmp.Or(trueFirst(!hadHeadroom[a], !hadHeadroom[b]), cmp.Compare(b.cost, a.cost))
	})
	for _, h := range idle {
		helps := false
		for j := range missing {
			helps = helps || missing[j] > tiny && p.in.Limits[j].returned(h.pool) > 0
		}
		if !helps {
			continue
		}
		for j := range missing {
			missing[j] -= p.in.Limits[j].returned(h.pool)
		}
		assign(p.placement, &h.noHeadroom, true)
		assign(p.placement, &p.noNewHeadroom, true)
	}
}

// beyondLimits returns how much more of each limit the units need, if the idle machines are reclaimed.
func (p *planner) beyondLimits(units []*unit, idle []*host) []float64 {
	left, missing := slices.Clone(p.left), make([]float64, len(p.left))
	p.suppose(func() {
		for j := range p.left {
			for _, h := range idle {
				p.raiseLimit(j, p.in.Limits[j].returned(h.pool))
			}
		}
		raised := slices.Clone(p.left)
		trial := &planner{placer: newPlacer(p.placement, p.in, p.evictionPrice), lastHeadroom: p.lastHeadroom} // its reasons are not for the verdicts
		for _, u := range units {
			trial.serveUnit(u)
		}
		for j := range missing {
			if taken := raised[j] - p.left[j]; taken > tiny {
				missing[j] = taken - left[j]
			}
		}
	})
	return missing
}

// returned is how much of the limit becomes free when a machine of the pool is reclaimed.
func (l *Limit) returned(pl *pool) float64 {
	if l.Unit == UnitLaunches {
		return 0
	}
	return l.usedBy(pl)
}
