package shares

import (
	"slices"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/waiting"
)

// raise adds quota beyond the supply, and returns for which workloads. There are two kinds, and both need quota to reach the check:
//
//   - One that is larger than the supply would hold up its StrictFIFO queue for ever. The check sets it aside after its timeout.
//   - One whose pods can preempt, where Kueue cannot. The scheduler sees them only after the admission.
func (d *division) raise() map[*workloadInfo]bool {
	raised := map[*workloadInfo]bool{}
	for _, w := range slices.Concat(d.stuck, d.unapproved, d.next) {
		tooLarge := !slices.ContainsFunc(w.needs, func(n need) bool { return d.fits(n.least, d.Supply.of) })
		blocks := tooLarge && w.queue.queue().QueueingStrategy == kueue.StrictFIFO && !d.stepsAside(w)
		if !blocks && !d.onlySchedulerMayPreempt(w) {
			continue
		}
		t := w.queue.tree
		i := slices.IndexFunc(w.needs, func(n need) bool {
			written := d.fits(n.least, func(cell Cell) int64 { return t.written[cell] - t.used[cell] })
			return written && (blocks || d.fits(n.least, func(cell Cell) int64 { return d.free[cell] + d.victimsOf(w).ofScheduler[cell] }))
		})
		if i < 0 {
			continue
		}
		for cell, amount := range w.needs[i].least {
			unused := d.totalOf(t.followers, cell) - t.used[cell]
			if blocks {
				unused = min(unused, 0) // that stays for the others
			} else {
				d.free[cell] -= amount
			}
			d.addQuota(w.queue, cell, amount-unused)
			t.used[cell] += amount
			t.reserved[cell] += amount
		}
		raised[w] = true
	}
	return raised
}

// stepsAside reports whether package backfill sets the workload aside if it is too large. It can tell that from the lowered quota only if
// no share moves between trees.
func (d *division) stepsAside(w *workloadInfo) bool {
	queue, is := w.queue.Object.(*kueue.ClusterQueue)
	if !is || !waiting.IsBackfilled(queue, d.isOwnCheck) || w.state != queued {
		return false
	}
	for cell := range w.queue.written {
		competes := func(t *tree) bool { _, has := t.ceiling[cell]; return has && t != w.queue.tree }
		if slices.ContainsFunc(d.trees, competes) {
			return false
		}
	}
	return true
}

func (d *division) isOwnCheck(name kueue.AdmissionCheckReference) bool { return d.OwnChecks[name] }

// refundSuperseded adds the quota that superseded variants hold. Otherwise a job would count twice, and machines would stay idle.
func (d *division) refundSuperseded() {
	for _, w := range d.superseded {
		w.queue.tree.reserved.add(w.needs[0].all, 1)
		for cell, amount := range w.needs[0].all {
			d.addQuota(w.queue, cell, amount)
		}
	}
}

// onlySchedulerMayPreempt reports whether a workload lacks machines, and has victims only by the priority of its pods.
func (d *division) onlySchedulerMayPreempt(w *workloadInfo) bool {
	return w.podsPreempt && !slices.ContainsFunc(w.needs, func(n need) bool { return d.fits(n.least, d.free.of) }) &&
		len(d.victimsOf(w).ofScheduler) > 0 && len(d.victimsOf(w).ofKueue) == 0
}

// victims are the workloads that Kueue may preempt for another, and the quota of those whose pods have a lower priority.
type victims struct {
	ofKueue     []*workloadInfo
	ofScheduler Amounts
}

// preemptor is equal for workloads with the same victims.
type preemptor struct {
	queue                 *QuotaOwner
	priority, podPriority int32
}

func (d *division) victimsOf(w *workloadInfo) *victims {
	key := preemptor{queue: w.queue, priority: w.priority(), podPriority: w.podPriority}
	if d.victims[key] != nil {
		return d.victims[key]
	}
	v := &victims{ofScheduler: Amounts{}}
	for _, other := range d.running {
		if w.mayPreempt(other) {
			v.ofKueue = append(v.ofKueue, other)
		}
		if other.podPriority < w.podPriority {
			v.ofScheduler.add(other.needs[0].all, 1)
		}
	}
	d.victims[key] = v
	return v
}

// addQuota raises the quota of a queue up to the written one, and then those from which it can borrow.
func (d *division) addQuota(queue *QuotaOwner, cell Cell, amount int64) {
	for _, owner := range slices.Concat([]*QuotaOwner{queue}, queue.tree.followers) {
		if nominal, lowered := d.nominal[owner][cell]; lowered && amount > 0 {
			d.nominal[owner][cell] = min(nominal+amount, owner.written[cell])
			amount -= d.nominal[owner][cell] - nominal
		}
	}
}
