package admission

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/kueue/internal/lag"
)

// Reasons of the condition Active.
const (
	reasonActive        = "Active"
	reasonBadParameters = "BadParametersRef"
	reasonUnreachable   = "AutoscalerUnreachable"
	reasonStale         = "Stale"
)

// active returns the condition Active of a check, and when it may change without an event. A check that is not active stops
// its queues, so stale hints alone do not make it inactive if it can still admit workloads.
func active(k *check, hints []Hint, now time.Time) (cond metav1.Condition, until time.Time) {
	cond = metav1.Condition{
		Type: kueue.AdmissionCheckActive, Status: metav1.ConditionTrue, Reason: reasonActive,
		Message: "The admission check is active", ObservedGeneration: k.object.Generation,
	}
	if k.problem != "" {
		cond.Status, cond.Reason, cond.Message = metav1.ConditionFalse, reasonBadParameters, k.problem
		return cond, time.Time{}
	}
	staleAfter := k.config.StaleAfter.Duration
	stale, last := 0, time.Time{}
	for i := range hints {
		if hints[i].Observed.After(last) {
			last = hints[i].Observed
		}
		if !hints[i].Fresh(now, staleAfter) {
			stale++
			continue
		}
		until = sooner(until, hints[i].Observed.Add(staleAfter+time.Millisecond))
	}
	switch {
	case stale == 0 && len(hints) > 0:
		return cond, until
	case stale < len(hints):
		cond.Reason = reasonStale
		cond.Message = fmt.Sprintf("%d of %d AvailableCapacity are older than %s and are ignored", stale, len(hints), staleAfter)
		return cond, until
	case len(hints) == 0:
		cond.Message = "There is no AvailableCapacity: the autoscaler has not reported any"
	case last.IsZero():
		cond.Message = "The autoscaler has confirmed no AvailableCapacity yet"
	default:
		cond.Message = fmt.Sprintf("The autoscaler has confirmed no AvailableCapacity since %s", last.UTC().Format(time.RFC3339))
	}
	if k.config.OnStale == fleetv1alpha1.StaleFailOpen {
		cond.Reason, cond.Message = reasonStale, cond.Message+"; workloads are admitted without checking capacity"
		return cond, until
	}
	cond.Status, cond.Reason = metav1.ConditionFalse, reasonUnreachable
	return cond, until
}

// updateActive writes the condition Active if it has changed, and returns when it may change without an event.
func (k *check) updateActive(ctx context.Context, c client.Client, recorder events.EventRecorder, hints []Hint, now time.Time,
) (until time.Time, err error) {
	cond, until := active(k, hints, now)
	after := k.object.DeepCopy()
	cond.LastTransitionTime = metav1.NewTime(now)
	if !apimeta.SetStatusCondition(&after.Status.Conditions, cond) {
		return until, nil
	}
	if err := c.Status().Patch(ctx, after, lag.ChangeOf(k.object), client.FieldOwner(ControllerName)); err != nil {
		if lag.IgnoreStale(err) == nil {
			return until, nil
		}
		return until, fmt.Errorf("writing condition Active of AdmissionCheck %s: %w", k.object.Name, err)
	}
	if !apimeta.IsStatusConditionPresentAndEqual(k.object.Status.Conditions, kueue.AdmissionCheckActive, cond.Status) {
		kind := corev1.EventTypeNormal
		if cond.Status == metav1.ConditionFalse {
			kind = corev1.EventTypeWarning
		}
		recorder.Eventf(k.object, nil, kind, cond.Reason, "AdmissionCheckActive", "%s", cond.Message)
	}
	return until, nil
}
