// Package membership makes a process a member of a WatchGroup: it renews the member's Lease, watches its
// VirtualNodeSlice and writes the status of the slice. Package sharding makes the decisions.
//
// A process without a controller-runtime manager uses the package directly, and divides keys, such as the names of
// clusters. For the controllers of a manager, package sharded adds caches: it implements Caches.
//
// Start reading at Member.Run, then Member.proceed.
package membership
