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
	"github.com/drover-sh/drover/kueue/internal/dispatch"
	"github.com/drover-sh/drover/kueue/internal/lag"
)

const (
	// maxMessage is the limit of a condition's message, and maxNote that of an Event.
	maxMessage, maxNote = 32 << 10, 1000
	// The numbers in the conditions of waiting workloads change with every node. So a pass writes only some of them, and each only after a pause.
	describesPerPass = 10
	describePause    = 10 * time.Second
)

// writer writes decisions to workloads. It reads its own writes back, even if the cache does not show them yet.
type writer struct {
	client   client.Client
	recorder events.EventRecorder
	written  lag.Written[*kueue.Workload]
	// described is when the condition of a workload was last written, and describes how many this pass may still write.
	described map[types.UID]time.Time
	describes int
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

func (w *writer) begin() { w.describes = describesPerPass }

// write carries out a decision. If a workload has changed meanwhile, the next pass decides again.
func (w *writer) write(ctx context.Context, d dispatch.Decision, now time.Time) error {
	var errs []error
	for _, wl := range d.Job.Workloads {
		if err := lag.IgnoreStale(w.writeTo(ctx, wl, d, now)); err != nil {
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
	if wl.Annotations[fleetv1alpha1.AnnotationDispatchedFlavors] != d.Flavors {
		wl, err = w.change(wl, func(after *kueue.Workload) error {
			metav1.SetMetaDataAnnotation(&after.ObjectMeta, fleetv1alpha1.AnnotationDispatchedFlavors, d.Flavors)
			return w.client.Patch(ctx, after, lag.ChangeOf(wl), client.FieldOwner(Name))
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

// describe writes the condition. For a dispatched workload, its time is that of the nomination.
func (w *writer) describe(ctx context.Context, wl *kueue.Workload, d dispatch.Decision, now time.Time) (*kueue.Workload, error) {
	c := metav1.Condition{Type: fleetv1alpha1.ConditionCapacityChosen, Status: metav1.ConditionTrue, Reason: d.Reason,
		Message: dispatch.Shorten(strings.Join(d.Lines, "\n"), maxMessage), LastTransitionTime: metav1.NewTime(now), ObservedGeneration: wl.Generation}
	if d.Reason != dispatch.ReasonDispatched {
		old := apimeta.FindStatusCondition(wl.Status.Conditions, c.Type)
		if w.describes == 0 || old != nil && old.Reason == c.Reason && (old.Message == c.Message || now.Sub(w.described[wl.UID]) < describePause) {
			return wl, nil
		}
		c.Status = metav1.ConditionFalse
		w.describes--
	}
	return w.change(wl, func(after *kueue.Workload) error {
		if c.Status == metav1.ConditionTrue {
			apimeta.RemoveStatusCondition(&after.Status.Conditions, c.Type)
		}
		apimeta.SetStatusCondition(&after.Status.Conditions, c)
		w.described[wl.UID] = now
		return w.client.Status().Patch(ctx, after, lag.ChangeOf(wl), client.FieldOwner(Name))
	})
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
