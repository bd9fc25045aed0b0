package booking

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	nodev1 "k8s.io/api/node/v1"
	resourcev1 "k8s.io/api/resource/v1"
	storagev1 "k8s.io/api/storage/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/drover-sh/drover/internal/base/optionalapi"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/read"
	"github.com/drover-sh/drover/internal/kueue/podsets"
)

// +kubebuilder:rbac:groups=resource.k8s.io,resources=resourceclaims;resourceclaimtemplates;resourceslices;deviceclasses,verbs=list;watch

// NewDevices returns Devices that read ResourceClaims and their templates from the manager's cache. It is empty if the
// cluster does not have this API.
func NewDevices(mgr manager.Manager) (demand.Devices, error) {
	served, err := optionalapi.IsServed(mgr.GetRESTMapper(), resourcev1.SchemeGroupVersion.WithKind("ResourceClaimTemplate"))
	if err != nil || !served {
		return demand.Devices{}, err
	}
	return DevicesOf(mgr.GetClient()), nil
}

// DevicesOf returns Devices that read from a cache.
func DevicesOf(reader client.Reader) demand.Devices {
	return demand.Devices{
		Claim:    getter[resourcev1.ResourceClaim](reader),
		Template: getter[resourcev1.ResourceClaimTemplate](reader),
		Class:    clusterScoped(getter[resourcev1.DeviceClass](reader)),
		Classes:  read.Classes(reader),
	}
}

// +kubebuilder:rbac:groups="",resources=persistentvolumeclaims;persistentvolumes,verbs=list;watch
// +kubebuilder:rbac:groups=storage.k8s.io,resources=storageclasses,verbs=list;watch
// +kubebuilder:rbac:groups=node.k8s.io,resources=runtimeclasses,verbs=list;watch

// ReferencesOf returns References that read from a cache.
func ReferencesOf(reader client.Reader) podsets.References {
	return podsets.References{
		Volumes: demand.Volumes{
			Claim:  getter[corev1.PersistentVolumeClaim](reader),
			Volume: clusterScoped(getter[corev1.PersistentVolume](reader)),
			Class:  clusterScoped(getter[storagev1.StorageClass](reader)),
		},
		Runtime: clusterScoped(getter[nodev1.RuntimeClass](reader)),
	}
}

func clusterScoped[P any](get func(namespace, name string) (P, error)) func(string) (P, error) {
	return func(name string) (P, error) { return get("", name) }
}

func getter[T any, P interface {
	*T
	client.Object
}](reader client.Reader) func(namespace, name string) (P, error) {
	return func(namespace, name string) (P, error) {
		object := P(new(T))
		return object, reader.Get(context.Background(), client.ObjectKey{Namespace: namespace, Name: name}, object,
			&client.GetOptions{UnsafeDisableDeepCopy: new(true)}) // the objects are not modified
	}
}
