package clusterstate

import (
	"reflect"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/volumes"
)

// Kind is a kind of objects that a roll-up depends on.
type Kind struct {
	// Type is the pointer type of the objects.
	Type reflect.Type
	// Upsert adds or updates an object. It returns a *podneeds.FieldError if the object is invalid, and so does not count.
	Upsert func(*podneeds.Rollup, client.Object) error
	// Delete removes an object that was deleted from the cluster.
	Delete func(*podneeds.Rollup, types.NamespacedName)
}

// Kinds has all kinds that a roll-up depends on. A roll-up takes objects in any order.
//
// The caller adds the devices of a pod's ResourceClaims to the pod first: see demand.Devices.WithDevices.
var Kinds = []Kind{
	kind(neverFails((*podneeds.Rollup).UpsertNamespace), byName((*podneeds.Rollup).DeleteNamespace)),
	kind(neverFails((*podneeds.Rollup).UpsertNode), byName((*podneeds.Rollup).LoseNode)),
	kind(neverFails((*podneeds.Rollup).UpsertQuota), (*podneeds.Rollup).DeleteQuota),
	kind(neverFails((*podneeds.Rollup).UpsertBudget), (*podneeds.Rollup).DeleteBudget),
	kind(neverFails((*podneeds.Rollup).UpsertVolumeClaim), (*podneeds.Rollup).DeleteVolumeClaim),
	kind(neverFails(volumes.Upsert), byName((*podneeds.Rollup).DeleteVolume)),
	kind(neverFails((*podneeds.Rollup).UpsertDeployment), (*podneeds.Rollup).DeleteDeployment),
	kind(neverFails((*podneeds.Rollup).UpsertStatefulSet), (*podneeds.Rollup).DeleteStatefulSet),
	kind(neverFails((*podneeds.Rollup).UpsertCronJob), (*podneeds.Rollup).DeleteCronJob),
	kind((*podneeds.Rollup).UpsertDaemonSet, (*podneeds.Rollup).DeleteDaemonSet),
	kind((*podneeds.Rollup).UpsertRequest, (*podneeds.Rollup).DeleteRequest),
	kind((*podneeds.Rollup).UpsertPod, (*podneeds.Rollup).DeletePod),
}

// New returns an empty object of the kind.
func (k Kind) New() client.Object { return reflect.New(k.Type.Elem()).Interface().(client.Object) }

func kind[T client.Object](upsert func(*podneeds.Rollup, T) error, remove func(*podneeds.Rollup, types.NamespacedName)) Kind {
	return Kind{
		Type:   reflect.TypeFor[T](),
		Upsert: func(r *podneeds.Rollup, object client.Object) error { return upsert(r, object.(T)) },
		Delete: remove,
	}
}

func neverFails[T client.Object](upsert func(*podneeds.Rollup, T)) func(*podneeds.Rollup, T) error {
	return func(r *podneeds.Rollup, object T) error {
		upsert(r, object)
		return nil
	}
}

// byName is for the kinds without a namespace.
func byName(remove func(*podneeds.Rollup, string)) func(*podneeds.Rollup, types.NamespacedName) {
	return func(r *podneeds.Rollup, key types.NamespacedName) { remove(r, key.Name) }
}
