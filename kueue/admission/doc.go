// Package admission implements the Kueue admission check fleet.lucy.sh/available-capacity: a workload with reserved quota is
// admitted when the fleet has capacity for it.
//
// One pass first holds capacity for the pods that admitted workloads lack (admitted.go). Then it decides about the waiting workloads of all
// checks and of the ProvisioningRequest class, in one order (order.go). It compares each with the free room on Ready nodes
// and with AvailableCapacity, without what was promised before. A promise of nodes is kept until the nodes are on their way,
// and promised room until the pods have their nodes, so that several workloads are not admitted for the same nodes.
//
// The package never admits workloads (Kueue does, when all checks are Ready), never launches nodes itself, and never writes the check's
// state of a workload that is evicted, finished or without quota. AvailableCapacity is not a reservation: promises are known only to this check.
//
// A workload is first assessed, which changes nothing: it has room on Ready nodes, has certain stock, may get nodes, or has no capacity. Then the
// pass acts on that: it promises nodes, requests them with a booking.Booking and waits until they are Ready, lets an old gang collect
// them, or lets the workload wait.
//
// Before the pass acts, the fallback assesses the queue's other flavors, and moves a workload without capacity to one that has some. It also
// does that for the ProvisioningRequest class (class.go). Start reading at fallback.consider.
// kueue/internal/courses has what it stores, and kueue/internal/workloads sends a workload back to its queue.
//
// assess, Decide and Ledger are pure; start reading at assess, then at round.run. A round reads the cluster, calls them, and writes the results.
package admission
