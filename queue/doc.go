// Package queue is a durable work queue in object storage: in a directory, or in any other bucket that gocloud.dev/blob supports. It works like
// client-go's workqueue, but the keys survive a restart.
//
//   - A key that is added twice is reconciled once, with the higher priority and the earlier time.
//   - A key is not reconciled concurrently. If it is added during that time, it is reconciled again afterwards.
//   - After an error, a key is retried with exponential back-off and jitter. After a number of attempts, it becomes a dead letter.
//   - If a process ends while it reconciles a key, another one retries it. So a key may be reconciled more often than it was added, but never
//     less often.
//
// A Queue adds keys. A Dispatcher passes due keys to a Reconciler: a function, or a stateless gRPC service (Remote). A Resync adds all keys
// once per period, evenly distributed.
//
// docs/queue.md has an example and the guarantees; docs/design/entries-have-new-names.md has the reasons for this layout:
//
//	due/<priority>/<time>/<attempts>-<key>-<id>   an entry: a queued key, in the order of processing
//	queued/<key>                                  the marker of a key: the name of its entry
//	in-progress/<key>/<id>                        a claim: a dispatcher is processing an entry
//	dispatchers/<name>/<id>                       the lease of a dispatcher
//	dead-letter/<key>                             a key that is not retried
//	resync/<name>                                 the progress of a Resync
//
// Start reading at Queue.Add, then Dispatcher.Pass and Dispatcher.work.
package queue
