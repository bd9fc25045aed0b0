package dispatcher

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"
	"sigs.k8s.io/kueue/pkg/workload/patching"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/kueue/dispatch"
	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/kueue/messages"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

const (
	// maxMessage is the limit of a condition's message, and maxNote is the limit of an Event's note.
	maxMessage = 32 << 10
	maxNote    = 1000
	// After each write to a workload, MultiKueue reads it from every worker, at 5 requests a second. So that this does not delay the start of
	// other workloads, the conditions of waiting ones are written slowly: a new reason after reasonPause, and new numbers after textPause. These
	// pauses are between any two workloads. One workload gets new numbers after refreshPause.
	reasonPause  = 500 * time.Millisecond
	textPause    = 2 * time.Second
	refreshPause = 30 * time.Second
)

// writer writes decisions to workloads. It reads its own writes back, even if the cache does not show them yet.
type writer struct {
	client   client.Client
	recorder events.EventRecorder
	written  expectations.Written[*kueue.Workload]
	// described is when the condition of each workload was last written. lastWaiting is when the condition of any waiting workload was.
	described   map[types.UID]time.Time
	lastWaiting time.Time
}

// newest returns the latest versions of all workloads.
func (w *writer) newest(cached []kueue.Workload) (out []*kueue.Workload) {
	seen := map[types.UID]bool{}
	for i := range cached {
		seen[cached[i].UID] = true
		out = append(out, w.written.Newest(&cached[i]))
	}
	w.written.Keep(seen)
	maps.DeleteFunc(w.described, func(uid types.UID, _ time.Time) bool { return !seen[uid] })
	return out
}

// write carries out a decision. If a workload has changed meanwhile, the next pass decides again.
func (w *writer) write(ctx context.Context, d dispatch.Decision, now time.Time) error {
	var errs []error
	for _, wl := range d.Job.Workloads {
		if err := expectations.IgnoreStale(w.writeTo(ctx, wl, d, now)); err != nil {
			errs = append(errs, fmt.Errorf("writing workload %s/%s: %w", wl.Namespace, wl.Name, err))
		}
	}
	return errors.Join(errs...)
}

// writeTo changes a workload in an order in which a crash does no harm: an old nomination goes first, and a new one comes last.
func (w *writer) writeTo(ctx context.Context, wl *kueue.Workload, d dispatch.Decision, now time.Time) (err error) {
	dispatched := d.Reason == dispatch.ReasonDispatched
	if old := wl.Status.NominatedClusterNames; len(old) > 0 && (!dispatched || !slices.Equal(old, []string{d.Cluster})) {
		if wl, err = w.nominate(ctx, wl, nil); err != nil {
			return err
		}
	}
	if wl, err = w.describe(ctx, wl, d, now); err != nil || !dispatched {
		return err
	}
	if nodes := d.Nodes.String(); wl.Annotations[fleetv1alpha1.AnnotationDispatchedFlavors] != d.Flavors || wl.Annotations[podsets.AnnotationDispatchedNodes] != nodes {
		wl, err = w.change(wl, func(after *kueue.Workload) error {
			metav1.SetMetaDataAnnotation(&after.ObjectMeta, fleetv1alpha1.AnnotationDispatchedFlavors, d.Flavors)
			after.Annotations[podsets.AnnotationDispatchedNodes] = nodes
			if nodes == "" {
				delete(after.Annotations, podsets.AnnotationDispatchedNodes)
			}
			return w.client.Patch(ctx, after, expectations.ChangeOf(wl), client.FieldOwner(Name))
		})
		if err != nil {
			return err
		}
	}
	if wl, err = w.nominate(ctx, wl, []string{d.Cluster}); err == nil {
		w.recorder.Eventf(wl, nil, corev1.EventTypeNormal, d.Reason, "Dispatch", "%s", dispatch.Shorten(d.Lines[0], maxNote))
	}
	return err
}

// nominate writes as Kueue itself does: Kueue removes the nomination when it admits the workload, and can do so only if it owns the field.
func (w *writer) nominate(ctx context.Context, wl *kueue.Workload, clusters []string) (*kueue.Workload, error) {
	return w.change(wl, func(after *kueue.Workload) error {
		return patching.PatchAdmissionStatus(ctx, w.client, after, clock.RealClock{}, func(wl *kueue.Workload) (bool, error) {
			wl.Status.NominatedClusterNames = clusters
			return true, nil
		})
	})
}

// describe writes the condition. For a dispatched workload, its time is the time of the nomination.
func (w *writer) describe(ctx context.Context, wl *kueue.Workload, d dispatch.Decision, now time.Time) (*kueue.Workload, error) {
	message := strings.Join(d.Lines, "\n")
	if d.Start != "" {
		message = messages.WithStart(message, d.Start)
	}
	c := metav1.Condition{Type: fleetv1alpha1.ConditionCapacityChosen, Status: metav1.ConditionTrue, Reason: d.Reason,
		Message: dispatch.Shorten(message, maxMessage), LastTransitionTime: metav1.NewTime(now), ObservedGeneration: wl.Generation}
	if d.Reason != dispatch.ReasonDispatched {
		if !w.due(wl, c, now) {
			return wl, nil
		}
		c.Status = metav1.ConditionFalse
		w.lastWaiting = now
	}
	return w.change(wl, func(after *kueue.Workload) error {
		if c.Status == metav1.ConditionTrue {
			apimeta.RemoveStatusCondition(&after.Status.Conditions, c.Type)
		}
		apimeta.SetStatusCondition(&after.Status.Conditions, c)
		w.described[wl.UID] = now
		return w.client.Status().Patch(ctx, after, expectations.ChangeOf(wl), client.FieldOwner(Name))
	})
}

// due reports whether the condition of a waiting workload is written now.
func (w *writer) due(wl *kueue.Workload, c metav1.Condition, now time.Time) bool {
	switch old := apimeta.FindStatusCondition(wl.Status.Conditions, c.Type); {
	case old != nil && old.Status == metav1.ConditionTrue:
		return true // it names a cluster that the workload has left
	case old == nil || old.Reason != c.Reason:
		return now.Sub(w.lastWaiting) >= reasonPause
	default:
		return old.Message != c.Message && now.Sub(w.lastWaiting) >= textPause && now.Sub(w.described[wl.UID]) >= refreshPause
	}
}

// change lets patch change and write a copy of the workload, and returns that.
func (w *writer) change(wl *kueue.Workload, patch func(after *kueue.Workload) error) (*kueue.Workload, error) {
	after := wl.DeepCopy()
	if err := patch(after); err != nil {
		return wl, err
	}
	w.written.Add(wl, after)
	return after, nil
}
