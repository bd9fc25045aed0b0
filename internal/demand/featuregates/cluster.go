package featuregates

import (
	"context"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/kubernetes"
	"k8s.io/klog/v2"
)

const retryPeriod = time.Second

// In returns a CanList that asks the API server until it gets an answer. A guess would last until the scheduler restarts.
func In(client kubernetes.Interface) CanList {
	return func(ctx context.Context, api schema.GroupVersionResource) (bool, error) {
		var found bool
		err := wait.PollUntilContextCancel(ctx, retryPeriod, true, func(ctx context.Context) (bool, error) {
			var failure error
			found, failure = tryList(ctx, client, api)
			if failure != nil {
				klog.FromContext(ctx).Error(failure, "Waiting for the API server", "resource", api.Resource)
			}
			return failure == nil, nil
		})
		return found, err
	}
}

func tryList(ctx context.Context, client kubernetes.Interface, api schema.GroupVersionResource) (bool, error) {
	raw := client.Discovery().RESTClient() // it has a time-out
	list := func(path ...string) error { return raw.Get().AbsPath(path...).Param("limit", "1").Do(ctx).Error() }

	// Every scheduler may list nodes. Until this one may, its roles are not in force, and a refusal means nothing.
	if err := list("api", "v1", "nodes"); err != nil {
		return false, err
	}
	var served metav1.APIResourceList
	err := raw.Get().AbsPath("apis", api.Group, api.Version).Do(ctx).Into(&served)
	if err == nil {
		if !slices.ContainsFunc(served.APIResources, func(r metav1.APIResource) bool { return r.Name == api.Resource }) {
			return false, nil
		}
		err = list("apis", api.Group, api.Version, api.Resource)
	}
	switch {
	case apierrors.IsNotFound(err):
		return false, nil
	case apierrors.IsForbidden(err):
		klog.FromContext(ctx).Error(err, "Ignoring an API until the scheduler restarts", "resource", api.Resource)
		return false, nil
	}
	return err == nil, err
}
