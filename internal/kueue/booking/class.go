package booking

import (
	"context"
	"time"

	autoscalingv1 "k8s.io/autoscaler/cluster-autoscaler/apis/provisioningrequest/autoscaling.x-k8s.io/v1"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/ledger"
	"github.com/drover-sh/drover/internal/kueue/nodefit"
)

// ClassName is the provisioningClassName of internal/kueue/provisioning.
const ClassName = "capacity.fleet.lucy.sh"

// Requests are the ProvisioningRequests of one pass, which decides about them one by one. The methods do no I/O.
type Requests interface {
	// Waiting returns the requests whose workloads have quota and no nodes.
	Waiting() []Waiting
	// Booked returns the room that the Provisioned requests have reserved.
	Booked() []Booked
	// Serve decides the next step for a waiting request. If it books room, it adds that to the ledger.
	Serve(Waiting, Verdict, *ledger.Snapshot) (booked bool)
}

// Class also writes the requests.
type Class interface {
	Requests
	// Write carries out what Serve has decided.
	Write(context.Context, Waiting) error
	// Finish serves all other requests, and returns when the next pass is due; zero: only after an event. taken returns the ledger at the end of
	// the pass, and reserved returns the room that the admission check has reserved. Both are costly, and are called only if a request needs
	// them.
	Finish(ctx context.Context, taken func() *ledger.Snapshot, reserved func() ([]nodefit.ReservedRoom, error)) (time.Duration, error)
}

// Booked is the room of a request's pods without a node.
type Booked struct {
	nodefit.ReservedRoom
	Request  *autoscalingv1.ProvisioningRequest
	Workload *kueue.Workload // nil if there is none
	// Expires is when the room is released if no pod has used it; zero if all pods exist.
	Expires time.Time
	Retries Retries
}

// Retries is what Kueue does when a ProvisioningRequest fails or expires: it makes the next one, and after the last it deactivates the
// workload for good. With the zero value, Drover leaves the workload to Kueue.
type Retries struct {
	// Check is the name of the AdmissionCheck.
	Check string
	// Limit is retryStrategy.backoffLimitCount, and Made counts the requests before this one.
	Limit, Made int32
	// BacksOff is true if Drover prevents the deactivation with a back-off of its own.
	BacksOff bool
	// BackoffBase and BackoffMax come from the retryStrategy.
	BackoffBase, BackoffMax time.Duration
}

// EndsInBackoff reports whether the request must neither time out nor expire. Its workload backs off instead.
func (r Retries) EndsInBackoff() bool { return r.BacksOff && r.Made >= r.Limit }

// Preempts reports whether the request was Provisioned without free room.
func (b Booked) Preempts() bool { return b.Workload != nil && len(b.Nodes) == 0 }

// Waiting is a ProvisioningRequest that Kueue has made for a workload with quota.
type Waiting struct {
	Request  *autoscalingv1.ProvisioningRequest
	Workload *kueue.Workload
	// TimedOut: the request has failed for lack of capacity, and Kueue waits before it makes the next one.
	TimedOut bool
	// Timeout is how long the request waits for its nodes.
	Timeout time.Duration
	Retries Retries
	// Change says what Write would change, after Serve. If it is nil, that counts as NewState.
	Change func() Change
}

// Change is what a write does to a waiting request.
type Change int

// The values of Change.
const (
	// NewState is any change other than those below, or an error.
	NewState Change = iota
	// NewReason adds conditions, or changes their reasons. The request goes on waiting.
	NewReason
	// NewMessage changes only the messages of conditions.
	NewMessage
	NoChange
)

// Verdict is what the pass has decided about the workload of a request. The zero value lets the request go on.
type Verdict struct {
	// Withheld is why no node is to be launched for the request; empty if nodes are.
	Withheld string
	// Behind: the request is withheld because it waits for capacity, and not for the sake of another flavor.
	Behind bool
	// Since is when the request was last behind. Its time-out starts again then.
	Since time.Time
	// Note is added to the request's message.
	Note string
	// Queue selects the blocks of the ledger that apply.
	Queue string
	// Preempts: the pods need no free room, as they can preempt enough others.
	Preempts bool
	// AutoscalerUnreachable: the autoscaler acknowledges no requests, and reclaims no nodes.
	AutoscalerUnreachable bool
	// Together: pods that prefer one topology domain request their nodes in one.
	Together bool
	// Unserved is why Drover must launch no nodes for the pods. The request is then Provisioned without a booking.
	Unserved string
}
