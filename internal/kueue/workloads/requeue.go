package workloads

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/base/timeutil"
	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/kueue/flavorfallback"
	"github.com/drover-sh/drover/internal/kueue/messages"
)

// This file has the writes that begin and end a back-off.

// TemplatePoll is how often PodTemplates are read while a move waits for them. They are not in the cache.
const TemplatePoll = 200 * time.Millisecond

// Return says how a workload is sent back to its queue.
type Return struct {
	// After is the back-off. A workload without quota stays in the one that it has, unless this is zero.
	After time.Duration
	// FallbackState is written to the workload; nil: it stays as it is.
	FallbackState *flavorfallback.State
	// Moves: the workload goes to other flavors, which does not count as a retry.
	Moves bool
}

// SendBack evicts a workload, and keeps it out of its queue until its back-off has expired. A move to other flavors is a back-off that has
// expired already. The annotations are written first, so that Kueue has them when it assigns flavors again.
func (s *Store) SendBack(ctx context.Context, read *kueue.Workload, r Return, retries int32, now time.Time) error {
	wl := new(*read)
	err := s.change(ctx, wl, func(wl *kueue.Workload) {
		if r.FallbackState != nil {
			flavorfallback.Set(wl, *r.FallbackState)
		}
		if !r.Moves {
			metav1.SetMetaDataAnnotation(&wl.ObjectMeta, AnnotationRetries, strconv.Itoa(int(retries)))
		}
	})
	switch {
	case err != nil:
		return err
	case HasActiveQuota(wl):
		return s.changeStatus(ctx, wl, func(wl *kueue.Workload) {
			evict(wl, ReasonBackOff, backOffText, now)
			setRequeueAt(wl, now.Add(r.After))
		})
	case r.After > 0:
		return nil
	case isEvictedForBackOff(wl) && (wl.Status.Admission != nil || s.hasOldTemplates(ctx, wl, now)):
		return s.extend(ctx, wl, now) // EndBackoffs finishes it
	}
	return s.changeStatus(ctx, wl, func(wl *kueue.Workload) { queueAgain(wl, now) })
}

// ClearFallbackState lifts the restriction of a workload's flavors, so that it starts at the queue's first flavor after a later eviction.
func (s *Store) ClearFallbackState(ctx context.Context, read *kueue.Workload, now time.Time) error {
	wl := new(*read)
	err := s.change(ctx, wl, func(wl *kueue.Workload) { flavorfallback.Set(wl, flavorfallback.State{}) })
	if err != nil || flavorfallback.Of(read).Move == nil {
		return err
	}
	return s.changeStatus(ctx, wl, func(wl *kueue.Workload) { queueAgain(wl, now) })
}

// extend sets the end of a back-off.
func (s *Store) extend(ctx context.Context, wl *kueue.Workload, until time.Time) error {
	return s.changeStatus(ctx, wl, func(wl *kueue.Workload) {
		setRequeueAt(wl, until)
		letKueueRequeue(wl)
	})
}

// EndBackoffs queues the workloads again whose back-off has expired and whose quota is released, even if their check was deleted. It extends the
// back-offs of inadmissible workloads, and ends the back-offs of workloads that are no longer inadmissible. It returns when the next one is due.
//
// all is a result of All, and gets the new versions. mayWrite is asked before each write. If it refuses, the caller has to call again.
func (s *Store) EndBackoffs(
	ctx context.Context, all []kueue.Workload, inadmissible map[types.UID]bool, mayWrite func() bool, now time.Time,
) (next time.Time, err error) {
	var errs []error
	for _, wl := range SentBack(all) {
		until := QueuedAgainAt(wl)
		if inadmissible[wl.UID] {
			until = indefinitely
		} else if IsInadmissible(wl) {
			until = now
		}
		write, due := s.nextStep(ctx, wl, until, now)
		next = timeutil.Earliest(next, due)
		// A workload that moves has capacity waiting for it.
		if write == nil || (flavorfallback.Of(wl).Move == nil && !mayWrite()) {
			continue
		}
		if err := write(); expectations.IgnoreStale(err) != nil {
			errs = append(errs, fmt.Errorf("writing the back-off of workload %s: %w", client.ObjectKeyFromObject(wl), err))
		}
	}
	return next, errors.Join(errs...)
}

// nextStep returns the write that a workload needs if its back-off is to end at until, or else when it needs one. Both may be zero.
func (s *Store) nextStep(ctx context.Context, wl *kueue.Workload, until, now time.Time) (write func() error, due time.Time) {
	switch {
	case wl.DeletionTimestamp != nil, apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadFinished):
	case evictedWithoutJob(wl):
		write = func() error { return s.changeStatus(ctx, wl, func(wl *kueue.Workload) { releaseQuota(wl, now) }) }
	case until.IsZero():
		if hasLeftovers(wl, now) {
			write = func() error { return s.removeLeftovers(ctx, wl, now) }
		}
	case wl.Status.Admission != nil: // the release of the quota triggers the next pass
	case !deactivatedUntil(wl).IsZero():
		write = func() error { return s.takeOver(ctx, wl, until, now) }
	case until.After(now) && (onlyDroverRequeues(wl) || !until.Equal(requeueAt(wl))):
		write = func() error { return s.extend(ctx, wl, until) }
	case until.After(now):
		if !IsInadmissible(wl) {
			due = until
		}
	case s.hasOldTemplates(ctx, wl, now):
		due = now.Add(TemplatePoll)
	default:
		write = func() error { return s.endBackoff(ctx, wl, now) }
	}
	return write, due
}

func (s *Store) endBackoff(ctx context.Context, wl *kueue.Workload, now time.Time) error {
	if state := flavorfallback.Of(wl); state.Queue != "" && state.Move == nil {
		state.Requeued = now.UTC().Truncate(time.Second)
		if err := s.change(ctx, wl, func(wl *kueue.Workload) { flavorfallback.Set(wl, state) }); err != nil {
			return err
		}
	}
	return s.changeStatus(ctx, wl, func(wl *kueue.Workload) { queueAgain(wl, now) })
}

// hasOldTemplates reports whether a workload that moves still has PodTemplates for its earlier flavors. Kueue would use them again.
func (s *Store) hasOldTemplates(ctx context.Context, wl *kueue.Workload, now time.Time) bool {
	state := flavorfallback.Of(wl)
	return state.InTransit(now) && slices.ContainsFunc(state.Move.Templates, func(name string) bool {
		return !apierrors.IsNotFound(s.live.Get(ctx, client.ObjectKey{Namespace: wl.Namespace, Name: name}, &corev1.PodTemplate{}))
	})
}

// hasLeftovers reports whether removeLeftovers would change a workload.
func hasLeftovers(wl *kueue.Workload, now time.Time) bool {
	_, hasTime := wl.Annotations[messages.AnnotationQueuedAgain]
	_, hasRetries := wl.Annotations[AnnotationRetries]
	return (hasTime && !IsStopped(wl)) || (hasRetries && isAdmitted(wl)) || onlyDroverRequeues(wl) || hasOutlastedBackoff(wl, now)
}

// removeLeftovers removes what an earlier back-off has left. The retries of an admitted workload go, so that its next back-off is short again.
func (s *Store) removeLeftovers(ctx context.Context, wl *kueue.Workload, now time.Time) error {
	err := s.changeStatus(ctx, wl, func(wl *kueue.Workload) {
		letKueueRequeue(wl)
		if hasOutlastedBackoff(wl, now) {
			setRequeueAt(wl, time.Time{})
		}
	})
	if err != nil {
		return err
	}
	return s.change(ctx, wl, func(wl *kueue.Workload) {
		activate(wl)
		if isAdmitted(wl) {
			delete(wl.Annotations, AnnotationRetries)
		}
	})
}

// hasOutlastedBackoff reports whether Kueue has given quota to a workload whose requeueAt has passed, and is still set. It does so for
// workloads with ResourceClaimTemplates. After the next eviction, the field would keep the workload out of its queue.
func hasOutlastedBackoff(wl *kueue.Workload, now time.Time) bool {
	at := requeueAt(wl)
	return HasActiveQuota(wl) && !at.IsZero() && !at.After(now)
}

func isAdmitted(wl *kueue.Workload) bool {
	return apimeta.IsStatusConditionTrue(wl.Status.Conditions, kueue.WorkloadAdmitted)
}
