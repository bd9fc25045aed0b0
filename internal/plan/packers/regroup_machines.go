package packers

import (
	"slices"

	"github.com/drover-sh/drover/internal/plan/model"
	"github.com/drover-sh/drover/internal/plan/nodeset"
)

// The functions in this file apply the search of Regroup to running machines.

// effortPerPod bounds a search, so that one for half of the machines takes half of the time.
const effortPerPod = 15_000

// maxTurns bounds the machines of one service in a search. It finds no large nodes among many more small ones.
const maxTurns = 32

// InTurns returns machines so that services take turns, up to maxTurns. Pods with a rule by host name can share nodes only with others, so the first machines
// should have many services, and few pods of each.
func InTurns(machines []model.Ranked) []model.Ranked {
	turns := map[*model.Host]int{}
	replicas := map[*model.Demand]int{}
	for _, h := range machines {
		for _, l := range h.Loads {
			if l.Demand.TiedToHost {
				turns[h.Host] = max(turns[h.Host], replicas[l.Demand])
				replicas[l.Demand]++
			}
		}
	}
	first := slices.DeleteFunc(slices.Clone(machines), func(h model.Ranked) bool { return turns[h.Host] >= maxTurns })
	slices.SortStableFunc(first, func(a, b model.Ranked) int { return turns[a.Host] - turns[b.Host] })
	return first
}

// OneBatch returns as many of the first machines as one search takes, and at most a number. The search fails if any pod gets no node, so it
// leaves out machines with such pods.
func OneBatch(p *model.Placement, machines []model.Ranked, most int) (batch []*model.Host) {
	var pods int64
	for _, h := range machines {
		if len(batch) < most && pods+h.Pods <= podsPerBatch && replaceable(p, h.Host) {
			batch = append(batch, h.Host)
			pods += h.Pods
		}
	}
	return batch
}

// replaceable reports whether a node can be launched for each pod of a machine.
func replaceable(p *model.Placement, h *model.Host) bool {
	b := &batch{Placement: p, hosts: []*model.Host{h}}
	b.addLots()
	return !slices.ContainsFunc(b.lots, func(l lot) bool {
		for pl := range p.LaunchablePools(l.Load) {
			if p.Spend(1) && pl.Occupied == nil && b.accepts(&l, pl) {
				return false
			}
		}
		return true
	})
}

// HasRules reports whether pods of the machines have to be apart, or on certain nodes.
func HasRules(p *model.Placement, machines []*model.Host) bool {
	ruled := func(d *model.Demand) bool { return !p.Interchangeable(d) || d.SpreadRules.Nodes }
	return slices.ContainsFunc(machines, func(h *model.Host) bool { return h.Has(ruled) })
}

// NeedsRegrouping reports whether the linear program packs the pods of the machines badly, or not at all.
func NeedsRegrouping(p *model.Placement, machines []*model.Host) bool {
	return kindsOfPods(machines) > fewDemands || HasRules(p, machines) || len(p.ServicesWithin(machines)) > 0
}

// Searches has the results of earlier calls of RegroupMachines.
type Searches = nodeset.Cache

// RegroupMachines returns sets of new nodes for the pods of the machines, which are not part of the plan. The drains decide in which order the
// pods arrive, so each node keeps some room free. If the pods are few, that has to be more. A scheduler that ignores plans then also gets
// sets that hold them in many orders, as a rehearsal often refuses the cheapest.
func RegroupMachines(p *model.Placement, machines []*model.Host, few bool, known *Searches) (sets [][]*model.Host) {
	b := newBatch(p, machines)
	b.known = known
	search := func(spare float64, shuffles int) {
		b.input.Spare = spare
		b.input.Shuffles = shuffles
		effort := min(effortPerPod*int(model.TotalPods(machines)), effortPerBatch, p.Effort/2)
		if drafts, _ := b.search(nodeset.Required, effort); drafts != nil {
			sets = append(sets, drafts)
		}
	}
	if !few {
		search(spareForAnyOrder, 0)
		return sets
	}
	search(model.SpareRoom, 0)
	if p.IgnoresPlans {
		search(model.SpareRoom, shufflesForAnyOrder)
		search(roomySpare, shufflesForAnyOrder)
	}
	return sets
}
