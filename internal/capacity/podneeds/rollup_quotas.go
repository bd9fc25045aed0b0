package podneeds

import (
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// UpsertQuota adds or updates a ResourceQuota.
func (r *Rollup) UpsertQuota(q *corev1.ResourceQuota) {
	_, limits := q.Spec.Hard[requestCount]
	r.setQuota(types.NamespacedName{Namespace: q.Namespace, Name: q.Name}, limits)
}

// DeleteQuota removes a ResourceQuota if it is known.
func (r *Rollup) DeleteQuota(key types.NamespacedName) { r.setQuota(key, false) }

func (r *Rollup) setQuota(key types.NamespacedName, limits bool) {
	quotas := r.quotas[key.Namespace]
	switch {
	case limits == quotas.Has(key.Name):
		return // usually only the status has changed
	case limits:
		r.quotas[key.Namespace] = quotas.Clone().Insert(key.Name)
	case quotas.Delete(key.Name).Len() == 0:
		delete(r.quotas, key.Namespace)
	}
	for _, w := range r.rows {
		for q := range w.queues {
			if q.namespace == key.Namespace {
				r.countWaiting(w, q)
			}
		}
	}
}

// requestCount is the resource in a ResourceQuota for the number of CapacityRequests.
const requestCount = corev1.ResourceName("count/capacityrequests." + fleetv1alpha1.GroupName)
