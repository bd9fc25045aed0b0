// Package backfill is the controller for ClusterQueues with the annotation fleet.lucy.sh/backfill. It shows workloads without quota their
// expected start. In a StrictFIFO queue, it also moves workloads to the front that delay no earlier start, and sets aside a head that can never fit.
//
// It never changes a quota, a priority or the spec of a workload without quota, and needs no admission check. Kueue alone keeps the
// reservation of the head, so without this controller the queue is plain StrictFIFO.
//
// Package quotaplan makes the plan. Only controller.go does I/O. Start reading at decide.
package backfill
