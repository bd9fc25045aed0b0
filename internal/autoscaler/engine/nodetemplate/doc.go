// Package nodetemplate predicts what a new node will really have, so that plans can count on it. It has three parts:
//
//   - Corrections learns how the resources and labels of a cluster's Nodes differ from their offerings.
//   - DeviceTemplates has the devices of offerings and machines, for pods that use Dynamic Resource Allocation. If the provider does not
//     describe the devices, DeviceLearner learns them from Nodes.
//   - PendingDaemons finds the machines on which the pod of a DaemonSet has no room, and checks that a new machine would have room.
//
// The package never changes the provider's offerings, and no cluster learns from another. It starts no replacement. It evaluates no claim:
// the cluster's allocator does, and the roll-up has the answers. Start reading at Corrections.Update.
package nodetemplate
