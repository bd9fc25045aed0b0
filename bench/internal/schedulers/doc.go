// Package schedulers compares the CPU time and the speed of drover-scheduler with kube-scheduler's: `make bench-scheduler`.
// docs/benchmarks.md has the loads and the results.
//
// Start reading at BenchmarkSchedulerCPU. shapes.go has the loads, sides.go the schedulers, and round.go measures one of them.
//
// # Method
//
// Each side is a process with an API server that keeps its objects in memory. The sides take turns, so each has all cores. The benchmark fails if a
// placement breaks a node's resources, a hard spread or required anti-affinity.
//
//   - CPU time is for the whole process, until it is idle. It includes bindings, events and CapacityRequests.
//   - Garbage collection can cost more than a whole round in a large cluster. So a round starts just after a collection, whose cost is measured. If
//     the round leaves garbage for a third of the next collection, a third of that cost is added to its CPU time.
//   - Pods a second are on the clock. All pods appear at once, and the time ends when the last is bound, or marked as unschedulable in the shapes
//     full and oversized. It leaves out the pauses between waves, the grace period of victims, and the share of the next collection.
//
// DROVER_BENCH_CPU_ROUNDS and DROVER_BENCH_CPU_PODS change the size. DROVER_BENCH_CPU_EARLIER adds a side: it is the absolute path of another build
// of drover-scheduler. If that cannot read the chart's configuration, DROVER_BENCH_CPU_EARLIER_CONFIG names another file.
//
// # Limits of the method
//
//   - The API server answers at once, and the pods of a round are within the burst of the rate limit. In a real cluster, the API server or that
//     limit can allow fewer pods a second. There, each unschedulable pod also stops the scheduler for one request.
//   - There are no kubelets, no webhooks and no leader election. The status updates of kubelets and the deletion of pods would add about the same
//     CPU time to each side, which brings a ratio closer to 1.
//   - All pods are in one namespace. Coscheduling reads all pods of the namespace for each member of a gang, so its peers would do better with many
//     namespaces.
//   - The machine has to be idle. Beside other work, two sides with the same program differed by a factor of up to 1.7 in a round.
//   - No pod has a device. The API server shares the cores with the scheduler.
package schedulers
