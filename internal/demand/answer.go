package demand

import "github.com/drover-sh/drover/internal/capacity/podneeds"

// ReasonNewNodesRejected is the reason of the event that shows Answer.Warning on the pod.
const ReasonNewNodesRejected = "NewNodesRejected"

// Answer is the result of running the scheduler's filters for a pod against nodes that could be launched.
type Answer struct {
	// Exclusions describe the new nodes that the filters reject. The Writer stores them in the pod's request, replacing any earlier ones.
	Exclusions []podneeds.Exclusion
	// Warning is set if a filter rejects all new nodes. The pod then gets an event with this text, but the Writer still writes the request.
	Warning string
}
