package demand

import (
	"sync"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
)

// newQueue returns the Writer's work queue of pod UIDs. A pod is queued with high priority if its UID is a key in highPriorityUIDs.
func newQueue(opts Options, highPriorityUIDs *sync.Map) workqueue.TypedRateLimitingInterface[types.UID] {
	queue := workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[types.UID]{
		Clock: opts.Clock,
		Queue: &priorityQueue{highPriorityUIDs: highPriorityUIDs},
	})
	delayingQueue := workqueue.NewTypedDelayingQueueWithConfig(workqueue.TypedDelayingQueueConfig[types.UID]{Clock: opts.Clock, Queue: queue})
	backoff := workqueue.NewTypedItemExponentialFailureRateLimiter[types.UID](opts.BackoffBase, opts.BackoffMax)
	return workqueue.NewTypedRateLimitingQueueWithConfig(backoff, workqueue.TypedRateLimitingQueueConfig[types.UID]{DelayingQueue: delayingQueue})
}

// priorityQueue implements workqueue.Queue with two priorities. The first pending pod of each controller has high priority: once that pod
// has a request, the roll-up also counts the controller's other pods.
type priorityQueue struct {
	// highPriorityUIDs is the set of pods that get high priority the next time they are pushed. The Writer adds pods, and Push removes them.
	highPriorityUIDs *sync.Map
	high, low        []types.UID
	// popCount is the number of calls to Pop.
	popCount int
}

// lowPriorityInterval prevents starvation: every fourth call to Pop returns a pod with low priority, if there is one.
const lowPriorityInterval = 4

// Touch does nothing, because a pod that is added again keeps its position in the queue.
func (q *priorityQueue) Touch(types.UID) {}

// Push adds a pod to the queue. A pod gets high priority only once, so retries have low priority.
func (q *priorityQueue) Push(uid types.UID) {
	if _, isHighPriority := q.highPriorityUIDs.LoadAndDelete(uid); isHighPriority {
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
	lowPriorityIsDue := q.popCount%lowPriorityInterval == 0 && len(q.low) > 0
	list := &q.high
	if len(q.high) == 0 || lowPriorityIsDue {
		list = &q.low
	}
	uid := (*list)[0]
	*list = (*list)[1:]
	return uid
}
