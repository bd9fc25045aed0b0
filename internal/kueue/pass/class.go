package pass

import (
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/phase"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// readClass adds the waiting workloads of the ProvisioningRequest class to the queue.
func (r *round) readClass() {
	class := r.cluster.Class
	if class == nil {
		return
	}
	for _, b := range class.Booked() {
		r.booked = append(r.booked, b)
		r.backOffExpired(b)
	}
	var items []*item
	ofClass := map[types.UID]bool{}
	for _, q := range class.Waiting() {
		if workloads.Reserved(q.Workload) {
			items = append(items, itemOf(r.cluster, q))
			ofClass[q.Workload.UID] = true
		} else {
			class.Serve(q, booking.Turn{Withheld: "the workload is losing its quota"}, nil)
			r.do(Answer{Request: q})
		}
	}
	// A workload with both would compete with itself, so the check waits for the class.
	r.queue.waiting = append(slices.DeleteFunc(r.queue.waiting, func(it *item) bool { return ofClass[it.w.UID] }), items...)
}

// itemOf returns the workload of a request, with the key of its booking.
func itemOf(c *cluster, q booking.Waiting) *item {
	it := &item{object: q.Workload, request: &q, state: &kueue.AdmissionCheckState{}, course: c.courseOf(q.Workload)}
	for _, s := range q.Workload.Status.AdmissionChecks {
		if strings.HasPrefix(q.Request.Name, q.Workload.Name+"-"+string(s.Name)+"-") {
			it.check = string(s.Name)
		}
	}
	it.w = c.workload(q.Workload, checkOf(c, &flavorfallback.Course{Check: it.check, Class: true}), it.state)
	for i := range it.w.PodSets {
		it.w.Edit(i).DropExtra() // the class adds no tolerations
	}
	it.w.Key = booking.KeyOf("", q.Request.UID)
	it.w.Config.LaunchTimeout = &metav1.Duration{Duration: q.Timeout}
	setBackoff(&it.w, q.Retries)
	return it
}

// serveRequest decides about a workload of the class, and adds the actions.
func (t *turn) serveRequest() {
	d := t.decideRequest()
	var chain []Action
	if d.Reason == reasonMoving {
		chain = append(chain, LeaveRequest{Request: *t.request, Message: shorten(d.Message, maxMessage)})
	}
	t.round.do(append(chain, courseActions(t.item, d, t.world.Now)...)...)
	if from := t.world.RejectsFrom(); from.After(t.world.Now) && t.got.Lacks() {
		t.round.againAt(from) // it may turn out to be too large then
	}
	t.end()
	t.round.againAt(t.next())
}

// answer lets the class take the next step for the workload's request, and reports whether it has booked room.
func (t *turn) answer(answer booking.Turn) (booked bool) {
	if answer.Behind {
		t.history.behind = t.world.Now
	}
	answer.Since = t.history.behind
	answer.Queue = t.w.StrictQueue
	answer.AutoscalerIsAway = t.world.AutoscalerIsAway(&t.w)
	booked = t.round.cluster.Class.Serve(*t.request, answer, t.world.Taken)
	t.round.do(t.writeAnswer()...)
	return booked
}

func (t *turn) decideRequest() Decision {
	t.assess()
	a := &t.got
	if a.Reason == assess.ReasonNotConcerned {
		t.answer(booking.Turn{})
		return Decision{}
	}
	if a.Reason == assess.ReasonLeftToKarpenter {
		t.answer(booking.Turn{Unserved: a.Text})
		return Decision{}
	}
	together := t.tryPreferred(t.round.cluster, a, t.world)
	if t.request.TimedOut {
		a.Afterwards = nil // only the next request can use it
	}
	if t.request.TimedOut && !a.Lacks() {
		t.timeOut(a)
	}
	if d, backsOff := t.backOffVariant(); backsOff || (a.Outlook == assess.Never && t.fallback.neverRuns(t.waiter)) {
		t.enter(phase.NeverFits)
		t.answer(booking.Turn{Withheld: a.Text})
		if !backsOff {
			t.deactivateParent(a.Reason, a.Text)
		}
		return d
	}
	t.enter(t.examine()...)
	switch {
	case t.yieldsFor != "":
		t.answer(booking.Turn{Withheld: t.yieldsFor})
		d := yielding(&t.w, a, t.yieldsFor)
		text, _ := messages.CutNextCheck(d.Message)
		d.options = messages.FlavorLine(flavorOfVariant(t.object), text)
		return d
	case t.phase == phase.Leaving:
		return t.moveRequest()
	case t.isTooLarge() && t.request.Retries.Check != "":
		t.answer(booking.Turn{Withheld: a.Text})
		return t.verdict.stay(t.awaitLargerNode(), t.world.Now)
	case t.phase == phase.Awaiting:
		t.answer(booking.Turn{Withheld: t.awaitText(), Behind: true})
		return t.verdict.stay(Decision{State: kueue.CheckStatePending, Reason: reasonOtherCheck, Message: t.awaitText()}, t.world.Now)
	}
	return t.verdict.stay(t.pursueRequest(together), t.world.Now)
}

// pursueRequest serves a request whose workload stays in its flavors, and takes from the world what it launches or collects.
func (t *turn) pursueRequest(together bool) Decision {
	a := &t.got
	var answer booking.Turn
	if a.NoNodeHelps() || t.waitsBehind(a, t.world) {
		answer = booking.Turn{Withheld: a.Text, Behind: true}
	}
	t.pursue()
	answer = t.withStart(t.answerInPhase(answer))
	answer.Together = together
	if answer.Withheld == "" {
		t.round.do(Release{Requests: t.round.takeSpare(t.item)})
	}
	booked := t.answer(answer)
	if !booked {
		t.keep()
	}
	d := Decision{State: kueue.CheckStatePending, Reason: a.Reason, Message: a.Text, start: t.start}
	if t.phase == phase.Launching {
		d.Reason = assess.ReasonProvisioning
	}
	if parentOf(t.object) != "" {
		d.options = messages.FlavorLine(flavorOfVariant(t.object), a.Text)
	}
	if booked {
		holdOptional(&t.w, 0, t.world)
		return d
	}
	return t.afterLastAttempt(d)
}

// answerInPhase changes an answer as the workload's phase requires.
func (t *turn) answerInPhase(answer booking.Turn) booking.Turn {
	a := &t.got
	switch {
	case t.phase == phase.Preempting:
		answer = booking.Turn{Preempts: true}
	case t.keepsFreeNodes(), t.phase.Defers() && !t.launch.exists():
		answer = booking.Turn{Withheld: a.Text, Behind: true}
	case t.phase == phase.TimedOut && parentOf(t.object) != "":
		answer.Withheld = a.Text // the request of a variant does not fail, so this returns its nodes
	case t.verdict != nil:
		answer.Note = t.verdict.note
	}
	if t.phase == phase.Unfit || a.Reason == assess.ReasonNoOffering || a.Reason == assess.ReasonNoDevices {
		answer.Note = "; " + a.Text + answer.Note
	} else {
		answer.Note = a.Notes + answer.Note
	}
	return answer
}

func (t *turn) withStart(answer booking.Turn) booking.Turn {
	switch {
	case t.start.text == "":
	case answer.Withheld != "":
		answer.Withheld += "; " + t.start.text
	default:
		answer.Note += "; " + t.start.text
	}
	return answer
}

// waitsBehind reports whether the autoscaler could launch nodes for the request that are kept for another workload.
func (it *waiter) waitsBehind(a *assess.Result, world assess.World) bool {
	if !a.Lacks() || it.stuck(a) {
		return false
	}
	return a.Behind || (!it.launch.exists() && slices.ContainsFunc(a.Hints, func(h *assess.Hint) bool { return world.Taken.Held(h.Name, ledger.Moving) > 0 }))
}

// moveRequest withholds a request whose workload leaves its flavors.
func (t *turn) moveRequest() Decision {
	d := t.verdict.move(&t.w)
	t.answer(booking.Turn{Withheld: d.Message})
	d.course.Move.Templates = nil
	for _, set := range t.request.Request.Spec.PodSets {
		d.course.Move.Templates = append(d.course.Move.Templates, set.PodTemplateRef.Name)
	}
	return d
}
