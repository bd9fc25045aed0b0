// Package sharded runs a controller-runtime controller on all replicas at the same time. Each object has one owner among
// them at any time, and a reconcile sees at least what the previous owner has read and written.
//
// A controller needs five changed lines: the import, New, its NewCache and NewClient in ctrl.Options, and
// ControllerManagedBy in place of the builder's. Kinds that are not in the WatchGroup use the stock cache and client.
// Without a WatchGroup in the Options, all kinds do.
//
// What changes for a reconciler:
//
//   - It is called only for objects that this member owns.
//   - Get reads objects that this member owns from the cache, and all others from the API server, also if the cache
//     does not have the object. So NotFound means that the object does not exist.
//   - List in a reconcile returns the objects that this member owns, and waits while caches are incomplete. Outside of
//     a reconcile, as in a webhook, it returns all objects, from the API server.
//   - A write fails with ErrFenced or ErrNotOwned once the member may not write any more. Writes need the context that
//     Reconcile was called with.
//   - A write that adopts an existing child first brings the child to this member. An Update then fails once with a conflict,
//     and the reconcile is repeated.
//
// A controller whose objects are not labelled divides keys instead: see Keys.
//
// The package does not assign Virtual Nodes and does not label objects: controllers/watchgroup does. When an object
// goes to another member, no event handler is called.
//
// # Where to start
//
// Read sharding.Member first: it decides what to list, watch, reconcile and write. Package membership renews the Lease,
// exchanges the slice with the coordinator, and handles the Member's Ready. In this package, caches.go and watch.go fill
// the caches of kind.go, informer.go calls event handlers, handled.go sets the priority of objects that have moved,
// reconcile.go drops requests for objects of other members, read.go handles reads, and client.go checks writes.
// transfer.go explains how a child gets to the Virtual Node of its parent.
package sharded
