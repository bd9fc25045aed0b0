package pass

import (
	"cmp"
	"strings"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/collect"
	"github.com/drover-sh/drover/internal/kueue/phase"
)

// This file has what a restart reads from the conditions of a waiting workload.

// conditionFirmStart is True if a workload is shown a start that no later workload can delay. It exists from the first such start until
// the workload passes or loses its quota, and keeps that first time.
const conditionFirmStart = "fleet.lucy.sh/FirmStart"

// storedPhases has the phases that a pass cannot find anew, by the reason of CapacityChosen. Any other reason counts as Waiting.
var storedPhases = map[string]phase.Phase{
	checks.ReasonBadParameters:   phase.Suspended,
	assess.ReasonProvisioning:    phase.Launching,
	assess.ReasonLaunchTimeout:   phase.TimedOut,
	reasonCollecting:             phase.Collecting,
	assess.ReasonPodsTerminating: phase.Vacating,
}

// historyOf returns the history that a workload's status has.
func historyOf(it *item, now time.Time) *history {
	h := &history{quotaReservedAt: it.w.QuotaReservedAt, progressAt: now}
	chosen := apimeta.FindStatusCondition(it.object.Status.Conditions, fleetv1alpha1.ConditionCapacityChosen)
	// Times have whole seconds, so a condition of the same second may be about the flavor that the workload has just left.
	if chosen != nil && chosen.LastTransitionTime.After(it.w.QuotaReservedAt) {
		h.phase = cmp.Or(storedPhases[chosen.Reason], phase.Waiting)
		h.since = chosen.LastTransitionTime.Time
		h.progressAt = time.Time{}
	}
	if it.w.Interrupted {
		h.fit.Confirm(collect.WithStock, it.w.QuotaReservedAt) // it has run, and the lost machine may return to the stock
	}
	if h.phase == phase.Collecting {
		h.fit.Confirm(collect.OnNodes, now)
	}
	firm := apimeta.FindStatusCondition(it.object.Status.Conditions, conditionFirmStart)
	switch {
	case firm != nil && !firm.LastTransitionTime.Time.Before(it.w.QuotaReservedAt):
		h.firmSince = firm.LastTransitionTime.Time
	case h.phase == phase.Collecting && strings.Contains(chosen.Message, "it starts by "): // a stored form without that condition
		h.firmSince = h.since
	}
	if !h.firmSince.IsZero() {
		h.startBasis = collect.TimeLimits
		h.startKnownAt = now
	}
	return h
}

// setConditions replaces CapacityChosen and conditionFirmStart.
func setConditions(wl *kueue.Workload, chosen metav1.Condition, start shownStart) {
	apimeta.RemoveStatusCondition(&wl.Status.Conditions, conditionFirmStart)
	apimeta.RemoveStatusCondition(&wl.Status.Conditions, chosen.Type)
	if !start.firmSince.IsZero() && chosen.Status != metav1.ConditionTrue {
		firm := metav1.Condition{
			Type: conditionFirmStart, Status: metav1.ConditionFalse, Reason: "StartUnknown", Message: start.text,
			LastTransitionTime: metav1.NewTime(start.firmSince),
		}
		if start.protection == collect.Protected {
			firm.Status = metav1.ConditionTrue
			firm.Reason = "TimeLimits"
		}
		wl.Status.Conditions = append(wl.Status.Conditions, firm)
	}
	wl.Status.Conditions = append(wl.Status.Conditions, chosen)
}
