// Package backlog says whether a workload of Kueue waits, what for, and since when. The manager's metrics and kubectl drover both use it, so
// that they count the same workloads. It has no client. Start reading at StateOf.
package backlog

import (
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// State is where a workload stands.
type State string

// The values of State.
const (
	// Running workloads are admitted.
	Running State = "Running"
	// AtCheck workloads have quota, and wait for an admission check.
	AtCheck State = "AtCheck"
	// Queued workloads wait for quota.
	Queued State = "Queued"
	// BackOff workloads have given up their quota, and return to their queue without a user's help.
	BackOff State = "BackOff"
	// Stopped workloads are deactivated until a user activates them.
	Stopped State = "Stopped"
	// Finished workloads need nothing any more.
	Finished State = "Finished"
)

// WaitingStates returns the states for which Waits is true.
func WaitingStates() []State { return []State{AtCheck, Queued, BackOff} }

// Waits reports whether a workload in this state is going to start without a user's help.
func (s State) Waits() bool { return s == AtCheck || s == Queued || s == BackOff }

// StateOf returns the state of a workload.
func StateOf(wl *kueue.Workload, now time.Time) State {
	is := func(condition string) bool { return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition) }
	switch {
	case is(kueue.WorkloadFinished):
		return Finished
	case is(kueue.WorkloadAdmitted):
		return Running
	case workloads.IsStopped(wl):
		return Stopped
	case workloads.InBackoff(wl, now):
		return BackOff
	case is(kueue.WorkloadQuotaReserved):
		return AtCheck
	}
	return Queued
}

// WaitsSince returns when a waiting workload was created, or when it last lost its admission. A back-off does not start the wait again.
func WaitsSince(wl *kueue.Workload) time.Time {
	admitted := apimeta.FindStatusCondition(wl.Status.Conditions, kueue.WorkloadAdmitted)
	if admitted == nil {
		return wl.CreationTimestamp.Time
	}
	return timeutil.Latest(wl.CreationTimestamp.Time, admitted.LastTransitionTime.Time)
}

// IsVariant reports whether Kueue has made the workload for one flavor of another workload. Only that other one stands for the job.
func IsVariant(wl *kueue.Workload) bool {
	owner := metav1.GetControllerOfNoCopy(wl)
	return owner != nil && owner.Kind == "Workload"
}

// Tally counts waiting workloads. Its zero value is empty.
type Tally struct {
	ByState map[State]int
	// Since is when the longest wait began.
	Since time.Time
}

// Add counts a workload if it waits, and reports whether it does.
func (t *Tally) Add(wl *kueue.Workload, now time.Time) bool {
	state := StateOf(wl, now)
	if !state.Waits() || IsVariant(wl) {
		return false
	}
	if t.ByState == nil {
		t.ByState = map[State]int{}
	}
	t.ByState[state]++
	t.Since = timeutil.Earliest(t.Since, WaitsSince(wl))
	return true
}
