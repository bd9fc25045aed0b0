package objects

import (
	"context"
	"sync"
	"time"

	"github.com/go-logr/logr"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// AnnotationRequest is on the object of a machine. It has the machine's request, as JSON.
const AnnotationRequest = "fleet.lucy.sh/request"

// Queue hands each machine to one worker at a time.
type Queue struct {
	workqueue.TypedRateLimitingInterface[provider.Ref]
}

// NewQueue returns a queue. Its name is that of its metrics.
func NewQueue(name string, clock clock.WithTicker) Queue {
	return Queue{TypedRateLimitingInterface: workqueue.NewTypedRateLimitingQueueWithConfig(
		workqueue.NewTypedItemExponentialFailureRateLimiter[provider.Ref](100*time.Millisecond, 30*time.Second),
		workqueue.TypedRateLimitingQueueConfig[provider.Ref]{Name: name, Clock: clock})}
}

// Run calls reconcile for the machines until ctx ends, and repeats a call that has failed. It starts once synced returns true: before
// that, a machine that exists could be considered lost.
func (q Queue) Run(ctx context.Context, workers int, log logr.Logger, synced func() bool, reconcile func(context.Context, provider.Ref) error) {
	context.AfterFunc(ctx, q.ShutDown)
	if !cache.WaitForCacheSync(ctx.Done(), synced) {
		return
	}
	var running sync.WaitGroup
	for range workers {
		running.Go(func() {
			for ref, shutdown := q.Get(); !shutdown; ref, shutdown = q.Get() {
				if err := reconcile(ctx, ref); err != nil && ctx.Err() == nil {
					log.Error(err, "Reconciling a machine, will retry", "machine", ref.ID, "cluster", ref.Cluster)
					q.AddRateLimited(ref)
				} else {
					q.Forget(ref)
				}
				q.Done(ref)
			}
		})
	}
	running.Wait()
}
