package watchgroup

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// writeTimeout bounds one request. A write without an answer may still succeed later.
const writeTimeout = 10 * time.Second

// errUnknown means that a write has failed for the client, but may have succeeded on the server.
var errUnknown = errors.New("the outcome of the write is not known")

// write makes one request. It wraps errors with errUnknown if the write may have succeeded.
func write(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	err := do(ctx)
	if err == nil || refused(err) {
		return err
	}
	return fmt.Errorf("%w: %w", errUnknown, err)
}

// refused reports whether the API server has answered that it did not write. A 5xx, or the 408 of a proxy, does not say so.
func refused(err error) bool {
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return false
	}
	code := status.Status().Code
	return code >= 400 && code < 500 && code != http.StatusRequestTimeout
}

// maxWrites bounds how many slices of a group are written at the same time.
const maxWrites = 16

// A sliceWriter writes the slices of one group.
type sliceWriter struct {
	client  client.Client
	metrics *Metrics
	group   *lbv1alpha1.WatchGroup
	tracker *tracker
}

// apply makes the writes of one step in parallel: their order does not matter, and any of them may fail. It returns all errors.
func (sw *sliceWriter) apply(ctx context.Context, v *view, writes []sharding.Write) error {
	versions := make([]string, len(writes))
	errs := make([]error, len(writes))
	limit := make(chan struct{}, maxWrites)
	var wait sync.WaitGroup
	for i, w := range writes {
		object := v.member(w.Slice.Member).object
		limit <- struct{}{}
		wait.Go(func() {
			defer func() { <-limit }()
			var err error
			if versions[i], err = sw.applyOne(ctx, object, w); err != nil {
				errs[i] = fmt.Errorf("%s of the slice of member %s at epoch %d: %w", w.Op, w.Slice.Member, w.Slice.Epoch, err)
				return
			}
			sw.metrics.Writes.WithLabelValues(sw.group.Namespace, sw.group.Name, string(w.Op)).Inc()
		})
	}
	wait.Wait()
	for _, version := range versions {
		sw.tracker.sawSlices(version)
	}
	if slices.Contains(versions, "") {
		sw.tracker.forgetSlices()
	}
	return errors.Join(errs...)
}

// applyOne returns the slice's new resourceVersion, "" if that is not known.
func (sw *sliceWriter) applyOne(ctx context.Context, read *lbv1alpha1.VirtualNodeSlice, w sharding.Write) (version string, err error) {
	switch w.Op {
	case sharding.Create:
		o := &lbv1alpha1.VirtualNodeSlice{
			ObjectMeta: metav1.ObjectMeta{
				Namespace: sw.group.Namespace, Name: lbv1alpha1.MemberName(sw.group.Name, w.Slice.Member),
			},
		}
		sw.fill(o, w.Slice)
		if err := write(ctx, func(ctx context.Context) error { return sw.client.Create(ctx, o) }); err != nil {
			return "", err
		}
		return o.ResourceVersion, nil
	case sharding.Update:
		o := read.DeepCopy()
		sw.fill(o, w.Slice)
		o.ResourceVersion = w.Slice.Version
		if err := write(ctx, func(ctx context.Context) error { return sw.client.Update(ctx, o) }); err != nil {
			return "", err
		}
		return o.ResourceVersion, nil
	case sharding.Delete:
		return "", sw.remove(ctx, read)
	default:
		return "", fmt.Errorf("unknown operation %q", w.Op)
	}
}

// fill sets the fields of the object that the coordinator writes.
func (sw *sliceWriter) fill(o *lbv1alpha1.VirtualNodeSlice, s sharding.Slice) {
	if o.DeletionTimestamp == nil {
		controllerutil.AddFinalizer(o, lbv1alpha1.Finalizer)
	}
	if o.Labels == nil {
		o.Labels = make(map[string]string, 1)
	}
	o.Labels[lbv1alpha1.LabelWatchGroup] = sw.group.Name
	o.OwnerReferences = []metav1.OwnerReference{{
		APIVersion: lbv1alpha1.GroupVersion.String(), Kind: "WatchGroup", Name: sw.group.Name, UID: sw.group.UID,
	}}
	o.Spec = wire.SliceSpec(sw.group.Name, s)
}

// remove removes the finalizer of a slice, and then deletes the slice. Both requests fail if the slice has changed since it was read. If the
// coordinator stops after the first request, the next coordinator sends the second one.
func (sw *sliceWriter) remove(ctx context.Context, read *lbv1alpha1.VirtualNodeSlice) error {
	o := read.DeepCopy()
	if controllerutil.RemoveFinalizer(o, lbv1alpha1.Finalizer) {
		if err := write(ctx, func(ctx context.Context) error { return sw.client.Update(ctx, o) }); err != nil {
			return err
		}
	}
	if o.DeletionTimestamp != nil {
		return nil
	}
	return write(ctx, func(ctx context.Context) error {
		return client.IgnoreNotFound(sw.client.Delete(ctx, o,
			client.Preconditions{UID: &o.UID, ResourceVersion: &o.ResourceVersion}))
	})
}
