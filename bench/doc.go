// Package bench has Drover's benchmarks. Plain `go test` only compiles them.
//
//	go test -run '^$' -bench Plugin -benchtime 1x ./bench/...
//
// BenchmarkPlugin measures by how much the plugins CapacityRequest and PlannedNodes slow down the scheduler. Start reading there.
// BenchmarkAffinity does the same for the plugin VNAffinity and pods that it does not affect.
//
// BenchmarkSchedulerCPU, in internal/schedulers, compares the CPU time and the speed of drover-scheduler with kube-scheduler's:
// `make bench-scheduler`.
//
// These benchmarks measure sharded controllers, with the real coordinator and the sample controller of examples/parentchild:
//
//   - BenchmarkHandoff: how long no member reconciles an object during its handoff, and how long all handoffs of a new member take;
//   - BenchmarkMembers: how much more work nine members do than one, if each has a rate limit;
//   - BenchmarkUnlimited: speed, CPU time and memory without a rate limit, beside plain controller-runtime;
//   - BenchmarkFootprint: memory and watch traffic of one of one, three and nine members;
//   - BenchmarkLeaveAndCrash: how long no member reconciles an object after its owner leaves or crashes;
//   - BenchmarkPendingAtCrash: how long changes wait that a member had not handled when it crashed.
//
// Each takes one or two minutes on an idle machine. Their comments explain the results. sharding_rig_test.go has the shared code,
// and sharding_member_test.go the member.
//
// BenchmarkThroughput compares one, three and nine members of an unchanged operator with a plain replica, each with the same cap on its
// CPU time: `make bench-throughput`. BenchmarkKubeRay, in test/adoption, measures a public operator: `make bench-kuberay`.
//
// BenchmarkMemory measures the memory of Drover's programs by the number of pods. It needs `make binaries`.
//
// BenchmarkManager measures the manager with 250,000 pods, and BenchmarkDeletion the deletion of 10,000. They need `make binaries`.
//
// BenchmarkBindingWebhook measures how many pods kube-scheduler binds in a second, with and without the webhook. It needs `make binaries`.
//
// BenchmarkTakeover measures how soon a standby of the scheduler binds a pod after the leader's Lease has ended. It needs `make binaries`.
//
// BenchmarkFallback measures how soon Kueue admits a job in its second flavor when the first is sold out. It needs `make binaries`.
//
// BenchmarkBacklog measures what 1,000 Jobs that wait at the admission check cost other queues. BenchmarkShape compares the check with one that
// is Ready at once, for 1,000 short workloads. They need `make binaries`.
//
// BenchmarkReplicas measures how three replicas of the autoscaler divide clusters, work and memory.
//
// BenchmarkParkedKeys measures the cost of waiting keys for the dispatcher of a queue. It needs no cluster.
//
// BenchmarkSimulator measures the price of a pod and the engine's CPU time in a cluster with ten times the services. It needs no cluster.
//
// BenchmarkDay compares the bill of a simulated working day with its lower bound: `make bench-day`. It needs no cluster.
//
// BenchmarkKarpenter, in internal/day, simulates the same day with Karpenter: `make bench-day-karpenter`. It needs no cluster.
//
// BenchmarkPooling, in internal/pooling, compares ways to divide GPU machines among clusters: `make bench-pooling`. It needs no cluster.
//
// The command in bench/scale measures large clusters and fleets, beside the last release: `make bench-scale`.
//
// The command in bench/commands measures kubectl drover and the simulator at two sizes: `make bench-commands`.
//
// BenchmarkGangs compares Drover's MultiKueue dispatcher with Kueue's own: `make bench-gangs`.
//
// BenchmarkPeers compares Drover with Karpenter and takes hours: `make bench-peers`. docs/benchmarks.md explains the results.
//
// The environment variables DROVER_BENCH_OBJECTS, _ROUNDS, _SECONDS, _BUDGET and _CAP change the size of the sharding benchmarks.
// DROVER_BENCH_PROFILES names a directory for CPU profiles.
package bench
