package backfill

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/quotaplan"
	"github.com/drover-sh/drover/internal/kueue/shares"
	"github.com/drover-sh/drover/internal/kueue/timeline"
	"github.com/drover-sh/drover/internal/kueue/waiting"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file puts the workloads of a cohort into its model.

const (
	// maxEntries is how many waiting workloads of a queue are considered for a move.
	maxEntries = 1000
	// handover is allowed from the end of a workload until the next one is admitted, in a queue without a check.
	handover = 3 * time.Second
	// evidenceLasts is how long after a slow admission no start is firm.
	evidenceLasts = 10 * time.Minute
	// samples is how many workloads of a namespace are compared with the quota that Kueue has charged them.
	samples = 20
)

// entry is a workload that waits for quota. A backfill that is stuck at the check counts as one, too, as it has to earn its move again.
type entry struct {
	object *kueue.Workload
	// job is nil if the workload is held, or has a misfit.
	job  *quotaplan.Job
	held bool
	// misfit is why it would not fit even if nothing ran.
	misfit reason
	// doubt is why neither its start nor a later one is firm, unknown why they have no time, and refusal why it is not moved.
	doubt, unknown, refusal reason
}

func (e *entry) hasQuota() bool { return e.object.Status.Admission != nil }

// distribute gives each queue its workloads.
func distribute(in *objects, cohorts []*cohort, now time.Time) {
	byName := map[kueue.ClusterQueueReference]*queue{}
	for _, c := range cohorts {
		for _, q := range c.queues {
			byName[kueue.ClusterQueueReference(q.object.Name)] = q
		}
	}
	byLocal := map[types.NamespacedName]*queue{}
	for i := range in.localQueues {
		if local := &in.localQueues[i]; !isStopped(local.Spec.StopPolicy) {
			byLocal[types.NamespacedName{Namespace: local.Namespace, Name: local.Name}] = byName[local.Spec.ClusterQueue]
		}
	}
	for i := range in.workloads {
		wl := &in.workloads[i]
		q := byLocal[types.NamespacedName{Namespace: wl.Namespace, Name: string(wl.Spec.QueueName)}]
		if wl.Status.Admission != nil {
			q = byName[wl.Status.Admission.ClusterQueue]
		}
		switch {
		case q == nil || is(wl, kueue.WorkloadFinished) || workloads.IsParent(wl):
		case q.isAnnotated() && waiting.IsBackfill(wl) && isStuckAtCheck(wl, now) && len(wl.Status.AdmissionChecks) > 0:
			q.entries = append(q.entries, &entry{object: wl})
			q.doubt = cmp.Or(q.doubt, waitsAtCheck)
		case wl.Status.Admission != nil:
			q.holding = append(q.holding, wl)
		case !isOut(wl):
			q.entries = append(q.entries, &entry{object: wl, held: isHeld(wl, now)})
		}
	}
}

// fill puts the workloads of all queues into the model.
func (c *cohort) fill(m *memory, now time.Time) {
	var all []*entry
	current := c.model.Empty()
	written := c.written.Empty()
	for _, q := range c.queues {
		q.addRunning(now)
		q.sortEntries()
		if q.unordered.exists() {
			continue
		}
		inexact := q.inexactNamespaces()
		for _, e := range q.entries {
			if e.held {
				e.doubt = mayReturn
				continue
			}
			q.read(e, inexact[e.object.Namespace], now)
			switch {
			case !written.Admits(q.written, e.job) || needsUncovered(e.object, q.flavors):
				e.misfit = neverFits
			case current.Admits(q.model, e.job):
			case q.sharesStock: // it gets a larger share when enough machines are free, so it has to keep its reservation
				e.unknown = aboveShare
				e.job.Inexact = true
			default:
				e.misfit = aboveStock
			}
			if e.misfit.exists() {
				e.job = nil
				continue
			}
			e.refusal = cmp.Or(whyUnmovable(e.object), m.whyUnmovable(e.object))
			e.job.Movable = !e.refusal.exists() && !m.isResting(e.object, now)
			q.model.Waiting = append(q.model.Waiting, e.job)
			all = append(all, e)
		}
		q.model.Backfills = q.isAnnotated() && !q.refusal.exists()
	}
	slices.SortFunc(all, byOwnPlace)
	for i, e := range all {
		e.job.Rank = i
	}
}

func byOwnPlace(a, b *entry) int { return waiting.CompareUnmoved(a.object, b.object) }

// sortEntries orders the waiting workloads, and leaves out those that are too far back to matter.
func (q *queue) sortEntries() {
	slices.SortFunc(q.entries, byOwnPlace)
	limit := quotaplan.Depth
	if q.isAnnotated() {
		limit = maxEntries
	}
	counted := 0
	q.entries = slices.DeleteFunc(q.entries, func(e *entry) bool {
		if !e.held && !waiting.IsSetAside(e.object) {
			counted++
		}
		return counted > limit
	})
}

func (q *queue) addRunning(now time.Time) {
	for _, wl := range q.holding {
		uses, _ := shares.QuotaOf(wl, wl.Status.Admission.PodSetAssignments)
		q.model.Running = append(q.model.Running, quotaplan.Running{Uses: amountsOf(uses), Priority: waiting.Priority(wl), End: endOf(wl, now)})
		// The quota is taken for the real capacity, until a workload shows that it is not.
		isRecent := !is(wl, kueue.WorkloadAdmitted) || now.Sub(since(wl, kueue.WorkloadAdmitted)) < evidenceLasts
		if isRecent && workloads.Reserved(wl) && waitAtCheck(wl, now) > timeline.Admission {
			q.doubt = cmp.Or(q.doubt, waitsAtCheck)
		}
	}
}

// inexactNamespaces returns the namespaces in which Kueue has charged a workload other quota than its pods request.
func (q *queue) inexactNamespaces() map[string]bool {
	var charged []*kueue.Workload
	for _, e := range q.entries {
		if wasTried(e.object) {
			charged = append(charged, e.object)
		}
	}
	inexact := map[string]bool{}
	compared := map[string]int{}
	for _, wl := range append(charged, q.holding...) {
		compared[wl.Namespace]++
		if compared[wl.Namespace] <= samples && !flavors.ChargedAsRequested(wl, q.flavors) {
			inexact[wl.Namespace] = true
		}
	}
	return inexact
}

// read sets the job of an entry.
func (q *queue) read(e *entry, inexactNamespace bool, now time.Time) {
	wl := e.object
	e.job = &quotaplan.Job{
		Priority: waiting.Priority(wl), Parts: partsOf(wl, q.flavors), Lasts: lengthOf(wl, now), Moved: waiting.IsMoved(wl) || e.hasQuota(),
	}
	// A moved workload is using up this time. To count it again would undo a move that only just fits.
	if !e.job.Moved {
		e.job.Lasts = min(e.job.Lasts+q.handover(), quotaplan.Never)
	}
	switch {
	case mayUseTopology(e.job.Parts, q.flavors):
		e.doubt = hasTopology
	case !wasTried(wl) && !e.hasQuota() && (inexactNamespace || hasClaims(wl)):
		e.doubt = sizeUnknown
	}
	e.job.Inexact = e.doubt.exists()
}

func (q *queue) handover() time.Duration {
	if len(q.checks()) > 0 {
		return timeline.Admission
	}
	return handover
}
