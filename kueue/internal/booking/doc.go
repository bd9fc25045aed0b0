// Package booking is what the admission check (kueue/admission) and the class of ProvisioningRequests (kueue/provisioning) share. A Booking
// requests capacity for pods that do not exist yet, Cluster is what one pass reads, and Claims joins the two controllers, so that
// one pass decides for both.
//
// The package has no controller, and writes only CapacityRequests. Start reading at Booking.
//
// kueue/provisioning has aliases of most types, so their exported fields and methods are public.
package booking
