package expectations

import (
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Written has the latest written versions of objects, until the cache shows them. A decision based on an earlier version could reserve the same
// capacity twice.
type Written[T client.Object] map[types.UID]written[T]

type written[T client.Object] struct {
	object T
	over   []string // earlier versions
}

// Add records that before has become after.
func (w Written[T]) Add(before, after T) {
	w[after.GetUID()] = written[T]{object: after, over: append(w[after.GetUID()].over, before.GetResourceVersion())}
}

// Newest returns the latest written version of an object of the cache.
func (w Written[T]) Newest(cached T) T {
	known := w[cached.GetUID()]
	if slices.Contains(known.over, cached.GetResourceVersion()) {
		return known.object
	}
	delete(w, cached.GetUID())
	return cached
}

// Keep removes all objects except those in seen.
func (w Written[T]) Keep(seen map[types.UID]bool) {
	maps.DeleteFunc(w, func(uid types.UID, _ written[T]) bool { return !seen[uid] })
}

// ChangeOf returns a patch for a changed copy of an object. It fails if the object has changed meanwhile.
func ChangeOf(before client.Object) client.Patch {
	return client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})
}

// IgnoreStale returns nil for errors that mean that the cache is behind. Its next event triggers the next pass.
func IgnoreStale(err error) error {
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
