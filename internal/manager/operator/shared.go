package operator

import (
	"crypto/sha256"
	"encoding/json"
	"reflect"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/lru"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

// These bound the memory of values whose objects are gone. There is room for three values for each row that a roll-up can have.
const (
	maxSharedValues = 1 << 15
	maxSharedBytes  = 2 << 10 // of one value, as JSON
)

// shareFields makes the replicas of a workload, and their requests, use one copy of their large fields. These must not be changed afterwards.
func shareFields(known *lru.Cache, obj any) {
	switch o := obj.(type) {
	case *corev1.Pod:
		share(known, &o.Spec.Containers)
		share(known, &o.Spec.InitContainers)
		share(known, &o.Spec.Tolerations)
		share(known, &o.Spec.TopologySpreadConstraints)
	case *fleetv1alpha1.CapacityRequest:
		share(known, &o.Spec)
	}
}

// share replaces a field with an equal value that was seen before, if there is one.
func share[T any](known *lru.Cache, field *T) {
	if reflect.ValueOf(field).Elem().IsZero() {
		return
	}
	text, err := json.Marshal(field)
	if err != nil || len(text) > maxSharedBytes {
		return
	}
	key := sha256.Sum256(text)
	value, _ := known.Get(key)
	if equal, found := value.(T); found {
		*field = equal
		return
	}
	known.Add(key, *field)
}
