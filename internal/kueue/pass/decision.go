package pass

import (
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/assess"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/ledger"
)

// Reasons of a decision that no assessment has.
const (
	ReasonTooManyPods = "TooManyPods"
	reasonCollecting  = "Collecting"
)

// Decision is the state of the check for one workload.
type Decision struct {
	State   kueue.CheckState
	Reason  string
	Message string
	// RequeueAfter is the back-off of a Retry.
	RequeueAfter time.Duration
	// Nodes are the reserved nodes by offering, for Ready in mode Hint.
	Nodes map[string]int32
	// Updates are what the pods need in addition to their flavors to run on these nodes.
	Updates []kueue.PodSetUpdate

	// options has a line for each flavor that was considered. It is the message of the condition CapacityChosen.
	options string
	// start describes when a Pending workload starts; empty if it need not wait.
	start shownStart
	// request has to be written first; nil if the workload gets no new requests.
	request *Request
	// fallbackState is written with a Retry. If it is nil, the stored state stays as it is.
	fallbackState *flavorfallback.State
}

// decideWithoutRequests returns the decision for a workload without CapacityRequests. If the decision is Ready, it assumes the workload's room.
func decideWithoutRequests(w *assess.Workload, a assess.Result, world assess.World) Decision {
	switch {
	case a.Outlook >= assess.CertainStock:
		a.Assume(world, ledger.Reserved)
		return Decision{State: kueue.CheckStateReady, Reason: a.Reason, Message: a.Text, Nodes: a.Nodes, Updates: a.Updates}
	case a.Outlook == assess.LaunchFirst:
		return pending(w, a.Reason, a.Text)
	case a.Outlook == assess.Never:
		return Decision{State: kueue.CheckStateRejected, Reason: a.Reason, Message: a.Text}
	}
	return wait(w, world, a.Reason, a.Text)
}

// releasesQuota reports whether the workload loses its quota by the decision.
func (d *Decision) releasesQuota() bool {
	return d.State == kueue.CheckStateRetry || d.State == kueue.CheckStateRejected
}
