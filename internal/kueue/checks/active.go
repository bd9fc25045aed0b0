package checks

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

	"github.com/drover-sh/drover/internal/kueue/expectations"
)

// Reasons of the condition Active.
const (
	ReasonActive        = "Active"
	ReasonBadParameters = "BadParametersRef"
	ReasonUnreachable   = "AutoscalerUnreachable"
	ReasonStale         = "Stale"
)

// Active returns the condition Active of a check, and when it may change without an event. observed has the time at which each offering was
// last confirmed. A check that is not active stops its queues, so stale offerings do not make it inactive: Ready nodes may have room.
func (k *Check) Active(observed []time.Time, now time.Time) (cond metav1.Condition, until time.Time) {
	cond = metav1.Condition{
		Type: kueue.AdmissionCheckActive, Status: metav1.ConditionTrue, Reason: ReasonActive,
		Message: "The admission check is active", ObservedGeneration: k.Object.Generation,
	}
	if k.Problem != "" {
		cond.Status = metav1.ConditionFalse
		cond.Reason = ReasonBadParameters
		cond.Message = k.Problem
		return cond, time.Time{}
	}
	if k.fixedNodes {
		cond.Message += ". It admits workloads that fit on Ready nodes, and requests no nodes in any mode"
		return cond, time.Time{}
	}
	staleAfter := k.Config.StaleAfter.Duration
	stale := 0
	last := time.Time{}
	for _, at := range observed {
		if at.After(last) {
			last = at
		}
		if !Fresh(at, now, staleAfter) {
			stale++
			continue
		}
		if expires := at.Add(staleAfter + time.Millisecond); until.IsZero() || expires.Before(until) {
			until = expires
		}
	}
	switch {
	case stale == 0 && len(observed) > 0:
		return cond, until
	case stale < len(observed):
		cond.Reason = ReasonStale
		cond.Message = fmt.Sprintf("%d of %d AvailableCapacity are older than %s and are ignored", stale, len(observed), staleAfter)
		return cond, until
	case len(observed) == 0:
		cond.Message = "There is no AvailableCapacity: the autoscaler has not reported any"
	case last.IsZero():
		cond.Message = "The autoscaler has confirmed no AvailableCapacity yet"
	default:
		cond.Message = fmt.Sprintf("The autoscaler has confirmed no AvailableCapacity since %s", last.UTC().Format(time.RFC3339))
	}
	cond.Message += "; only workloads that fit on Ready nodes are admitted"
	cond.Reason = ReasonUnreachable
	return cond, until
}

// UpdateActive writes the condition Active if it has changed, and returns when it may change without an event.
func (k *Check) UpdateActive(ctx context.Context, c client.Client, recorder events.EventRecorder, observed []time.Time, now time.Time,
) (until time.Time, err error) {
	cond, until := k.Active(observed, now)
	after := k.Object.DeepCopy()
	cond.LastTransitionTime = metav1.NewTime(now)
	if !apimeta.SetStatusCondition(&after.Status.Conditions, cond) {
		return until, nil
	}
	if err := c.Status().Patch(ctx, after, expectations.ChangeOf(k.Object), client.FieldOwner(k.Object.Spec.ControllerName)); err != nil {
		if expectations.IgnoreStale(err) == nil {
			return until, nil
		}
		return until, fmt.Errorf("writing condition Active of AdmissionCheck %s: %w", k.Object.Name, err)
	}
	before := apimeta.FindStatusCondition(k.Object.Status.Conditions, kueue.AdmissionCheckActive)
	if before == nil || eventType(before) != eventType(&cond) || before.Status != cond.Status {
		recorder.Eventf(k.Object, nil, eventType(&cond), cond.Reason, "AdmissionCheckActive", "%s", cond.Message)
	}
	return until, nil
}

// eventType returns Warning for a condition Active with which workloads get no new nodes.
func eventType(active *metav1.Condition) string {
	if active.Status == metav1.ConditionFalse || active.Reason == ReasonUnreachable {
		return corev1.EventTypeWarning
	}
	return corev1.EventTypeNormal
}

// Fresh reports whether an offering that was last confirmed at observed is still valid.
func Fresh(observed, now time.Time, staleAfter time.Duration) bool {
	return !observed.IsZero() && now.Sub(observed) <= staleAfter
}
