package booking

import (
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// AnnotationBooking has the name of the owner on a CapacityRequest that Booking.Request returns.
const AnnotationBooking = "fleet.lucy.sh/booking-name"

// Request returns a CapacityRequest for one pod of a pod set. The owner of the booking owns it.
//
// Deprecated: Use Write, which creates the requests.
func (b Booking) Request(name string, podSet int) *fleetv1alpha1.CapacityRequest {
	b.names = map[string]int{name: podSet}
	cr := b.request(name)
	cr.Annotations = map[string]string{AnnotationBooking: b.owner.Name}
	return cr
}
