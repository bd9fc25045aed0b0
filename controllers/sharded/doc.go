// Package sharded runs a controller-runtime controller on all replicas at the same time. At any time, each object is owned by one
// replica, which is called a member. A reconcile sees at least what the previous owner of its object has read and written.
//
// A controller needs five changed lines: import this package, call New with Options.CompleteReads, put the Group's NewCache and NewClient
// into ctrl.Options, and call ControllerManagedBy instead of the builder of controller-runtime. Kinds that are not in the WatchGroup use the
// standard cache and client of controller-runtime. If the Options name no WatchGroup, all kinds use the standard cache and client.
// Before you install a controller, go through the checklist in docs/guides/sharded-controller.md.
//
// What changes for a reconciler:
//
//   - It is called only for objects that this member owns. Builder.OnLost reports the objects that move to another member.
//   - Get reads objects that this member owns from the cache. It reads from the API server if another member owns the object, or if
//     the cache does not have the object. So NotFound means that the object does not exist.
//   - List and Watches include all objects, so the member caches the whole kind. OwnObjects and Builder.WatchesOwn avoid that. List
//     waits while the caches are incomplete. Without Options.CompleteReads, a reconcile and its handlers get only the member's own objects.
//   - A write fails with ErrFenced or ErrNotOwned once the member may not write any more. Writes need the context that
//     Reconcile was called with.
//   - A write that adopts an existing child first transfers the child to this member. An Update then fails once with a conflict,
//     and the reconcile is repeated.
//
// If the objects of a controller are not labelled, the members can divide its requests by keys instead: see Keys.
//
// The package does not assign Virtual Nodes and does not label objects: internal/sharding/watchgroup does both.
//
// # Where to start
//
// Read sharding.Member first: it decides what to list, watch, reconcile and write. Package membership renews the Lease, exchanges the
// VirtualNodeSlice with the coordinator, and carries out what the sharding.Member decides. In this package:
//
//   - member_caches.go and watch.go fill the cache of each kind, which is in kind.go. namespaces.go limits it to some namespaces.
//   - informer.go calls the event handlers. progress.go tracks which events were handled, which sets the priority of objects after a handoff.
//   - reconcile.go drops the requests for objects of other members. lost.go reports the objects that have left.
//   - get.go and list.go handle reads, and guard.go checks writes.
//   - full_cache.go has the objects of all members, for list_complete.go and for the events in relay.go. freshness.go keeps reads in order.
//   - transfer.go explains how a child is moved to the Virtual Node of its parent.
//
// # Terms in the comments
//
// A member "serves" a Virtual Node if it owns the Virtual Node and its caches are complete for it. A member "drains" a Virtual Node
// while it finishes its work there, before the next owner starts. The "member's lock" is the lock of membership.Member. Its methods
// Do, DoWork and Look hold that lock while they run the function passed to them.
package sharded
