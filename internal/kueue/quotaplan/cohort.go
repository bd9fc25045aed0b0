package quotaplan

import (
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Never is the end of a workload without a time limit, and the start of one that waits for it. Two such times can be added.
const Never = time.Duration(1<<62 - 1)

// Depth is how many waiting workloads of each queue get a start.
const Depth = 50

// Cell is a resource in a flavor. Kueue has a quota for each.
type Cell struct {
	Flavor   string
	Resource corev1.ResourceName
}

// Amounts has an amount for each cell.
type Amounts map[Cell]int64

// Quota is what a ClusterQueue or a Cohort has in one cell. A limit that is nil is not set.
type Quota struct {
	Nominal            int64
	Borrowing, Lending *int64
}

// QuotaOwner is a ClusterQueue or a Cohort.
type QuotaOwner struct {
	// Parent is nil for the root.
	Parent *QuotaOwner
	Quotas map[Cell]Quota
}

// Cohort is a tree of cohorts with all its queues, or one queue without a cohort.
type Cohort struct {
	// Cohorts are all owners that are no queue.
	Cohorts []*QuotaOwner
	Queues  []*Queue
}

// Reclaim says which workloads of other queues Kueue preempts, to get back a queue's nominal quota.
type Reclaim int

// The values of Reclaim.
const (
	ReclaimNever Reclaim = iota
	ReclaimLowerPriority
	ReclaimAny
)

// Queue is a ClusterQueue with its workloads.
type Queue struct {
	QuotaOwner
	// Strict is true for StrictFIFO.
	Strict bool
	// Backfills is true if workloads may move to the front.
	Backfills bool
	// PreemptsLower is true if Kueue preempts lower priorities within the queue.
	PreemptsLower bool
	Reclaim       Reclaim
	// PreemptsFirst is true if Kueue may preempt in one flavor although another has room.
	PreemptsFirst bool
	// WaitsUnordered is true if workloads wait that are not in Waiting, as their order is unknown.
	WaitsUnordered bool
	Running        []Running
	// Waiting is in Kueue's order, with moved workloads at their own places.
	Waiting []*Job
}

// Running is a workload that has quota.
type Running struct {
	Uses     Amounts
	Priority int32
	// End is when it has released its quota at the latest.
	End time.Duration
	// Stops is how long it keeps its quota after a preemption.
	Stops time.Duration
}

// Job is a workload that waits for quota.
type Job struct {
	Priority int32
	// Rank is its place among all waiting workloads of the cohort.
	Rank int
	// Parts get their flavors one after another. Each is a pod set, or a group of pod sets that share their flavors.
	Parts []Part
	// Lasts is how long it holds its quota at most.
	Lasts time.Duration
	// Stops is how long it keeps its quota after a preemption.
	Stops time.Duration
	// Movable is true if it may move to the front, and Moved if it is there already.
	Movable, Moved bool
	// Inexact is true if free quota does not prove that Kueue admits it, or if it may take more than its options say.
	Inexact bool
}

// Part has the options of some pods, in the order in which Kueue tries them.
type Part []Option

// Option is the quota that a part needs with one choice of flavors: for all its pods, and for the fewest with which Kueue admits it.
type Option struct{ All, Least Amounts }

// after adds a duration to a time.
func after(t, d time.Duration) time.Duration { return min(t+d, Never) }

// planned returns the waiting workloads that get a start.
func (q *Queue) planned() []*Job { return q.Waiting[:min(len(q.Waiting), Depth)] }

// most returns the most that the part takes of each cell, whichever option it gets.
func (p Part) most() Amounts {
	most := Amounts{}
	for _, option := range p {
		for cell, amount := range option.All {
			most[cell] = max(most[cell], amount)
		}
	}
	return most
}

// most returns the most that the workload takes of each cell, whichever flavors it gets.
func (j *Job) most() Amounts {
	most := Amounts{}
	for _, part := range j.Parts {
		most.add(part.most())
	}
	return most
}

func (a Amounts) add(more Amounts) {
	for cell, amount := range more {
		a[cell] += amount
	}
}

func (a Amounts) overlaps(other Amounts) bool {
	for cell, amount := range a {
		if amount > 0 && other[cell] > 0 {
			return true
		}
	}
	return false
}
