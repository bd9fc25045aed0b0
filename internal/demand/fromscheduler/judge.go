// Package fromscheduler reads what the decision about a pending pod needs from the scheduler's framework. The plugin CapacityRequest and the
// simulator use it. Start reading at JudgeOf and RejectionsOf.
package fromscheduler

import (
	corev1 "k8s.io/api/core/v1"
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/informers"
	fwk "k8s.io/kube-scheduler/framework"

	"github.com/drover-sh/drover/internal/demand"
)

// JudgeOf returns a demand.Judge, which decides whether a new node could help a pod. It reads from the scheduler's informers.
//
// The scheduler has no permission to read DaemonSets, so this Judge only knows the DaemonSets that already have a pod. If a pod has an
// affinity to any other DaemonSet, the manager's back-stop writes its request.
func JudgeOf(handle fwk.Handle) *demand.Judge {
	factory := handle.SharedInformerFactory()
	podLister := factory.Core().V1().Pods().Lister()
	judge := &demand.Judge{
		Volumes: volumeListers(factory),
		Pods: func(namespace string) ([]*corev1.Pod, error) {
			return podLister.Pods(namespace).List(labels.Everything())
		},
		Node: factory.Core().V1().Nodes().Lister().Get,
	}
	// The handle has no DRA manager if dynamic resource allocation is disabled.
	if handle.SharedDRAManager() != nil {
		judge.Devices = deviceListers(factory, judge)
	}
	return judge
}

// volumeListers returns the lookup functions for PersistentVolumeClaims, PersistentVolumes and StorageClasses.
func volumeListers(factory informers.SharedInformerFactory) demand.Volumes {
	claimLister := factory.Core().V1().PersistentVolumeClaims().Lister()
	return demand.Volumes{
		Claim: func(namespace, name string) (*corev1.PersistentVolumeClaim, error) {
			return claimLister.PersistentVolumeClaims(namespace).Get(name)
		},
		Volume: factory.Core().V1().PersistentVolumes().Lister().Get,
		Class:  factory.Storage().V1().StorageClasses().Lister().Get,
	}
}

// deviceListers returns the lookup functions for dynamic resource allocation.
func deviceListers(factory informers.SharedInformerFactory, judge *demand.Judge) demand.Devices {
	resources := factory.Resource().V1()
	claimLister := resources.ResourceClaims().Lister()
	sliceLister := resources.ResourceSlices().Lister()
	classLister := resources.DeviceClasses().Lister()
	return demand.Devices{
		Claim: func(namespace, name string) (*resourcev1.ResourceClaim, error) {
			return claimLister.ResourceClaims(namespace).Get(name)
		},
		Class:     classLister.Get,
		Classes:   func() ([]*resourcev1.DeviceClass, error) { return classLister.List(labels.Everything()) },
		Slices:    func() ([]*resourcev1.ResourceSlice, error) { return sliceLister.List(labels.Everything()) },
		Pods:      judge.Pods,
		Offerings: judge.Offerings,
	}
}
