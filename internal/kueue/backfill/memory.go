package backfill

import (
	"cmp"
	"maps"
	"time"

	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/quotaplan"
)

const (
	// admissionTimeout is how long Kueue may take to admit a workload that is at the front and fits.
	admissionTimeout = 15 * time.Second
	// maxFailures is how many moves in a row may fail in a queue, and pause how long none is made then.
	maxFailures = 3
	pause       = time.Hour
	// Each workload that ends allows some rewrites of shown starts in its queue. That bounds the writes, however long the queue is.
	firstRewrites  = 20
	rewritesPerEnd = 4
)

// memory has what outlasts a pass. A restart loses it, which repeats a failed move or the wait for an empty topology, or delays an undo.
type memory struct {
	queues    map[types.UID]*queueMemory
	workloads map[types.UID]*workloadMemory
}

type queueMemory struct {
	// failures counts the moves in a row that were not admitted.
	failures    int
	pausedUntil time.Time
	// reported is the refusal of the last Event.
	reported reason
	// withQuota are the workloads that had quota in the last pass.
	withQuota map[types.UID]bool
	rewrites  int
}

type workloadMemory struct {
	// Each field is the time since which the passes have found the workload in that state; zero if the last pass has not.
	movedSince, dueSince, brokenSince, aloneSince time.Time
	// tooFewNodes is the number of nodes on which Kueue has found no room for it although they were empty; nil if that has not happened.
	tooFewNodes *int
	// failedAt is when its last move was given up. refused is true if Kueue had tried it by then.
	failedAt time.Time
	refused  bool
}

func newMemory() *memory {
	return &memory{queues: map[types.UID]*queueMemory{}, workloads: map[types.UID]*workloadMemory{}}
}

func (m *memory) ofQueue(q *queue) *queueMemory {
	if m.queues[q.object.UID] == nil {
		m.queues[q.object.UID] = &queueMemory{rewrites: firstRewrites}
	}
	return m.queues[q.object.UID]
}

func (m *memory) of(wl *kueue.Workload) *workloadMemory {
	if m.workloads[wl.UID] == nil {
		m.workloads[wl.UID] = &workloadMemory{}
	}
	return m.workloads[wl.UID]
}

// whyUnmovable returns why a workload is not moved again.
func (m *memory) whyUnmovable(wl *kueue.Workload) reason {
	if w := m.workloads[wl.UID]; w != nil && w.refused {
		return moveFailed
	}
	return reason{}
}

// hasJustFailed reports whether a move of the workload has just failed.
func (m *memory) hasJustFailed(wl *kueue.Workload, now time.Time) bool {
	w := m.workloads[wl.UID]
	return w != nil && now.Sub(w.failedAt) < admissionTimeout
}

// observe notes which workloads of a queue have ended, and which moves have succeeded.
func (m *memory) observe(q *queue) {
	known := m.ofQueue(q)
	withQuota := map[types.UID]bool{}
	for _, wl := range q.withQuota {
		withQuota[wl.UID] = true
		delete(known.withQuota, wl.UID)
		if w := m.workloads[wl.UID]; w != nil && is(wl, kueue.WorkloadAdmitted) {
			if !w.movedSince.IsZero() {
				known.failures = 0
			}
			delete(m.workloads, wl.UID)
		}
	}
	known.rewrites = min(known.rewrites+rewritesPerEnd*len(known.withQuota), quotaplan.Depth)
	known.withQuota = withQuota
}

// keep forgets all but the given queues and their workloads.
func (m *memory) keep(queues []*queue) {
	kept := map[types.UID]bool{}
	for _, q := range queues {
		kept[q.object.UID] = true
		for _, wl := range q.withQuota {
			kept[wl.UID] = true
		}
		for _, e := range q.entries {
			kept[e.object.UID] = true
		}
	}
	maps.DeleteFunc(m.queues, func(uid types.UID, _ *queueMemory) bool { return !kept[uid] })
	maps.DeleteFunc(m.workloads, func(uid types.UID, _ *workloadMemory) bool { return !kept[uid] })
}

// lasted updates the time since which a condition has been true, and returns for how long.
func lasted(since *time.Time, isTrue bool, now time.Time) time.Duration {
	if !isTrue {
		*since = time.Time{}
		return 0
	}
	*since = cmp.Or(*since, now)
	return now.Sub(*since)
}
