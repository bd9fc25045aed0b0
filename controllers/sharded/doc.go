// Package sharded runs the controllers of controller-runtime on all replicas at the same time. At any time, each object is owned by one
// replica, which is called a member. A reconcile sees at least what the previous owner of its object has read and written.
//
// A program needs one changed line:
//
//	mgr, err := sharded.NewManager(config, options) // was ctrl.NewManager
//
// The environment variable DROVER_WATCH_GROUP names the WatchGroup. Kinds that are not in that group use the standard cache of
// controller-runtime. Before you install a controller, go through the checklist in docs/sharded-controller.md.
//
// What changes for a reconciler:
//
//   - It is called only for objects that this member owns. Builder.OnLost reports the objects that move to another member.
//   - Reads include all objects, as with one replica. They wait while the caches are incomplete after a handoff.
//   - A write fails with ErrFenced or ErrNotOwned once the member does not own the reconciled object any more. That check needs the context
//     that Reconcile was called with.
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
//   - manager.go takes charge of each controller. controller.go runs it, in the role that role.go decides.
//   - rollout.go decides when the process joins its group. Until then, manager_cache.go is a standard cache.
//   - member_caches.go and watch.go fill the cache of each kind, which is in kind.go. cache_options.go and namespaces.go limit it.
//   - informer.go calls the event handlers. progress.go tracks which events were handled, which sets the priority of objects after a handoff.
//   - reconcile.go drops the requests for objects of other members. lost.go reports the objects that have left.
//   - get.go and list.go handle reads, and guard.go checks writes. write_result.go reports them to the next owner.
//   - full_cache.go knows the objects of all members: for list_index.go, list_complete.go, and the events in relay.go. freshness.go keeps
//     reads in order.
//   - transfer.go explains how a child is moved to the Virtual Node of its parent.
//
// # Terms in the comments
//
// A member "serves" a Virtual Node if it owns the Virtual Node and its caches are complete for it. A member "drains" a Virtual Node
// while it finishes its work there, before the next owner starts. The "member's lock" is the lock of membership.Member. Its methods
// Do, DoWork and Look hold that lock while they run the function passed to them.
package sharded
