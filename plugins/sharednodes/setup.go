package sharednodes

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/utils/clock"
)

// Factory returns the plugin's factory for one scheduler. The plugin has no args. Enable it in all profiles of the scheduler: a profile
// without it counts as another scheduler.
func Factory() func(context.Context, runtime.Object, fwk.Handle) (fwk.Plugin, error) {
	var shared *tracker
	return func(ctx context.Context, _ runtime.Object, handle fwk.Handle) (fwk.Plugin, error) {
		pods := handle.SharedInformerFactory().Core().V1().Pods()
		if shared == nil {
			shared = newTracker(pods.Lister(), clock.RealClock{})
			handler := newPodHandler(klog.LoggerWithName(klog.FromContext(ctx), Name), shared, handle)
			if _, err := pods.Informer().AddEventHandler(handler); err != nil {
				return nil, fmt.Errorf("watching pods: %w", err)
			}
		}
		shared.addProfile(handle.ProfileName())
		return &sharedNodes{handle: handle, pods: pods.Lister(), tracker: shared}, nil
	}
}

// newPodHandler returns a handler that passes the events of pods to the tracker, and activates the pods that the tracker returns.
func newPodHandler(logger klog.Logger, t *tracker, activator fwk.PodActivator) cache.ResourceEventHandler {
	return cache.ResourceEventHandlerDetailedFuncs{
		AddFunc: func(obj any, isInInitialList bool) {
			pod := obj.(*corev1.Pod)
			isNewlyBound := pod.Spec.NodeName != "" && !isInInitialList
			activate(logger, activator, t.setPod(pod, isNewlyBound))
		},
		UpdateFunc: func(oldObj, newObj any) {
			oldPod := oldObj.(*corev1.Pod)
			pod := newObj.(*corev1.Pod)
			isReplaced := oldPod.UID != pod.UID
			if isReplaced {
				activate(logger, activator, t.deletePod(oldPod.UID))
			}
			isNewlyBound := pod.Spec.NodeName != "" && (isReplaced || oldPod.Spec.NodeName == "")
			activate(logger, activator, t.setPod(pod, isNewlyBound))
		},
		DeleteFunc: func(obj any) {
			if tombstone, ok := obj.(cache.DeletedFinalStateUnknown); ok {
				obj = tombstone.Obj
			}
			if pod, ok := obj.(*corev1.Pod); ok {
				activate(logger, activator, t.deletePod(pod.UID))
			}
		},
	}
}

// activate moves the pods to the scheduler's active queue.
func activate(logger klog.Logger, activator fwk.PodActivator, pods []*corev1.Pod) {
	if len(pods) == 0 {
		return
	}
	podsByUID := make(map[string]*corev1.Pod, len(pods))
	for _, pod := range pods {
		podsByUID[string(pod.UID)] = pod
	}
	activator.Activate(logger, podsByUID)
}
