package inflight

import (
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/timeutil"
)

// Settle is how long objects without a common order may disagree: the counts of a writer that gives no positions, the Nodes that
// kubelets write, and the offerings of a provider.
const Settle = 5 * time.Second

// ReturnTime is the longest that a machine needs from the end of its node until it is in the stock.
const ReturnTime = 5 * time.Minute

// ReturnsBy returns until when a machine is expected in the stock. missed is when its node was first missing. accounted is a result of
// Accounted: if that is later, the machine is in the count already, or another cluster has it.
func ReturnsBy(missed, accounted time.Time) time.Time {
	if accounted.After(missed.Add(Settle)) { // the autoscaler has heard of the node by then
		return timeutil.Earliest(accounted, missed.Add(ReturnTime))
	}
	return missed.Add(ReturnTime)
}

// Accounted returns the time at which a count had all machines that the cluster has given back; zero if that is unknown.
func Accounted(ac *fleetv1alpha1.AvailableCapacity) time.Time {
	if n := ac.Status.Terminating; n == nil || *n > 0 {
		return time.Time{}
	}
	return confirmed(ac)
}
