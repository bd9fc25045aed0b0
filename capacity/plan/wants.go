package plan

import (
	"cmp"
	"maps"
	"slices"
)

// Want is an estimate of the machines of a pool that pods of one priority would use, if the pool had them.
type Want struct {
	Offering string `json:"offering"`
	Domain   string `json:"domain"`
	Priority int32  `json:"priority"`
	Machines int32  `json:"machines"`
	// AtOnce is the smallest number of machines that is of any use. It is above 1 if all these pods belong to gangs.
	AtOnce int32 `json:"atOnce"`
}

func (w *Want) at() poolName { return poolName{w.Offering, w.Domain} }

// wants returns what the pods that are short would use of each pool. Pools in which the plan leaves enough machines are left out, as the pods
// are short for another reason. It ignores rules between pods, so a want may be too large.
func wants(p *placement, verdicts []Verdict) []Want {
	short := map[*demand]int32{}
	for _, v := range verdicts {
		if v.Short > 0 {
			short[p.byID[v.NeedID]] = v.Short
		}
	}
	all := map[Want]Want{} // by pool and priority
	for _, u := range p.units {
		if !slices.ContainsFunc(u.demands, func(d *demand) bool { return short[d] > 0 }) {
			continue
		}
		for pl := range p.acceptingPools(u.demands...) {
			if pl.occupied != nil || u.minCount == 0 && p.stock[pl.index] > 0 {
				continue
			}
			machines, atOnce := machinesFor(p, u, pl, short)
			if machines == 0 || p.stock[pl.index] >= atOnce || !p.mayLaunch(pl, atOnce) {
				continue
			}
			key := Want{Offering: pl.offeringName, Domain: pl.domain, Priority: u.priority}
			w, known := all[key]
			if !known {
				w = key
			}
			w.Machines, w.AtOnce = saturate(int64(w.Machines)+int64(machines)), min(cmp.Or(w.AtOnce, atOnce), atOnce)
			all[key] = w
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b Want) int { return cmp.Or(a.at().compare(b.at()), cmp.Compare(a.Priority, b.Priority)) })
}

// machinesFor returns how many nodes of a pool the unit's short pods take, and how many of them it needs to start.
func machinesFor(p *placement, u *unit, pl *pool, short map[*demand]int32) (machines, atOnce int32) {
	var nodes, pods int64
	for _, d := range u.demands {
		if per := p.roomOnNew(pl.shape, d, forEmptyNode); per > 0 && short[d] > 0 {
			nodes, pods = nodes+int64(ceilDiv(short[d], per)), pods+int64(short[d])
		}
	}
	lacking := pods - int64(u.total-u.required())
	if lacking <= 0 {
		return saturate(nodes), 1
	}
	return saturate(nodes), saturate((nodes*lacking + pods - 1) / pods)
}
