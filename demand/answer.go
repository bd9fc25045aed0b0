package demand

import "github.com/drover-sh/drover/capacity"

// ReasonNewNodesRejected is the reason of the event with Answer.Warning.
const ReasonNewNodesRejected = "NewNodesRejected"

// Answer is what the scheduler's filters say about new nodes for a pod.
type Answer struct {
	// Exclusions replace those in the pod's request.
	Exclusions []capacity.Exclusion
	// Warning is set if a filter rejects all new nodes. The pod gets an event, and its request all the same.
	Warning string
}
