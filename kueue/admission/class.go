package admission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/kueue/internal/booking"
	"github.com/drover-sh/drover/kueue/internal/room"
)

// An advisor gives the fallback and collecting to workloads whose nodes the ProvisioningRequest class launches. The class asks it before it
// requests nodes. Once a workload has left its flavors, the passes of the check look after it.
type advisor struct {
	pass      *Pass
	histories map[string]*history // by the key of the booking
}

// advise implements booking.Advisor.
func (a *advisor) advise(ctx context.Context, in *booking.Cluster, questions []booking.Question) (advice booking.Advice, err error) {
	p, now := a.pass, a.pass.clock.Now()
	c, err := readCluster(ctx, p.client, in)
	if err != nil {
		return advice, err
	}
	advice.Answers = map[types.UID]booking.Answer{}
	var waiting []*item
	asked := map[*item]booking.Question{}
	for _, question := range questions {
		if !reserved(question.Workload) {
			advice.Answers[question.Request.UID] = booking.Answer{Withheld: "the workload is losing its quota"}
		} else {
			it := itemOf(c, question)
			waiting, asked[it] = append(waiting, it), question
		}
	}
	if len(waiting) == 0 {
		return advice, nil
	}
	q, err := p.workloads.queue(ctx, c, now)
	if err != nil {
		return advice, err
	}
	ofCheck := q.waiting
	q.waiting = waiting
	if q.resting, _, err = readResting(ctx, p.workloads, c, now); err != nil {
		return advice, err
	}
	q.resting = slices.DeleteFunc(q.resting, func(it *item) bool { return !it.course.inTransit(now) })
	waiters, waiting := a.waitersBeside(c, q, ofCheck, now)
	launched, _ := upcomingOf(c, waiting)
	world, err := p.world(ctx, c, q, launched, now)
	if err != nil {
		return advice, err
	}
	f, err := newFallback(ctx, p.workloads, c, world, waiters)
	if err != nil {
		return advice, err
	}
	a.histories = map[string]*history{}
	var errs []error
	for _, it := range waiters {
		if it.away {
			collectAway(&f.scale, it.item, &it.course)
			continue
		}
		if it.resting {
			f.rest(it.item) // only to keep its capacity
			continue
		}
		if it.beside {
			it.keepBeside(world)
			continue
		}
		advice.Order = append(advice.Order, asked[it.item].Request.UID)
		d, answer, err := a.decide(ctx, f, it, asked[it.item])
		errs = append(errs, err, writeCourse(ctx, p.workloads, it.item, d, now))
		advice.Answers[asked[it.item].Request.UID] = answer
		if a.histories[it.w.Key] = it.history; it.history.reason != d.Reason {
			it.history.reason, it.history.since = d.Reason, now
		}
		f.next = sooner(f.next, it.next(world))
	}
	advice.Again = sooner(f.next, p.uncounted.next())
	return advice, errors.Join(errs...)
}

// beside returns the waiting workloads of the class, if the check has any that could take their nodes.
func (a *advisor) beside(ctx context.Context, c *cluster, q *queue) (items []*item, err error) {
	if len(q.waiting)+len(q.resting) == 0 {
		return nil, nil
	}
	questions, err := booking.Questions(ctx, a.pass.claims, c.Cluster)
	for _, question := range questions {
		if reserved(question.Workload) {
			items = append(items, itemOf(c, question))
		}
	}
	return items, err
}

// itemOf returns the workload of a question, with the key of its request's booking.
func itemOf(c *cluster, q booking.Question) *item {
	it := &item{object: q.Workload, state: &kueue.AdmissionCheckState{}, course: courseOf(q.Workload)}
	for _, s := range q.Workload.Status.AdmissionChecks {
		if strings.HasPrefix(q.Request.Name, q.Workload.Name+"-"+string(s.Name)+"-") {
			it.check = string(s.Name)
		}
	}
	it.w = c.workload(q.Workload, checkOf(c, &course{Check: it.check, Class: true}), it.state)
	it.w.Key = booking.KeyOf("", q.Request.UID)
	it.w.Config.LaunchTimeout = &metav1.Duration{Duration: q.Timeout}
	return it
}

// decide returns the decision about a workload, and the answer for its request.
func (a *advisor) decide(ctx context.Context, f *fallback, it *waiter, q booking.Question) (d Decision, answer booking.Answer, err error) {
	got := it.assess(f.world)
	if got.reason == ReasonNotConcerned {
		return d, answer, nil
	}
	if q.TimedOut && got.outlook != noCapacity {
		got.outlook, got.reason, got.text = noCapacity, reasonLaunchTimeout, it.timedOut(&got)
	}
	if got.never && f.neverRuns(it, true) {
		return d, booking.Answer{Withheld: got.text}, a.pass.rejectParent(ctx, it, Decision{Reason: got.reason, Message: got.text})
	}
	if why := f.yields(it); why != "" {
		d = yielding(&it.w, &got, why)
		text, _, _ := strings.Cut(d.Message, nextCheckText)
		d.options = "flavor " + flavorOfVariant(it.object) + ": " + text
		return d, booking.Answer{Withheld: why}, nil
	}
	v := f.consider(it, &got, true)
	if !v.moves() {
		kept := !it.launch.exists && slices.ContainsFunc(got.hints, func(h *Hint) bool { return f.kept[h.Name] })
		if got.outlook == noCapacity && (got.behind || kept) && !it.stuck(&got) {
			answer.Withheld, answer.Behind = got.text, true
		}
		if it.keep(&got, f.world) {
			answer.Keeps = room.NodesOf(got.room)
		}
		if got.deferred && !it.launch.exists {
			answer.Withheld, answer.Behind = got.text, true
		}
		d = Decision{State: kueue.CheckStatePending, Reason: got.reason, Message: got.text}
		if got.outlook != noCapacity && !got.deferred {
			d.Reason = ReasonProvisioning
		}
		if parentOf(it.object) != "" {
			d.options = "flavor " + flavorOfVariant(it.object) + ": " + got.text
			if got.reason == reasonLaunchTimeout {
				answer.Withheld = got.text // the request of a variant does not fail, so this returns its nodes
			}
		} else if v != nil {
			answer.Note = v.note
		}
		return v.stay(d, f.world.Now), answer, nil
	}
	d = v.move(&it.w)
	answer.Withheld = d.Message
	if v.course.Move.Templates, err = a.templates(ctx, q, f.world.Now); errors.Is(err, errNotHandedOver) {
		f.next = sooner(f.next, f.world.Now.Add(templatePoll))
		return Decision{}, answer, nil
	} else if err != nil {
		return Decision{}, answer, err
	}
	a.pass.recorder.Eventf(it.object, nil, corev1.EventTypeNormal, d.Reason, "Fallback", "%s", strings.ToValidUTF8(d.Message[:min(len(d.Message), maxMessage)], ""))
	return d, answer, nil
}

var errNotHandedOver = errors.New("a PodTemplate still belongs to the workload")

// templates returns the names of a request's PodTemplates, which select the nodes of the assigned flavors. Kueue gives the templates of the
// next request the same names, and uses those that exist. So the move waits until the request owns them, and they are deleted with it.
func (a *advisor) templates(ctx context.Context, q booking.Question, now time.Time) (names []string, err error) {
	for _, set := range q.Request.Spec.PodSets {
		var t corev1.PodTemplate
		key := client.ObjectKey{Namespace: q.Request.Namespace, Name: set.PodTemplateRef.Name}
		if err := a.pass.workloads.live.Get(ctx, key, &t); client.IgnoreNotFound(err) != nil {
			return nil, fmt.Errorf("reading PodTemplate %s: %w", key, err)
		}
		if metav1.IsControlledBy(&t, q.Workload) && now.Before(q.Request.CreationTimestamp.Add(transit)) {
			return nil, errNotHandedOver
		}
		names = append(names, key.Name)
	}
	return names, nil
}
