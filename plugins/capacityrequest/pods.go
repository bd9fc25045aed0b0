package capacityrequest

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"

	"github.com/drover-sh/drover/internal/demand"
)

// watchPods adds the plugin's indexes and event handler to the scheduler's pod informer.
func watchPods(informer cache.SharedIndexInformer, writer *demand.Writer, waits *newNodeWaits) error {
	indexers := cache.Indexers{
		gangIndex:            gangIndexFunc,
		cache.NamespaceIndex: cache.MetaNamespaceIndexFunc,
	}
	if err := addMissingIndexers(informer, indexers); err != nil {
		return err
	}
	if _, err := informer.AddEventHandler(newPodEventHandler(writer, waits)); err != nil {
		return fmt.Errorf("watching pods: %w", err)
	}
	return nil
}

// addMissingIndexers adds the indexers that the informer does not have yet. Other plugins may already have added some of them.
func addMissingIndexers(informer cache.SharedIndexInformer, indexers cache.Indexers) error {
	existing := informer.GetIndexer().GetIndexers()
	for name, indexFunc := range indexers {
		if _, ok := existing[name]; ok {
			continue
		}
		if err := informer.AddIndexers(cache.Indexers{name: indexFunc}); err != nil {
			return fmt.Errorf("adding index %s to the pod informer: %w", name, err)
		}
	}
	return nil
}

// newPodEventHandler returns a handler that removes bound and deleted pods from the writer, and drops their waits.
func newPodEventHandler(writer *demand.Writer, waits *newNodeWaits) cache.ResourceEventHandler {
	return cache.ResourceEventHandlerFuncs{
		UpdateFunc: func(_, newObj any) {
			if pod, ok := newObj.(*corev1.Pod); ok && pod.Spec.NodeName != "" {
				writer.Bound(pod)
				waits.forget(pod.UID)
			}
		},
		DeleteFunc: func(obj any) {
			if tombstone, ok := obj.(cache.DeletedFinalStateUnknown); ok {
				obj = tombstone.Obj
			}
			if pod, ok := obj.(*corev1.Pod); ok {
				writer.Forget(pod.UID)
				waits.forget(pod.UID)
			}
		},
	}
}

// stillPendingFunc returns a function that reports whether a pod is still pending in the lister's cache.
func stillPendingFunc(podLister corelisters.PodLister) func(*corev1.Pod) bool {
	return func(pod *corev1.Pod) bool {
		cached, err := podLister.Pods(pod.Namespace).Get(pod.Name)
		if err != nil {
			return false
		}
		return cached.UID == pod.UID && isPending(cached)
	}
}
