// Package watchgroup is the coordinator of WatchGroups. It assigns Virtual Nodes to members, as package sharding decides, and labels objects
// with their Virtual Node. It never writes an object because members come or go.
//
// Reconciler writes the members' slices. It has no state that it could not lose: it reads the slices, Leases and Pods of a group, asks
// sharding.Coordinator for the next writes, and makes them. Labeler is the mutating webhook, which every replica serves; it labels new
// objects. Backfill labels all others that take part. Both label only for groups that have a member: see labelling.go.
//
// Admission policies in manifests/chart/coordinator protect the labels, also while no coordinator runs. The leader registers the webhook:
// see registrar.go. If it is not given that right, an administrator applies what WebhookConfiguration returns.
//
// The reasons for the rules about labels:
//
//   - Each resource has its own optIn, because a controller reconciles all objects of its own resource, but only the Pods that it owns. The
//     coordinator caches the metadata of the other Pods, too.
//   - A label is never removed, because the member would see a deletion while it may still be reconciling the object. So after a change from All to
//     Owned, members still cache the old objects.
//   - The webhook labels only new objects. A member that saw a parent before its children would create them again, and a webhook has no time to
//     look for children. So an object that opts in later waits for Backfill, which labels children first.
//   - The policies are static, so they apply to all resources that the coordinator may patch.
//   - The coordinator creates the webhook's configuration, and the chart does not. Helm would refuse a configuration that an administrator has
//     applied, and a tool for GitOps would undo the coordinator's changes. So the Job of an uninstall has to delete it.
//   - A webhook that hangs must not delay the rest of the cluster, or make each create of a member time out. So a match condition keeps objects from
//     the webhook, and two calls fit into requestTimeout. The configuration therefore changes with optIn and namespaces.
//   - After a failed call of the webhook, the API server creates the object and returns no error. So the coordinator probes the webhook every ten
//     seconds. It uses a dry run of a VirtualNodeSlice, because it may not create objects of the groups' resources.
//   - With ShardRange, members also filter by themselves. An API server without the feature gate ignores the selector, and metadata.shardInfo does
//     not always show that.
//
// Start reading at Reconciler.Reconcile, then observe.go. For labels, start at label.go.
package watchgroup
