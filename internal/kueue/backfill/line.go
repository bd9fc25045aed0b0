package backfill

import (
	"cmp"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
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
)

// entry is a workload that waits for quota. A backfill that is stuck at the check counts as one, too, as it has to earn its move again.
type entry struct {
	object *kueue.Workload
	// job is nil if the workload is skipped, or has a misfit.
	job     *quotaplan.Job
	skipped bool
	// misfit is why it would not fit even if nothing ran.
	misfit reason
	// mayBeStale is true if the misfit rests on Kueue's last attempt, and another attempt may have another result.
	mayBeStale bool
	// topologies are the flavors with a topology that it may get.
	topologies sets.Set[string]
	// uncertainty is why neither its start nor a later one is firm. unknown is why these starts have no time. refusal is why it is not moved.
	uncertainty, unknown, refusal reason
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
			q.uncertainty = cmp.Or(q.uncertainty, waitsAtCheck)
		case wl.Status.Admission != nil:
			q.withQuota = append(q.withQuota, wl)
		case !isOutOfQueue(wl):
			q.entries = append(q.entries, &entry{object: wl, skipped: isSkipped(wl, now)})
		}
	}
}

// filler has the state of fill.
type filler struct {
	in     *objects
	memory *memory
	now    time.Time
	// current and written are the two models of the cohort, without workloads.
	current, written quotaplan.Empty
}

// fill puts the workloads of all queues into the model.
func (c *cohort) fill(in *objects, m *memory, now time.Time) {
	f := &filler{in: in, memory: m, now: now, current: c.model.Empty(), written: c.written.Empty()}
	var all []*entry
	for _, q := range c.queues {
		q.addRunning(now)
		q.sortEntries()
		if q.unordered.exists() {
			q.model.WaitsUnordered = q.isActive() && slices.ContainsFunc(q.entries, func(e *entry) bool { return !e.skipped })
			continue
		}
		known := q.evidence(in)
		for _, e := range q.entries {
			f.read(q, e, known)
			if e.job != nil {
				q.model.Waiting = append(q.model.Waiting, e.job)
				all = append(all, e)
			}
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
		if !e.skipped && !waiting.IsSetAside(e.object) {
			counted++
		}
		return counted > limit
	})
}

func (q *queue) addRunning(now time.Time) {
	for _, wl := range q.withQuota {
		uses, _ := shares.QuotaOf(wl, wl.Status.Admission.PodSetAssignments)
		q.model.Running = append(q.model.Running, quotaplan.Running{
			Uses: amountsOf(uses), Priority: waiting.Priority(wl), End: endOf(wl, now), Stops: workloads.Grace(wl),
		})
		// The quota is taken for the real capacity, until a workload shows that it is not.
		isRecent := !is(wl, kueue.WorkloadAdmitted) || now.Sub(since(wl, kueue.WorkloadAdmitted)) < evidenceLasts
		if isRecent && workloads.HasActiveQuota(wl) && waitAtCheck(wl, now) > timeline.Admission {
			q.uncertainty = cmp.Or(q.uncertainty, waitsAtCheck)
		}
	}
}

// read sets the job of the next entry of a queue, or why it has none.
func (f *filler) read(q *queue, e *entry, known evidence) {
	if e.skipped {
		e.uncertainty = mayReturn
		return
	}
	wl := f.in.withDefaults(e.object)
	e.job = &quotaplan.Job{
		Priority: waiting.Priority(wl), Parts: partsOf(wl, q.flavors), Lasts: lengthOf(wl, f.now), Stops: workloads.Grace(wl),
		Moved: waiting.IsMoved(wl) || e.hasQuota(),
	}
	// A moved workload is using up this time. To count it again would undo a move that only just fits.
	if !e.job.Moved {
		e.job.Lasts = min(e.job.Lasts+q.handover(), quotaplan.Never)
	}
	e.topologies = topologyFlavors(e.job.Parts, q.flavors)
	e.mayBeStale = wasTried(wl) && !flavors.ChargedAsRequested(wl, q.flavors)
	f.findMisfit(q, e, wl)
	if e.misfit.exists() {
		e.job = nil
		return
	}
	isMeasured := wasTried(wl) || e.hasQuota()
	isHead := len(q.model.Waiting) == 0 // Kueue keeps measuring it
	switch {
	case len(e.topologies) > 0:
		e.uncertainty = hasTopology
	case !isMeasured && known.mayDiffer(wl), e.mayBeStale && !isHead:
		e.uncertainty = sizeUnknown
	}
	e.job.Inexact = e.uncertainty.exists() || e.unknown.exists()
	e.refusal = cmp.Or(whyUnmovable(wl), f.memory.whyUnmovable(wl))
	if !isMeasured && !known.ignored.IsSuperset(uncoveredBy(q.flavors, wl)) {
		e.refusal = cmp.Or(e.refusal, uncovered)
	}
	e.job.Movable = !e.refusal.exists() && !f.memory.hasJustFailed(wl, f.now)
}

// findMisfit sets why an entry would not be admitted even if nothing ran. If that can end without a person, no later start is firm.
func (f *filler) findMisfit(q *queue, e *entry, wl *kueue.Workload) {
	hasTopology := len(e.topologies) > 0
	isHead := len(q.model.Waiting) == 0
	switch {
	case !f.written.Admits(q.written, e.job):
		e.misfit = neverFits
	case f.in.isOutOfRange(wl):
		e.misfit = outOfRange
	case needsUncovered(wl, q.flavors):
		e.misfit = neverFits
		e.mayBeStale = true
	case isInvalid(wl), !hasTopology && hasNoFlavor(wl):
		e.misfit = refused
		e.mayBeStale = true
	case hasTopology && f.memory.of(wl).hasNoDomain(f.in, e, isHead, f.now):
		e.misfit = noDomain
		e.mayBeStale = true
		e.uncertainty = mayReturn
	case f.current.Admits(q.model, e.job):
	case q.sharesStock: // it gets a larger share when enough machines are free, so it has to keep its reservation
		e.unknown = aboveShare
	default:
		e.misfit = aboveStock
		e.uncertainty = mayReturn
	}
}

func (q *queue) handover() time.Duration {
	if len(q.checks()) > 0 {
		return timeline.Admission
	}
	return handover
}
