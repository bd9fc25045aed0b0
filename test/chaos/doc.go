// Package chaos injects faults into the sharded controller of examples/parentchild: kill -9, processes that are suspended for
// longer than a Lease, partitions, rolling restarts, crashes of coordinators, restarts of the API server. The programs are real
// processes on a real control plane. Meanwhile the test creates, changes and deletes Parents, and has some adopt a Child. The
// records of the members and the changes in etcd make one history, which internal/sharding/history checks for violations of I1 to I7.
//
// DROVER_CHAOS is the duration (default: two minutes), DROVER_CHAOS_PARENTS the number of Parents at the start, and
// DROVER_CHAOS_SEED the seed of the faults. After a failure, the test prints the seed and keeps all files.
//
// The test binary is also the program of the members: see member_test.go. Start reading at chaos_test.go.
package chaos
