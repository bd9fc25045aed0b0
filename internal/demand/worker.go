package demand

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"

	"github.com/drover-sh/drover/internal/base/tracing"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// Run writes requests until ctx ends. After that, it continues with the pods that are still queued, for at most Options.DrainTimeout.
// Call Run only once.
func (w *Writer) Run(ctx context.Context) {
	// The workers have their own context, so that they can drain the queue after ctx has ended.
	workerCtx, stopWorkers := context.WithCancel(context.WithoutCancel(ctx))
	defer stopWorkers()
	context.AfterFunc(ctx, func() { w.drainQueue(workerCtx, stopWorkers) })

	var workers sync.WaitGroup
	for range w.opts.Workers {
		workers.Go(func() {
			for w.processNextPod(workerCtx) {
			}
		})
	}
	workers.Wait()
}

// drainQueue stops the queue from accepting new pods, and waits for the workers to finish. If that takes longer than Options.DrainTimeout,
// it cancels the workers.
func (w *Writer) drainQueue(workerCtx context.Context, stopWorkers context.CancelFunc) {
	w.queue.ShutDown()
	select {
	case <-workerCtx.Done():
	case <-w.opts.Clock.After(w.opts.DrainTimeout):
		w.opts.Logger.Info("Stopped before every CapacityRequest was written; the next leader writes the rest",
			"source", w.opts.Source, "left", w.queue.Len())
		stopWorkers()
	}
}

// processNextPod takes one pod from the queue and processes it. It returns false if the queue is shut down, or ctx has ended.
func (w *Writer) processNextPod(ctx context.Context) bool {
	uid, shutdown := w.queue.Get()
	if shutdown || ctx.Err() != nil {
		return false
	}
	defer w.queue.Done(uid)
	if err := w.processPod(ctx, uid); err != nil && ctx.Err() == nil {
		w.scheduleRetry(uid, err)
		return true
	}
	w.queue.Forget(uid)
	return true
}

// processPod writes the request or the event for a queued pod. If it returns an error, the caller has to retry.
func (w *Writer) processPod(ctx context.Context, uid types.UID) error {
	w.mu.Lock()
	w.updateGauges()
	state := w.pods[uid]
	if state == nil || !state.queued {
		w.mu.Unlock()
		return nil
	}
	// Work on a copy of the state, so that the lock is not held during the write.
	snapshot := *state
	w.mu.Unlock()

	if !w.opts.Pending(snapshot.pod) {
		w.countResult(ResultGone)
		w.Forget(uid)
		return nil
	}
	result, err := w.requestOrWarn(ctx, &snapshot)
	if err != nil {
		return err
	}
	w.recordResult(uid, state, &snapshot, result)
	return nil
}

// requestOrWarn writes the pod's request if a new node could help the pod. Otherwise it writes a warning event, unless the pod is not
// waiting for a node at the moment. It returns one of the Result constants.
func (w *Writer) requestOrWarn(ctx context.Context, snapshot *podState) (result string, err error) {
	pod := snapshot.pod
	decision := w.opts.Decide(pod, snapshot.rejections)
	switch {
	case decision.Silent:
		return ResultSilent, nil
	case decision.Reason == podneeds.ReasonNoRoomForDaemon:
		return ResultRefused, w.warnOnce(ctx, pod, decision.Reason, decision.Message)
	case !decision.Request:
		return ResultRefused, w.warnOnce(ctx, pod, decision.Reason, "no new node can help the pod: "+decision.Message)
	case w.isWaitingForQuota(pod):
		w.opts.Hindered(pod)
		return "", errOverQuota
	}
	if err := w.waitForRateLimit(ctx, snapshot.isFirstOfController); err != nil {
		return "", err
	}
	answer := w.opts.Answer(pod)
	if answer != nil && answer.Warning != "" {
		// Write the event last, so that it does not delay the request. If the event fails, it is retried when the request is next checked.
		defer func() { w.warnOrLog(ctx, pod, ReasonNewNodesRejected, answer.Warning) }()
	}
	ctx, snapshot.span = w.startSpan(ctx, snapshot)
	return w.writeRequest(ctx, pod, decision.ExtraRequirements, answer)
}

// startSpan starts the trace span that measures how long the pod waits for a node. The span begins at the time of the scheduling failure.
func (w *Writer) startSpan(ctx context.Context, snapshot *podState) (context.Context, trace.Span) {
	attributes := trace.WithAttributes(
		attribute.String("k8s.namespace.name", snapshot.pod.Namespace),
		attribute.String("k8s.pod.name", snapshot.pod.Name),
		attribute.String("k8s.pod.uid", string(snapshot.pod.UID)),
	)
	return w.opts.Tracer.Start(ctx, "Wait for capacity", trace.WithTimestamp(snapshot.failedAt), attributes)
}

// recordResult updates the metrics, the trace and the pod's state after the pod was processed. The snapshot argument is a copy of the
// pod's state from before the processing.
func (w *Writer) recordResult(uid types.UID, state, snapshot *podState, result string) {
	w.countResult(result)
	now := w.opts.Clock.Now()
	switch result {
	case ResultCreated:
		writeLatency.WithLabelValues(w.opts.Source).Observe(now.Sub(snapshot.failedAt).Seconds())
		tracing.Record(w.opts.Tracer, snapshot.span.SpanContext(), "Write CapacityRequest", snapshot.failedAt, now)
	case ResultGone:
		w.Forget(uid)
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	// During the write, the pod may have been bound or deleted, or it may have been queued again.
	wasForgotten := w.pods[uid] != state
	wasQueuedAgain := state.queueCount != snapshot.queueCount
	if result == ResultCreated {
		state.replaceSpan(snapshot.span, now)
		if wasForgotten {
			state.span.End(trace.WithTimestamp(now))
		}
	}
	if !wasForgotten && !wasQueuedAgain {
		state.markProcessed(result, now)
	}
}

// replaceSpan stores the span of a newly created request. If the pod still has a span from an earlier, deleted request, it ends that span first.
func (s *podState) replaceSpan(span trace.Span, now time.Time) {
	if s.span != nil {
		s.span.End(trace.WithTimestamp(now))
	}
	s.span = span
}

// markProcessed records that a worker has finished with the pod. The result argument is one of the Result constants.
func (s *podState) markProcessed(result string, now time.Time) {
	s.queued = false
	s.failedAt = time.Time{}
	if result == ResultRefused {
		return // Keep s.pod, so that Writer.Recheck can queue the pod again.
	}
	// With ResultSilent, no request was written. Leave writtenAt unchanged, so that the pod is checked again the next time it fails to schedule.
	if result != ResultSilent {
		s.writtenAt = now
	}
	// Drop the pod to free memory. The informer's cache may already hold a newer version, which would make this the last reference.
	s.pod = nil
	s.rejections = nil
}

// scheduleRetry queues the pod again after a delay that depends on the error.
func (w *Writer) scheduleRetry(uid types.UID, err error) {
	w.countResult(ResultRetried)
	if errors.Is(err, errOverQuota) {
		// Do not log this error, because an event on the pod already reports it.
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

func (w *Writer) countResult(result string) { writesTotal.WithLabelValues(w.opts.Source, result).Inc() }

// waitForRateLimit blocks until the rate limits allow one write. It returns an error if ctx ends first.
func (w *Writer) waitForRateLimit(ctx context.Context, isFirstOfController bool) error {
	delay := w.reserveWrite(w.opts.Clock.Now(), isFirstOfController)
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

// reserveWrite takes a token from the rate limiters, and returns how long the caller has to wait before writing. A lower limit applies
// while the scheduler is busy, except for a controller's first pending pod (see Options.Yield).
func (w *Writer) reserveWrite(now time.Time, isFirstOfController bool) time.Duration {
	delay := w.limiter.ReserveN(now, 1).DelayFrom(now)
	if !isFirstOfController && w.isSchedulerBusy(now) {
		delay = max(delay, w.yieldLimiter.ReserveN(now, 1).DelayFrom(now))
	}
	return delay
}

// isSchedulerBusy reports whether the scheduler has handled a pod within the last Options.Yield. It returns false if that option is not set.
func (w *Writer) isSchedulerBusy(now time.Time) bool {
	idleTime := time.Duration(now.UnixNano() - w.lastSchedulerActivity.Load())
	return w.opts.Yield > 0 && idleTime < w.opts.Yield
}
