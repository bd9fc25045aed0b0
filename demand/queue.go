package demand

import (
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
)

// newQueue returns the Writer's work queue of pod UIDs. The queue prefers the pods whose UID is a key of prioritized.
func newQueue(opts Options, prioritized *sync.Map) workqueue.TypedRateLimitingInterface[types.UID] {
	queue := workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[types.UID]{
		Clock: opts.Clock,
		Queue: &priorityQueue{prioritized: prioritized},
	})
	delayingQueue := workqueue.NewTypedDelayingQueueWithConfig(workqueue.TypedDelayingQueueConfig[types.UID]{Clock: opts.Clock, Queue: queue})
	backoff := workqueue.NewTypedItemExponentialFailureRateLimiter[types.UID](opts.BackoffBase, opts.BackoffMax)
	return workqueue.NewTypedRateLimitingQueueWithConfig(backoff, workqueue.TypedRateLimitingQueueConfig[types.UID]{DelayingQueue: delayingQueue})
}

// priorityQueue implements workqueue.Queue with two priorities. The first pending pod of each controller has the high priority, because as
// soon as that pod has a request, the roll-up also counts the controller's other pods.
type priorityQueue struct {
	// prioritized has the UIDs of the pods that get the high priority at their next Push. The Writer adds them.
	prioritized *sync.Map
	high, low   []types.UID
	// popCount is the number of calls to Pop.
	popCount int
}

// lowPriorityInterval prevents starvation: every fourth call to Pop returns a pod with low priority, if there is one.
const lowPriorityInterval = 4

// Touch does nothing, because a pod keeps its place if it is added again.
func (q *priorityQueue) Touch(types.UID) {}

// Push adds a pod. The high priority applies only once, so a retry has the low priority.
func (q *priorityQueue) Push(uid types.UID) {
	if _, isPrioritized := q.prioritized.LoadAndDelete(uid); isPrioritized {
		q.high = append(q.high, uid)
		return
	}
	q.low = append(q.low, uid)
}

// Len returns the number of queued pods.
func (q *priorityQueue) Len() int { return len(q.high) + len(q.low) }

// Pop removes and returns the next pod. The queue must not be empty.
func (q *priorityQueue) Pop() types.UID {
	q.popCount++
	isTurnOfLowPriority := q.popCount%lowPriorityInterval == 0 && len(q.low) > 0
	list := &q.high
	if len(q.high) == 0 || isTurnOfLowPriority {
		list = &q.low
	}
	uid := (*list)[0]
	*list = (*list)[1:]
	return uid
}
