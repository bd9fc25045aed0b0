// Package nodetemplate predicts what a new node will really have, so that plans can count on it. It has three parts:
//
//   - Corrections learns how the resources and labels of a cluster's Nodes differ from their offerings.
//   - DeviceTemplates has the devices of offerings and machines, for pods that use Dynamic Resource Allocation. If the provider does not
//     describe the devices, DeviceLearner learns them from Nodes.
//   - PendingDaemons finds the machines on which the pod of a DaemonSet has no room, and checks that a new machine would have room.
//
// The package never changes the provider's offerings, and no cluster learns from another. It starts no replacement. It evaluates no claim:
// the cluster's allocator does, and the roll-up has the answers. Start reading at Corrections.Update.
//
// # Learning devices
//
//   - Trying a type takes as long as the launch and the start of the driver, plus 30 seconds. If a claim needs two drivers and one has published
//     its devices, the learner waits only 2 minutes for the other.
//   - A described offering is compared with its two newest nodes. If their devices serve fewer or more pods, plans use the real number.
//   - A template is stored, and follows the newest nodes. It is forgotten seven days after the type's last node has gone. If the type has no node,
//     it is also forgotten when the offering's image or other settings change.
//   - A node with fewer GPUs than listed may be broken. No claim is refused because of one such node, and its template is forgotten after an hour.
//   - Only answers without DeviceTaintRules are learned, so that a broken GPU does not change its type.
package nodetemplate
