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
// Start reading at Reconciler.Reconcile, then observe.go. For labels, start at label.go.
package watchgroup
