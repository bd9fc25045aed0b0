package quotaplan

import "slices"

// This file has the arithmetic of Kueue's quotas at one moment.

// slot is a cell of one owner.
type slot struct {
	owner *QuotaOwner
	cell  Cell
}

// tree has the quota of each owner, with what its descendants lend to it.
type tree map[slot]int64

func newTree(c *Cohort) tree {
	t := tree{}
	owners := slices.Clone(c.Cohorts)
	for _, q := range c.Queues {
		owners = append(owners, &q.QuotaOwner)
	}
	for _, owner := range owners {
		for cell, quota := range owner.Quotas {
			t.grow(slot{owner: owner, cell: cell}, quota.Nominal)
		}
	}
	return t
}

// grow adds quota to an owner, and the part of it that the owner lends to its parent.
func (t tree) grow(s slot, amount int64) {
	kept := t.kept(s)
	t[s] += amount
	if s.owner.Parent != nil {
		t.grow(s.parent(), amount-(t.kept(s)-kept))
	}
}

// kept returns the quota that an owner does not lend.
func (t tree) kept(s slot) int64 {
	limit := s.owner.Quotas[s.cell].Lending
	if limit == nil {
		return 0
	}
	return max(t[s]-*limit, 0)
}

func (s slot) parent() slot { return slot{owner: s.owner.Parent, cell: s.cell} }

// usage is the quota that is in use.
type usage struct {
	tree tree
	used map[slot]int64
}

func newUsage(t tree) usage { return usage{tree: t, used: map[slot]int64{}} }

func (u usage) take(owner *QuotaOwner, amounts Amounts) {
	for cell, amount := range amounts {
		u.change(slot{owner: owner, cell: cell}, amount)
	}
}

func (u usage) release(owner *QuotaOwner, amounts Amounts) {
	for cell, amount := range amounts {
		u.change(slot{owner: owner, cell: cell}, -amount)
	}
}

// change adds to the usage of an owner. Its parent is charged with what exceeds the quota that the owner keeps.
func (u usage) change(s slot, amount int64) {
	before := u.used[s]
	u.used[s] = before + amount
	if s.owner.Parent != nil {
		kept := u.tree.kept(s)
		u.change(s.parent(), max(before+amount, kept)-max(before, kept))
	}
}

// free returns how much an owner can still take. It is negative if more is in use than there is.
func (u usage) free(s slot) int64 {
	unused := u.tree[s] - u.used[s]
	if s.owner.Parent == nil {
		return unused
	}
	free := max(u.tree.kept(s)-u.used[s], 0) + u.free(s.parent())
	if limit := s.owner.Quotas[s.cell].Borrowing; limit != nil {
		return min(free, unused+*limit)
	}
	return free
}

// fits reports whether a queue can take the amounts, besides those that it is about to take.
func (u usage) fits(owner *QuotaOwner, amounts, besides Amounts) bool {
	for cell, amount := range amounts {
		if amount > 0 && amount+besides[cell] > u.free(slot{owner: owner, cell: cell}) {
			return false
		}
	}
	return true
}

// borrows reports whether the amounts would take a queue beyond its nominal quota.
func (u usage) borrows(owner *QuotaOwner, amounts Amounts) bool {
	for cell, amount := range amounts {
		if amount > 0 && u.used[slot{owner: owner, cell: cell}]+amount > owner.Quotas[cell].Nominal {
			return true
		}
	}
	return false
}

// assigner returns the quota that a workload takes, if it fits.
type assigner func(u usage, owner *QuotaOwner, job *Job) (taken Amounts, fits bool)

// firstFit gives each part its first option that fits, as Kueue does by default.
func firstFit(u usage, owner *QuotaOwner, job *Job) (Amounts, bool) {
	return assign(u, owner, job, func(_ Part, fitting Option) Amounts { return fitting.All })
}

// worstFit charges each part in all its flavors. Which of them Kueue takes depends on when other workloads really end.
func worstFit(u usage, owner *QuotaOwner, job *Job) (Amounts, bool) {
	return assign(u, owner, job, func(part Part, _ Option) Amounts { return part.most() })
}

// leastFit is firstFit for the fewest pods.
func leastFit(u usage, owner *QuotaOwner, job *Job) (Amounts, bool) {
	return assign(u, owner, job, func(_ Part, fitting Option) Amounts { return fitting.Least })
}

func assign(u usage, owner *QuotaOwner, job *Job, charge func(part Part, fitting Option) Amounts) (taken Amounts, fits bool) {
	for _, part := range job.Parts {
		i := slices.IndexFunc(part, func(o Option) bool { return u.fits(owner, o.Least, taken) })
		if i < 0 {
			return nil, false
		}
		if taken == nil {
			taken = Amounts{}
		}
		taken.add(charge(part, part[i]))
	}
	return taken, true
}

// Empty is a cohort in which nothing runs.
type Empty struct{ usage usage }

// Empty returns the cohort without its workloads.
func (c *Cohort) Empty() Empty { return Empty{usage: newUsage(newTree(c))} }

// Admits reports whether Kueue would admit a workload in one of the cohort's queues.
func (e Empty) Admits(q *Queue, job *Job) bool {
	_, fits := leastFit(e.usage, &q.QuotaOwner, job)
	return fits
}
