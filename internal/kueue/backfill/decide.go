package backfill

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/quotaplan"
	"github.com/drover-sh/drover/internal/kueue/waiting"
)

const (
	// resyncPeriod is the longest time between two passes while workloads wait. tick is the time while Kueue is expected to act.
	resyncPeriod = 30 * time.Second
	tick         = 2 * time.Second
	// setAsideDuration is how long a workload stays set aside if the controller stops.
	setAsideDuration = 5 * time.Minute
)

// decision is the result of a pass.
type decision struct {
	// undos take workloads from the front, moves put others there, and otherWrites are the rest. They are made in this order.
	undos, moves, otherWrites []write
	// sendBack are backfills that wait at the check, and have to release their quota.
	sendBack []*kueue.Workload
	warnings []warning
	// next is the time until the next pass; zero if only an event needs one.
	next time.Duration
}

// write is a change of a workload's status.
type write struct{ before, after *kueue.Workload }

// warning is an Event.
type warning struct {
	object          client.Object
	reason, message string
}

// decider has the state of one pass.
type decider struct {
	decision
	memory *memory
	now    time.Time
	// handled are the workloads that wait in a queue with the annotation.
	handled map[types.UID]bool
}

// decide returns what to write. It changes only the memory.
func decide(in *objects, m *memory, now time.Time) decision {
	d := &decider{memory: m, now: now, handled: map[types.UID]bool{}}
	cohorts := readCohorts(in)
	distribute(in, cohorts, now)
	var annotated []*queue
	for _, c := range cohorts {
		own := slices.DeleteFunc(slices.Clone(c.queues), func(q *queue) bool { return !q.isAnnotated() })
		for _, q := range own {
			m.observe(q)
			d.reportRefusal(q)
		}
		c.fill(in, m, now)
		plan := c.model.Plan()
		for _, q := range own {
			d.apply(q, plan)
		}
		annotated = append(annotated, own...)
	}
	m.keep(annotated)
	for i := range in.workloads {
		if wl := &in.workloads[i]; !d.handled[wl.UID] {
			d.release(wl)
		}
	}
	// Kueue may have admitted a workload whose move is undone. The next pass knows.
	if len(d.undos) > 0 || len(d.sendBack) > 0 {
		d.moves = nil
		d.requeueAfter(tick)
	}
	return d.decision
}

func (d *decider) requeueAfter(after time.Duration) { d.next = min(cmp.Or(d.next, after), after) }

// reportRefusal tells the administrator once why a queue does not get what its annotation asks for.
func (d *decider) reportRefusal(q *queue) {
	known := d.memory.ofQueue(q)
	if d.now.Before(known.pausedUntil) {
		q.refusal = movesFail
	}
	var why reason
	switch {
	case q.unordered.exists() && q.unordered != queueInactive:
		why = q.unordered
	case q.model.Strict:
		why = q.refusal
	}
	if why.exists() && why != known.reported {
		d.warnings = append(d.warnings, warning{object: q.object, reason: "BackfillRefused", message: "No workload is backfilled, as " + why.text})
	}
	known.reported = why
}

// apply decides about the waiting workloads of a queue with the annotation.
func (d *decider) apply(q *queue, plan quotaplan.Plan) {
	s := d.newStartWriter(q, plan)
	for _, e := range q.entries {
		d.requeueAfter(resyncPeriod)
		start, isShown := s.startOf(e)
		if e.skipped {
			continue
		}
		d.handled[e.object.UID] = true
		switch {
		case e.job != nil && e.job.Moved:
			d.checkMove(q, e, plan)
		case e.job != nil && slices.Contains(plan.Moves, e.job):
			d.moves = append(d.moves, changed(e.object, waiting.Move))
			d.memory.of(e.object).movedSince = d.now
			d.requeueAfter(tick)
		case waiting.IsMoved(e.object):
			d.release(e.object)
		case d.mustStepAside(q, e):
			d.setAside(q, e, start)
		case isShown && !waiting.IsSetAside(e.object):
			d.memory.of(e.object).movedSince = time.Time{}
			s.show(e, start)
		default:
			d.release(e.object)
		}
	}
}

// checkMove undoes a move that the plan no longer has, or that Kueue does not follow.
func (d *decider) checkMove(q *queue, e *entry, plan quotaplan.Plan) {
	d.requeueAfter(tick)
	wl := e.object
	isHead := q.model.Waiting[0] == e.job
	isPlanned := (isHead && plan.Starts[e.job].Due) || slices.Contains(plan.Moves, e.job)
	waited := lasted(&d.memory.of(wl).movedSince, true, d.now)
	switch {
	case e.hasQuota() && !isPlanned:
		d.sendBack = append(d.sendBack, wl)
		d.fail(q, wl, "The admission check has not passed the backfill in time, so it releases its quota and returns to its place")
	case e.hasQuota():
	case !isPlanned:
		d.undos = append(d.undos, changed(wl, waiting.UndoMove))
	case waited > admissionTimeout:
		d.undos = append(d.undos, changed(wl, waiting.UndoMove))
		d.fail(q, wl, fmt.Sprintf("Kueue has not admitted the backfill within %s, so it returns to its place", admissionTimeout))
	}
}

// fail counts a move that was not admitted.
func (d *decider) fail(q *queue, wl *kueue.Workload, message string) {
	if d.memory.hasJustFailed(wl, d.now) {
		return // the undo is repeated
	}
	*d.memory.of(wl) = workloadMemory{failedAt: d.now, refused: wasTried(wl)}
	d.warnings = append(d.warnings, warning{object: wl, reason: "BackfillUndone", message: message})
	known := d.memory.ofQueue(q)
	known.failures++
	if known.failures >= maxFailures {
		known.failures = 0
		known.pausedUntil = d.now.Add(pause)
	}
}

// mustStepAside reports whether a workload would block others for ever. Kueue has to have tried it, as only Kueue knows its exact size.
func (d *decider) mustStepAside(q *queue, e *entry) bool {
	if !q.model.Strict || !e.misfit.exists() || e.hasQuota() || !wasTried(e.object) {
		return false
	}
	othersWait := len(q.model.Waiting) > 0
	return othersWait || waiting.RequeueAt(e.object).After(d.now)
}

// setAside makes Kueue skip a workload that blocks its StrictFIFO queue. It sets the workload's requeueAt, and extends it while other
// workloads wait. If none waits, requeueAt is left to expire: clearing it, and setting it for the next arrival, would cost two writes.
//
// Kueue does not try a skipped workload again. So if the result of its last attempt may be stale, setAside lets Kueue retry instead.
func (d *decider) setAside(q *queue, e *entry, start waiting.Start) {
	wl := e.object
	othersWait := len(q.model.Waiting) > 0
	mustSetRequeueAt := othersWait && waiting.RequeueAt(wl).Sub(d.now) < setAsideDuration/2 // it is not set, or is near
	hasNewReason := !strings.HasPrefix(conditionOf(wl, waiting.ConditionExpectedStart).Message, start.Text)
	switch {
	case waiting.IsSetAside(wl) && e.mayBeStale && (mustSetRequeueAt || hasNewReason):
		d.otherWrites = append(d.otherWrites, changed(wl, func(after *kueue.Workload) { waiting.Retry(after, d.now) }))
	case mustSetRequeueAt:
		d.otherWrites = append(d.otherWrites, changed(wl, func(after *kueue.Workload) {
			waiting.SetAside(after, d.now.Add(setAsideDuration), start.Text+"; later workloads pass it", d.now)
		}))
	}
}

// release removes all that the controller has written to a workload.
func (d *decider) release(wl *kueue.Workload) {
	isMoved := waiting.IsMoved(wl)
	if !isMoved && conditionOf(wl, waiting.ConditionExpectedStart).Type == "" {
		return
	}
	// A write between the quota reservation and the admission would make the writes of the checks fail.
	if !isMoved && wl.Status.Admission != nil && !is(wl, kueue.WorkloadAdmitted) && waitAtCheck(wl, d.now) < tick {
		d.requeueAfter(tick)
		return
	}
	w := write{before: wl, after: waiting.Released(wl, d.now)}
	switch {
	case equality.Semantic.DeepEqual(w.before.Status, w.after.Status):
	case isMoved:
		d.undos = append(d.undos, w)
	default:
		d.otherWrites = append(d.otherWrites, w)
	}
}

func changed(wl *kueue.Workload, change func(*kueue.Workload)) write {
	after := wl.DeepCopy()
	change(after)
	return write{before: wl, after: after}
}
