package pass

import (
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// Result is the output of a pass.
type Result struct {
	// Revoked has to be written first, by key, as the chains give that capacity to others. A key that fails goes to Memory.NotRevoked.
	Revoked map[string]SetStatus
	// Chains are begun in this order, and may overlap. A chain ends at its first action that fails; the others go on.
	Chains [][]Action
	// Next is when a decision may change without an event; zero: never.
	Next time.Time
	// Taken returns the ledger at the end of the pass, for the ProvisioningRequests that the pass has not decided about.
	Taken func() *ledger.Snapshot
	// Waiting counts the workloads with quota that the pass has decided about, by check.
	Waiting map[string]int
}

// An Action is a write. It has one of the types in this file.
type Action interface{ action() }

// Later ends a chain with actions that give no workload capacity. They are carried out after all chains, or not at all: the next pass then
// returns them again.
type Later struct {
	// Key is the same in each pass, and Queue is the workload's ClusterQueue.
	Key, Queue string
	Urgency    Urgency
	Actions    []Action
}

// Urgency is the order of the actions in a Later. A lower one comes first.
type Urgency int

// The values of Urgency.
const (
	// FirstReason tells a workload why it waits, for the first time since it got or lost its quota.
	FirstReason Urgency = iota
	// NewReason replaces a reason, or a start that is no longer valid.
	NewReason
	// BackOff releases the quota of a workload that has no capacity.
	BackOff
	// Refresh changes only the details of a message.
	Refresh
)

// Actions on CapacityRequests. A key identifies a booking.
type (
	// Request writes the requests of a waiting workload. The outcome goes to Memory.Requested.
	Request struct {
		Key     string
		Booking *booking.Booking
		// Spare are deleted first, so that no pod counts twice.
		Spare map[string]*fleetv1alpha1.CapacityRequest
		// DryRun only tests whether a refusal has ended. Later workloads may have got the stock.
		DryRun bool
	}
	// RequestSpare writes spare requests.
	RequestSpare struct{ Booking *booking.Booking }
	// HandOver lets new pods take over requests.
	HandOver struct{ Booking *booking.Booking }
	// Withdraw deletes the requests of a workload that may get them again.
	Withdraw struct{ Key string }
	// Release deletes requests that are not needed any more.
	Release struct {
		Requests map[string]*fleetv1alpha1.CapacityRequest
	}
)

// Actions on Workloads.
type (
	// SetStatus writes the status of After, which then has the new version.
	SetStatus struct{ Before, After *kueue.Workload }
	// SendBack makes Kueue release the quota of a workload, or changes the flavors that it may get.
	SendBack struct {
		Workload *kueue.Workload
		Return   workloads.Return
		Retries  int32
	}
	// Preempt evicts a running workload for another.
	Preempt struct{ Victim, For *kueue.Workload }
	// ClearFallbackState removes the fallback's state from a workload, which lifts the restriction of its flavors.
	ClearFallbackState struct{ Workload *kueue.Workload }
	// UpdateParent gives the updates of a variant to its parent. If that fails, the key goes to Memory.Forget.
	UpdateParent struct {
		Variant    *kueue.Workload
		Key, Check string
		Updates    []kueue.PodSetUpdate
	}
	// RejectParent deactivates the parent of a variant, as Kueue does with a rejected workload. A rejected variant it would activate again.
	RejectParent struct {
		Variant         *kueue.Workload
		Reason, Message string
	}
	// Report shows a new state of a check as an Event, and in the metrics.
	Report struct {
		Workload               *kueue.Workload
		State                  kueue.CheckState
		Check, Reason, Message string
		// Waited is the time since the workload got its quota.
		Waited time.Duration
	}
)

// Actions on ProvisioningRequests.
type (
	// WriteRequest writes what the class has decided about the request.
	WriteRequest struct{ Request booking.Waiting }
	// LeaveRequest comes before the move of the request's workload. It fails until the request owns its PodTemplates.
	LeaveRequest struct {
		Request booking.Waiting
		Message string
	}
)

func (Later) action()              {}
func (Request) action()            {}
func (RequestSpare) action()       {}
func (HandOver) action()           {}
func (Withdraw) action()           {}
func (Release) action()            {}
func (SetStatus) action()          {}
func (SendBack) action()           {}
func (Preempt) action()            {}
func (ClearFallbackState) action() {}
func (UpdateParent) action()       {}
func (RejectParent) action()       {}
func (Report) action()             {}
func (WriteRequest) action()       {}
func (LeaveRequest) action()       {}
