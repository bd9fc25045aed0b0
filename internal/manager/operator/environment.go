package operator

import (
	"context"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

// Env is what every job of the manager works with.
type Env struct {
	manager.Manager
	Config  *configv1alpha1.ManagerConfiguration
	Clock   clock.WithDelayedExecution
	Metrics *Metrics
	Devices Devices
}

const (
	// LeaseName is the name of the Lease for leader election.
	LeaseName = "drover-manager"
	// EventSource is the reporting controller of the manager's events.
	EventSource = "drover-rollup"
	// Workers is the number of concurrent reconciles of a controller with one key for each object.
	Workers = 8
	// PassKey is the only key of a controller that handles all objects in one pass.
	PassKey = "all"
	// MaxMessage is the longest message that the CRD of UpcomingNode allows.
	MaxMessage = 1024
)

// Queue is the queue of a controller. It exists before the controller, so that the feed and other controllers can add keys to it.
type Queue[K comparable] struct {
	workqueue.TypedRateLimitingInterface[K]
	Name string
}

// NewQueue returns the queue for the controller with this name.
func NewQueue[K comparable](name string) Queue[K] {
	retries := workqueue.NewTypedItemExponentialFailureRateLimiter[K](20*time.Millisecond, 30*time.Second)
	return Queue[K]{
		TypedRateLimitingInterface: workqueue.NewTypedRateLimitingQueueWithConfig(retries, workqueue.TypedRateLimitingQueueConfig[K]{Name: name}),
		Name:                       name,
	}
}

// Options returns the options of the queue's controller.
func (q Queue[K]) Options(workers int) controller.TypedOptions[K] {
	return controller.TypedOptions[K]{MaxConcurrentReconciles: workers,
		NewQueue: func(string, workqueue.TypedRateLimiter[K]) workqueue.TypedRateLimitingInterface[K] { return q }}
}

// AddWorkers adds the controller of a queue that no watch fills.
func (q Queue[K]) AddWorkers(mgr manager.Manager, workers int, work func(context.Context, K) error) error {
	options := q.Options(workers)
	options.Reconciler = reconcile.TypedFunc[K](func(ctx context.Context, key K) (reconcile.Result, error) {
		return reconcile.Result{}, work(ctx, key)
	})
	_, err := controller.NewTyped(q.Name, mgr, options)
	return err
}

// Keys is the queue of a controller whose keys are names.
type Keys struct{ Queue[reconcile.Request] }

// NewKeys returns the Keys for the controller with this name.
func NewKeys(name string) Keys { return Keys{Queue: NewQueue[reconcile.Request](name)} }

// Controller starts to build the controller of the keys.
func (k Keys) Controller(mgr manager.Manager, workers int) *builder.Builder {
	return builder.ControllerManagedBy(mgr).Named(k.Name).WithOptions(k.Options(workers))
}

// Enqueue adds keys. It ignores empty names.
func (k Keys) Enqueue(names ...string) {
	for _, name := range names {
		if name != "" {
			k.Add(Request(name))
		}
	}
}

// Request returns the key for a name.
func Request(name string) reconcile.Request {
	return reconcile.Request{NamespacedName: types.NamespacedName{Name: name}}
}

// OnEvents calls enqueue with the object of each event; for an update, with the old and the new version.
func OnEvents[T client.Object](enqueue func(T)) handler.EventHandler {
	return handler.EnqueueRequestsFromMapFunc(func(_ context.Context, obj client.Object) []reconcile.Request {
		enqueue(obj.(T))
		return nil
	})
}

// Signal puts a token into a channel of size one, unless it has one.
func Signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Sleep waits for d. It returns false if ctx ended.
func Sleep(ctx context.Context, c clock.Clock, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	timer := c.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C():
		return true
	}
}

// Truncate shortens text to at most MaxMessage bytes of valid UTF-8.
func Truncate(text string) string { return strings.ToValidUTF8(text[:min(len(text), MaxMessage)], "") }
