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
// # What a reconciler may rely on
//
//   - The reconciler is called for an object on one member at a time. If the Lease is lost, the contexts of all reconciles end, and the member
//     rejoins by itself.
//   - Get takes the member's own objects from the cache. All others, and those that the cache lacks, come from the API server. The exception is an
//     object that the member has just created: as with one replica, it is NotFound until lists have it.
//   - After a handoff, a Get waits until the cache has everything that the previous owner has read or written in that Virtual Node. A List waits
//     for all of the member's Virtual Nodes. Indexes work in all lists.
//   - Objects of other members can lag behind their writes, as in any cache. But a List is not older than an event of that kind on this member, or
//     than an object that Get has returned. It shows one state of the kind, never a mix of two. So if two objects are deleted at the same time on two
//     members, at least one finalizer sees both deletions. If the cache is limited to namespaces, that holds within each namespace.
//   - A Get of another member's object is always current, so a list may still have an object after a NotFound.
//   - A member reconciles a request for a deleted object if it owned the object and has seen its deletion, or if it has children of the object.
//     Any other request without an object goes to the member that would own an object of that name.
//   - A reconcile may write any object, also one of another member. As with several workers, use the resourceVersion to avoid lost updates.
//     Each write may take spec.lease.requestTimeout of the WatchGroup.
//   - With NewManager, a write outside of a reconcile is sent without a check. Without NewManager, a write to a kind of the group fails unless the
//     member owns the object, or a controller of the Builder sends it. Unguarded turns all checks off.
//   - The manager's clients, event handlers and index functions do not see Drover's two labels. Neither do clients built from its GetConfig.
//   - A handler of all objects gets each change once, and in order. When a member takes objects over, its handlers get a Create for each of them.
//     Changes that the previous owner has not handled get normal priority, also after a crash. The other objects get low priority.
//   - Each object of the kind in For is reconciled at its own time within the cache's SyncPeriod. Options.Resync has more settings.
//
// docs/sharding-reference.md#limits has the exceptions.
//
// # Why reads work in this way
//
// A controller that was written for one replica takes a list for complete. If a finalizer lists the other users of a database and finds none, it
// drops the database. So lists and watches are complete, except with OwnObjects and WatchesOwn. A forgotten option costs CPU time, and not data.
//
//   - A list asks an index of all objects, takes own objects from the member's cache, and reads the others one by one. A list from the API server
//     in each reconcile is too slow, and cannot use field indexes. A cache of all objects would save no memory.
//   - That result counts only if each object has the version that the index has, so a list may wait and be repeated. Merged from two caches, it
//     could show a state that never existed.
//   - Caches learn up to eight indexes of a kind, for the labels that lists select by. A scan of all entries would take as long on each of nine
//     members as on one replica.
//   - A handler takes all objects from one informer, also the member's own. With two informers, it could get an old event last. That costs a second
//     watch, but both caches share their objects.
//   - No read is older than a change that the controllers have seen elsewhere. With one replica, too, a reconcile that sees a change also sees all
//     earlier changes of the kind. So a list blocks while a watch reconnects, and a Get may go to the API server.
//   - Get does not find a new object before lists do, because operators take that Get for the sign that their lists have the object.
//   - The program does not see the labels, because it would take them for a change by a user, or copy them into its pods. For clients other than
//     the manager's cache, responses that have the labels are parsed twice.
//   - OnLost goes through the controller's queue. Otherwise a reconcile that is still running could start again what the call has ended. So the call
//     may come after the next owner's first reconcile.
//   - A member that was ready stays ready, and a member whose list fails in the API server is ready, too. The list may need a conversion webhook
//     that the members serve. The cost is that a rollout goes on while the API server fails.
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
