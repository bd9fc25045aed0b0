package plan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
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

func (w *Want) at() model.PoolName { return model.PoolName{OfferingName: w.Offering, Domain: w.Domain} }

// wants returns what the pods that are short would use of each pool. Pools in which the plan leaves enough machines are left out, as the pods
// are short for another reason. It ignores rules between pods, so a want may be too large.
func wants(c *Cluster, p *model.Placement, verdicts []Verdict) []Want {
	short := map[*model.Demand]int32{}
	for _, v := range verdicts {
		if v.Short > 0 {
			short[p.ByID[v.NeedID]] = v.Short
		}
	}
	all := map[Want]Want{} // by pool and priority
	for _, u := range p.Units {
		if !slices.ContainsFunc(u.Demands, func(d *model.Demand) bool { return short[d] > 0 }) {
			continue
		}
		for pl := range p.AcceptingPools(u.Demands...) {
			if pl.Occupied != nil || (u.MinCount == 0 && p.Stock[pl.Index] > 0) {
				continue
			}
			machines, atOnce := machinesFor(p, u, pl, short)
			if machines == 0 || p.Stock[pl.Index] >= atOnce || !p.MayLaunch(pl, atOnce) {
				continue
			}
			key := Want{Offering: pl.OfferingName, Domain: pl.Domain, Priority: c.competesWith(u.Priority)}
			w, known := all[key]
			if !known {
				w = key
			}
			w.Machines = mathutil.Saturate(int64(w.Machines) + int64(machines))
			w.AtOnce = min(cmp.Or(w.AtOnce, atOnce), atOnce)
			all[key] = w
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b Want) int { return cmp.Or(a.at().Compare(b.at()), cmp.Compare(a.Priority, b.Priority)) })
}

// machinesFor returns how many nodes of a pool the unit's short pods take, and how many of them it needs to start.
func machinesFor(p *model.Placement, u *model.Unit, pl *model.Pool, short map[*model.Demand]int32) (machines, atOnce int32) {
	var nodes, pods int64
	for _, d := range u.Demands {
		if per := p.RoomOnNew(pl.Shape, d, model.ForEmptyNode); per > 0 && short[d] > 0 {
			nodes += int64(mathutil.CeilDiv(short[d], per))
			pods += int64(short[d])
		}
	}
	lacking := pods - int64(u.Total-u.Required())
	if lacking <= 0 {
		return mathutil.Saturate(nodes), 1
	}
	return mathutil.Saturate(nodes), mathutil.Saturate((nodes*lacking + pods - 1) / pods)
}
