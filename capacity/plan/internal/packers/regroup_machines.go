package packers

import (
	"slices"

	"github.com/drover-sh/drover/capacity/plan/internal/model"
	"github.com/drover-sh/drover/capacity/plan/internal/nodeset"
)

// The functions in this file apply the search of Regroup to running machines.

// effortPerPod bounds a search, so that those for smaller sets of the same machines together cost no more than the first.
const effortPerPod = 15_000

// OneBatch returns as many of the first machines as one search takes, and at most a number.
func OneBatch(machines []model.Ranked, most int) (batch []*model.Host) {
	var pods int64
	for _, h := range machines {
		if len(batch) < most && pods+h.Pods <= podsPerBatch {
			batch = append(batch, h.Host)
			pods += h.Pods
		}
	}
	return batch
}

// NeedsRegrouping reports whether the linear program packs the pods of the machines badly, or not at all.
func NeedsRegrouping(p *model.Placement, machines []*model.Host) bool {
	ruled := func(d *model.Demand) bool { return !p.Interchangeable(d) || d.Wish.Nodes }
	return kindsOfPods(machines) > fewDemands || slices.ContainsFunc(machines, func(h *model.Host) bool { return h.Has(ruled) })
}

// RegroupMachines returns new nodes for the pods of the machines that are not part of the plan; nil if it finds none. The drains decide in which
// order the pods arrive, so each node keeps some room free. That has to be more if the pods are few.
func RegroupMachines(p *model.Placement, machines []*model.Host, few bool) []*model.Host {
	b := newBatch(p, machines)
	b.input.Spare = spareForAnyOrder
	if few {
		b.input.Spare = model.SpareRoom
	}
	drafts, _ := b.search(nodeset.Required, min(effortPerPod*int(model.TotalPods(machines)), effortPerBatch, p.Effort/2))
	return drafts
}
