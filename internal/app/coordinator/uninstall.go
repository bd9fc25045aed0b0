package coordinator

import (
	"context"
	"errors"
	"fmt"
	"time"

	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/controllers/watchgroup"
)

// Uninstall deletes the webhook's configuration, and the WatchGroups and VirtualNodeSlices of a namespace, or of all if that is empty. It removes
// their finalizers, which would block the deletion of the namespace and the CustomResourceDefinitions when no coordinator runs. It does not wait for
// members to stop.
func Uninstall(ctx context.Context, c client.Client, namespace string) error {
	hook := &admissionregistrationv1.MutatingWebhookConfiguration{ObjectMeta: metav1.ObjectMeta{Name: watchgroup.WebhookConfigurationName}}
	if err := client.IgnoreNotFound(c.Delete(ctx, hook)); err != nil {
		return fmt.Errorf("deleting MutatingWebhookConfiguration %s: %w", hook.Name, err)
	}
	// Repeatedly, because a running coordinator may create another slice.
	return wait.PollUntilContextCancel(ctx, time.Second, true, func(ctx context.Context) (bool, error) {
		var groups lbv1alpha1.WatchGroupList
		var slices lbv1alpha1.VirtualNodeSliceList
		if err := errors.Join(c.List(ctx, &groups, client.InNamespace(namespace)), c.List(ctx, &slices, client.InNamespace(namespace))); err != nil {
			return false, fmt.Errorf("listing WatchGroups and VirtualNodeSlices: %w", err)
		}
		var errs []error
		for i := range groups.Items {
			errs = append(errs, remove(ctx, c, &groups.Items[i]))
		}
		for i := range slices.Items {
			errs = append(errs, remove(ctx, c, &slices.Items[i]))
		}
		return len(errs) == 0, errors.Join(errs...)
	})
}

// remove deletes the object before it removes the finalizers: the coordinator adds its finalizer again unless the object is terminating.
func remove(ctx context.Context, c client.Client, o client.Object) error {
	withoutFinalizers := client.RawPatch(types.MergePatchType, []byte(`{"metadata":{"finalizers":null}}`))
	for _, err := range []error{c.Delete(ctx, o), c.Patch(ctx, o, withoutFinalizers)} {
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("deleting %T %s: %w", o, client.ObjectKeyFromObject(o), err)
		}
	}
	return nil
}
