package plan

import (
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

func (s *setbacks) add(b *Setback) {
	if b.Offering == "" {
		s.need = b
		return
	}
	if s.pools == nil {
		s.pools = map[poolName]*Setback{}
	}
	s.pools[poolName{b.Offering, b.Domain}] = b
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
	if len(tried) == 0 {
		tried = []string{"new nodes"}
	}
	return fmt.Sprintf("%d pod(s) stay pending although there was room for them on %s", d.Pending, strings.Join(tried, ", "))
}

// readSetbacks reads the setbacks that earlier plans have found.
func readSetbacks(p *placement) {
	for _, b := range p.in.Setbacks {
		if d := p.byID[b.Need]; d != nil && (b.Offering == "" || p.offered[poolName{b.Offering, b.Domain}] != nil) {
			p.of(d).add(&b)
		}
	}
}

// findSetbacks looks for pods that are still pending although the scheduler has had time to place them where the plan has
// room. It removes them from these machines, and adds and returns setbacks for what to expect of other nodes.
func findSetbacks(p *placement) []Setback {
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
			if n := min(l.pods-p.in.Standing[h.machine.ID][d.ID], d.Pending-refused[d]); n > 0 {
				p.place(h, d, -n)
				if refused[d] += n; !slices.Contains(h.full, d) {
					h.full = append(h.full, d)
				}
			}
		}
	}
	f := setbackFinder{placement: p}
	for _, d := range p.demands {
		if p.of(d).refused = refused[d] > 0; refused[d] > 0 && d.unit.gang() {
			// Some members may fit and wait for the others, so this shows nothing about single nodes.
			p.giveUp(d.unit)
			f.addForNeed(d)
		} else if refused[d] > 0 {
			f.addForPools(d)
		}
	}
	return f.found
}

// setbackFinder adds setbacks to a placement, and collects them for the caller of Make.
type setbackFinder struct {
	*placement
	found []Setback
}

// addForPools limits the pods of d on nodes of each pool where the scheduler has placed fewer than planned. It adds no
// limit if other nodes of the pool have more: then the cause is the single node.
func (f *setbackFinder) addForPools(d *demand) {
	most, refusing := map[*pool]int32{}, map[*pool]int32{}
	for _, h := range f.hosts {
		if n := h.podsOf(d); h.settled() {
			if most[h.pool] = max(most[h.pool], n); slices.Contains(h.full, d) {
				refusing[h.pool] = max(refusing[h.pool], n)
			}
		}
	}
	for _, pl := range f.pools {
		n, refused := refusing[pl]
		last := f.of(d).pools[pl.poolName]
		if !refused || n < most[pl] || last != nil && last.Pods == n && (n > 0 || last.Closed) {
			continue
		}
		// If a node got no pod, one more is tried, as the node may be broken.
		f.report(d, Setback{Need: d.ID, Offering: pl.offeringName, Domain: pl.domain, Pods: n, Closed: n == 0 && last != nil})
		if n == 0 {
			f.addForNeed(d)
		}
	}
}

// addForNeed records that new nodes have not helped the need. From then on only one node at a time is launched, or as many
// as a gang needs, and after another failure none.
func (f *setbackFinder) addForNeed(d *demand) {
	if last := f.of(d).need; last == nil || !last.Closed {
		port := slices.ContainsFunc(f.hosts, func(h *host) bool {
			_, suspected := f.portTaken(h.shape, d)
			return suspected && h.settled()
		})
		f.report(d, Setback{Need: d.ID, HostPort: port, Closed: !port && last != nil})
	}
}

func (f *setbackFinder) report(d *demand, b Setback) {
	f.of(d).add(&b)
	f.found = append(f.found, b)
}
