package pass

import (
	"cmp"
	"math"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// This file has the workloads with several admission checks.
//
// A workload that waits for another check, such as an approval, comes last in the order, and gets no launch. The other check may itself wait for
// Drover's check. So Drover's check is Ready meanwhile if capacity is left over. It becomes Pending again before any other workload gets that
// capacity.
//
// Kueue resets an approval with the quota. So an approved workload backs off only if it is larger than the known stock. It may still move to
// another flavor.

const reasonOtherCheck = workloads.ReasonOtherCheck

// awaitedCheck returns a check that is not Ready, and that comes before the given one; empty if there is none. Checks for capacity come last:
// first those that make ProvisioningRequests, then Drover's.
func (c *cluster) awaitedCheck(wl *kueue.Workload, check string) string {
	if apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted) {
		return ""
	}
	for _, s := range wl.Status.AdmissionChecks {
		name := string(s.Name)
		before := !c.forCapacity(name) || (c.check(name) == nil && c.check(check) != nil)
		if name != check && before && s.State != kueue.CheckStateReady {
			return name
		}
	}
	return ""
}

// approved reports whether a workload has passed a check that is not for capacity. Kueue resets that if the workload loses its quota.
func (c *cluster) approved(wl *kueue.Workload) bool {
	return slices.ContainsFunc(wl.Status.AdmissionChecks, func(s kueue.AdmissionCheckState) bool {
		return s.State == kueue.CheckStateReady && !c.forCapacity(string(s.Name))
	})
}

// leavesToOthers reports whether one of Drover's checks leaves a pod set to another check, as both would wait for the same machines. The
// class comes first, then mode Provision, then the name.
func (c *cluster) leavesToOthers(k *checks.Check, wl *kueue.Workload, queue string, set *assess.PodSet, a *kueue.PodSetAssignment) bool {
	if set.Annotated[autoscalingv1.ProvisioningClassPodAnnotationKey] == booking.ClassName && c.classServes(wl, set) {
		return true
	}
	launches := func(k *checks.Check) bool { return k.Config.Mode == fleetv1alpha1.CapacityCheckProvision }
	return slices.ContainsFunc(c.Checks, func(other *checks.Check) bool {
		first := cmp.Or(podneeds.CompareBools(launches(k), launches(other)), cmp.Compare(other.Object.Name, k.Object.Name)) < 0
		return first && workloads.StateOf(wl, other.Object.Name) != nil && appliesTo(c.onFlavors(queue, other.Object.Name), a)
	})
}

// classServes reports whether the ProvisioningRequest that a pod set names is for these pods: Kueue has made it for this workload, or a user has
// made it and it has room reserved. A copied job names the request of the original.
func (c *cluster) classServes(wl *kueue.Workload, set *assess.PodSet) bool {
	if state, _ := workloads.ConsumedBy(wl); state != nil {
		return true
	}
	return withoutError(c.inputs.isBooked(wl.Namespace, set.Annotated[autoscalingv1.ProvisioningRequestPodAnnotationKey]))
}

// isBookedByUser implements inputs.isBooked.
func (c *cluster) isBookedByUser(namespace, name string) (bool, error) {
	return c.Class != nil && slices.ContainsFunc(c.Class.Booked(), func(b booking.Booked) bool {
		return b.Workload == nil && b.Request != nil && b.Request.Namespace == namespace && b.Request.Name == name
	}), nil
}

// awaitsOtherCheck reports whether the workload gets no launch. The class cannot take its answer back, so it waits only for its timeout.
func (e *entry) awaitsOtherCheck() bool {
	if e.w.AwaitedCheck == "" || e.assessment.Outlook == assess.Never {
		return false
	}
	return e.role == roleCheck || e.world.Now.Sub(e.w.QuotaReservedAt) < e.w.Config.LaunchTimeout.Duration
}

// awaitText is the message of a workload that awaits another check.
func (e *entry) awaitText() string {
	text := "it waits for the check " + e.w.AwaitedCheck + ", and keeps no machines until then"
	if e.assessment.LacksCapacity() {
		return e.assessment.Text + "; " + text
	}
	return e.w.NeedsText() + text
}

// awaitOtherCheck returns the decision for a workload in the phase Awaiting.
func (e *entry) awaitOtherCheck() Decision {
	e.withdraw()
	a := &e.assessment
	if a.AfterPodsLeave != nil && a.AfterPodsLeave.Reason == assess.ReasonPreempting {
		a = a.AfterPodsLeave
	}
	isCertain := a.Outlook >= assess.CertainStock && !e.alwaysRequests(a)
	if a.LacksCapacity() || e.awaitsConfirmation(a, e.world) || (!isCertain && !e.isReadyAsProbe()) {
		return pending(&e.w, reasonOtherCheck, e.awaitText())
	}
	a.Assume(e.world, ledger.Reserved)
	return Decision{
		State: kueue.CheckStateReady, Reason: reasonOtherCheck, Nodes: a.Nodes, Updates: a.Updates,
		Message: "capacity is left for it, which is reserved once the check " + e.w.AwaitedCheck + " is Ready",
	}
}

// isReadyAsProbe reports whether the check is Ready for a short time, although the workload would need a launch. Nothing shows whether the other
// check waits for Drover's check, so the check probes that. It is Ready for one check period after launchTimeout, and again whenever the wait
// has doubled.
func (e *entry) isReadyAsProbe() bool {
	for after := max(e.w.Config.LaunchTimeout.Duration, time.Second); ; after *= 2 {
		from := e.w.QuotaReservedAt.Add(after)
		until := from.Add(min(e.w.Config.CheckPeriod.Duration, after/2))
		if e.world.Now.Before(from) || after > math.MaxInt64/2 {
			e.pass.requeueAt(from)
			return false
		}
		if e.world.Now.Before(until) {
			e.pass.requeueAt(until)
			return true
		}
	}
}

// revoke reports whether a decision ends an earlier Ready. It then makes the check Pending before all other writes of the pass, and the next
// pass decides again. Kueue does not let the updates of a Ready check change.
func (e *entry) revoke(d Decision) bool {
	if e.checkState.State != kueue.CheckStateReady {
		return false
	}
	if d.State == kueue.CheckStateReady && equality.Semantic.DeepEqual(d.Updates, e.checkState.PodSetUpdates) {
		return false
	}
	d = pending(&e.w, reasonOtherCheck, "it waits for the check "+e.w.AwaitedCheck)
	actions := checkActions(e.pass.cluster, e.item, d)
	if e.rank.precedence&notRevoked != 0 { // no other workload has got its capacity
		e.pass.addChain(actions...)
	} else {
		e.pass.result.Revoked[e.w.Key] = actions[0].(SetStatus)
	}
	return true
}

// passedAt returns when the reservation of a Ready check has begun. The time of another check's state is not reliable, so after an approval it
// returns the time of the admission.
func (c *cluster) passedAt(wl *kueue.Workload, state *kueue.AdmissionCheckState) time.Time {
	isNotReady := func(s kueue.AdmissionCheckState) bool { return s.State != kueue.CheckStateReady }
	if !c.approved(wl) || slices.ContainsFunc(wl.Status.AdmissionChecks, isNotReady) {
		return state.LastTransitionTime.Time
	}
	if admitted := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadAdmitted); admitted != nil && admitted.Status == metav1.ConditionTrue {
		return admitted.LastTransitionTime.Time
	}
	return c.Now
}
