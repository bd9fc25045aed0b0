package shares

import (
	"slices"
	"time"

	"github.com/drover-sh/drover/internal/base/times"
	"github.com/drover-sh/drover/kueue/internal/flavors"
)

// This file gives quota to old workloads, as they can collect nodes only with it. Otherwise smaller ones could overtake them for ever.
// Both functions return when to look again; zero: at the next event.

// hasReclaim reports whether a queue of a tree preempts in the others.
func hasReclaim(root *Holder) bool {
	return slices.ContainsFunc(root.members(), func(h *Holder) bool { return flavors.Reclaims(h.queue()) })
}

// letCollect gives quota to the first workload of a tree whose queues do not reclaim. In a queue without a cohort, Kueue's order is that of
// the check. There the next workloads get quota, too, if they have time limits, so that they are shown their starts.
func (d *division) letCollect(root *Holder, now time.Time) (next time.Time) {
	// These are the cells in which an earlier workload waits: with quota, or without.
	collected, awaited := map[Cell]bool{}, map[Cell]bool{}
	for _, c := range d.claims {
		if c.queue.root() != root || c.usesMachines() {
			continue
		}
		mayFollow := c.queue == root && c.workload.Spec.MaximumExecutionTimeSeconds != nil
		i := slices.IndexFunc(c.needs, func(n need) bool {
			return d.fitsSupply(c, n) && d.all(c, n.least, func(cell Cell, _ *pool, _ *tree) bool { return !awaited[cell] && (mayFollow || !collected[cell]) })
		})
		if i < 0 {
			continue
		}
		n, hasQuota := c.needs[i], true
		switch from := c.collectsAt(); {
		case d.kueueCanHelp(c, n):
			hasQuota = false
		case c.state == stuck:
		case from.IsZero() || !d.fitsWrittenQuota(c, n):
			continue
		case from.After(now):
			next = times.Earliest(next, from)
			hasQuota = false
		default:
			d.grant(c, n)
		}
		for cell := range n.least {
			if hasQuota {
				collected[cell] = true
			} else {
				awaited[cell] = true
			}
		}
	}
	return next
}

// letEntitledCollect is letCollect for a tree whose queues reclaim. There Kueue frees machines for a workload within its queue's quota, and
// one that collects would get them instead. So only the first does that fits the written quota and not the lowered one, as Kueue frees none
// for it. Its queue's quota stays large enough until it ends, or Kueue would preempt it as soon as it has started.
func (d *division) letEntitledCollect(root *Holder, now time.Time) (next time.Time) {
	type entitlement struct {
		*claim
		need
	}
	var entitled []entitlement
	waits := false
	for _, c := range d.claims {
		if c.queue.root() != root || c.collectsAt().IsZero() || waits && !c.usesMachines() {
			continue
		}
		i := slices.IndexFunc(c.needs, func(n need) bool { return d.fitsOnlyWrittenNominal(c, n) && d.fitsSupply(c, n) })
		switch {
		case i < 0:
		case !c.waitedUntil(now).Before(c.collectsAt()):
			entitled = append(entitled, entitlement{c, c.needs[i]})
			waits = waits || !c.usesMachines()
		case c.state != running:
			next = times.Earliest(next, c.collectsAt())
		}
	}
	for _, e := range entitled {
		d.raiseNominal(e.claim, e.need, func(p *pool) int64 {
			if e.state == running {
				return 0
			}
			return p.running[e.queue]
		})
		if e.state == queued && d.fitsWrittenQuota(e.claim, e.need) {
			d.grant(e.claim, e.need)
		}
	}
	return next
}

func (d *division) fitsOnlyWrittenNominal(c *claim, n need) bool {
	written := d.all(c, n.least, func(cell Cell, _ *pool, _ *tree) bool { return n.least[cell] <= c.queue.quotas[cell].Nominal })
	lowered := d.all(c, n.least, func(cell Cell, _ *pool, t *tree) bool { return n.least[cell] <= t.quotaOf(c.queue).Nominal })
	return written && !lowered
}
