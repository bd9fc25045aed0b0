// Package clusterstate gives the objects of a cluster to the roll-up and to the eviction rules. The manager, the simulator and the kubectl
// plugin all use it, so that they draw the same conclusions from the same objects. It never writes to a cluster.
// Start reading at Kinds and ForEvictions.
package clusterstate
