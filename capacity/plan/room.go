package plan

import (
	"math"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// The methods in this file read a placement, and change nothing.

func (p *placement) missing(d *demand) int32 { return d.Count - p.of(d).placed }

// allMissing returns how many pods have no place.
func (p *placement) allMissing() (n int64) {
	for _, d := range p.demands {
		n += int64(max(0, p.missing(d)))
	}
	return n
}

func (p *placement) placed(u *unit) int32 {
	n := int64(0)
	for _, d := range u.demands {
		n += int64(p.of(d).placed)
	}
	return saturate(n)
}

// runs reports whether a member certainly runs: not all are pending, and some have places on Active machines.
func (p *placement) runs(u *unit) bool {
	return slices.ContainsFunc(u.demands, func(d *demand) bool { return d.Count > d.Pending }) &&
		slices.ContainsFunc(p.hosts, func(h *host) bool { return h.active() && h.membersOf(u) > 0 })
}

// mainHost returns the host with most members of the unit, or nil if none has a place.
func (p *placement) mainHost(u *unit) (best *host) {
	most := int64(0)
	for _, h := range p.hosts {
		if n := h.membersOf(u); n > most {
			best, most = h, n
		}
	}
	return best
}

// mainDomain returns the domain with most members of the unit, the first by name if they are equal, and how many it has.
func (p *placement) mainDomain(u *unit) (best string, most int32) {
	for value, n := range p.members[u] {
		if n > most || n == most && value < best {
			best, most = value, n
		}
	}
	return best, most
}

// addedHosts returns the nodes that this plan adds.
func (p *placement) addedHosts() []*host { return p.hosts[len(p.machines):] }

// launchable returns how many more nodes of a pool the stock and the limits allow.
func (p *placement) launchable(pl *pool) int32 {
	n := p.stock[pl.index]
	for j, part := range pl.uses {
		if part > 0 {
			n = min(n, int32(min(max(p.left[j]/part+tiny, 0), math.MaxInt32)))
		}
	}
	return n
}

// interchangeable reports whether nothing ties pods of d to certain nodes of a domain, or limits their number on a node.
func (p *placement) interchangeable(d *demand) bool {
	return !d.unit.sameHost && !d.tiedToHost && len(d.avoids) == 0 && len(p.of(d).pools)+len(d.Profile.Preferences) == 0
}

// open returns how many places of d on the host have no pod yet. The survey has to be complete.
func (p *placement) open(h *host, d *demand) int32 {
	n := h.podsOf(d)
	if n > 0 && h.active() && !h.leaving {
		n -= h.machine.running[d.ID]
	}
	return max(n, 0)
}

// domainsWith returns in how many domains of one of its topology keys the demand has places.
func (p *placement) domainsWith(d *demand, key string) (domains int) {
	for _, n := range p.of(d).counts[key] {
		if n > 0 {
			domains++
		}
	}
	return domains
}

// reach returns in how many zones the demand has places, and on how many hosts. Each is at most 2.
func (p *placement) reach(d *demand) (zones, hosts int) {
	zones = min(2, p.domainsWith(d, corev1.LabelTopologyZone))
	for i := 0; i < len(p.hosts) && zones < 2 && hosts < 2; i++ {
		if p.hosts[i].podsOf(d) > 0 {
			hosts++
		}
	}
	return zones, max(zones, hosts)
}
