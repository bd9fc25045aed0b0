// Package bindings keeps drover-scheduler and other schedulers from binding pods into the same room. All bindings pass one ledger: those of
// other schedulers through a validating webhook, and the scheduler's own on their way to the API server. A refused pod stays pending, and
// its scheduler tries again.
//
// It never refuses a binding only because of a cache. If it does not answer, the API server stores the binding.
//
// Start reading at Install, and then at arbiter.admit.
//
// # Why a webhook
//
// A scheduler sees the other's bindings only after they are stored. A new node wakes the pending pods of both, and both fill it. Only the API
// server sees each binding in time. The scheduler's own bindings pass the ledger in the transport of its client, so in every profile and without a
// call. Each binding of another scheduler needs a call. A new leader does not know the bindings that were on their way.
//
//   - The cache lags, so it can only admit. Before a refusal, the leader reads the node and its pods from the API server. If that fails, the
//     webhook admits the binding.
//   - Bindings that compete for one node share a read. A binding waits for the next read, because the running one may still have a pod that is
//     gone.
//   - The API server sends no event if an admitted binding fails. So the ledger counts the pod for 5 s after the answer, or until the pod is bound
//     elsewhere or deleted.
//   - A member of a gang that waits for the others is not in the ledger, as it may never be bound. If its room is gone by then, it is scheduled
//     again.
//   - Only the leader has the whole ledger. So the Service selects a label that the leader moves to its own pod.
//   - A failed call shows no error. So the leader sends a binding in a dry run every 10 s, and checks that it arrives.
//   - A call whose packets are dropped takes a second. So until a probe has arrived, and after five failed ones in a row, a match condition selects
//     only the probe. A new leader starts with the last one's condition.
//   - The webhook has to go with the release. So the chart owns its configuration, and the scheduler only fills it in.
//
// # The room of a preemptor
//
// kube-scheduler reads only the nominations of its own pods, and binds the victims' replacements into the room that they leave. So the ledger keeps
// that room, for at most a minute from the first victim on the node. A nomination without a victim keeps nothing. The time has to be short, because
// for kube-scheduler a refusal is an error: it tries the same node again, and its pod neither preempts nor gets a new node.
package bindings
