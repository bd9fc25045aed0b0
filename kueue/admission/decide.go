package admission

import (
	"time"

	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/kueue/internal/assess"
	"github.com/drover-sh/drover/kueue/internal/pass"
)

// Reasons of a Decision, for metrics, Events and the condition CapacityChosen.
const (
	ReasonCapacityPromised = assess.ReasonCapacityPromised
	ReasonNodesReady       = assess.ReasonNodesReady
	ReasonAlreadyRunning   = assess.ReasonAlreadyRunning
	ReasonNotConcerned     = assess.ReasonNotConcerned
	ReasonHintsStaleOpen   = assess.ReasonHintsStaleOpen
	ReasonHintsStale       = assess.ReasonHintsStale
	ReasonNoOffering       = assess.ReasonNoOffering
	ReasonCapacityShort    = assess.ReasonCapacityShort
	ReasonNotAtomic        = assess.ReasonNotAtomic
	ReasonProvisioning     = assess.ReasonProvisioning
	ReasonPodTooLarge      = assess.ReasonPodTooLarge
	ReasonTooManyPods      = pass.ReasonTooManyPods
)

// Decision is the state of the check for one workload.
type Decision struct {
	State   kueue.CheckState
	Reason  string
	Message string
	// RequeueAfter is the back-off of a Retry.
	RequeueAfter time.Duration
	// Nodes are the promised nodes by hint, for Ready in mode Hint.
	Nodes map[string]int32
	// Updates are what the pods need in addition to their flavors to run on these nodes.
	Updates []kueue.PodSetUpdate
}

// Decide returns the state of the check for a workload of mode Hint that has no launch. It uses free room on Ready nodes first, then the
// hints. A Ready takes its room from world.Room. The caller has to record the promise before writing the state.
//
// A workload is Rejected only if a pod can never fit on a node of its flavor, or if the configuration rejects its gang. If its nodes
// are not certain, it is Pending with ReasonProvisioning, and the caller has to launch them. Otherwise it waits with its quota (Pending)
// until the configured timeout, and then releases the quota (Retry).
func Decide(w *Workload, world World) Decision {
	d := pass.DecideAlone(w.internal(), world.internal())
	return Decision{State: d.State, Reason: d.Reason, Message: d.Message, RequeueAfter: d.RequeueAfter, Nodes: d.Nodes, Updates: d.Updates}
}

// Backoff returns the pause before a workload is queued again. It is doubled with each retry, up to the configured maximum,
// with a jitter of up to a fifth.
func Backoff(config fleetv1alpha1.CapacityCheckConfigSpec, retries int32, random func() float64) time.Duration {
	return pass.Backoff(config, retries, random)
}
