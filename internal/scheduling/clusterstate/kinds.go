package clusterstate

import (
	"reflect"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/model/volumes"
)

// Kind is a kind of objects that a roll-up depends on.
type Kind struct {
	// Type is the pointer type of the objects.
	Type reflect.Type
	// Upsert adds or updates an object. It returns a *capacity.FieldError if the object is invalid, and so does not count.
	Upsert func(*capacity.Rollup, client.Object) error
	// Delete removes an object that was deleted from the cluster.
	Delete func(*capacity.Rollup, types.NamespacedName)
}

// Kinds has all kinds that a roll-up depends on. A roll-up takes objects in any order.
//
// The caller adds the devices of a pod's ResourceClaims to the pod first: see demand.Devices.WithDevices.
var Kinds = []Kind{
	kind(neverFails((*capacity.Rollup).UpsertNamespace), byName((*capacity.Rollup).DeleteNamespace)),
	kind(neverFails((*capacity.Rollup).UpsertNode), byName((*capacity.Rollup).LoseNode)),
	kind(neverFails((*capacity.Rollup).UpsertQuota), (*capacity.Rollup).DeleteQuota),
	kind(neverFails((*capacity.Rollup).UpsertBudget), (*capacity.Rollup).DeleteBudget),
	kind(neverFails((*capacity.Rollup).UpsertVolumeClaim), (*capacity.Rollup).DeleteVolumeClaim),
	kind(neverFails(volumes.Upsert), byName((*capacity.Rollup).DeleteVolume)),
	kind(neverFails((*capacity.Rollup).UpsertDeployment), (*capacity.Rollup).DeleteDeployment),
	kind(neverFails((*capacity.Rollup).UpsertStatefulSet), (*capacity.Rollup).DeleteStatefulSet),
	kind((*capacity.Rollup).UpsertDaemonSet, (*capacity.Rollup).DeleteDaemonSet),
	kind((*capacity.Rollup).UpsertRequest, (*capacity.Rollup).DeleteRequest),
	kind((*capacity.Rollup).UpsertPod, (*capacity.Rollup).DeletePod),
}

// New returns an empty object of the kind.
func (k Kind) New() client.Object { return reflect.New(k.Type.Elem()).Interface().(client.Object) }

func kind[T client.Object](upsert func(*capacity.Rollup, T) error, remove func(*capacity.Rollup, types.NamespacedName)) Kind {
	return Kind{
		Type:   reflect.TypeFor[T](),
		Upsert: func(r *capacity.Rollup, object client.Object) error { return upsert(r, object.(T)) },
		Delete: remove,
	}
}

func neverFails[T client.Object](upsert func(*capacity.Rollup, T)) func(*capacity.Rollup, T) error {
	return func(r *capacity.Rollup, object T) error {
		upsert(r, object)
		return nil
	}
}

// byName is for the kinds without a namespace.
func byName(remove func(*capacity.Rollup, string)) func(*capacity.Rollup, types.NamespacedName) {
	return func(r *capacity.Rollup, key types.NamespacedName) { remove(r, key.Name) }
}
