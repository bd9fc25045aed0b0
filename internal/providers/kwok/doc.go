// Package kwok is a provider of simulated nodes: a machine is a Node object in the cluster's API server, which the kwok
// controller keeps Ready. It can simulate the faults of a cloud: slow and failed launches, limited stock, lost machines, and
// events that are lost, repeated or out of order. The faults are configured, and reproducible with a seed.
//
// It also stands in for DRA drivers: it publishes the devices of an offering as ResourceSlices of each Node.
//
// It stores no state. After a restart it finds its machines in the annotations of the Nodes, and in the requests that the
// autoscaler repeats.
//
// Each Node has the label fleet.lucy.sh/provisioned with the machine's ID; Nodes in the earlier form have
// fleet.lucy.sh/kwok-machine instead. The provider changes only Nodes that have one of them and its own provider ID. It never sets the
// label fleet.lucy.sh/machine, which belongs to the manager. It neither lists nor launches in a cluster where another provider has Nodes.
//
// Start reading at Provider.
package kwok

// Rights of the provider in a cluster. The integration tests run it with exactly these. The chart's folder kwok-devices has the right
// to create ResourceSlices, as few installations need it.
//
// +kubebuilder:rbac:groups="",resources=nodes,verbs=list;watch;create;patch;delete
