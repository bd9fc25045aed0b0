package admission

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// A workload is written to only while it has quota and has not ended: if a state was written to an evicted one, it would
// stay evicted forever.
func TestOnlyReservedWorkloadsAreWrittenTo(t *testing.T) {
	with := func(change func(*kueue.Workload), conditions ...string) *kueue.Workload {
		wl := &kueue.Workload{Status: kueue.WorkloadStatus{Admission: &kueue.Admission{}}}
		for _, c := range conditions {
			wl.Status.Conditions = append(wl.Status.Conditions, metav1.Condition{Type: c, Status: metav1.ConditionTrue})
		}
		if change != nil {
			change(wl)
		}
		return wl
	}
	for name, c := range map[string]struct {
		wl   *kueue.Workload
		want bool
	}{
		"quota reserved":         {with(nil, kueue.WorkloadQuotaReserved), true},
		"admitted":               {with(nil, kueue.WorkloadQuotaReserved, kueue.WorkloadAdmitted), true},
		"pending":                {with(nil), false},
		"evicted":                {with(nil, kueue.WorkloadQuotaReserved, kueue.WorkloadEvicted), false},
		"finished":               {with(nil, kueue.WorkloadQuotaReserved, kueue.WorkloadFinished), false},
		"inactive":               {with(func(wl *kueue.Workload) { wl.Spec.Active = ptr.To(false) }, kueue.WorkloadQuotaReserved), false},
		"being deleted":          {with(func(wl *kueue.Workload) { wl.DeletionTimestamp = &metav1.Time{Time: now} }, kueue.WorkloadQuotaReserved), false},
		"admission is gone":      {with(func(wl *kueue.Workload) { wl.Status.Admission = nil }, kueue.WorkloadQuotaReserved), false},
		"reactivated, no quota":  {with(func(wl *kueue.Workload) { wl.Spec.Active = ptr.To(true) }), false},
		"reactivated, has quota": {with(func(wl *kueue.Workload) { wl.Spec.Active = ptr.To(true) }, kueue.WorkloadQuotaReserved), true},
	} {
		if got := workloads.HasActiveQuota(c.wl); got != c.want {
			t.Errorf("%s: written to is %t, expected %t", name, got, c.want)
		}
	}
}

func TestActive(t *testing.T) {
	fresh := now.Add(-time.Second)
	old := now.Add(-time.Hour)
	for name, c := range map[string]struct {
		problem  string
		observed []time.Time
		status   metav1.ConditionStatus
		reason   string
	}{
		"all is fresh":        {observed: []time.Time{fresh}, status: metav1.ConditionTrue, reason: checks.ReasonActive},
		"one of two is stale": {observed: []time.Time{fresh, old}, status: metav1.ConditionTrue, reason: checks.ReasonStale},
		"all is stale":        {observed: []time.Time{old}, status: metav1.ConditionTrue, reason: checks.ReasonUnreachable},
		"no hint at all":      {status: metav1.ConditionTrue, reason: checks.ReasonUnreachable},
		"bad parameters":      {problem: "no such config", observed: []time.Time{fresh}, status: metav1.ConditionFalse, reason: checks.ReasonBadParameters},
	} {
		k := &checks.Check{Object: &kueue.AdmissionCheck{}, Config: defaultSpec.WithDefaults(), Problem: c.problem}
		cond, until := k.Active(c.observed, now)
		if cond.Status != c.status || cond.Reason != c.reason || cond.Message == "" {
			t.Errorf("%s: Active is %s (%s: %s), expected %s (%s)", name, cond.Status, cond.Reason, cond.Message, c.status, c.reason)
		}
		if name == "all is fresh" && !until.After(now) {
			t.Errorf("a fresh hint goes stale, but the condition is not looked at again (%s)", until)
		}
	}
}

func TestOnlyWorkloadsThatAReleaseHasDeactivatedAreActivated(t *testing.T) {
	due := now.Add(-time.Minute).Format(time.RFC3339)
	for name, c := range map[string]struct {
		active      bool
		annotations map[string]string
		want        bool
		retries     int32
	}{
		"deactivated by the check":    {false, map[string]string{messages.AnnotationQueuedAgain: due, workloads.AnnotationRetries: "3"}, true, 3},
		"not due yet":                 {false, map[string]string{messages.AnnotationQueuedAgain: now.Add(time.Minute).Format(time.RFC3339)}, true, 0},
		"deactivated by a user":       {false, nil, false, 0},
		"a user has removed the time": {false, map[string]string{workloads.AnnotationRetries: "3"}, false, 3},
		"activated by a user earlier": {true, map[string]string{messages.AnnotationQueuedAgain: due, workloads.AnnotationRetries: "3"}, true, 3},
		"invalid annotations":         {false, map[string]string{messages.AnnotationQueuedAgain: "soon", workloads.AnnotationRetries: "many"}, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			d := newMemoryPass(t, &kueue.Workload{
				ObjectMeta: metav1.ObjectMeta{Namespace: "w", Name: "w", UID: "w", Annotations: c.annotations},
				Spec:       kueue.WorkloadSpec{Active: &c.active},
			})
			d.pass()
			wl := d.workload("w")
			if got := ptr.Deref(wl.Spec.Active, true); got != c.want || workloads.RetriesOf(wl) != c.retries {
				t.Errorf("active is %t after %d retries, expected %t after %d", got, workloads.RetriesOf(wl), c.want, c.retries)
			}
			if *wl.Spec.Active && wl.Annotations[messages.AnnotationQueuedAgain] != "" {
				t.Error("who is active has a time of return: it would be switched on again when a user switches it off")
			}
		})
	}
}
