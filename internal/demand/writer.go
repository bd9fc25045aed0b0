package demand

import (
	"sync"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"
	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/workqueue"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// yieldQPSDivisor is the factor by which the Writer slows down while the scheduler is busy. See Options.Yield.
const yieldQPSDivisor = 10

// Writer writes a CapacityRequest for each pod that failed to schedule. All methods are safe for concurrent use. Only Run blocks.
type Writer struct {
	opts  Options
	queue workqueue.TypedRateLimitingInterface[types.UID]
	// highPriorityUIDs is the set of pods that get high priority the next time they are queued. Only the map's keys are used.
	highPriorityUIDs *sync.Map

	// limiter enforces Options.QPS and Options.Burst.
	limiter *rate.Limiter
	// yieldLimiter is a second, lower limit that applies while the scheduler is busy. See Options.Yield.
	yieldLimiter *rate.Limiter
	// lastSchedulerActivity is the time at which the scheduler last handled a pod, in Unix nanoseconds.
	lastSchedulerActivity atomic.Int64

	// mu guards the maps below, including the podState values.
	mu sync.Mutex
	// pods maps the UID of each pending pod to its state.
	pods map[types.UID]*podState
	// podsPerController maps the UID of a controller, such as a ReplicaSet, to the number of its pending pods.
	podsPerController map[types.UID]int
	// quotaFullUntil maps a namespace to the time until which its ResourceQuota is assumed to be full. Until then, the Writer does not retry
	// requests that the quota has already rejected.
	quotaFullUntil map[string]time.Time
}

// podState is what the Writer remembers about a pending pod.
type podState struct {
	// pod and rejections are the input for the next write. They are set to nil when they are no longer needed, to save memory.
	pod        *corev1.Pod
	rejections []podneeds.Rejection
	// generation is the pod's metadata.generation when the pod was last queued.
	generation int64
	// controller is the UID of the pod's controller. It is empty if the pod has no controller.
	controller types.UID
	// isFirstOfController is true if the controller had no other pending pod when this pod first failed to schedule.
	isFirstOfController bool
	// failedAt is when the pod failed to schedule. It is reset to zero once a worker has processed that failure.
	failedAt time.Time

	// queued is set when the pod is added to the queue, and cleared when a worker has processed the pod without an error.
	queued bool
	// queueCount increases each time the pod is queued. A worker uses it to detect that the pod was queued again during a write.
	queueCount int
	// writtenAt is when the request was last written or found to be up to date. It is zero before the first write. Writer.Verify resets it
	// to zero.
	writtenAt time.Time
	// span is the trace span that lasts from the scheduling failure until the pod is bound or deleted. It is nil unless this Writer created
	// the request.
	span trace.Span
	// warnedReasons holds the reason of each warning event that was written for the pod.
	warnedReasons sets.Set[string]
}

// NewWriter returns a Writer. Pods can be queued right away, but nothing is written until Run is called.
func NewWriter(opts Options) (*Writer, error) {
	if err := opts.setDefaults(); err != nil {
		return nil, err
	}
	highPriorityUIDs := &sync.Map{}
	return &Writer{
		opts:              opts,
		queue:             newQueue(opts, highPriorityUIDs),
		highPriorityUIDs:  highPriorityUIDs,
		limiter:           rate.NewLimiter(rate.Limit(opts.QPS), opts.Burst),
		yieldLimiter:      rate.NewLimiter(rate.Limit(opts.QPS/yieldQPSDivisor), 1),
		pods:              map[types.UID]*podState{},
		podsPerController: map[types.UID]int{},
		quotaFullUntil:    map[string]time.Time{},
	}, nil
}

// Handled reports whether the pod is already queued, or its request is up to date. If so, the caller can skip Enqueue. Handled is fast.
//
// The scheduler plugin has to call Handled after every failed scheduling attempt. The Writer uses these calls to detect that the scheduler
// is busy (see Options.Yield).
func (w *Writer) Handled(pod *corev1.Pod) bool {
	w.recordSchedulerActivity()
	w.mu.Lock()
	defer w.mu.Unlock()
	state := w.pods[pod.UID]
	return state != nil && w.isHandled(state, pod)
}

// recordSchedulerActivity records that the scheduler is busy right now, so that the Writer can slow down (see Options.Yield).
func (w *Writer) recordSchedulerActivity() {
	if w.opts.Yield > 0 {
		w.lastSchedulerActivity.Store(w.opts.Clock.Now().UnixNano())
	}
}

// isHandled reports whether this generation of the pod is already queued, or had its request written within the last RewritePeriod.
// The caller must hold w.mu.
func (w *Writer) isHandled(state *podState, pod *corev1.Pod) bool {
	if state.generation != pod.Generation {
		return false
	}
	if state.queued {
		return true
	}
	return !state.writtenAt.IsZero() && w.opts.Clock.Since(state.writtenAt) < w.opts.RewritePeriod
}

// Enqueue queues a pod that failed to schedule. The rejections argument lists the scheduler's reasons, and is nil if they are unknown.
// Enqueue does nothing if the Handled method returns true for the pod. The caller must not modify the pod afterwards.
//
// If no new node could help the pod, the pod gets an event instead of a request, once for each reason. An existing request is not deleted.
func (w *Writer) Enqueue(pod *corev1.Pod, rejections []podneeds.Rejection) {
	w.mu.Lock()
	defer w.mu.Unlock()
	state := w.pods[pod.UID]
	if state == nil {
		state = w.startTracking(pod)
	}
	if w.isHandled(state, pod) {
		return
	}
	state.pod = pod
	state.rejections = rejections
	state.generation = pod.Generation
	if state.failedAt.IsZero() {
		state.failedAt = w.opts.Clock.Now()
	}
	w.addToQueue(pod.UID, state)
}

// startTracking creates the state for a newly seen pod. The pod gets high priority in the queue if its controller has no other pending pod.
// The caller must hold w.mu.
func (w *Writer) startTracking(pod *corev1.Pod) *podState {
	state := &podState{warnedReasons: sets.New[string]()}
	w.pods[pod.UID] = state
	controller := metav1.GetControllerOfNoCopy(pod)
	if controller == nil {
		return state
	}
	state.controller = controller.UID
	w.podsPerController[controller.UID]++
	if w.podsPerController[controller.UID] == 1 {
		state.isFirstOfController = true
		w.highPriorityUIDs.Store(pod.UID, nil)
	}
	return state
}

// addToQueue queues the pod. If a worker is writing the pod's request at the moment, the pod is processed again after that write.
// The caller must hold w.mu.
func (w *Writer) addToQueue(uid types.UID, state *podState) {
	state.queued = true
	state.queueCount++
	w.queue.Add(uid)
	w.updateGauges()
}

// Verify queues the pod so that its request is updated. Call it after a change to an object that the request depends on, such as the
// PodGroup. Verify only affects pods that are already queued, or whose request has been written.
func (w *Writer) Verify(pod *corev1.Pod) {
	w.mu.Lock()
	defer w.mu.Unlock()
	state := w.pods[pod.UID]
	if state == nil {
		return
	}
	if state.writtenAt.IsZero() && !state.queued {
		return
	}
	state.pod = pod
	state.generation = pod.Generation
	state.writtenAt = time.Time{}
	w.addToQueue(pod.UID, state)
}

// Recheck requeues two kinds of pods: those that no new node could help, and those that are still being processed. Call it after an
// AvailableCapacity has changed, because the decision for these pods may then be different.
func (w *Writer) Recheck() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for uid, state := range w.pods {
		if state.pod != nil {
			w.addToQueue(uid, state)
		}
	}
}

// Bound tells the Writer that the pod was bound to a node. It adds the node's name to the pod's trace, and then calls Forget.
func (w *Writer) Bound(pod *corev1.Pod) {
	w.mu.Lock()
	if state := w.pods[pod.UID]; state != nil && state.span != nil {
		state.span.SetAttributes(attribute.String("k8s.node.name", pod.Spec.NodeName))
	}
	w.mu.Unlock()
	w.Forget(pod.UID)
}

// Forget drops the state of a pod that was deleted or bound, and ends the pod's trace.
func (w *Writer) Forget(uid types.UID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	state, known := w.pods[uid]
	if !known {
		return
	}
	w.recordSchedulerActivity()
	if state.span != nil {
		state.span.End(trace.WithTimestamp(w.opts.Clock.Now()))
	}
	delete(w.pods, uid)
	w.podsPerController[state.controller]--
	if w.podsPerController[state.controller] <= 0 {
		delete(w.podsPerController, state.controller)
	}
	w.highPriorityUIDs.Delete(uid)
	w.queue.Forget(uid)
	w.updateGauges()
}

// updateGauges sets the metrics for the numbers of tracked and queued pods. The caller must hold w.mu.
func (w *Writer) updateGauges() {
	trackedPods.WithLabelValues(w.opts.Source).Set(float64(len(w.pods)))
	queueDepth.WithLabelValues(w.opts.Source).Set(float64(w.queue.Len()))
}
