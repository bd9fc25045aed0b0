package admission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/courses"
	"github.com/drover-sh/drover/kueue/internal/ledger"
	"github.com/drover-sh/drover/kueue/internal/workloads"
)

// readClass adds the waiting workloads of the ProvisioningRequest class to the queue.
func (r *round) readClass(ctx context.Context) (err error) {
	read := booking.ControllersOf(r.claims).ReadClass
	if read == nil {
		return nil
	}
	if r.class, err = read(ctx, r.cluster.Cluster); err != nil {
		return err
	}
	r.booked = append(r.booked, r.class.Booked()...)
	ofCheck := map[types.UID]bool{}
	for _, it := range r.queue.waiting {
		ofCheck[it.w.UID] = true
	}
	for _, q := range r.class.Waiting() {
		switch {
		case !workloads.Reserved(q.Workload):
			_, err := r.class.Serve(ctx, q, booking.Turn{Withheld: "the workload is losing its quota"}, nil)
			r.report(err)
		case !ofCheck[q.Workload.UID]: // a workload with both would compete with itself
			r.queue.waiting = append(r.queue.waiting, itemOf(r.cluster, q))
		}
	}
	return nil
}

// finishClass serves the requests that have had no turn.
func (r *round) finishClass(ctx context.Context) {
	if r.class == nil {
		return
	}
	again, err := r.class.Finish(ctx, func() *ledger.Snapshot { return r.fleet().taken })
	r.report(err)
	if again > 0 {
		r.againAt(r.now.Add(again))
	}
}

// itemOf returns the workload of a request, with the key of its booking.
func itemOf(c *cluster, q booking.Waiting) *item {
	it := &item{object: q.Workload, request: &q, state: &kueue.AdmissionCheckState{}, course: courses.Of(q.Workload)}
	for _, s := range q.Workload.Status.AdmissionChecks {
		if strings.HasPrefix(q.Request.Name, q.Workload.Name+"-"+string(s.Name)+"-") {
			it.check = string(s.Name)
		}
	}
	it.w = c.workload(q.Workload, checkOf(c, &courses.Course{Check: it.check, Class: true}), it.state)
	for i := range it.w.PodSets {
		it.w.PodSets[i].Extra = nil // the class adds no tolerations
	}
	it.w.Key = booking.KeyOf("", q.Request.UID)
	it.w.Config.LaunchTimeout = &metav1.Duration{Duration: q.Timeout}
	return it
}

// serveRequest decides about a workload of the class, and lets the class write its request.
func (r *round) serveRequest(ctx context.Context, f *fallback, it *waiter) {
	d := r.decideRequest(ctx, f, it)
	r.report(writeCourse(ctx, r.workloads, it.item, d, r.now))
	r.remember(it, d.Reason)
	r.againAt(it.next(f.world))
}

// giveTurn lets the class take the next step for the workload's request, and reports whether it has booked room.
func (r *round) giveTurn(ctx context.Context, it *waiter, turn booking.Turn, world World) bool {
	if turn.Behind {
		it.history.behind = r.now
	}
	turn.Since = it.history.behind
	turn.Queue = it.w.strictQueue
	booked, err := r.class.Serve(ctx, *it.request, turn, world.taken)
	r.report(err)
	return booked
}

func (r *round) decideRequest(ctx context.Context, f *fallback, it *waiter) Decision {
	world := it.backfill(f.world)
	a := it.assess(world)
	if a.reason == ReasonNotConcerned {
		r.giveTurn(ctx, it, booking.Turn{}, r.fleet())
		return Decision{}
	}
	together := it.tryPreferred(r.cluster, &a, world)
	if it.request.TimedOut {
		a.afterwards = nil // only the next request can use it
	}
	if it.request.TimedOut && a.outlook != noCapacity {
		a.outlook, a.reason, a.text = noCapacity, reasonLaunchTimeout, it.timedOut(&a)
	}
	if a.never && f.neverRuns(it, true) {
		r.giveTurn(ctx, it, booking.Turn{Withheld: a.text}, r.fleet())
		r.report(r.rejectParent(ctx, it, Decision{Reason: a.reason, Message: a.text}))
		return Decision{}
	}
	if why := f.yields(it); why != "" {
		r.giveTurn(ctx, it, booking.Turn{Withheld: why}, r.fleet())
		d := yielding(&it.w, &a, why)
		text, _, _ := strings.Cut(d.Message, nextCheckText)
		d.options = "flavor " + flavorOfVariant(it.object) + ": " + text
		return d
	}
	v := f.consider(it, &a, true)
	if v.moves() {
		return r.moveRequest(ctx, it, v)
	}
	return v.stay(r.pursueRequest(ctx, it, &a, v, together, world), r.now)
}

// pursueRequest serves a request whose workload stays in its flavors, and takes from the world what it launches or collects.
func (r *round) pursueRequest(ctx context.Context, it *waiter, a *assessment, v *verdict, together bool, world World) Decision {
	variant := parentOf(it.object) != ""
	var turn booking.Turn
	if a.waitsForClaim() || it.waitsBehind(a, world) {
		turn = booking.Turn{Withheld: a.text, Behind: true}
	}
	it.pursue(a, world)
	it.foresee(a, world)
	switch {
	case a.reason == reasonPreempting:
		turn = booking.Turn{Preempts: true}
	case a.keepsFreeNodes():
		r.nodes.keepFreeNodes(it, world)
		turn = booking.Turn{Withheld: a.text, Behind: true}
	case a.deferred && !it.launch.exists:
		turn = booking.Turn{Withheld: a.text, Behind: true}
	case variant && a.reason == reasonLaunchTimeout:
		turn.Withheld = a.text // the request of a variant does not fail, so this returns its nodes
	case v != nil:
		turn.Note = v.note
	}
	if a.never || a.reason == ReasonNoOffering || a.reason == reasonNoDevices {
		turn.Note = "; " + a.text + turn.Note
	}
	if it.start != "" && turn.Withheld != "" {
		turn.Withheld += "; " + it.start
	} else if it.start != "" {
		turn.Note += "; " + it.start
	}
	turn.Together = together
	if turn.Withheld == "" {
		r.report(r.nodes.releaseSpare(ctx, it.item))
	}
	booked := r.giveTurn(ctx, it, turn, world)
	if !booked {
		it.keep(a, world)
	}
	d := Decision{State: kueue.CheckStatePending, Reason: a.reason, Message: a.text, start: it.start}
	if a.outlook != noCapacity && !a.deferred && !turn.Preempts {
		d.Reason = ReasonProvisioning
	}
	if variant {
		d.options = "flavor " + flavorOfVariant(it.object) + ": " + a.text
	}
	return d
}

// waitsBehind reports whether the autoscaler could launch nodes for the request that are kept for another workload.
func (it *waiter) waitsBehind(a *assessment, world World) bool {
	if a.outlook != noCapacity || it.stuck(a) {
		return false
	}
	return a.behind || !it.launch.exists && slices.ContainsFunc(a.hints, func(h *Hint) bool { return world.taken.Held(h.Name, ledger.Moving) > 0 })
}

// moveRequest withholds a request whose workload leaves its flavors. The decision is empty if the move has to wait.
func (r *round) moveRequest(ctx context.Context, it *waiter, v *verdict) Decision {
	d := v.move(&it.w)
	r.giveTurn(ctx, it, booking.Turn{Withheld: d.Message}, r.fleet())
	templates, err := r.templates(ctx, it.request)
	if errors.Is(err, errNotHandedOver) {
		r.againAt(r.now.Add(workloads.TemplatePoll))
		return Decision{}
	} else if err != nil {
		r.report(err)
		return Decision{}
	}
	v.course.Move.Templates = templates
	r.recorder.Eventf(it.object, nil, corev1.EventTypeNormal, d.Reason, "Fallback", "%s", strings.ToValidUTF8(d.Message[:min(len(d.Message), maxMessage)], ""))
	return d
}

var errNotHandedOver = errors.New("a PodTemplate still belongs to the workload")

// templates returns the names of a request's PodTemplates, which select the nodes of the assigned flavors. Kueue gives the templates of the
// next request the same names, and uses those that exist. So the move waits until the request owns them, and they are deleted with it.
func (r *round) templates(ctx context.Context, q *booking.Waiting) (names []string, err error) {
	for _, set := range q.Request.Spec.PodSets {
		var t corev1.PodTemplate
		key := client.ObjectKey{Namespace: q.Request.Namespace, Name: set.PodTemplateRef.Name}
		if err := r.live.Get(ctx, key, &t); client.IgnoreNotFound(err) != nil {
			return nil, fmt.Errorf("reading PodTemplate %s: %w", key, err)
		}
		if metav1.IsControlledBy(&t, q.Workload) && r.now.Before(q.Request.CreationTimestamp.Add(courses.Transit)) {
			return nil, errNotHandedOver
		}
		names = append(names, key.Name)
	}
	return names, nil
}
