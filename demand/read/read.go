// Package read has a demand.Judge that reads from a client.Reader: the cache of a manager, or objects in memory.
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
	"github.com/drover-sh/drover/demand"
)

// Judge returns a Judge that uses reader. It reads AvailableCapacity in the given namespace; "" is all. A manager's cache starts to watch a
// kind at the first read.
func Judge(reader client.Reader, namespace string) *demand.Judge {
	get := func(namespace, name string, obj client.Object) error {
		ctx, cancel := context.WithTimeout(context.Background(), Timeout)
		defer cancel()
		// The objects are not changed.
		return reader.Get(ctx, client.ObjectKey{Namespace: namespace, Name: name}, obj,
			&client.GetOptions{UnsafeDisableDeepCopy: ptr.To(true)})
	}
	judge := &demand.Judge{
		Volumes: demand.Volumes{
			Claim: func(namespace, name string) (*corev1.PersistentVolumeClaim, error) {
				obj := &corev1.PersistentVolumeClaim{}
				return obj, get(namespace, name, obj)
			},
			Volume: func(name string) (*corev1.PersistentVolume, error) {
				obj := &corev1.PersistentVolume{}
				return obj, get("", name, obj)
			},
			Class: func(name string) (*storagev1.StorageClass, error) {
				obj := &storagev1.StorageClass{}
				return obj, get("", name, obj)
			},
		},
		Templates: templatesOf(reader, namespace),
		Freshness: configv1alpha1.DefaultTemplateFreshness,
		Pods: func(namespace string) ([]*corev1.Pod, error) {
			return Pods(reader, client.InNamespace(namespace))
		},
		DaemonSets: func(namespace string) ([]*appsv1.DaemonSet, error) {
			ctx, cancel := context.WithTimeout(context.Background(), Timeout)
			defer cancel()
			var list appsv1.DaemonSetList
			err := reader.List(ctx, &list, client.InNamespace(namespace), client.UnsafeDisableDeepCopy)
			return Pointers(list.Items), err
		},
		Node: func(name string) (*corev1.Node, error) {
			obj := &corev1.Node{}
			return obj, get("", name, obj)
		},
	}
	judge.Devices = demand.Devices{
		Claim: func(namespace, name string) (*resourcev1.ResourceClaim, error) {
			obj := &resourcev1.ResourceClaim{}
			return obj, get(namespace, name, obj)
		},
		Class: func(name string) (*resourcev1.DeviceClass, error) {
			obj := &resourcev1.DeviceClass{}
			return obj, get("", name, obj)
		},
		Classes: Classes(reader),
		Pods:    judge.Pods, Offerings: judge.Offerings,
		Slices: func() ([]*resourcev1.ResourceSlice, error) {
			ctx, cancel := context.WithTimeout(context.Background(), Timeout)
			defer cancel()
			var list resourcev1.ResourceSliceList
			err := reader.List(ctx, &list, client.UnsafeDisableDeepCopy)
			return Pointers(list.Items), err
		},
	}
	return judge
}

// Classes returns a function for demand.Devices.Classes.
func Classes(reader client.Reader) func() ([]*resourcev1.DeviceClass, error) {
	return func() ([]*resourcev1.DeviceClass, error) {
		ctx, cancel := context.WithTimeout(context.Background(), Timeout)
		defer cancel()
		var list resourcev1.DeviceClassList
		err := reader.List(ctx, &list, client.UnsafeDisableDeepCopy)
		return Pointers(list.Items), err
	}
}

// Timeout bounds a read of the cache. The first read of a kind waits for its informer, which would be forever without a permission for the
// kind.
const Timeout = 5 * time.Second

// Pods returns pods, which must not be changed.
func Pods(reader client.Reader, which client.ListOption) ([]*corev1.Pod, error) {
	ctx, cancel := context.WithTimeout(context.Background(), Timeout)
	defer cancel()
	var list corev1.PodList
	if err := reader.List(ctx, &list, which, client.UnsafeDisableDeepCopy); err != nil {
		return nil, err
	}
	return Pointers(list.Items), nil
}

// Pointers returns pointers to the items of a list.
func Pointers[T any](items []T) []*T {
	out := make([]*T, len(items))
	for i := range items {
		out[i] = &items[i]
	}
	return out
}

// templatesOf returns a function that reads AvailableCapacity. After an error the result is empty, which means unknown.
func templatesOf(reader client.Reader, namespace string) func() []*fleetv1alpha1.AvailableCapacity {
	return func() []*fleetv1alpha1.AvailableCapacity {
		ctx, cancel := context.WithTimeout(context.Background(), Timeout)
		defer cancel()
		var list fleetv1alpha1.AvailableCapacityList
		if err := reader.List(ctx, &list, client.InNamespace(namespace), client.UnsafeDisableDeepCopy); err != nil {
			return nil
		}
		return Pointers(list.Items)
	}
}
