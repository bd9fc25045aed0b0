package model

import (
	"math"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
)

// The methods in this file read a placement, and change nothing.

// Missing returns how many pods of d have no place. It is negative if there are more places than pods.
func (p *Placement) Missing(d *Demand) int32 { return d.Count - p.TallyOf(d).Placed }

// AllMissing returns how many pods have no place.
func (p *Placement) AllMissing() (n int64) {
	for _, d := range p.Demands {
		n += int64(max(0, p.Missing(d)))
	}
	return n
}

// Placed returns how many members of the unit have a place.
func (p *Placement) Placed(u *Unit) int32 {
	n := int64(0)
	for _, d := range u.Demands {
		n += int64(p.TallyOf(d).Placed)
	}
	return mathutil.Saturate(n)
}

// Runs reports whether a member certainly runs: not all are pending, and some have places on Active machines.
func (p *Placement) Runs(u *Unit) bool {
	return slices.ContainsFunc(u.Demands, func(d *Demand) bool { return d.Count > d.Pending }) &&
		slices.ContainsFunc(p.HostsOf(u.Demands...), (*Host).Active)
}

// MainHost returns the host with most members of the unit, or nil if none has a place.
func (p *Placement) MainHost(u *Unit) (best *Host) {
	most := int64(0)
	for _, h := range p.HostsOf(u.Demands...) {
		if n := h.MembersOf(u); n > most {
			best = h
			most = n
		}
	}
	return best
}

// MainDomain returns the domain with most members of the unit, the first by name if they are equal, and how many it has.
func (p *Placement) MainDomain(u *Unit) (best string, most int32) {
	for value, n := range p.members[u] {
		if n > most || (n == most && value < best) {
			best = value
			most = n
		}
	}
	return best, most
}

// AddedHosts returns the nodes that this plan adds.
func (p *Placement) AddedHosts() []*Host { return p.Hosts[len(p.Machines):] }

// Launchable returns how many more nodes of a pool the stock and the limits allow.
func (p *Placement) Launchable(pl *Pool) int32 {
	n := p.Stock[pl.Index]
	for j, part := range pl.Uses {
		if part > 0 {
			n = min(n, int32(min(max(p.Left[j]/part+mathutil.Tiny, 0), math.MaxInt32)))
		}
	}
	return n
}

// Interchangeable reports whether nothing ties pods of d to certain nodes of a domain, or limits their number on a node.
func (p *Placement) Interchangeable(d *Demand) bool {
	return !d.Unit.SameHost && !d.TiedToHost && len(d.Avoids) == 0 && len(p.TallyOf(d).Pools) == 0 && !d.Prefers()
}

// Open returns how many places of d on the host have no pod yet. The survey has to be complete.
func (p *Placement) Open(h *Host, d *Demand) int32 {
	if i := h.indexOf(d); i >= 0 {
		return h.OpenOf(h.Loads[i])
	}
	return 0
}

// OpenOf is Placement.Open for one of the host's loads.
func (h *Host) OpenOf(l Load) int32 {
	if h.Active() && !h.Leaving {
		return max(l.Pods-l.running, 0)
	}
	return max(l.Pods, 0)
}

// DomainsWith returns in how many domains of one of its topology keys the demand has places.
func (p *Placement) DomainsWith(d *Demand, key string) (domains int) {
	for _, n := range p.TallyOf(d).Counts[key] {
		if n > 0 {
			domains++
		}
	}
	return domains
}
