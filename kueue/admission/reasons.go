package admission

import (
	"github.com/drover-sh/drover/kueue/internal/assess"
	"github.com/drover-sh/drover/kueue/internal/pass"
)

// Reasons for the state of the check. They appear in metrics, in Events and in the condition CapacityChosen.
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
