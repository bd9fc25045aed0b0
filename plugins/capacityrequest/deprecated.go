package capacityrequest

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime"
	fwk "k8s.io/kube-scheduler/framework"
)

// New returns the plugin and starts its writer and informers, which run until ctx ends.
//
// Deprecated: Use Factory(nil, nil).
func New(ctx context.Context, obj runtime.Object, handle fwk.Handle) (fwk.Plugin, error) {
	return Factory(nil, nil)(ctx, obj, handle)
}
