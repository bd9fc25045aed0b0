package shares

import (
	"maps"
	"slices"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// tree has queues that can borrow from each other. A queue without a cohort is a tree of its own. Kueue moves unused quota within a tree,
// and this file moves it between trees.
type tree struct {
	members, followers []*QuotaOwner
	// written is the sum of the followers' quotas, and share their part of the supply.
	written, share Amounts
	// ceiling is the sum of the written quotas of all members.
	ceiling Amounts
	// reserved is the quota of its workloads with machines, and used the part of it that the followers pay for.
	reserved, used Amounts
	// due is used, and what is earmarked for its queued workloads.
	due Amounts
	// preempts: Kueue may preempt in it. fallsBack: a queue has several flavors for a resource.
	preempts, fallsBack bool
	// first is its queued workload with the highest priority; nil if there is none.
	first *workloadInfo
}

func (t *tree) add(owner *QuotaOwner) {
	owner.tree = t
	owner.written = Amounts{}
	eachQuota(owner.Object, func(cell Cell, q *kueue.ResourceQuota) { owner.written[cell] = cell.amount(q.NominalQuota) })
	t.ceiling.add(owner.written, 1)
	t.members = append(t.members, owner)
	t.preempts = t.preempts || flavors.PreemptsWithin(owner.queue()) || flavors.Reclaims(owner.queue())
	t.fallsBack = t.fallsBack || slices.ContainsFunc(owner.queue().ResourceGroups, func(g kueue.ResourceGroup) bool { return len(g.Flavors) > 1 })
	if owner.Follows {
		t.followers = append(t.followers, owner)
		t.written.add(owner.written, 1)
	}
}

// moveShares returns the quota of each tree. A tree keeps as much of its share as its workloads can use.
func (d *division) moveShares() map[*tree]Amounts {
	spare := maps.Clone(d.budget)
	totals := map[*tree]Amounts{}
	for _, t := range d.trees {
		t.due.add(t.used, 1)
		spare.add(t.used, -1)
		totals[t] = Amounts{}
	}
	beyondShares := d.earmark(d.next, spare, func(t *tree, cell Cell) int64 { return t.share[cell] - t.due[cell] })
	// A service would never return the share.
	beyondShares = slices.DeleteFunc(beyondShares, func(w *workloadInfo) bool { return workloads.IsServiceWorkload(w.workload) })
	d.earmark(beyondShares, spare, func(t *tree, cell Cell) int64 { return min(spare[cell], t.ceiling[cell]-t.due[cell]) })
	for cell := range d.Supply {
		unused := make([]int64, len(d.trees))
		for i, t := range d.trees {
			unused[i] = max(t.share[cell]-t.due[cell], 0)
		}
		free := max(d.free[cell], 0)
		for i, part := range split(max(spare[cell], 0), unused) {
			t := d.trees[i]
			total := d.total(t, cell, spare[cell], part)
			if spare[cell] < 0 { // it gets its share as the machines become free
				total = min(total, t.used[cell]+free, d.budget[cell])
				free -= max(total-t.used[cell], 0)
			}
			totals[t][cell] = total
		}
	}
	return totals
}

// earmark adds the queued workloads that fit some room to what is due to their trees, and returns the others.
func (d *division) earmark(queued []*workloadInfo, spare Amounts, room func(*tree, Cell) int64) (others []*workloadInfo) {
	for _, w := range queued {
		t := w.queue.tree
		i := slices.IndexFunc(w.needs, func(n need) bool { return d.fits(n.least, func(cell Cell) int64 { return room(t, cell) }) })
		if i < 0 {
			others = append(others, w)
			continue
		}
		for cell, all := range w.needs[i].all {
			amount := max(min(all, room(t, cell)), 0)
			t.due[cell] += amount
			spare[cell] -= amount
		}
	}
	return others
}

// total returns the quota of a tree. spare is the supply that is due to no tree, and part is this one's part of that.
func (d *division) total(t *tree, cell Cell, spare, part int64) int64 {
	due := t.due[cell]
	switch {
	case spare >= 0 && (t.fallsBack || (t.preempts && t.used[cell] > 0)):
		return due + spare // at the end of its quota, Kueue would take another flavor or preempt before a share could move
	case spare >= 0:
		return due + part
	case !t.preempts:
	case t.first == nil || slices.ContainsFunc(d.victimsOf(t.first).ofKueue, func(w *workloadInfo) bool { return w.priority() < t.first.priority() }):
		return due // a preemption would evict all workloads that are above the quota
	default:
		spare = -1 // that is enough to keep the next workload out
	}
	return max(due+spare, min(due, t.share[cell]))
}
