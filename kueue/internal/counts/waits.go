package counts

import (
	"time"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/base/times"
)

// Settle is how long objects without a common order may disagree: the counts of a writer that gives no positions, and Nodes, which
// kubelets write.
const Settle = 5 * time.Second

// ReturnTime is the longest that a machine needs from the end of its node until it is in the stock.
const ReturnTime = 5 * time.Minute

// ReturnsBy returns until when a machine is expected in the stock, if its node was missed at some time. That ends early at a later time at
// which no machine was on its way back. accounted is the last such time; zero: none is known.
func ReturnsBy(missed, accounted time.Time) time.Time {
	if accounted.After(missed.Add(Settle)) { // the autoscaler has heard of the node by then
		return times.Earliest(accounted, missed.Add(ReturnTime))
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
