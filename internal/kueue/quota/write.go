package quota

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"gomodules.xyz/jsonpatch/v2"
	corev1 "k8s.io/api/core/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/shares"
)

// Restore gives all ClusterQueues and Cohorts the administrator's numbers. Call it when the controller has stopped for good. The client has
// no cache, and its scheme has Kueue's v1beta2. Without Kueue it does nothing.
//
// err names each object that stays lowered. unlisted names each kind that cannot be listed, and of which nothing may be lowered.
func Restore(ctx context.Context, c client.Client) (unlisted, err error) {
	for _, list := range []client.ObjectList{&kueue.ClusterQueueList{}, &kueue.CohortList{}} {
		if failure := c.List(ctx, list); failure != nil && !apimeta.IsNoMatchError(failure) {
			unlisted = errors.Join(unlisted, fmt.Errorf("listing %T: %w", list, failure))
		}
		_ = apimeta.EachListItem(list, func(item runtime.Object) error { // only a type that is no list fails
			err = errors.Join(err, restore(ctx, c, item.(client.Object)))
			return nil
		})
	}
	return unlisted, err
}

func restore(ctx context.Context, c client.Client, object client.Object) error {
	written, err := shares.Written(object)
	if err == nil {
		err = client.IgnoreNotFound(patch(ctx, c, object, written))
	}
	if err != nil {
		return fmt.Errorf("restoring the quota of %s %s: %w", kindOf(object), object.GetName(), err)
	}
	return nil
}

// setQuotas writes the quotas that were computed for the numbers in written. It reads the object from the API server, as only there it
// shows whether a manifest was applied. If the administrator's numbers are others, it writes these, and the next pass lowers them.
func (f *follower) setQuotas(ctx context.Context, cached, written client.Object, quotas map[shares.Cell]shares.Quota) error {
	var live client.Object = &kueue.ClusterQueue{}
	if _, is := cached.(*kueue.Cohort); is {
		live = &kueue.Cohort{}
	}
	what := kindOf(cached) + " " + cached.GetName()
	if err := f.live.Get(ctx, client.ObjectKeyFromObject(cached), live); err != nil {
		return fmt.Errorf("reading %s: %w", what, err)
	}
	if live.GetGeneration() != cached.GetGeneration() || !shares.SameNumbers(live, cached) {
		return nil // the cache is behind, and its update causes the next pass
	}
	wanted, err := shares.Written(live)
	if err != nil {
		return fmt.Errorf("reading %s: %w", what, err)
	}
	if shares.SameNumbers(wanted, written) {
		wanted = shares.Lower(wanted, quotas)
	}
	changes := shares.Changes(live, wanted)
	if err := patch(ctx, f.client, live, wanted); err != nil {
		return fmt.Errorf("writing the quota of %s: %w", what, err)
	}
	if len(changes) > 0 {
		f.objects[cached.GetUID()].restores.Wrote(wanted, f.clock.Now())
		clear(f.requeued)
		f.recorder.Eventf(wanted, nil, corev1.EventTypeNormal, "QuotaChanged", "FollowStock", "changed %.900s", strings.Join(changes, ", "))
	}
	return nil
}

// patch writes only the fields that differ, so that the fields of a later version of Kueue stay. It fails if the object has changed.
func patch(ctx context.Context, c client.Client, before, after client.Object) error {
	from, fromErr := json.Marshal(before)
	to, toErr := json.Marshal(after)
	operations, err := jsonpatch.CreatePatch(from, to)
	if err := errors.Join(fromErr, toErr, err); err != nil || len(operations) == 0 {
		return err
	}
	data, err := json.Marshal(append(operations, jsonpatch.NewOperation("replace", "/metadata/resourceVersion", before.GetResourceVersion())))
	if err != nil {
		return err
	}
	return c.Patch(ctx, after, client.RawPatch(types.JSONPatchType, data), client.FieldOwner(name))
}

func kindOf(object client.Object) string {
	if _, is := object.(*kueue.Cohort); is {
		return "Cohort"
	}
	return "ClusterQueue"
}
