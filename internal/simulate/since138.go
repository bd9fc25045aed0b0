//go:build kubernetes1.38

package simulate

import (
	resourcev1 "k8s.io/api/resource/v1"
	"k8s.io/client-go/tools/cache"
	draapi "k8s.io/dynamic-resource-allocation/api"
	resourceslicetracker "k8s.io/dynamic-resource-allocation/resourceslice/tracker"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	corevalidation "k8s.io/kubernetes/pkg/apis/core/validation"
)

var validationOptionsOf = corevalidation.GetValidationOptionsFromPodTemplate

// NominatedPodsForNode implements fwk.PodNominator.
func (n *nominated) NominatedPodsForNode(_ klog.Logger, node string) []fwk.PodInfo {
	return n.pods[node]
}

// trackerOptions keeps a copy of each ResourceSlice, in the type that the scheduler has for it.
func (o *objects) trackerOptions() resourceslicetracker.Options {
	copies := cache.NewIndexer(cache.MetaNamespaceKeyFunc, nil)
	set := func(slice any) {
		converted := &draapi.ResourceSlice{}
		must(draapi.Convert_v1_ResourceSlice_To_api_ResourceSlice(slice.(*resourcev1.ResourceSlice), converted, nil))
		must(copies.Update(converted))
	}
	_, err := o.factory.Resource().V1().ResourceSlices().Informer().AddEventHandler(cache.ResourceEventHandlerFuncs{
		AddFunc:    set,
		UpdateFunc: func(_, slice any) { set(slice) },
		DeleteFunc: func(slice any) { must(copies.Delete(slice)) },
	})
	must(err)
	return resourceslicetracker.Options{
		SliceLister:   draapi.NewResourceSliceLister(copies),
		SliceInformer: cache.NewTypedSharedIndexInformer[*draapi.ResourceSlice](&informer{indexer: copies}),
	}
}
