// Package schedulers compares the CPU time and the speed of drover-scheduler with kube-scheduler's: `make bench-scheduler`.
// docs/benchmarks.md has the method and the results.
//
// Start reading at BenchmarkSchedulerCPU. shapes.go has the loads, sides.go the schedulers, and round.go measures one of them.
package schedulers
