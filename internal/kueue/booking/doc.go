// Package booking is what the admission check and the class of ProvisioningRequests (internal/kueue/provisioning) share. A Booking requests
// capacity for pods that do not exist yet, and Cluster is what one pass reads.
//
// A booking has one CapacityRequest for each future pod, as a request has no count. When a pod is created, it becomes the owner of one
// request. So each pod counts once, and its row in the demand report stays the same from the booking to the running pod.
// A booking is ready only when the autoscaler has acknowledged its requests. Before that, the autoscaler could remove the nodes as surplus.
//
// Kubernetes cannot keep capacity free, so other pods can use it. The autoscaler then launches another node, but Kueue may have admitted the
// workload already. If Kueue evicts a workload before its admission, an existing booking stays until it expires.
//
// The package has no controller, and writes only CapacityRequests. Start reading at Booking.
package booking
