// Package backfill is the controller for ClusterQueues with the annotation fleet.lucy.sh/backfill. It shows workloads without quota their
// expected start. In a StrictFIFO queue, it also moves workloads to the front that delay no earlier start, and sets aside a head that can never fit.
//
// It never changes a quota, a priority or the spec of a workload without quota, and needs no admission check. Kueue alone keeps the
// reservation of the head, so without this controller the queue is plain StrictFIFO.
//
// Package quotaplan makes the plan. Only controller.go does I/O. Start reading at decide.
//
// # Why a move is the condition Evicted
//
// A team that writes its real capacity as the quota never has a workload at the check. So backfill has to work without a check, an autoscaler
// or a feature gate. Kueue sorts by the time of the condition Evicted, so a move costs one write. That order is Kueue's implementation, and not
// its API: TestKueueBackfillWithinTheQuota pins it, and the controller stops moving in a queue where moves fail.
//
// If the manager stops, the moved workloads stay at the front. So the controller moves none that Kueue is known to refuse. A gang that has to
// borrow has no reservation, and nothing is backfilled behind a higher priority. The other ways are worse:
//
//   - BestEffortFIFO, with requeueAt on all workloads that have to wait, writes to each of them. They stay stuck after a crash.
//   - If a backfill got the priority of the head and did not fit after all, Kueue would preempt for it. A crash would leave the priority raised.
//   - If a head of a higher priority were set aside during a backfill, Kueue would also admit the long jobs behind the backfill.
//   - A Workload that never fits could stop the other queues for a gang that borrows. That delays teams within their own quota, and overrides
//     Fair Sharing.
//   - Placeholders that hold quota can preempt, and count as usage.
package backfill
