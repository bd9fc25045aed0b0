// Package autoscaler has no code. Its folders are the reference infrastructure autoscaler, and its tests drive several of them together.
//
// The autoscaler receives the total demand of each cluster, plans for all clusters together, launches and reclaims machines through a
// provider, and reports to each cluster which machines are on their way. It never reads pods or nodes, never evicts pods, and never selects
// the nodes to reclaim: it sends candidates and a count, and the manager in the cluster selects.
//
// Clusters share only the stock of the offerings. Otherwise the input and the failures of one cluster do not affect the others.
//
// # Parts
//
// Start reading at engine. Each part uses only those that are listed before it.
//
//   - percluster: the interface of a provider that has separate offerings for each cluster.
//   - engine: a state machine without I/O, clock and goroutines. Its inputs are roll-ups, reports, provider events and lists of machines.
//     Its output for each cluster is a Work: records to store, provider calls to make, and a feed to publish.
//   - store: saves the records in a directory, in object storage or in the API server.
//   - ownership: which clusters this replica may work on.
//   - runner: carries out the Work. A crash does no harm, because it stores the records before it acknowledges a roll-up or calls the
//     provider.
//   - server: the gRPC interface. Serve starts all parts.
//   - replicas: elects a leader, or divides the clusters among several replicas.
//
// # Tests
//
// Most tests here use world in sim_test.go: a runner with its engine and store, a fake cloud, simulated clusters, and a clock that the test
// moves. Those that use live in server_test.go add the server, and run in real time. A test that needs only one part is in that part's folder.
package autoscaler
