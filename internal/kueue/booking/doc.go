// Package booking is what the admission check and the class of ProvisioningRequests (internal/kueue/provisioning) share. A Booking requests
// capacity for pods that do not exist yet, and Cluster is what one pass reads.
//
// The package has no controller, and writes only CapacityRequests. Start reading at Booking.
package booking
