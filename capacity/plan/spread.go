package plan

import (
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/drover-sh/drover/capacity"
)

// putSpread distributes pods over the domains of a DoNotSchedule constraint. It counts all domains with a node for d or
// where one could be launched, as the scheduler applies the skew as soon as there is a node.
func (p *placer) putSpread(d *demand, want int32, w where, spread capacity.Spread) int32 {
	key := spread.TopologyKey
	values := p.domains(d, w, key)
	lo, owned, hi := make([]int64, len(values)), make([]int64, len(values)), make([]int64, len(values))
	for i, v := range values {
		lo[i] = int64(p.of(d).counts[key][v])
		owned[i] = lo[i]
		p.suppose(func() {
			hi[i] = lo[i] + int64(p.put(d, want, w.with(key, v)))
			for _, c := range p.tried() {
				if c.pods != 0 && !c.host.added() {
					owned[i] += int64(c.pods)
				}
			}
		})
	}
	few, placed := int(spread.MinDomains) > len(values), int32(0)
	// The domains compete for limits, so together they may have less room than each had alone.
	exact := func() bool {
		target, exact := levels(lo, owned, hi, int64(want), int64(spread.MaxSkew), few), true
		placed = 0
		for i, v := range values {
			n := int32(target[i] - lo[i])
			got := p.put(d, n, w.with(key, v))
			if placed += got; got < n {
				hi[i], exact = lo[i]+int64(got), false
			}
		}
		return exact
	}
	for range values {
		if !p.try(exact) {
			continue
		}
		if least := slices.Index(hi, slices.Min(hi)); placed < want && few {
			p.reasons[d.index].why = fmt.Sprintf("spread over %s wants %d domains and there are %d", key, spread.MinDomains, len(values))
		} else if placed < want {
			p.reasons[d.index].why = fmt.Sprintf("spread over %s with a skew of at most %d: %s has room for %d in total",
				key, spread.MaxSkew, values[least], p.in.round(saturate(hi[least])))
		}
		return placed
	}
	return 0
}

// domains returns the values of the topology key on nodes where pods of d could run within w, and on existing nodes that the
// pods' labels select: the scheduler counts those whatever their taints and size.
func (p *placer) domains(d *demand, w where, key string) []string {
	honor := slices.ContainsFunc(d.hard, func(s capacity.Spread) bool { return s.TopologyKey == key && s.HonorTaints })
	values := map[string]bool{}
	if len(w.labels) == 0 {
		for v := range d.Elsewhere[key] {
			values[v] = true
		}
	}
	for _, h := range p.hosts {
		if v, ok := h.shape.labels[key]; ok && !h.reclaiming() && w.allows(h.shape) && d.Profile.MatchesLabels(h.shape.labels) &&
			(!honor || capacity.Tolerates(d.Profile.Tolerations, h.shape.taints)) {
			values[v] = true
		}
	}
	// A domain without stock counts only if there would be no other one. With a single domain the constraint would have no effect.
	for _, soldOut := range []bool{false, true} {
		if soldOut && len(values) > 1 {
			break
		}
		for _, pl := range p.pools {
			sh, offered := pl.shape, pl.occupied == nil && pl.available > 0
			if v, ok := sh.labels[key]; ok && (offered || soldOut) && w.allows(sh) && sh.acceptsPods(d) && fitCount(sh.room, d) > 0 {
				values[v] = true
			}
		}
	}
	return sorted(values)
}

// levels returns how many pods each domain should have. Domain i has lo[i] pods now, room for owned[i] pods on existing machines, and for
// hi[i] pods with additional nodes. The result is as even as possible, adds at most want pods in total, and exceeds the domain with fewest
// pods by at most skew. If some domains get one pod more than others, those with room on existing machines come first.
func levels(lo, owned, hi []int64, want, skew int64, few bool) []int64 {
	if len(hi) == 0 {
		return nil
	}
	floor, top := slices.Min(hi), slices.Max(hi)
	if few {
		floor = 0
	}
	at := func(i int, level int64) int64 { return max(lo[i], min(level, hi[i], floor+skew)) }
	need := func(level int64) (sum int64) {
		for i := range lo {
			sum += at(i, level) - lo[i]
		}
		return sum
	}
	// low is the highest level that want pods can reach.
	low := int64(sort.Search(int(saturate(min(top, floor+skew))), func(level int) bool { return need(int64(level)+1) > want }))
	target := make([]int64, len(lo))
	for i := range target {
		target[i] = at(i, low)
	}
	rest := want - need(low)
	for _, launch := range []bool{false, true} {
		for i := range target {
			if rest > 0 && target[i] == at(i, low) && at(i, low+1) > target[i] && (launch || owned[i] > target[i]) {
				target[i]++
				rest--
			}
		}
	}
	return target
}

// putEven distributes pods over nodes with a DoNotSchedule constraint by host name. Nodes that are full of other pods count
// as domains too and limit the others.
func (p *placer) putEven(d *demand, want int32, w where) (placed int32) {
	var lo, hi []int64
	var hosts, spare []*host
	for _, h := range w.among(p.hosts) {
		if h.reclaiming() && p.room(h, d) > 0 && w.allows(h.shape) {
			spare = append(spare, h)
		}
	}
	kept, skew, floor := 0, int64(d.hostSpread.MaxSkew), int64(0)
	total := func() (sum int64, few bool) {
		p.visits -= len(p.hosts)
		hosts, lo, hi, floor = hosts[:0], lo[:0], hi[:0], math.MaxInt32
		for _, h := range w.among(p.hosts) {
			if h.reclaiming() && !slices.Contains(spare[:kept], h) && h.podsOf(d) == 0 || !w.allows(h.shape) || !h.shape.acceptsPods(d) {
				continue
			}
			has, room := int64(h.podsOf(d)), int64(p.room(h, d))
			hosts, lo, hi, floor = append(hosts, h), append(lo, has), append(hi, has+room), min(floor, has+room)
		}
		if few = int(d.hostSpread.MinDomains) > len(hosts); few {
			floor = 0
		}
		for i := range hosts {
			sum += max(0, min(hi[i], floor+skew)-lo[i])
		}
		return sum, few
	}
	sum, few := total()
	for ; kept < len(spare) && sum < int64(want); sum, few = total() {
		kept++
	}
	for w.host == nil && (sum < int64(want) || few) {
		per := manyPods
		if !few {
			per = saturate(floor + skew)
		}
		o, ok := p.choose(d, max(1, want-saturate(sum)), w, per)
		if !ok {
			break
		}
		if few {
			o.nodes = 1
		}
		for range o.nodes {
			p.add(o.pool)
		}
		sum, few = total()
	}
	target := levels(lo, hi, hi, int64(want), skew, few)
	for i, h := range hosts {
		n := min(int32(target[i]-lo[i]), p.room(h, d))
		p.place(h, d, n)
		placed += n
	}
	return placed
}
