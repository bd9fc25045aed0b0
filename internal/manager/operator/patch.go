package operator

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// cachePoll is how often the cache is read until it has a write.
const cachePoll = 5 * time.Millisecond

// Patch writes the differences between an object of the cache and a changed copy, and waits until the cache has them. It changes neither
// argument. It fails with a conflict if the API server has a newer version.
func Patch(ctx context.Context, c client.Client, read, changed client.Object) error {
	read = withHiddenAnnotations(read)
	changed = withHiddenAnnotations(changed)
	if err := c.Patch(ctx, changed, client.MergeFromWithOptions(read, client.MergeFromWithOptimisticLock{})); err != nil {
		return err
	}
	write := Write{At: time.Now(), Version: changed.GetResourceVersion()}
	return wait.PollUntilContextCancel(ctx, cachePoll, true, func(ctx context.Context) (bool, error) {
		err := c.Get(ctx, client.ObjectKeyFromObject(read), read)
		return err != nil || write.Wait(read, time.Now()) == 0, client.IgnoreNotFound(err)
	})
}

// withHiddenAnnotations returns a copy with an annotation that stands for those that the cache has dropped. Without it, the patch that
// removes the last annotation in the cache would remove all annotations.
func withHiddenAnnotations(object client.Object) client.Object {
	object = object.DeepCopyObject().(client.Object)
	object.SetAnnotations(labels.Merge(object.GetAnnotations(), labels.Set{"hidden": ""}))
	return object
}
