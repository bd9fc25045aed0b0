// Package rollup connects one cluster to the infrastructure autoscaler. Each of its jobs is a package in internal/, and imports only those
// above it in this list:
//
//   - fleetclient receives the autoscaler's feed, and sends reports about machines.
//   - publisher counts the cluster's demand, sends it, and acknowledges the CapacityRequests in it.
//   - buffers adds CapacityBuffers and CapacityQuotas to the demand.
//   - feedsync writes UpcomingNodes and AvailableCapacity, and labels the Nodes of machines.
//   - nominations nominates pods for the nodes that are launched for them.
//   - drains drains the nodes that the autoscaler reclaims.
//   - nodelifecycle taints the nodes that should run empty, and gives their pods deletion costs. It also writes to each Node why the
//     autoscaler keeps it, and deletes the Nodes of machines that have ended.
//   - karpenterfallback lets Karpenter launch nodes while Drover does not serve the pods.
//
// Only the latest state is sent, so nothing is queued while the autoscaler is down. State that has to survive a
// restart is stored in Nodes: the machine's id in a label, a drain in a taint.
//
// The package does not decide how much capacity the cluster gets, and calls no provider. Start reading at Setup.
package rollup
