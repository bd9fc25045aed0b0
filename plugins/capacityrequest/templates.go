package capacityrequest

import (
	"context"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/demand"
)

// +kubebuilder:rbac:groups=fleet.lucy.sh,namespace=fleet-system,resources=availablecapacities;upcomingnodes,verbs=list;watch

// templateInformer caches the AvailableCapacity objects, which describe the nodes that can be launched. If their CRD is not installed, the
// informer never syncs.
type templateInformer struct {
	store      cache.Store
	controller cache.Controller
}

// newTemplateInformer returns an informer that calls onChange when an AvailableCapacity is added or deleted, or when its node template
// changes.
func newTemplateInformer(client rest.Interface, namespace string, onChange func()) *templateInformer {
	store, controller := cache.NewInformerWithOptions(cache.InformerOptions{
		ListerWatcher: cache.NewListWatchFromClient(client, "availablecapacities", namespace, fields.Everything()),
		ObjectType:    &fleetv1alpha1.AvailableCapacity{},
		Handler: cache.ResourceEventHandlerFuncs{
			AddFunc:    func(any) { onChange() },
			DeleteFunc: func(any) { onChange() },
			UpdateFunc: func(oldObj, newObj any) {
				if !demand.SameTemplate(oldObj, newObj) {
					onChange()
				}
			},
		},
	})
	return &templateInformer{store: store, controller: controller}
}

func (t *templateInformer) run(ctx context.Context) { t.controller.RunWithContext(ctx) }

// list returns the cached objects. It returns nil until the informer has synced.
func (t *templateInformer) list() []*fleetv1alpha1.AvailableCapacity {
	if !t.controller.HasSynced() {
		return nil
	}
	objs := t.store.List()
	templates := make([]*fleetv1alpha1.AvailableCapacity, 0, len(objs))
	for _, obj := range objs {
		if template, ok := obj.(*fleetv1alpha1.AvailableCapacity); ok {
			templates = append(templates, template)
		}
	}
	return templates
}
