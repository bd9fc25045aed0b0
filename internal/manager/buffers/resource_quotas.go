package buffers

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/capacity"
)

// remainingQuota is how much of a ResourceQuota is not used. The CapacityBuffers of the namespace share it.
type remainingQuota struct {
	name string
	left capacity.Resources // of the resources that it limits
}

// remainingQuotas returns the remaining quotas by namespace, except those of ResourceQuotas with scopes.
func remainingQuotas(ctx context.Context, reader client.Reader) (map[string][]remainingQuota, error) {
	var list corev1.ResourceQuotaList
	if err := reader.List(ctx, &list); err != nil {
		return nil, fmt.Errorf("reading ResourceQuotas: %w", err)
	}
	rests := map[string][]remainingQuota{}
	for i := range list.Items {
		q := &list.Items[i]
		if len(q.Spec.Scopes) > 0 || q.Spec.ScopeSelector != nil {
			continue
		}
		rest := remainingQuota{name: q.Name, left: capacity.Resources{}}
		for limit, hard := range q.Spec.Hard {
			name := corev1.ResourceName(strings.TrimPrefix(string(limit), "requests."))
			left := capacity.ResourcesOf(corev1.ResourceList{name: hard})[name] - capacity.ResourcesOf(corev1.ResourceList{name: q.Status.Used[limit]})[name]
			if other, known := rest.left[name]; !known || left < other {
				rest.left[name] = left
			}
		}
		rests[q.Namespace] = append(rests[q.Namespace], rest)
	}
	return rests, nil
}

// withinQuotas returns how many of the replicas the quotas allow, subtracts these from the quotas, and returns the name of the quota that
// limits them, if any.
func withinQuotas(rests []remainingQuota, requests capacity.Resources, replicas int32) (allowed int32, by string) {
	requested := func(name corev1.ResourceName) int64 {
		if name == corev1.ResourcePods {
			return 1
		}
		return requests[name]
	}
	allowed = replicas
	for _, rest := range rests {
		for name, left := range rest.left {
			if request := requested(name); request > 0 && left/request < int64(allowed) {
				allowed = int32(max(left/request, 0))
				by = rest.name
			}
		}
	}
	for _, rest := range rests {
		for name := range rest.left {
			rest.left[name] -= int64(allowed) * requested(name)
		}
	}
	return allowed, by
}
