// Package replicas injects faults into three replicas of the autoscaler: kill -9, processes that are suspended for longer than a
// Lease, partitions, restarts. They run on a real control plane, with the coordinator and object storage. Meanwhile clusters send
// roll-ups for more and more machines.
//
// In the end, the test checks how long each cluster had no replica that plans for it, and that each machine was launched once and
// is in the stored state.
//
// standby_test.go does the same for a leader with a standby, whose state is in the API server, and moves a state there and back.
//
// DROVER_CHAOS_SEED is the seed of the faults. After a failure, the test prints it and keeps the logs.
//
// Start reading at TestThreeReplicas.
package replicas
