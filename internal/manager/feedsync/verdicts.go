package feedsync

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/go-logr/logr"
	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/plan"
)

// minEventInterval is the shortest time between two events that change whether a need is short, or the kind of its reason.
const minEventInterval = time.Minute

// repeatShort is how often the event of a need that stays short is repeated. API servers delete events after an hour.
const repeatShort = 30 * time.Minute

// These limit the events that only update the text for a need that stays short. Some reasons have numbers that change with each plan.
const (
	minUpdateInterval = 10 * time.Second
	updateBurst       = 5
	updatePeriod      = 5 * time.Minute
)

// verdicts logs each change of the autoscaler's verdicts, and writes an event on the oldest request of a need when it becomes short or is no
// longer short. While a need is short, one of its requests always has a recent event with the reason, which kubectl drover shows.
type verdicts struct {
	client   client.Client
	recorder events.EventRecorder
	clock    clock.PassiveClock
	log      logr.Logger
	// needOf returns the row of a request; empty if it has none.
	needOf func(client.ObjectKey) string

	shown map[string]*shownVerdict
}

type shownVerdict struct {
	verdict fleetclient.Verdict
	// written is the verdict of the last event.
	written   fleetclient.Verdict
	writtenAt time.Time
	// announced is the time of the last event that was more than an update of the text.
	announced time.Time
	updates   *rate.Limiter
	on        client.ObjectKey // the request with the event; empty if the need had no request
}

// allowUpdate reports whether an event may update the text now, and counts that event.
func (s *shownVerdict) allowUpdate(now time.Time) bool {
	if s.updates == nil {
		s.updates = rate.NewLimiter(rate.Every(updatePeriod), updateBurst)
	}
	return now.Sub(s.writtenAt) >= minUpdateInterval && s.updates.AllowN(now, 1)
}

// show logs and announces the changes of a new state.
func (v *verdicts) show(ctx context.Context, state *fleetclient.State) {
	last := v.shown
	changed := map[string]*shownVerdict{}
	v.shown = make(map[string]*shownVerdict, len(state.Verdicts))
	for id, now := range state.Verdicts {
		shown := cmp.Or(last[id], &shownVerdict{})
		if now != shown.verdict {
			v.log.Info("Verdict", "need", id, "state", now.State, "short", now.Short, "reason", now.Reason,
				"nearestOffering", now.Nearest)
			shown.verdict = now
		}
		short := now.State == plan.VerdictShort
		since := v.clock.Since(shown.announced)
		wasShort := shown.written.State == plan.VerdictShort
		differs := short != wasShort || now.Slowed != shown.written.Slowed || (short && actionOf(now) != actionOf(shown.written))
		pauseBegins := now.Slowed && !shown.written.Slowed
		isDue := pauseBegins || (since >= minEventInterval && (differs || (short && (since >= repeatShort || v.isGone(ctx, shown.on)))))
		if isDue {
			shown.announced = v.clock.Now()
		}
		hasOtherText := short && !differs && now != shown.written
		if isDue || (hasOtherText && shown.allowUpdate(v.clock.Now())) {
			changed[id] = shown
			shown.written = now
			shown.writtenAt = v.clock.Now()
		}
		v.shown[id] = shown
	}
	if len(changed) > 0 {
		v.announce(ctx, changed)
	}
}

// isGone reports whether the request does not exist.
func (v *verdicts) isGone(ctx context.Context, request client.ObjectKey) bool {
	return request.Name == "" || apierrors.IsNotFound(v.client.Get(ctx, request, &fleetv1alpha1.CapacityRequest{}))
}

// announce writes one event on the oldest request of each changed need.
func (v *verdicts) announce(ctx context.Context, changed map[string]*shownVerdict) {
	var requests fleetv1alpha1.CapacityRequestList
	if err := v.client.List(ctx, &requests, client.UnsafeDisableDeepCopy); err != nil {
		v.log.Error(err, "Listing CapacityRequests to write an event")
		return
	}
	oldest := map[string]*fleetv1alpha1.CapacityRequest{}
	for i := range requests.Items {
		cr := &requests.Items[i]
		if id := v.needOf(client.ObjectKeyFromObject(cr)); changed[id] != nil && (oldest[id] == nil || older(cr, oldest[id])) {
			oldest[id] = cr
		}
	}
	for id, cr := range oldest {
		now := changed[id].verdict
		changed[id].on = client.ObjectKeyFromObject(cr)
		regarding := operator.Regarding(cr, v.clock.Now())
		if now.State != plan.VerdictShort {
			v.recorder.Eventf(regarding, nil, corev1.EventTypeNormal, "CapacityFound", "Plan",
				"The autoscaler has capacity for pods of this shape (%s)", now.State)
			continue
		}
		pods := "pods"
		if now.Short == 1 {
			pods = "pod"
		}
		note := fmt.Sprintf("The autoscaler cannot serve %d %s of this shape: %s", now.Short, pods, now.Reason)
		if now.Nearest != "" {
			note += "; the nearest offering is " + now.Nearest
		}
		if message := v.schedulerMessage(ctx, cr); message != "" {
			note += "; the scheduler says: " + message
		}
		v.recorder.Eventf(regarding, nil, corev1.EventTypeWarning, "CapacityShort", actionOf(now), "%s", operator.Truncate(note))
	}
}

// actionOf returns the action of the event for a need that is short. Each kind of reason has its own.
func actionOf(v fleetclient.Verdict) string {
	switch {
	case v.Slowed:
		return "SlowDown"
	case v.Stalled:
		return "Stall"
	case v.Protected:
		return "Preempt"
	}
	return "Plan"
}

// schedulerMessage returns the message of the pod's condition PodScheduled.
func (v *verdicts) schedulerMessage(ctx context.Context, cr *fleetv1alpha1.CapacityRequest) string {
	var pod corev1.Pod
	if len(cr.OwnerReferences) == 0 ||
		v.client.Get(ctx, client.ObjectKey{Namespace: cr.Namespace, Name: cr.OwnerReferences[0].Name}, &pod) != nil {
		return ""
	}
	if c := conditions.Unscheduled(&pod); c != nil {
		return c.Message
	}
	return ""
}

func older(a, b *fleetv1alpha1.CapacityRequest) bool {
	return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.UID, b.UID)) < 0
}

// countVerdicts sets the metric of verdicts. Headroom does not count, as no pod waits for it.
func countVerdicts(m *operator.Metrics, state *fleetclient.State, rollup *podneeds.Rollup) {
	states := map[plan.VerdictState]int{}
	for need, v := range state.Verdicts {
		if !rollup.IsHeadroom(need) {
			states[v.State]++
		}
	}
	operator.SetCounts(m.NeedVerdicts, states, plan.VerdictMet, plan.VerdictInFlight, plan.VerdictShort)
}
