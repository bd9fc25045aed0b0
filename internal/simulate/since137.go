//go:build kubernetes1.37

package simulate

import (
	"context"

	schedulingv1beta1 "k8s.io/api/scheduling/v1beta1"
	internalcache "k8s.io/kubernetes/pkg/scheduler/backend/cache"
)

type podGroup = schedulingv1beta1.PodGroup

// newCache returns the scheduler's cache, without the feature gates for PodGroups.
func newCache(ctx context.Context) internalcache.Cache {
	return internalcache.New(ctx, nil, false, false)
}
