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
func (p *pass) readClass() {
	class := p.cluster.Class
	if class == nil {
		return
	}
	for _, b := range class.Booked() {
		p.booked = append(p.booked, b)
		p.backOffExpired(b)
	}
	var items []*item
	ofClass := map[types.UID]bool{}
	for _, q := range class.Waiting() {
		if workloads.HasActiveQuota(q.Workload) {
			items = append(items, itemOf(p.cluster, q))
			ofClass[q.Workload.UID] = true
		} else {
			class.Serve(q, booking.Verdict{Withheld: "the workload is losing its quota"}, nil)
			p.addChain(WriteRequest{Request: q})
		}
	}
	// A workload with both would compete with itself, so the check waits for the class.
	p.queue.waiting = slices.DeleteFunc(p.queue.waiting, func(it *item) bool { return ofClass[it.w.UID] })
	p.queue.waiting = append(p.queue.waiting, items...)
}

// itemOf returns the workload of a request, with the key of its booking.
func itemOf(c *cluster, q booking.Waiting) *item {
	it := &item{object: q.Workload, request: &q, checkState: &kueue.AdmissionCheckState{}, fallbackState: c.fallbackStateOf(q.Workload)}
	for _, s := range q.Workload.Status.AdmissionChecks {
		if strings.HasPrefix(q.Request.Name, q.Workload.Name+"-"+string(s.Name)+"-") {
			it.check = string(s.Name)
		}
	}
	it.w = c.workload(q.Workload, checkOf(c, &flavorfallback.State{Check: it.check, Class: true}), it.checkState)
	for i := range it.w.PodSets {
		it.w.Edit(i).DropExtraTolerations() // the class adds no tolerations
	}
	it.w.Key = booking.KeyOf("", q.Request.UID)
	it.w.Config.LaunchTimeout = &metav1.Duration{Duration: q.Timeout}
	setBackoff(&it.w, q.Retries)
	return it
}

// processRequest decides about a workload of the class, and adds the actions.
func (e *entry) processRequest() {
	d := e.decideRequest()
	var chain []Action
	if d.Reason == reasonMoving {
		chain = append(chain, LeaveRequest{Request: *e.request, Message: shorten(d.Message, maxMessage)})
	}
	e.pass.addChain(append(chain, fallbackActions(e.item, d, e.world.Now)...)...)
	if from := e.world.RejectsFrom(); from.After(e.world.Now) && e.assessment.LacksCapacity() {
		e.pass.requeueAt(from) // it may turn out to be too large then
	}
	e.savePhase()
	e.pass.requeueAt(e.nextDeadline())
}

// sendVerdict lets the class take the next step for the workload's request, and reports whether the class has booked room.
func (e *entry) sendVerdict(verdict booking.Verdict) (booked bool) {
	if verdict.Behind {
		e.history.withheldAt = e.world.Now
	}
	verdict.Since = e.history.withheldAt
	verdict.Queue = e.w.StrictQueue
	verdict.AutoscalerUnreachable = e.world.AutoscalerUnreachable(&e.w)
	booked = e.pass.cluster.Class.Serve(*e.request, verdict, e.world.Taken)
	e.pass.addChain(e.requestActions()...)
	return booked
}

func (e *entry) decideRequest() Decision {
	e.assess()
	a := &e.assessment
	if a.Reason == assess.ReasonNotConcerned {
		e.sendVerdict(booking.Verdict{})
		return Decision{}
	}
	if a.Reason == assess.ReasonLeftToKarpenter {
		e.sendVerdict(booking.Verdict{Unserved: a.Text})
		return Decision{}
	}
	together := e.tryPreferred(e.pass.cluster, a, e.world)
	if e.request.TimedOut {
		a.AfterPodsLeave = nil // only the next request can use it
	}
	if e.request.TimedOut && !a.LacksCapacity() {
		e.timeOut(a)
	}
	if d, backsOff := e.backOffVariant(); backsOff || e.noVariantCanRun() {
		e.transition(phase.NeverFits)
		e.sendVerdict(booking.Verdict{Withheld: a.Text})
		if !backsOff {
			e.deactivateParent(a.Reason, a.Text)
		}
		return d
	}
	e.transition(e.findEvents()...)
	switch {
	case e.yieldReason != "":
		e.sendVerdict(booking.Verdict{Withheld: e.yieldReason})
		d := yielding(&e.w, a, e.yieldReason)
		text, _ := messages.CutNextCheck(d.Message)
		d.options = messages.FlavorLine(flavorOfVariant(e.object), text)
		return d
	case e.phase == phase.Leaving:
		return e.moveRequest()
	case e.isTooLarge() && e.request.Retries.Check != "":
		e.sendVerdict(booking.Verdict{Withheld: a.Text})
		return e.fallbackResult.stay(e.awaitLargerNode(), e.world.Now)
	case e.phase == phase.Awaiting:
		e.sendVerdict(booking.Verdict{Withheld: e.awaitText(), Behind: true})
		return e.fallbackResult.stay(Decision{State: kueue.CheckStatePending, Reason: reasonOtherCheck, Message: e.awaitText()}, e.world.Now)
	}
	return e.fallbackResult.stay(e.applyPhaseToRequest(together), e.world.Now)
}

// applyPhaseToRequest serves a request whose workload stays in its flavors, and assumes the capacity that it launches or collects.
func (e *entry) applyPhaseToRequest(together bool) Decision {
	a := &e.assessment
	var verdict booking.Verdict
	if a.NoNodeHelps() || e.waitsBehind(a, e.world) {
		verdict = booking.Verdict{Withheld: a.Text, Behind: true}
	}
	e.applyPhase()
	verdict = e.withStart(e.verdictForPhase(verdict))
	verdict.Together = together
	if verdict.Withheld == "" {
		e.pass.addChain(Release{Requests: e.pass.takeSpare(e.item)})
	}
	booked := e.sendVerdict(verdict)
	if !booked {
		e.assumeForPhase()
	}
	d := Decision{State: kueue.CheckStatePending, Reason: a.Reason, Message: a.Text, start: e.start}
	if e.phase == phase.Launching {
		d.Reason = assess.ReasonProvisioning
	}
	if parentOf(e.object) != "" {
		d.options = messages.FlavorLine(flavorOfVariant(e.object), a.Text)
	}
	if booked {
		assumeOptional(&e.w, 0, e.world)
		return d
	}
	return e.afterLastAttempt(d)
}

// verdictForPhase changes a verdict as the workload's phase requires.
func (e *entry) verdictForPhase(verdict booking.Verdict) booking.Verdict {
	a := &e.assessment
	switch {
	case e.phase == phase.Preempting:
		verdict = booking.Verdict{Preempts: true}
	case e.keepsFreeNodes(), e.phase.Defers() && !e.launch.exists():
		verdict = booking.Verdict{Withheld: a.Text, Behind: true}
	case e.phase == phase.TimedOut && parentOf(e.object) != "":
		verdict.Withheld = a.Text // the request of a variant does not fail, so this returns its nodes
	case e.fallbackResult != nil:
		verdict.Note = e.fallbackResult.note
	}
	if e.phase == phase.Unfit || a.Reason == assess.ReasonNoOffering || a.Reason == assess.ReasonNoDevices {
		verdict.Note = "; " + a.Text + verdict.Note
	} else {
		verdict.Note = a.Notes + verdict.Note
	}
	return verdict
}

func (e *entry) withStart(verdict booking.Verdict) booking.Verdict {
	switch {
	case e.start.text == "":
	case verdict.Withheld != "":
		verdict.Withheld += "; " + e.start.text
	default:
		verdict.Note += "; " + e.start.text
	}
	return verdict
}

// waitsBehind reports whether the autoscaler could launch nodes for the request that are kept for another workload.
func (it *waiter) waitsBehind(a *assess.Result, world assess.World) bool {
	if !a.LacksCapacity() || it.stuck(a) {
		return false
	}
	isKeptForMove := func(o *assess.Offering) bool { return world.Taken.Assumed(o.Name, ledger.Moving) > 0 }
	return a.BehindOthers || (!it.launch.exists() && slices.ContainsFunc(a.Offerings, isKeptForMove))
}

// moveRequest withholds a request whose workload leaves its flavors.
func (e *entry) moveRequest() Decision {
	d := e.fallbackResult.move(&e.w)
	e.sendVerdict(booking.Verdict{Withheld: d.Message})
	d.fallbackState.Move.Templates = nil
	for _, set := range e.request.Request.Spec.PodSets {
		d.fallbackState.Move.Templates = append(d.fallbackState.Move.Templates, set.PodTemplateRef.Name)
	}
	return d
}
