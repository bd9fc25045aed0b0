package shares

import (
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/base/times"
	"github.com/drover-sh/drover/kueue/internal/flavors"
	"github.com/drover-sh/drover/kueue/internal/podsets"
)

// Input is what the quotas depend on.
type Input struct {
	// Holders are all ClusterQueues and Cohorts, in a stable order.
	Holders     []*Holder
	Flavors     map[string]*kueue.ResourceFlavor
	LocalQueues map[types.NamespacedName]kueue.ClusterQueueReference
	Workloads   []*kueue.Workload
	Priorities  podsets.Priorities
	// Supply is the most that Kueue's workloads can have. Other cells are not lowered.
	Supply Amounts
	Now    time.Time
}

// Result is what has to be written.
type Result struct {
	// Quotas has the lowered quotas of the followers.
	Quotas map[*Holder]map[Cell]Quota
	// Requeue are workloads that have got their quota before it was lowered. Kueue could preempt for them now, or admit them in part.
	Requeue []*kueue.Workload
	// Next is when the result may change without an event; zero: never.
	Next time.Time

	// offered are the queued workloads to which Kueue is expected to give quota.
	offered []*kueue.Workload
}

// Divide gives the followers the supply in the proportions of their written quotas.
//
// A lower quota must not keep a workload waiting that would start with the written one. So a tree gets more than its share, and at most what
// is written, for as long as Kueue needs it to give quota to such a workload. Kueue evicts nothing when the quota falls again.
func Divide(in Input) Result {
	d := division{roots: link(in.Holders), claims: claimsOf(&in), pools: map[Cell]*pool{}}
	d.running = slices.DeleteFunc(slices.Clone(d.claims), func(c *claim) bool { return c.state != running })
	for cell, supply := range in.Supply {
		d.pools[cell] = d.newPool(cell, supply)
	}
	var out Result
	for _, root := range d.roots {
		if hasReclaim(root) {
			out.Next = times.Earliest(out.Next, d.letEntitledCollect(root, in.Now))
		}
	}
	for _, c := range d.claims {
		if c.state == stuck && c.mayRequeue() && d.overdrawn(c) && d.kueueCanHelp(c, c.needs[0]) {
			out.Requeue = append(out.Requeue, c.workload)
		}
	}
	// Free machines go first to the workloads that Kueue admits within their shares. It may just have preempted for them.
	d.serve(d.fitsQuota, d.hasMachines)
	d.serve(d.fitsWrittenQuota, d.hasMachines, d.onlySchedulerCanHelp, d.blocksItsQueue)
	for _, c := range d.claims {
		if c.state == queued && flavors.PreemptsWithin(c.queue.queue()) {
			d.letPreempt(c)
		}
	}
	for _, root := range d.roots {
		if !hasReclaim(root) {
			out.Next = times.Earliest(out.Next, d.letCollect(root, in.Now))
		}
	}
	out.Quotas, out.offered = d.lowered(), d.offered
	return out
}

type division struct {
	roots  []*Holder
	claims []*claim
	// running are the admitted ones of the claims.
	running []*claim
	pools   map[Cell]*pool
	offered []*kueue.Workload
}

// pool is the supply of a cell.
type pool struct {
	supply int64
	// free is the part that no workload uses or is about to use.
	free int64
	// running is what the admitted workloads of each queue use.
	running map[*Holder]int64
	// trees are by their roots.
	trees map[*Holder]*tree
	// victims and below have the results of the functions of these names.
	victims map[preemptor]victims
	below   map[int32]int64
}

// newPool sets the share of each tree.
func (d *division) newPool(cell Cell, supply int64) *pool {
	p := &pool{supply: supply, free: supply, running: map[*Holder]int64{}, trees: map[*Holder]*tree{},
		victims: map[preemptor]victims{}, below: map[int32]int64{}}
	weights := make([]int64, len(d.roots))
	for i, root := range d.roots {
		p.trees[root] = newTree(cell, root)
		weights[i] = p.trees[root].written
	}
	used := map[*Holder]int64{}
	waits := map[*Holder]bool{} // by root
	for _, c := range d.claims {
		waits[c.queue.root()] = waits[c.queue.root()] || !c.usesMachines()
		if c.state == queued {
			continue
		}
		amount := c.needs[0].all[cell]
		p.trees[c.queue.root()].reserve(c.queue, amount)
		if c.usesMachines() {
			used[c.queue] += amount
			p.free -= amount
		}
		if c.state == running {
			p.running[c.queue] += amount
		}
	}
	budget := supply
	reach := map[*Holder]int64{} // the free machines, and those that the followers' quota pays for, by root
	for queue, amount := range used {
		own := amount
		if queue.Follows {
			own = 0
		} else if p.trees[queue.root()].written > 0 {
			own = min(amount, queue.quotas[cell].Nominal) // it borrows the rest from the followers
		}
		budget -= own
		reach[queue.root()] += amount - own
	}
	for i, share := range split(max(budget, 0), weights) {
		root := d.roots[i]
		total := reach[root] + max(p.free, 0)
		// Where Kueue may preempt, it would do so at the end of the share, even while the machines of another tree are free. Such a
		// tree gets all free machines. While nothing waits in it they are rounded up, or each start of a job would change all these trees.
		if !p.mayPreemptIn(root) {
			total = min(total, share)
		} else if !waits[root] {
			total = reach[root] + roundUp(max(p.free, 0))
		}
		p.trees[root].setTotal(min(total, budget))
	}
	return p
}

func (p *pool) mayPreemptIn(root *Holder) bool {
	members := root.members()
	return slices.ContainsFunc(members, func(h *Holder) bool { return p.running[h] > 0 }) && slices.ContainsFunc(members, func(h *Holder) bool {
		cq, is := h.Object.(*kueue.ClusterQueue)
		return is && flavors.Preempts(cq)
	})
}

// all reports whether a test holds in each cell of the amounts that has a known supply.
func (d *division) all(c *claim, amounts Amounts, test func(cell Cell, p *pool, t *tree) bool) bool {
	for cell := range amounts {
		if p := d.pools[cell]; p != nil && !test(cell, p, p.trees[c.queue.root()]) {
			return false
		}
	}
	return true
}

// overdrawn reports whether a workload with quota would not get it now, because it was lowered.
func (d *division) overdrawn(c *claim) bool {
	return !d.all(c, c.needs[0].all, func(_ Cell, _ *pool, t *tree) bool { return t.total == t.written || t.available(c.queue) >= 0 })
}

func (d *division) fitsFreeMachines(c *claim, amounts Amounts) bool {
	return d.all(c, amounts, func(cell Cell, p *pool, _ *tree) bool { return amounts[cell] <= max(p.free, 0) })
}

func (d *division) fitsQuota(c *claim, n need) bool {
	return d.all(c, n.least, func(cell Cell, _ *pool, t *tree) bool { return n.least[cell] <= t.available(c.queue) })
}

func (d *division) fitsWrittenQuota(c *claim, n need) bool {
	return d.all(c, n.least, func(cell Cell, _ *pool, t *tree) bool { return n.least[cell] <= t.availableAt(t.written, c.queue) })
}

func (d *division) fitsSupply(c *claim, n need) bool {
	return d.all(c, n.least, func(cell Cell, p *pool, _ *tree) bool { return n.least[cell] <= p.supply })
}

func (d *division) hasMachines(c *claim, n need) bool { return d.fitsFreeMachines(c, n.least) }

// blocksItsQueue reports whether a workload that is too large for the supply would hold up a StrictFIFO queue for ever. Only with quota does
// it reach the check, which sets it aside after its timeout.
func (d *division) blocksItsQueue(c *claim, _ need) bool {
	return c.queue.queue().QueueingStrategy == kueue.StrictFIFO && !slices.ContainsFunc(c.needs, func(n need) bool { return d.fitsSupply(c, n) })
}

// serve gives quota to the queued workloads that pass a test of the quota, and have one of the reasons. An earlier reason is better.
func (d *division) serve(fits func(*claim, need) bool, reasons ...func(*claim, need) bool) {
	blocked := map[*Holder]bool{}
	for _, c := range d.claims {
		if c.state != queued || blocked[c.queue] {
			continue
		}
		for _, reason := range reasons {
			if i := slices.IndexFunc(c.needs, func(n need) bool { return reason(c, n) && fits(c, n) }); i >= 0 {
				d.grant(c, c.needs[i])
				break
			}
		}
		blocked[c.queue] = c.state == queued && c.queue.queue().QueueingStrategy == kueue.StrictFIFO
	}
}

// grant raises the quota for a queued workload, and counts the workload as having it. It gets as many pods as there are free machines.
func (d *division) grant(c *claim, n need) {
	c.state = starting
	d.offered = append(d.offered, c.workload)
	for cell, least := range n.least {
		p := d.pools[cell]
		if p == nil {
			continue
		}
		t := p.trees[c.queue.root()]
		amount := max(least, min(n.all[cell], p.free))
		t.raise(c.queue, amount)
		t.reserve(c.queue, amount)
		p.free -= amount
	}
}

func (d *division) lowered() map[*Holder]map[Cell]Quota {
	out := map[*Holder]map[Cell]Quota{}
	for cell, p := range d.pools {
		for _, t := range p.trees {
			if t.total == t.written {
				continue
			}
			for h, quota := range t.quotas {
				if out[h] == nil {
					out[h] = map[Cell]Quota{}
				}
				out[h][cell] = quota
			}
		}
	}
	return out
}
