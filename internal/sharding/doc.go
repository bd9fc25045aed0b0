// Package sharding divides the objects of a controller among its replicas, the members of a group. Each object has
// one owner at any time, and a reconcile sees at least what the previous owner has read and written. The package
// follows "Cache-Consistent Dynamic Load Balancing for Kubernetes Controllers". Comments and tests give the sections of
// that paper, and explain differences.
//
// The package has only pure logic: no client, clock, goroutine or randomness. Events and clock readings are its
// inputs; writes, lists and decisions its outputs. The I/O is in internal/sharding/watchgroup for the coordinator, and in
// internal/sharding/membership and controllers/sharded for the members.
//
// # From an object to its owner
//
// An object has a hash key (HashKey). The first level of the two-level hash maps the key to one of V Virtual Nodes
// (VirtualNodeOf). The result is written to a label of the object, which changes only if the object is adopted. The second level maps
// Virtual Nodes to members (Assignment). When members join or leave, only this level changes, and no object is
// written. Balanced is the default; ConsistentHash is the paper's ring. Buckets keep label selectors short when V is
// large. HashRanges are another first level, which the API server computes itself, so that objects need no label.
//
// # Handoff
//
// Each member has a Slice. The Coordinator writes the Virtual Nodes that the member owns, should prefetch, or should
// release. The member responds in the status. A Virtual Node moves from A to B in three epochs:
//
//	epoch e    B: Incoming   B lists and watches; A continues to work. B responds: Warm.
//	epoch e+1  A: Draining   A starts no new work, finishes, and responds: Released, with its last versions.
//	epoch e+2  B: Owned      B starts as soon as its caches have these versions.
//
// B needs no list between the end of A's work and the start of its own. If A has crashed, its last versions are
// unknown. Its slice is then emptied, and B gets the grant without versions, so it lists before it starts.
//
// The Coordinator has no state. Each Step takes all slices and members, and returns the next writes. The coordinator
// may crash after any of them, and two coordinators may run at the same time: see Coordinator.
//
// # One owner at any time
//
// There are two rules. A Virtual Node is granted only if no slice shows that another member may still work on it. And
// a slice is valid for one session of its member. A member that does not renew its Lease in time (Fence) stops before
// the Lease expires, and starts a new session, in which it owns nothing at first.
//
// No client can prevent one case: a process is suspended after MayWrite has returned and before the request is sent,
// and sends it much later. The API server rejects such a write if the object has changed since. An admission policy
// that compares the sessions of the writer and the owner rejects it always.
//
// # Consistent reads
//
// A reconcile starts, and reads use the caches (section 5.5), when the caches have what the previous owner has read and
// written. Virtual Nodes that do not move never wait.
//
// # Where to start
//
// Read Slice, then Coordinator.Step, then Member and its Ready. The transcripts in testdata show complete handoffs.
// simulation_test.go runs millions of steps with members, coordinators, faults and objects, and package
// internal/sharding/history checks the records for the invariants I1 to I7.
package sharding
