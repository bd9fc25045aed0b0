package admission

import (
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/checks"
)

func alsoChecked(by kueue.AdmissionCheckReference) func(*kueue.Workload) {
	return func(wl *kueue.Workload) {
		wl.Status.AdmissionChecks = append(wl.Status.AdmissionChecks, kueue.AdmissionCheckState{Name: by, State: kueue.CheckStatePending})
	}
}

func unapproved(name string, pods int32) *kueue.Workload {
	return changed(reservedFor(name, pods, 0), alsoChecked("approval"))
}

func (d *memoryPass) approve(name string) {
	d.changeStatus(name, func(s *kueue.WorkloadStatus) { s.AdmissionChecks[1].State = kueue.CheckStateReady })
	d.pass()
}

func TestNothingIsLaunchedBeforeAnApproval(t *testing.T) {
	for _, spec := range []fleetv1alpha1.CapacityCheckConfigSpec{defaultSpec, provisionMode} {
		l := newTimeline(t, spec, unknown, 1000, unapproved("w", 2))
		for _, step := range []struct {
			after time.Duration
			want  kueue.CheckState
		}{
			{0, kueue.CheckStatePending},
			{fleetv1alpha1.DefaultCheckLaunchTimeout, kueue.CheckStateReady}, // for a check that waits for this one
			{time.Minute, kueue.CheckStatePending},
		} {
			l.after(step.after)
			l.is("w", "OtherCheck", 0, keepsQuota)
			l.expect("w", step.want, "the check approval")
		}
		l.approve("w")
		l.is("w", assess.ReasonProvisioning, 2, keepsQuota)
	}
}

func TestAWorkloadWithoutItsApprovalKeepsNoMachines(t *testing.T) {
	for name, strategy := range strategies {
		t.Run(name, func(t *testing.T) {
			queue := &kueue.ClusterQueue{ObjectMeta: metav1.ObjectMeta{Name: "q"}}
			strategy(queue)
			l := newTimeline(t, defaultSpec, exact, 2, queue, prioritized(unapproved("first", 2)))
			l.after(time.Hour)
			l.expect("first", kueue.CheckStateReady, "is reserved once the check approval is Ready")
			l.submit(unapproved("second", 2))
			l.expect("second", kueue.CheckStatePending, "")
			l.approve("second")
			l.is("second", assess.ReasonCapacityPromised, 0, keepsQuota)
			l.expect("first", kueue.CheckStatePending, "it waits for the check approval")

			// A back-off would cost it the approval.
			l.remove(l.workload("second"))
			l.changeOffering(func(ac *fleetv1alpha1.AvailableCapacity) { ac.Spec.Stock = unknown })
			l.count(0)
			l.approve("first")
			l.is("first", assess.ReasonCapacityShort, 0, keepsQuota)
		})
	}
}

func TestAReservationBeginsWithALateApproval(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 2, unapproved("first", 2))
	l.pass()
	l.after(time.Hour)
	l.approve("first")
	l.submit(reservedFor("second", 1, 0))
	l.is("second", assess.ReasonCapacityShort, 0, keepsQuota)
}

func TestMachinesGoToOthersOnlyAfterTheCheckIsPendingAgain(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 3, unapproved("first", 2))
	l.pass()
	l.refuse["first"] = true
	l.create(reservedFor("large", 2, 0), reservedFor("small", 1, 0))
	if _, err := l.reconcile(); err == nil {
		t.Error("the refusal is not reported")
	}
	l.pass()
	l.expect("large", kueue.CheckStatePending, "")
	l.expect("small", kueue.CheckStateReady, "")

	clear(l.refuse)
	l.after(time.Minute)
	l.expect("first", kueue.CheckStatePending, "")
	l.expect("large", kueue.CheckStateReady, "")
}

func TestTwoChecksForCapacityDoNotWaitForEachOther(t *testing.T) {
	second := &kueue.AdmissionCheck{ObjectMeta: metav1.ObjectMeta{Name: "second"}, Spec: kueue.AdmissionCheckSpec{ControllerName: checks.ControllerName}}
	l := newTimeline(t, defaultSpec, exact, 2, second)
	l.submit(changed(reservedFor("w", 2, 0), alsoChecked("second")))
	l.pass()
	for _, s := range l.workload("w").Status.AdmissionChecks {
		if s.State != kueue.CheckStateReady {
			t.Errorf("%s is %s: %s", s.Name, s.State, s.Message)
		}
	}
}

func TestTheClassRequestsNothingBeforeAnApproval(t *testing.T) {
	l := newTimeline(t, defaultSpec, exact, 2, changed(unapproved("w", 2), ofClass))
	if verdict := l.ask("w")["w"]; !strings.Contains(verdict.Withheld, "it waits for the check approval") {
		t.Errorf("without the approval, its turn is %+v", verdict)
	}
	l.approve("w")
	if verdict := l.ask("w")["w"]; verdict.Withheld != "" {
		t.Errorf("with the approval, its turn is %+v", verdict)
	}
}

func TestAnApprovedWorkloadKeepsNothingInVain(t *testing.T) {
	for stock, active := range map[fleetv1alpha1.Stock]bool{unknown: true, exact: false} {
		l := newTimeline(t, provisionMode, stock, 0, unapproved("w", 2))
		l.ready(1)
		l.approve("w")
		l.is("w", assess.ReasonCapacityShort, 2, keepsQuota)
		l.after(time.Hour)
		l.after(time.Hour)
		l.is("w", assess.ReasonCapacityShort, 0, active)
	}
}
