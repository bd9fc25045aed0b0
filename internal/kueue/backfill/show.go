package backfill

import (
	"cmp"
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/quotaplan"
	"github.com/drover-sh/drover/internal/kueue/waiting"
)

// This file decides which start a workload is shown, and when that is written.

const (
	// margin is added to a firm start, for Kueue to end the workloads before it and to admit it.
	margin = 30 * time.Second
	// settle is how long a firm start has to be broken before that is shown. During a preemption, a plan may be wrong for a moment.
	settle = 10 * time.Second
	// A shown time is rewritten if it is off by a minute, and by this part of the wait.
	leastChange = time.Minute
	changePart  = 5
	// A firm start that was broken gets this part of the wait added, so that the next higher priority does not break all starts again.
	paddingPart = 10
	// staleAfter is the age at which a wrong condition is rewritten even if its queue has earned no rewrite.
	staleAfter = 10 * time.Minute
)

// startWriter goes through the waiting workloads of a queue, in their order.
type startWriter struct {
	*decider
	queue *queue
	plan  quotaplan.Plan
	// uncertainty and unknown come from the queue, and from the workloads so far.
	uncertainty, unknown reason
	// seen counts the workloads that have no job.
	seen int
}

func (d *decider) newStartWriter(q *queue, plan quotaplan.Plan) *startWriter {
	s := &startWriter{decider: d, queue: q, plan: plan, uncertainty: q.uncertainty, unknown: q.unordered}
	for _, e := range q.entries {
		if e.job == nil {
			continue
		}
		isDue := q.model.Strict && plan.Starts[e.job].Due && !e.hasQuota()
		if lasted(&d.memory.of(e.object).dueSince, isDue, d.now) > admissionTimeout {
			s.unknown = stalled
		}
		break
	}
	return s
}

// startOf returns the start of the next workload, and whether it is shown one.
func (s *startWriter) startOf(e *entry) (waiting.Start, bool) {
	if !s.queue.model.Strict && !s.queue.unordered.exists() {
		s.unknown = reason{}
	}
	s.uncertainty = cmp.Or(s.uncertainty, e.uncertainty)
	s.unknown = cmp.Or(s.unknown, e.unknown)
	if e.skipped {
		return waiting.Start{}, false
	}
	if e.job == nil {
		s.seen++
		why := cmp.Or(s.queue.unordered, e.misfit)
		return waiting.UnknownStart(why.name, why.text), s.seen <= quotaplan.Depth && !e.hasQuota()
	}
	planned, found := s.plan.Starts[e.job]
	if !found {
		return waiting.Start{}, false
	}
	return s.describe(e, planned, 0), true
}

// describe returns the text for a planned start. padding is added to a firm one.
func (s *startWriter) describe(e *entry, planned quotaplan.Start, padding time.Duration) (start waiting.Start) {
	uncertainty := cmp.Or(uncertainties[planned.Uncertainty], s.uncertainty)
	switch {
	case s.unknown.exists() || planned.At == quotaplan.Never:
		why := cmp.Or(s.unknown, uncertainty)
		start = waiting.UnknownStart(why.name, why.text)
	case uncertainty.exists():
		start = waiting.LikelyStart(s.now.Add(planned.At), uncertainty.name, uncertainty.text)
	default:
		start = waiting.FirmStart(s.now.Add(planned.At + margin + padding))
	}
	if refusal := s.refusalOf(e); refusal.exists() {
		start.Text += "; it is not backfilled, as " + refusal.text
	}
	return start
}

// refusalOf returns why a workload would not be moved even if it fitted.
func (s *startWriter) refusalOf(e *entry) reason {
	head := s.queue.model.Waiting[0]
	switch {
	case !s.queue.model.Strict || e.job == head:
		return reason{}
	case e.job.Priority < head.Priority:
		return cmp.Or(s.queue.refusal, e.refusal, lowerPriority)
	}
	return cmp.Or(s.queue.refusal, e.refusal)
}

// show writes the start if the workload has none yet, or if the shown one misleads.
func (s *startWriter) show(e *entry, want waiting.Start) {
	wl := e.object
	planned := s.plan.Starts[e.job]
	have, isShown := waiting.StartOf(wl)
	isTrue := want.Firm && !want.At.Add(settle-margin).After(have.At)
	isBroken := have.Firm && !isTrue
	brokenFor := lasted(&s.memory.of(wl).brokenSince, isBroken, s.now)
	// Kueue sorts the workloads of one second by UID, so a later one can still come before this one.
	isNew := s.now.Sub(wl.CreationTimestamp.Time) < tick
	switch {
	case isNew, planned.Due && !s.unknown.exists(), isBroken && brokenFor < settle:
		s.requeueAfter(tick)
		return
	case isBroken && want.Firm:
		want = s.describe(e, planned, planned.At/paddingPart)
	case isBroken || !isShown:
	case !s.mayRewrite(wl, have, want):
		return
	case have.Firm && have.At.Before(want.At):
		want = s.describe(e, planned, have.At.Sub(want.At)) // only the words change
	}
	s.otherWrites = append(s.otherWrites, changed(wl, func(after *kueue.Workload) { waiting.Show(after, want, s.now) }))
}

// mayRewrite reports whether a start that is not broken differs enough, and whether the queue can afford the write.
func (s *startWriter) mayRewrite(wl *kueue.Workload, have, want waiting.Start) bool {
	sameWords := have.Wording() == want.Wording()
	if sameWords && want.At.Sub(have.At).Abs() < max(leastChange, have.At.Sub(s.now)/changePart) {
		return false
	}
	known := s.memory.ofQueue(s.queue)
	if known.rewrites > 0 {
		known.rewrites--
		return true
	}
	isOnlyEarlier := sameWords && want.At.Before(have.At)
	return !isOnlyEarlier && s.now.Sub(since(wl, waiting.ConditionExpectedStart)) > staleAfter
}
