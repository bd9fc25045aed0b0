//go:build !kubernetes1.37

package simulate

import (
	"context"

	schedulingv1alpha2 "k8s.io/api/scheduling/v1alpha2"
	internalcache "k8s.io/kubernetes/pkg/scheduler/backend/cache"
)

type podGroup = schedulingv1alpha2.PodGroup

// newCache returns the scheduler's cache, without the feature gates for PodGroups.
func newCache(ctx context.Context) internalcache.Cache {
	return internalcache.New(ctx, nil, false)
}
