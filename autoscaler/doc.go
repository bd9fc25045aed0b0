// Package autoscaler is the reference infrastructure autoscaler. It receives the total demand of each cluster, plans for all clusters
// together, launches and reclaims machines through a provider, and reports to each cluster which machines are on their way.
//
// Engine is a state machine without I/O, clock and goroutines. Its inputs are roll-ups, reports, provider events and lists of machines. Its
// output for each cluster is a Work: records to store, provider calls to make, and a feed to publish. Runner carries this out, and Server
// is the gRPC interface. A crash does no harm because Runner stores the records before it acknowledges a roll-up or calls the provider.
//
// Clusters share only the stock of the offerings. Otherwise the input and the failures of one cluster do not affect the others. Several
// replicas can divide the clusters among them, with a state store in object storage and an implementation of Replicas.
//
// The package never reads pods or nodes, never evicts pods, and never selects the nodes to reclaim: it sends candidates
// and a count, and the manager in the cluster selects.
//
// The code is in the packages engine, store, ownership, runner and server under internal/, each of which uses only earlier ones. Start reading at engine.
package autoscaler
