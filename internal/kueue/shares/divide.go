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
	// Owners are all ClusterQueues and Cohorts, in a stable order.
	Owners      []*QuotaOwner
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
	Quotas map[*QuotaOwner]map[Cell]Quota
	// Requeue are workloads without machines that would not get their quota now. They have got it before it was lowered.
	Requeue []*kueue.Workload
}

// Divide gives the followers the supply in the proportions of their written quotas. Kueue does the rest, as with any other quota.
func Divide(in Input) Result {
	d := division{Input: in, trees: link(in.Owners), free: Amounts{}, budget: Amounts{}, victims: map[preemptor]*victims{}}
	d.count(workloadInfosOf(&in))
	followers := slices.DeleteFunc(slices.Clone(in.Owners), func(owner *QuotaOwner) bool { return !owner.Follows })
	for owner, share := range d.apportion(d.budget, followers) {
		owner.tree.share.add(share, 1)
	}
	d.nominal = map[*QuotaOwner]Amounts{}
	for t, total := range d.moveShares() {
		maps.Copy(d.nominal, d.apportion(total, t.followers))
	}
	raised := d.raise()
	d.refundSuperseded()

	out := Result{Quotas: map[*QuotaOwner]map[Cell]Quota{}}
	for _, owner := range followers {
		out.Quotas[owner] = d.quotasOf(owner)
	}
	for _, w := range d.stuck {
		if !raised[w] && d.overdrawn(w) && w.mayRequeue(d.victimsOf(w).ofKueue) {
			out.Requeue = append(out.Requeue, w.workload)
		}
	}
	return out
}

type division struct {
	Input
	trees []*tree
	// These are the workloads by state. stuck has only the workloads that do not fit on the free machines. next has the queued workloads that
	// may get quota next.
	running, stuck, next, unapproved, superseded []*workloadInfo
	// free is the supply that no workload uses, and budget the supply without what other queues than the followers pay for.
	free, budget Amounts
	nominal      map[*QuotaOwner]Amounts
	victims      map[preemptor]*victims
}

// count sorts the workloads by state, and adds up those that have machines or may get them.
func (d *division) count(infos []*workloadInfo) {
	d.free.add(d.Supply, 1)
	d.budget.add(d.Supply, 1)
	used := map[*QuotaOwner]Amounts{}
	blocked := map[*QuotaOwner]bool{}
	for _, owner := range d.Owners {
		used[owner] = Amounts{}
	}
	for _, w := range infos {
		switch {
		case w.state == queued && blocked[w.queue]:
		case w.state == unapproved:
			d.unapproved = append(d.unapproved, w)
		case w.state == superseded:
			d.superseded = append(d.superseded, w)
		case w.state == queued:
			d.next = append(d.next, w)
			w.queue.tree.first = cmp.Or(w.queue.tree.first, w)
			blocked[w.queue] = w.queue.queue().QueueingStrategy == kueue.StrictFIFO
		case w.state == stuck && !d.fits(w.needs[0].all, d.free.of):
			d.stuck = append(d.stuck, w)
		default:
			used[w.queue].add(w.needs[0].all, 1)
			d.free.add(w.needs[0].all, -1)
		}
		if w.state == running {
			d.running = append(d.running, w)
		}
	}
	for owner, amounts := range used {
		owner.tree.reserved.add(amounts, 1)
		for cell, amount := range amounts {
			own := amount
			if owner.Follows {
				own = 0
			} else if owner.tree.written[cell] > 0 {
				own = min(amount, owner.written[cell]) // it borrows the rest from the followers
			}
			d.budget[cell] = max(d.budget[cell]-own, 0)
			owner.tree.used[cell] += amount - own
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

// totalOf returns the nominal quota of some owners.
func (d *division) totalOf(owners []*QuotaOwner, cell Cell) (total int64) {
	for _, owner := range owners {
		if owner.Follows {
			total += d.nominal[owner][cell]
		} else {
			total += owner.written[cell]
		}
	}
	return total
}

// overdrawn reports whether a workload with quota would not get it now, because it was lowered.
func (d *division) overdrawn(w *workloadInfo) bool {
	t := w.queue.tree
	return !d.fits(w.needs[0].all, func(cell Cell) int64 {
		if d.totalOf(t.followers, cell) == t.written[cell] {
			return maxAmount
		}
		return d.totalOf(t.members, cell) - t.reserved[cell]
	})
}

// quotasOf lowers the lending limits of a follower like its nominal quotas. That of a Cohort is also for the quota of its members.
func (d *division) quotasOf(owner *QuotaOwner) map[Cell]Quota {
	out := map[Cell]Quota{}
	eachQuota(owner.Object, func(cell Cell, written *kueue.ResourceQuota) {
		nominal, known := d.nominal[owner][cell]
		part := nominal
		whole := owner.written[cell]
		if _, is := owner.Object.(*kueue.Cohort); is {
			part = d.totalOf(owner.tree.followers, cell)
			whole = owner.tree.written[cell]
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
