// Package queue is a durable work queue in object storage: in a directory, or in any other bucket that gocloud.dev/blob supports. It works like
// client-go's workqueue, but the keys survive a restart. It needs no cluster, no database and no leader election.
//
// A Queue adds keys. A Dispatcher passes due keys to a Reconciler: a function, or a stateless gRPC service (Remote). A Resync adds all keys
// once per period, evenly distributed. The example shows a Queue and a Dispatcher. To import the package, see
// docs/sharded-controller.md#get-the-module.
//
// # Storage
//
// Only one process at a time can use a directory. Any number of processes can share a bucket. Pass its URL to Open, and import its driver, such as
// gocloud.dev/blob/s3blob. The storage must be strongly consistent and support conditional creation of objects, as S3, Google Cloud Storage and
// Azure Blob Storage do.
//
// Disable versioning and soft delete of the bucket, or let old versions expire. Otherwise the bucket keeps all deleted objects.
//
// # Guarantees
//
//   - When Add returns nil, the key is stored, and at least one call for it begins after Add was called. After an error, the key may be queued or
//     not.
//   - A key that is added again before its call begins is reconciled once, with the highest priority and the earliest time. After concurrent Adds
//     or a crash, it may be reconciled twice. A key that is added during its call is reconciled again afterwards.
//   - There is one call for a key at a time. A Dispatcher that cannot renew its lease cancels its calls. If the Reconciler ignores its context,
//     two calls may overlap.
//   - A failed call is repeated with exponential back-off and jitter. By default, the key becomes a dead letter after 10 failures in a row.
//   - If a process ends during a call, that counts as a failure, and another process repeats the call. So a key may be reconciled more often than it
//     was added, but it is never lost.
//   - Item.NotBefore is only as exact as the clocks of your hosts. Leases need no synchronized clocks.
//
// # Dead letters
//
// Create an alert for a growing number of objects in dead-letter/. Queue.DeadLetters lists them, Queue.Add retries one, and Queue.Forget deletes one.
//
// # Costs
//
// Adding a key takes 2 writes and 2 reads. Processing it takes 1 write, 1 list, 1 read and 4 deletions. At the prices of S3 ($0.005 for 1,000
// writes or lists, $0.0004 for 1,000 reads), this is $0.021 for 1,000 keys. An idle Dispatcher costs about $8 a month. A longer Poll and Lease
// reduce this.
//
// Keys are listed by their due time, so a Dispatcher does not read the keys that wait. BenchmarkParkedKeys in bench/ measures their cost.
//
// # Objects
//
// Later releases can read this layout. A Dispatcher logs an object in due/ that it cannot parse, and leaves it there.
//
//	due/<priority>/<time>/<attempts>-<key>-<id>   an entry: a queued key, in the order of processing
//	queued/<key>                                  the marker of a key: the name of its entry
//	in-progress/<key>/<id>                        a claim: a dispatcher is processing an entry
//	dispatchers/<name>/<id>                       the lease of a dispatcher
//	dead-letter/<key>                             a key that is not retried
//	resync/<name>                                 the progress of a Resync
//
// The name of an entry has a random part, and is used only once. To change an entry, the queue creates a new object, and then deletes the old one.
// The reason is that not every storage can delete an object only if it is unchanged. With a fixed name, a Dispatcher that was suspended could
// delete a key that was added again meanwhile. The new names cost three writes for each key instead of two. After a crash, the marker of a key
// may stay until the next Add.
//
// Start reading at Queue.Add, then Dispatcher.Pass and Dispatcher.work.
package queue
