package demand

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/klog/v2"
	"k8s.io/utils/clock"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"
	"golang.org/x/time/rate"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/tracing"
)

// Options configure a Writer. The functions must only read caches.
type Options struct {
	// Source is the name of the caller in logs, metrics and events: "scheduler" or "backstop". Required.
	Source string
	// Requests is a client of CapacityRequests. Required.
	Requests Requests
	// Written is called with each request that was written or is up to date. It must not change the request. Optional.
	Written func(*fleetv1alpha1.CapacityRequest)
	// Events writes warnings about pods. Optional.
	Events Events
	// Decide returns whether a new node could help a pod that failed for these reasons. Default: always.
	Decide func(*corev1.Pod, []capacity.Rejection) capacity.Decision
	// Describe returns the profile of a pod. Default: capacity.ProfileOfPod.
	Describe func(*corev1.Pod) capacity.Profile
	// Answer returns what the scheduler's filters say about new nodes for a pod; nil if that is unknown. Then an existing request keeps its
	// exclusions. Default: unknown.
	Answer func(*corev1.Pod) *Answer
	// Pending returns whether the pod is still pending. Default: always.
	Pending func(*corev1.Pod) bool
	// Suppressor prevents requests for pods that fit on upcoming nodes. It is for demand mode RequestsOnly; nil in mode Total.
	Suppressor *Suppressor

	// QPS and Burst bound the writes. Defaults 200 and 400.
	QPS   float64
	Burst int
	// Yield limits the writer to a tenth of QPS, without a burst, until the scheduler has been idle for that long: the scheduler needs the
	// processors, and many pods get a node before their request is written. The first pod of each controller is not delayed, as that is
	// enough for the roll-up. Default 0: no limit.
	Yield time.Duration
	// Workers is the number of concurrent writes. Default 16.
	Workers int
	// Timeout of one write. Default 10s.
	Timeout time.Duration
	// RewritePeriod is after how long a request is checked again when its pod fails again. Default 10m.
	RewritePeriod time.Duration
	// BackoffBase and BackoffMax bound the delay between retries. Defaults 200ms and 1m.
	BackoffBase, BackoffMax time.Duration
	// DrainTimeout is how long Run continues to write queued requests after its context ended. Default 5s.
	DrainTimeout time.Duration

	// Tracer starts a trace for each pod that gets a request. Default: no traces.
	Tracer trace.Tracer

	Clock  clock.WithTicker
	Logger klog.Logger
}

func (o *Options) setDefaults() error {
	if o.Source == "" || o.Requests == nil {
		return errors.New("demand: Source and Requests are required")
	}
	if o.Decide == nil {
		o.Decide = func(*corev1.Pod, []capacity.Rejection) capacity.Decision {
			return capacity.Decision{Request: true, Reason: capacity.ReasonNewNodeHelps}
		}
	}
	if o.Describe == nil {
		o.Describe = capacity.ProfileOfPod
	}
	if o.Answer == nil {
		o.Answer = func(*corev1.Pod) *Answer { return nil }
	}
	if o.Written == nil {
		o.Written = func(*fleetv1alpha1.CapacityRequest) {}
	}
	if o.Pending == nil {
		o.Pending = func(*corev1.Pod) bool { return true }
	}
	if o.Tracer == nil {
		o.Tracer = noop.Tracer{}
	}
	if o.Clock == nil {
		o.Clock = clock.RealClock{}
	}
	setDefault(&o.QPS, 200)
	setDefault(&o.Burst, 400)
	setDefault(&o.Workers, 16)
	setDefault(&o.Timeout, 10*time.Second)
	setDefault(&o.RewritePeriod, 10*time.Minute)
	setDefault(&o.BackoffBase, 200*time.Millisecond)
	setDefault(&o.BackoffMax, time.Minute)
	setDefault(&o.DrainTimeout, 5*time.Second)
	return nil
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

// Writer writes a CapacityRequest for each pod that failed to schedule. All methods are safe for concurrent use. Only Run blocks.
type Writer struct {
	opts    Options
	queue   workqueue.TypedRateLimitingInterface[types.UID]
	limiter *rate.Limiter
	// yielding is the additional limit of Options.Yield.
	yielding *rate.Limiter
	// active is when the scheduler last handled a pod, in nanoseconds of the Clock.
	active atomic.Int64

	// ahead has the pods that the queue returns first.
	ahead *sync.Map

	mu   sync.Mutex
	pods map[types.UID]*podState
	// owners counts the pods by their controller.
	owners map[types.UID]int
	// quotaFullUntil is by namespace. Until then, pods that exceeded the ResourceQuota are not tried again.
	quotaFullUntil map[string]time.Time
}

// podState is the state of a pending pod.
type podState struct {
	// pod and rejections are those of the last Enqueue. They are nil once they are not needed any more.
	pod        *corev1.Pod
	owner      types.UID // of the controller; may be empty
	first      bool      // no other pod of the controller was pending before
	rejections []capacity.Rejection
	since      time.Time // of the failure

	// wanted: the pod is in the queue.
	wanted bool
	// written is when the request was last up to date with this generation of the pod; zero: never.
	written    time.Time
	generation int64
	// revision increases each time the pod is queued, to detect that during a write.
	revision int
	// span lasts from the failure until the pod is bound or deleted; nil if this writer did not create the request.
	span trace.Span
	// warned has the reasons of the pod's events.
	warned sets.Set[string]
}

// yieldShare divides QPS while the writer yields to the scheduler.
const yieldShare = 10

// maxWarnings bounds the number of events per pod.
const maxWarnings = 8

// NewWriter returns a Writer; see Run.
func NewWriter(opts Options) (*Writer, error) {
	if err := opts.setDefaults(); err != nil {
		return nil, err
	}
	ahead := &sync.Map{}
	queue := workqueue.NewTypedWithConfig(workqueue.TypedQueueConfig[types.UID]{Clock: opts.Clock, Queue: &order{ahead: ahead}})
	backoff := workqueue.NewTypedItemExponentialFailureRateLimiter[types.UID](opts.BackoffBase, opts.BackoffMax)
	return &Writer{
		opts: opts,
		queue: workqueue.NewTypedRateLimitingQueueWithConfig(backoff,
			workqueue.TypedRateLimitingQueueConfig[types.UID]{
				DelayingQueue: workqueue.NewTypedDelayingQueueWithConfig(
					workqueue.TypedDelayingQueueConfig[types.UID]{Clock: opts.Clock, Queue: queue}),
			}),
		ahead:    ahead,
		limiter:  rate.NewLimiter(rate.Limit(opts.QPS), opts.Burst),
		yielding: rate.NewLimiter(rate.Limit(opts.QPS/yieldShare), 1),
		pods:     map[types.UID]*podState{}, owners: map[types.UID]int{}, quotaFullUntil: map[string]time.Time{},
	}, nil
}

// order is a queue that returns the first pod of each controller before the others: when it has its request, the roll-up counts the
// others, too. Every othersTurn-th element is one of the others, so that they do not starve.
type order struct {
	ahead         *sync.Map
	first, others []types.UID
	popped        int
}

const othersTurn = 4

func (o *order) Touch(types.UID) {}

func (o *order) Push(uid types.UID) {
	if _, first := o.ahead.LoadAndDelete(uid); first {
		o.first = append(o.first, uid)
		return
	}
	o.others = append(o.others, uid)
}

func (o *order) Len() int { return len(o.first) + len(o.others) }

func (o *order) Pop() (uid types.UID) {
	from := &o.first
	o.popped++
	if len(o.first) == 0 || (o.popped%othersTurn == 0 && len(o.others) > 0) {
		from = &o.others
	}
	uid = (*from)[0]
	*from = (*from)[1:]
	return uid
}

// Handled reports whether the pod's request is queued or up to date. Then there is no need to call Enqueue. It is fast. The scheduler plugin
// has to call it at every attempt, so that Options.Yield works.
func (w *Writer) Handled(pod *corev1.Pod) bool {
	w.observeScheduler()
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.pods[pod.UID]
	return s != nil && w.handled(s, pod)
}

func (w *Writer) observeScheduler() {
	if w.opts.Yield > 0 {
		w.active.Store(w.opts.Clock.Now().UnixNano())
	}
}

func (w *Writer) handled(s *podState, pod *corev1.Pod) bool {
	if s.generation != pod.Generation {
		return false
	}
	return s.wanted || (!s.written.IsZero() && w.opts.Clock.Since(s.written) < w.opts.RewritePeriod)
}

// Enqueue queues a pod that failed to schedule, with the scheduler's reasons, if known. It does nothing if the pod is handled. The pod must
// not be changed afterwards.
//
// If no new node could help the pod, it gets an event instead, one per reason. An existing request is not deleted.
func (w *Writer) Enqueue(pod *corev1.Pod, rejections []capacity.Rejection) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.pods[pod.UID]
	if s == nil {
		s = &podState{warned: sets.New[string]()}
		w.pods[pod.UID] = s
		if c := metav1.GetControllerOfNoCopy(pod); c != nil {
			s.owner = c.UID
			w.owners[s.owner]++
			if w.owners[s.owner] == 1 {
				s.first = true
				w.ahead.Store(pod.UID, nil)
			}
		}
	}
	if w.handled(s, pod) {
		return
	}
	s.pod = pod
	s.rejections = rejections
	s.generation = pod.Generation
	if s.since.IsZero() {
		s.since = w.opts.Clock.Now()
	}
	w.requeue(pod.UID, s)
}

// requeue queues the pod, also during a write, whose result is then ignored.
func (w *Writer) requeue(uid types.UID, s *podState) {
	s.wanted = true
	s.revision++
	w.queue.Add(uid)
	w.observe()
}

// Verify queues the pod to update its request, because another object has changed that the request depends on, for example the PodGroup. It
// does nothing if the request was not written yet.
func (w *Writer) Verify(pod *corev1.Pod) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := w.pods[pod.UID]
	if s == nil || (s.written.IsZero() && !s.wanted) {
		return
	}
	s.pod = pod
	s.generation = pod.Generation
	s.written = time.Time{}
	w.requeue(pod.UID, s)
}

// Recheck queues all pods without a request again, because AvailableCapacity has changed.
func (w *Writer) Recheck() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for uid, s := range w.pods {
		if s.pod != nil {
			w.requeue(uid, s)
		}
	}
}

// Suppressor returns Options.Suppressor.
func (w *Writer) Suppressor() *Suppressor { return w.opts.Suppressor }

// Bound is Forget for a pod that was bound. It adds the node to the pod's trace.
func (w *Writer) Bound(pod *corev1.Pod) {
	w.mu.Lock()
	if s := w.pods[pod.UID]; s != nil && s.span != nil {
		s.span.SetAttributes(attribute.String("k8s.node.name", pod.Spec.NodeName))
	}
	w.mu.Unlock()
	w.Forget(pod.UID)
}

// Forget drops the state of a pod that was deleted or bound, and ends its trace.
func (w *Writer) Forget(uid types.UID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	s, known := w.pods[uid]
	if !known {
		return
	}
	w.observeScheduler()
	if s.span != nil {
		s.span.End(trace.WithTimestamp(w.opts.Clock.Now()))
	}
	delete(w.pods, uid)
	w.owners[s.owner]--
	if w.owners[s.owner] <= 0 {
		delete(w.owners, s.owner)
	}
	w.ahead.Delete(uid)
	w.queue.Forget(uid)
	if w.opts.Suppressor != nil {
		w.opts.Suppressor.Release(uid)
	}
	w.observe()
}

func (w *Writer) observe() {
	tracked.WithLabelValues(w.opts.Source).Set(float64(len(w.pods)))
	depth.WithLabelValues(w.opts.Source).Set(float64(w.queue.Len()))
}

// Run writes requests until ctx ends. Then it writes the queued ones, for at most DrainTimeout. It may be called once.
func (w *Writer) Run(ctx context.Context) {
	work, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	context.AfterFunc(ctx, func() {
		w.queue.ShutDown()
		select {
		case <-work.Done():
		case <-w.opts.Clock.After(w.opts.DrainTimeout):
			w.opts.Logger.Info("Stopped before every CapacityRequest was written; the next leader writes the rest",
				"source", w.opts.Source, "left", w.queue.Len())
			cancel()
		}
	})
	var workers sync.WaitGroup
	for range w.opts.Workers {
		workers.Go(func() {
			for w.next(work) {
			}
		})
	}
	workers.Wait()
}

// next handles one pod. It returns false when the queue is shut down.
func (w *Writer) next(ctx context.Context) bool {
	uid, shutdown := w.queue.Get()
	if shutdown || ctx.Err() != nil {
		return false
	}
	defer w.queue.Done(uid)
	if err := w.handle(ctx, uid); err != nil && ctx.Err() == nil {
		w.retry(uid, err)
		return true
	}
	w.queue.Forget(uid)
	return true
}

// handle handles one pod. After an error it has to be called again.
func (w *Writer) handle(ctx context.Context, uid types.UID) error {
	w.mu.Lock()
	w.observe()
	s := w.pods[uid]
	if s == nil || !s.wanted {
		w.mu.Unlock()
		return nil
	}
	was := *s
	w.mu.Unlock()

	if !w.opts.Pending(was.pod) {
		w.count(ResultGone)
		w.Forget(uid)
		return nil
	}
	result, err := w.act(ctx, &was)
	if err != nil {
		return err
	}
	w.finish(uid, s, &was, result)
	return nil
}

// act writes the pod's request or a warning, according to Options.Decide.
func (w *Writer) act(ctx context.Context, s *podState) (result string, err error) {
	decision := w.opts.Decide(s.pod, s.rejections)
	switch {
	case decision.Silent:
		return ResultSilent, nil
	case decision.Reason == capacity.ReasonNoRoomForDaemon:
		return ResultRefused, w.warn(ctx, s.pod, decision.Reason, decision.Message)
	case !decision.Request:
		return ResultRefused, w.warn(ctx, s.pod, decision.Reason, "no new node can help the pod: "+decision.Message)
	case w.waitsForQuota(s.pod):
		return "", errOverQuota
	}
	if err := w.wait(ctx, s.first); err != nil {
		return "", err
	}
	answer := w.opts.Answer(s.pod)
	if answer != nil && answer.Warning != "" {
		// The request must not wait for the event. If this fails, the next check of the request tries again.
		defer func() {
			if err := w.warn(ctx, s.pod, ReasonNewNodesRejected, answer.Warning); err != nil {
				w.opts.Logger.Error(err, "Writing an event", "pod", klog.KObj(s.pod))
			}
		}()
	}
	ctx, s.span = w.opts.Tracer.Start(ctx, "Wait for capacity", trace.WithTimestamp(s.since), trace.WithAttributes(
		attribute.String("k8s.namespace.name", s.pod.Namespace), attribute.String("k8s.pod.name", s.pod.Name),
		attribute.String("k8s.pod.uid", string(s.pod.UID))))
	return w.write(ctx, s.pod, decision.ExtraRequirements, answer)
}

// finish records the result, unless the pod was forgotten or queued again since. was is the state before the write.
func (w *Writer) finish(uid types.UID, s, was *podState, result string) {
	w.count(result)
	now := w.opts.Clock.Now()
	switch result {
	case ResultCreated:
		latency.WithLabelValues(w.opts.Source).Observe(now.Sub(was.since).Seconds())
		tracing.Record(w.opts.Tracer, was.span.SpanContext(), "Write CapacityRequest", was.since, now)
	case ResultGone:
		w.Forget(uid)
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if result == ResultCreated {
		if s.span != nil { // of an earlier request that was deleted
			s.span.End(trace.WithTimestamp(now))
		}
		s.span = was.span
		if w.pods[uid] != s { // the pod was bound or deleted
			s.span.End(trace.WithTimestamp(now))
		}
	}
	if w.pods[uid] != s || s.revision != was.revision {
		return
	}
	s.wanted = false
	s.since = time.Time{}
	switch result {
	case ResultRefused:
		return // Recheck needs the pod
	case ResultSilent, ResultHeld: // checked again when the pod fails again
	default:
		s.written = now
	}
	// Free the memory: the informer's cache may have a newer object.
	s.pod = nil
	s.rejections = nil
}

func (w *Writer) retry(uid types.UID, err error) {
	w.count(ResultRetried)
	if errors.Is(err, errOverQuota) { // not logged, as the pod has an event
		w.queue.AddAfter(uid, w.opts.BackoffMax)
		return
	}
	w.opts.Logger.Error(err, "Writing the CapacityRequest of a pod; trying again", "source", w.opts.Source, "podUID", uid,
		"tries", w.queue.NumRequeues(uid)+1)
	if seconds, ok := apierrors.SuggestsClientDelay(err); ok && seconds > 0 {
		w.queue.AddAfter(uid, time.Duration(seconds)*time.Second)
		return
	}
	w.queue.AddRateLimited(uid)
}

func (w *Writer) count(result string) { writes.WithLabelValues(w.opts.Source, result).Inc() }

// wait waits for the rate limit. first: the pod is the first of its controller.
func (w *Writer) wait(ctx context.Context, first bool) error {
	delay := w.reserve(w.opts.Clock.Now(), first)
	if delay <= 0 {
		return nil
	}
	select {
	case <-w.opts.Clock.After(delay):
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for the rate limit: %w", ctx.Err())
	}
}

// reserve returns how long to wait for the rate limits.
func (w *Writer) reserve(now time.Time, first bool) time.Duration {
	delay := w.limiter.ReserveN(now, 1).DelayFrom(now)
	if w.opts.Yield > 0 && !first && now.UnixNano()-w.active.Load() < int64(w.opts.Yield) {
		delay = max(delay, w.yielding.ReserveN(now, 1).DelayFrom(now))
	}
	return delay
}
