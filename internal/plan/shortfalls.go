package plan

import (
	"cmp"
	"maps"
	"slices"

	"github.com/drover-sh/drover/internal/plan/mathutil"
	"github.com/drover-sh/drover/internal/plan/model"
)

// Shortfall is an estimate of the machines of a pool that pods of one priority would use, if the pool had them.
type Shortfall struct {
	Offering string `json:"offering"`
	Domain   string `json:"domain"`
	Priority int32  `json:"priority"`
	Machines int32  `json:"machines"`
	// AtOnce is the smallest number of machines that is of any use. It is above 1 if all these pods belong to gangs.
	AtOnce int32 `json:"atOnce"`
}

func (s *Shortfall) at() model.PoolName {
	return model.PoolName{OfferingName: s.Offering, Domain: s.Domain}
}

// shortfalls returns how many machines of each pool the pods without a place would use. It leaves out pools in which the plan leaves enough machines,
// because the pods then lack a place for another reason. It ignores rules between pods, so a shortfall may be too large.
func shortfalls(c *Cluster, p *model.Placement, verdicts []Verdict) []Shortfall {
	short := map[*model.Need]int32{}
	for _, v := range verdicts {
		if v.Short > 0 {
			short[p.ByID[v.NeedID]] = v.Short
		}
	}
	all := map[Shortfall]Shortfall{} // by pool and priority
	for _, unit := range p.Units {
		if !slices.ContainsFunc(unit.Needs, func(need *model.Need) bool { return short[need] > 0 }) {
			continue
		}
		for pool := range p.AcceptingPools(unit.Needs...) {
			if pool.Occupied != nil || (unit.MinCount == 0 && p.Stock[pool.Index] > 0) {
				continue
			}
			machines, atOnce := machinesFor(p, unit, pool, short)
			if machines == 0 || p.Stock[pool.Index] >= atOnce || !p.MayLaunch(pool, atOnce) {
				continue
			}
			key := Shortfall{Offering: pool.OfferingName, Domain: pool.Domain, Priority: c.fleetPriority(unit.Priority)}
			s, known := all[key]
			if !known {
				s = key
			}
			s.Machines = mathutil.Saturate(int64(s.Machines) + int64(machines))
			s.AtOnce = min(cmp.Or(s.AtOnce, atOnce), atOnce)
			all[key] = s
		}
	}
	return slices.SortedFunc(maps.Values(all), func(a, b Shortfall) int { return cmp.Or(a.at().Compare(b.at()), cmp.Compare(a.Priority, b.Priority)) })
}

// machinesFor returns how many nodes of a pool the unit's unplaced pods would take, and how many of these nodes the unit needs to start.
func machinesFor(p *model.Placement, unit *model.Unit, pool *model.Pool, short map[*model.Need]int32) (machines, atOnce int32) {
	var nodes, pods int64
	for _, need := range unit.Needs {
		if perNode := p.PodsThatFitOnNew(pool.Shape, need, model.ForEmptyNode); perNode > 0 && short[need] > 0 {
			nodes += int64(mathutil.CeilDiv(short[need], perNode))
			pods += int64(short[need])
		}
	}
	lacking := pods - int64(unit.Total-unit.MinPods())
	if lacking <= 0 {
		return mathutil.Saturate(nodes), 1
	}
	return mathutil.Saturate(nodes), mathutil.Saturate((nodes*lacking + pods - 1) / pods)
}
