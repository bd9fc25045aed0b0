package feedsync

import (
	"context"
	"fmt"
	"time"

	apiequality "k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/operator"
)

// mirror writes an object in the system namespace for each entry of the feed, with the entry's name. It does not change objects that it
// did not create.
type mirror struct {
	client    client.Client
	namespace string
	written   operator.OwnWrites
}

// wanted is the desired state of an object.
type wanted struct {
	create, remove bool
	spec, status   func() // set the fields of the object; nil: no change
}

// sync reads the object into obj and writes the differences to the desired state. While the cache is stale it writes nothing, and returns
// when to call it again.
func (m *mirror) sync(ctx context.Context, name string, obj client.Object, want wanted) (wait time.Duration, err error) {
	err = m.client.Get(ctx, client.ObjectKey{Namespace: m.namespace, Name: name}, obj)
	exists := err == nil
	if client.IgnoreNotFound(err) != nil {
		return 0, fmt.Errorf("reading %T %s: %w", obj, name, err)
	}
	var cached client.Object
	if exists {
		cached = obj
	}
	if wait := m.written.Wait(name, cached); wait > 0 {
		return wait, nil
	}
	switch {
	case !exists && !want.create, exists && obj.GetDeletionTimestamp() != nil:
		return 0, nil
	case !exists:
		want.spec()
		obj.SetNamespace(m.namespace)
		obj.SetName(name)
		obj.SetLabels(map[string]string{fleetv1alpha1.LabelManagedBy: fleetv1alpha1.ManagedByManager})
		if err = m.client.Create(ctx, obj); apierrors.IsAlreadyExists(err) {
			return 0, nil // its event enqueues it again
		}
		if err != nil {
			return 0, fmt.Errorf("creating %T %s: %w", obj, name, err)
		}
		m.written.Wrote(obj)
	case obj.GetLabels()[fleetv1alpha1.LabelManagedBy] != fleetv1alpha1.ManagedByManager:
		ctrl.LoggerFrom(ctx).V(1).Info("An entry of the status stream has no object: another client created one with its name")
		return 0, nil
	default:
		err = m.patch(obj, want.spec, func(patch client.Patch) error { return m.client.Patch(ctx, obj, patch) })
	}
	if err == nil {
		err = m.patch(obj, want.status, func(patch client.Patch) error { return m.client.Status().Patch(ctx, obj, patch) })
	}
	if err != nil || !want.remove {
		return 0, err
	}
	uid := obj.GetUID()
	if err := m.client.Delete(ctx, obj, client.Preconditions{UID: &uid}); client.IgnoreNotFound(err) != nil {
		return 0, fmt.Errorf("deleting %T %s: %w", obj, name, err)
	}
	m.written.Deleted(obj)
	return 0, nil
}

// patch sends the difference that change makes to obj, if any.
func (m *mirror) patch(obj client.Object, change func(), send func(client.Patch) error) error {
	if change == nil {
		return nil
	}
	before := obj.DeepCopyObject().(client.Object)
	change()
	if apiequality.Semantic.DeepEqual(before, obj) {
		return nil
	}
	if err := send(client.MergeFrom(before)); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("updating %T %s: %w", obj, obj.GetName(), err))
	}
	m.written.Wrote(obj)
	return nil
}
