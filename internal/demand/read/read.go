// Package read builds a demand.Judge that reads its objects from a client.Reader. The reader can be the cache of a controller-runtime
// manager, or a set of objects in memory.
package read

import (
	"context"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/demand"
)

// Timeout limits the duration of one read. The first read of a kind waits until the kind's informer has synced. Without permission to list
// the kind, that wait would never end.
const Timeout = 5 * time.Second

// Judge returns a demand.Judge that gets its objects from the reader. It lists the AvailableCapacity objects of the given namespace, or of
// all namespaces if that is "". If the reader is a manager's cache, the first read of a kind starts a watch for that kind.
func Judge(reader client.Reader, namespace string) *demand.Judge {
	judge := &demand.Judge{
		Volumes:   volumesFrom(reader),
		Templates: func() []*fleetv1alpha1.AvailableCapacity { return listAvailableCapacity(reader, namespace) },
		Freshness: configv1alpha1.DefaultTemplateFreshness,
		Pods: func(namespace string) ([]*corev1.Pod, error) {
			return Pods(reader, client.InNamespace(namespace))
		},
		DaemonSets: func(namespace string) ([]*appsv1.DaemonSet, error) {
			var daemonSets appsv1.DaemonSetList
			err := list(reader, &daemonSets, client.InNamespace(namespace))
			return Pointers(daemonSets.Items), err
		},
		Node: func(name string) (*corev1.Node, error) {
			return get(reader, "", name, &corev1.Node{})
		},
	}
	judge.Devices = devicesFrom(reader)
	judge.Devices.Pods = judge.Pods
	judge.Devices.Offerings = judge.Offerings
	return judge
}

// volumesFrom returns a demand.Volumes that gets PersistentVolumeClaims, PersistentVolumes and StorageClasses from the reader.
func volumesFrom(reader client.Reader) demand.Volumes {
	return demand.Volumes{
		Claim: func(namespace, name string) (*corev1.PersistentVolumeClaim, error) {
			return get(reader, namespace, name, &corev1.PersistentVolumeClaim{})
		},
		Volume: func(name string) (*corev1.PersistentVolume, error) {
			return get(reader, "", name, &corev1.PersistentVolume{})
		},
		Class: func(name string) (*storagev1.StorageClass, error) {
			return get(reader, "", name, &storagev1.StorageClass{})
		},
	}
}

// devicesFrom returns a demand.Devices that gets ResourceClaims, DeviceClasses and ResourceSlices from the reader.
func devicesFrom(reader client.Reader) demand.Devices {
	return demand.Devices{
		Claim: func(namespace, name string) (*resourcev1.ResourceClaim, error) {
			return get(reader, namespace, name, &resourcev1.ResourceClaim{})
		},
		Class: func(name string) (*resourcev1.DeviceClass, error) {
			return get(reader, "", name, &resourcev1.DeviceClass{})
		},
		Classes: Classes(reader),
		Slices: func() ([]*resourcev1.ResourceSlice, error) {
			var resourceSlices resourcev1.ResourceSliceList
			err := list(reader, &resourceSlices)
			return Pointers(resourceSlices.Items), err
		},
	}
}

// Classes returns a function that lists all DeviceClasses. Use it for the field demand.Devices.Classes.
func Classes(reader client.Reader) func() ([]*resourcev1.DeviceClass, error) {
	return func() ([]*resourcev1.DeviceClass, error) {
		var classes resourcev1.DeviceClassList
		err := list(reader, &classes)
		return Pointers(classes.Items), err
	}
}

// Pods lists the pods that match the list option. The caller must not change them, because they are shared with the cache.
func Pods(reader client.Reader, option client.ListOption) ([]*corev1.Pod, error) {
	var pods corev1.PodList
	if err := list(reader, &pods, option); err != nil {
		return nil, err
	}
	return Pointers(pods.Items), nil
}

// listAvailableCapacity lists the AvailableCapacity objects of a namespace. On error it returns nil, so the Judge treats the offerings as unknown.
func listAvailableCapacity(reader client.Reader, namespace string) []*fleetv1alpha1.AvailableCapacity {
	var capacities fleetv1alpha1.AvailableCapacityList
	if err := list(reader, &capacities, client.InNamespace(namespace)); err != nil {
		return nil
	}
	return Pointers(capacities.Items)
}

// Pointers returns a pointer to each item of a list.
func Pointers[T any](items []T) []*T {
	pointers := make([]*T, len(items))
	for i := range items {
		pointers[i] = &items[i]
	}
	return pointers
}

// get fetches the named object into the last argument, and returns that argument. It makes no deep copy, so the caller must not modify the result.
func get[T client.Object](reader client.Reader, namespace, name string, object T) (T, error) {
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	key := client.ObjectKey{Namespace: namespace, Name: name}
	err := reader.Get(ctx, key, object, &client.GetOptions{UnsafeDisableDeepCopy: ptr.To(true)})
	return object, err
}

// list fills the given ObjectList from the reader. It makes no deep copies, so the caller must not modify the objects.
func list(reader client.Reader, result client.ObjectList, options ...client.ListOption) error {
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	return reader.List(ctx, result, append(options, client.UnsafeDisableDeepCopy)...)
}
