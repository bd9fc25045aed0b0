// Package rollup connects one cluster to the infrastructure autoscaler. Each of its jobs is a package in internal/, and imports only those
// above it in this list:
//
//   - connection receives the autoscaler's feed, and sends reports about machines.
//   - sending counts the cluster's demand, sends it, and acknowledges the CapacityRequests in it.
//   - buffers adds CapacityBuffers and CapacityQuotas to the demand.
//   - mirrors writes UpcomingNodes and AvailableCapacity, and labels the Nodes of machines.
//   - nominations nominates pods for the nodes that are launched for them.
//   - drains drains the nodes that the autoscaler reclaims.
//   - marks taints the nodes that should run empty, and gives their pods deletion costs.
//   - stays writes to each Node why the autoscaler keeps it.
//   - ended deletes the Nodes of machines that have ended.
//   - nodepools lets Karpenter launch nodes while Drover does not serve the pods.
//
// Only the latest state is sent, so nothing is queued while the autoscaler is down. State that has to survive a
// restart is stored in Nodes: the machine's id in a label, a drain in a taint.
//
// The package does not decide how much capacity the cluster gets, and calls no provider. Start reading at Setup.
package rollup
