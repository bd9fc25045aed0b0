// Package provisioning implements ProvisioningRequests of autoscaling.x-k8s.io with the class capacity.fleet.lucy.sh. Kueue's own
// ProvisioningRequest check, which also supports Topology Aware Scheduling, requests nodes of the fleet with them.
//
// A request becomes a booking: one CapacityRequest for each announced pod, owned by the ProvisioningRequest. They are in groups, so that the
// autoscaler launches all nodes of a group or none, and in one rack if the pods require it. The booking is Provisioned when the autoscaler has
// acknowledged the demand and Ready nodes of the fleet have room for all pod sets, besides their pods and other bookings. Then it reserves the
// room until its pods exist. Each pod that consumes the booking takes over one of its CapacityRequests with a single write, so that the pod
// counts exactly once at any time. The remaining requests are deleted when the booking expires.
//
// The package has no controller: package admission runs one pass for these requests and for the admission check. The pass decides about each
// request, and may move the workload to another flavor. The package never launches nodes, never schedules pods, and never writes to pods, nodes
// or Kueue's objects. It cannot keep other pods off a booked node, as Kubernetes has no reservations.
//
// The decisions are pure functions. Package booking says what is requested and which pod takes over which request, package nodefit says where
// the pods fit, and Decide returns the next step. Start reading at Decide, then at Class.Begin.
package provisioning
