package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// setbacks are those of one demand.
type setbacks struct {
	need  *Setback // for all launches
	pools map[poolName]*Setback
	// refused: the scheduler has had time to place the pods on every settled machine, and some are still pending.
	refused bool
}

func (s *setbacks) add(b Setback) Setback {
	if b.Offering == "" {
		s.need = &b
	} else if at := (poolName{b.Offering, b.Domain}); s.pools == nil {
		s.pools = map[poolName]*Setback{at: &b}
	} else {
		s.pools[at] = &b
	}
	return b
}

// limit returns how many of per pods a new node of the pool may get.
func (s *setbacks) limit(pl *pool, per int32) int32 {
	if b := s.pools[pl.poolName]; b != nil && (b.Pods > 0 || b.Closed) {
		return min(per, max(b.Pods, 0))
	}
	return per
}

// whyClosed returns why no node at all is launched for d; empty if nodes may be launched.
func (s *setbacks) whyClosed(d *demand) string {
	if s.need == nil || !s.need.Closed {
		return ""
	}
	var tried []string
	for _, at := range slices.SortedFunc(maps.Keys(s.pools), poolName.compare) {
		if s.pools[at].Pods == 0 {
			tried = append(tried, at.offeringName+" in "+at.domain)
		}
	}
	return fmt.Sprintf("%d pod(s) stay pending although there was room for them on %s", d.Pending, cmp.Or(strings.Join(tried, ", "), "new nodes"))
}

// readSetbacks reads the setbacks that earlier plans have found.
func readSetbacks(p *placement) {
	for _, b := range p.in.Setbacks {
		if d := p.byID[b.Need]; d != nil && (b.Offering == "" || p.offered[poolName{b.Offering, b.Domain}] != nil) {
			p.of(d).add(b)
		}
	}
}

// findSetbacks looks for pods that are still pending although the scheduler has had time to place them where the plan has
// room. It removes them from these machines, and adds and returns setbacks for what to expect of other nodes.
func findSetbacks(p *placement) (found []Setback) {
	if !p.in.Correct || !surveyed(p) || slices.ContainsFunc(p.hosts, func(h *host) bool { return h.leaving }) {
		return nil
	}
	refused := map[*demand]int32{}
	for _, h := range p.hosts {
		if !h.settled() || !mayDiffer(h) {
			continue
		}
		for _, l := range slices.Clone(h.loads) {
			d := l.demand
			if n := min(l.pods-p.in.Standing[h.machine.ID][d.ID], d.Pending-refused[d]); n > 0 && !p.waitsByRule(d) {
				p.place(h, d, -n)
				if refused[d] += n; !slices.Contains(h.full, d) {
					h.full = append(h.full, d)
				}
			}
		}
	}
	for _, d := range p.demands {
		if p.of(d).refused = refused[d] > 0; refused[d] > 0 && d.unit.gang() {
			// Some members may fit and wait for the others, so this shows nothing about single nodes.
			p.giveUp(d.unit)
			found = append(found, addNeedSetback(p, d)...)
		} else if refused[d] > 0 {
			found = append(found, addPoolSetbacks(p, d)...)
		}
	}
	return found
}

// addPoolSetbacks limits the pods of d on nodes of each pool where the scheduler has placed fewer than planned. It adds no
// limit if other nodes of the pool have more: then the cause is the single node.
func addPoolSetbacks(p *placement, d *demand) (added []Setback) {
	most, refusing := map[*pool]int32{}, map[*pool]int32{}
	for _, h := range p.hosts {
		if n := h.podsOf(d); h.settled() {
			if most[h.pool] = max(most[h.pool], n); slices.Contains(h.full, d) {
				refusing[h.pool] = max(refusing[h.pool], n)
			}
		}
	}
	for _, pl := range p.pools {
		n, refused := refusing[pl]
		last := p.of(d).pools[pl.poolName]
		if !refused || n < most[pl] || last != nil && last.Pods == n && (n > 0 || last.Closed) {
			continue
		}
		// If a node got no pod, one more is tried, as the node may be broken.
		added = append(added, p.of(d).add(Setback{Need: d.ID, Offering: pl.offeringName, Domain: pl.domain, Pods: n, Closed: n == 0 && last != nil}))
		if n == 0 {
			added = append(added, addNeedSetback(p, d)...)
		}
	}
	return added
}

// addNeedSetback records that new nodes have not helped the need. From then on only one node at a time is launched, or as many
// as a gang needs, and after another failure none.
func addNeedSetback(p *placement, d *demand) []Setback {
	last := p.of(d).need
	if last != nil && last.Closed {
		return nil
	}
	port := slices.ContainsFunc(p.hosts, func(h *host) bool {
		_, suspected := p.portTaken(h.shape, d)
		return suspected && h.settled()
	})
	return []Setback{p.of(d).add(Setback{Need: d.ID, HostPort: port, Closed: !port && last != nil})}
}
