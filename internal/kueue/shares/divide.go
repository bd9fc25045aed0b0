package shares

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// Input is what the quotas depend on.
type Input struct {
	// Holders are all ClusterQueues and Cohorts, in a stable order.
	Holders     []*Holder
	Flavors     map[string]*kueue.ResourceFlavor
	LocalQueues map[types.NamespacedName]kueue.ClusterQueueReference
	Workloads   []*kueue.Workload
	Priorities  podsets.Priorities
	// OwnChecks has Drover's AdmissionChecks.
	OwnChecks map[kueue.AdmissionCheckReference]bool
	// Supply is the most that Kueue's workloads can have. Other cells are not lowered.
	Supply Amounts
}

// Result is what has to be written.
type Result struct {
	// Quotas has the quotas of the followers.
	Quotas map[*Holder]map[Cell]Quota
	// Requeue are workloads without machines that would not get their quota now. They have got it before it was lowered.
	Requeue []*kueue.Workload
}

// Divide gives the followers the supply in the proportions of their written quotas. Kueue does the rest, as with any other quota.
func Divide(in Input) Result {
	d := division{Input: in, trees: link(in.Holders), free: Amounts{}, budget: Amounts{}, victims: map[preemptor]*victims{}}
	d.count(claimsOf(&in))
	followers := slices.DeleteFunc(slices.Clone(in.Holders), func(h *Holder) bool { return !h.Follows })
	for h, share := range d.apportion(d.budget, followers) {
		h.tree.share.add(share, 1)
	}
	d.nominal = map[*Holder]Amounts{}
	for t, total := range d.moveShares() {
		maps.Copy(d.nominal, d.apportion(total, t.followers))
	}
	raised := d.raise()
	d.refundOutrun()

	out := Result{Quotas: map[*Holder]map[Cell]Quota{}}
	for _, h := range followers {
		out.Quotas[h] = d.quotasOf(h)
	}
	for _, c := range d.stuck {
		if !raised[c] && d.overdrawn(c) && c.mayRequeue(d.victimsOf(c).ofKueue) {
			out.Requeue = append(out.Requeue, c.workload)
		}
	}
	return out
}

type division struct {
	Input
	trees []*tree
	// These are the claims by state. stuck has only those that the free machines cannot carry, and next the queued ones that may be next.
	running, stuck, next, unapproved, outrun []*claim
	// free is the supply that no workload uses, and budget the supply without what other queues than the followers pay for.
	free, budget Amounts
	nominal      map[*Holder]Amounts
	victims      map[preemptor]*victims
}

// count sorts the claims, and adds up those that have machines or may get them.
func (d *division) count(claims []*claim) {
	d.free.add(d.Supply, 1)
	d.budget.add(d.Supply, 1)
	used := map[*Holder]Amounts{}
	blocked := map[*Holder]bool{}
	for _, h := range d.Holders {
		used[h] = Amounts{}
	}
	for _, c := range claims {
		switch {
		case c.state == queued && blocked[c.queue]:
		case c.state == unapproved:
			d.unapproved = append(d.unapproved, c)
		case c.state == outrun:
			d.outrun = append(d.outrun, c)
		case c.state == queued:
			d.next = append(d.next, c)
			c.queue.tree.first = cmp.Or(c.queue.tree.first, c)
			blocked[c.queue] = c.queue.queue().QueueingStrategy == kueue.StrictFIFO
		case c.state == stuck && !d.fits(c.needs[0].all, d.free.of):
			d.stuck = append(d.stuck, c)
		default:
			used[c.queue].add(c.needs[0].all, 1)
			d.free.add(c.needs[0].all, -1)
		}
		if c.state == running {
			d.running = append(d.running, c)
		}
	}
	for h, amounts := range used {
		h.tree.reserved.add(amounts, 1)
		for cell, amount := range amounts {
			own := amount
			if h.Follows {
				own = 0
			} else if h.tree.written[cell] > 0 {
				own = min(amount, h.written[cell]) // it borrows the rest from the followers
			}
			d.budget[cell] = max(d.budget[cell]-own, 0)
			h.tree.used[cell] += amount - own
		}
	}
}

// fits reports whether there is room for the amounts in each cell that has a known supply.
func (d *division) fits(amounts Amounts, room func(Cell) int64) bool {
	for cell, amount := range amounts {
		if _, known := d.Supply[cell]; known && amount > max(room(cell), 0) {
			return false
		}
	}
	return true
}

// totalOf returns the nominal quota of some holders.
func (d *division) totalOf(holders []*Holder, cell Cell) (total int64) {
	for _, h := range holders {
		if h.Follows {
			total += d.nominal[h][cell]
		} else {
			total += h.written[cell]
		}
	}
	return total
}

// overdrawn reports whether a workload with quota would not get it now, because it was lowered.
func (d *division) overdrawn(c *claim) bool {
	t := c.queue.tree
	return !d.fits(c.needs[0].all, func(cell Cell) int64 {
		if d.totalOf(t.followers, cell) == t.written[cell] {
			return most
		}
		return d.totalOf(t.members, cell) - t.reserved[cell]
	})
}

// quotasOf lowers the lending limits of a follower like its nominal quotas. That of a Cohort is also for the quota of its members.
func (d *division) quotasOf(h *Holder) map[Cell]Quota {
	out := map[Cell]Quota{}
	eachQuota(h.Object, func(cell Cell, written *kueue.ResourceQuota) {
		nominal, known := d.nominal[h][cell]
		part := nominal
		whole := h.written[cell]
		if _, is := h.Object.(*kueue.Cohort); is {
			part = d.totalOf(h.tree.followers, cell)
			whole = h.tree.written[cell]
		}
		if !known || part == whole {
			return
		}
		quota := Quota{Nominal: nominal}
		if written.LendingLimit != nil {
			quota.Lending = new(scale(cell.amount(*written.LendingLimit), part, whole))
		}
		out[cell] = quota
	})
	return out
}
