package simulate

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	resourcev1 "k8s.io/api/resource/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/cache"
	"k8s.io/kubernetes/pkg/apis/policy"
	policyvalidation "k8s.io/kubernetes/pkg/apis/policy/validation"
	resourcev1defaults "k8s.io/kubernetes/pkg/apis/resource/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/base/decoding"
	"github.com/drover-sh/drover/internal/capacity/devices"
	"github.com/drover-sh/drover/internal/capacity/devices/allocation"
)

// objects has the Kubernetes objects of a cluster. The scheduler's plugins read them through informers that are always up to
// date: when set or remove returns, all handlers were called.
type objects struct {
	factory informers.SharedInformerFactory
	kinds   map[reflect.Type]*informer
	changes int
}

// namespaced and global are the kinds that the scheduler's plugins and the simulation read.
var (
	namespaced = []client.Object{
		&corev1.Pod{}, &corev1.Service{}, &corev1.ReplicationController{}, &corev1.PersistentVolumeClaim{},
		&appsv1.Deployment{}, &appsv1.ReplicaSet{}, &appsv1.StatefulSet{}, &appsv1.DaemonSet{}, &policyv1.PodDisruptionBudget{},
		&storagev1.CSIStorageCapacity{}, &resourcev1.ResourceClaim{}, &resourcev1.ResourceClaimTemplate{},
		&podGroup{},
	}
	global = []client.Object{
		&corev1.Node{}, &corev1.Namespace{}, &corev1.PersistentVolume{}, &storagev1.StorageClass{}, &storagev1.CSINode{},
		&storagev1.CSIDriver{}, &storagev1.VolumeAttachment{}, &resourcev1.ResourceSlice{}, &resourcev1.DeviceClass{}, &allocation.TaintRule{},
	}
)

// typeOf returns the apiVersion and the kind of an object. What cannot be read stays empty.
func typeOf(raw []byte) (typeMeta metav1.TypeMeta) {
	_ = json.Unmarshal(raw, &typeMeta)
	return typeMeta
}

// decode decodes an object of one of these kinds.
func decode(raw []byte) (client.Object, error) {
	typeMeta := typeOf(raw)
	decoded, err := scheme.Scheme.New(typeMeta.GroupVersionKind())
	if err != nil {
		return nil, fmt.Errorf("kind: %q: apiVersion %q has no such kind", typeMeta.Kind, typeMeta.APIVersion)
	}
	is := func(kind client.Object) bool { return reflect.TypeOf(kind) == reflect.TypeOf(decoded) }
	object, _ := decoded.(client.Object)
	switch {
	case is(&corev1.Pod{}), is(&appsv1.Deployment{}), is(&appsv1.StatefulSet{}):
		return nil, errors.New("kind: pods come from events, such as create")
	case is(&corev1.Node{}):
		return nil, errors.New("kind: Node: nodes of the cluster's own are staticNodes")
	case !slices.ContainsFunc(namespaced, is) && !slices.ContainsFunc(global, is):
		return nil, fmt.Errorf("kind: %T has no effect in a simulation", decoded)
	}
	if err := decoding.Strict(raw, decoded); err != nil {
		return nil, err
	}
	if slices.ContainsFunc(namespaced, is) {
		object.SetNamespace(cmp.Or(object.GetNamespace(), namespace))
	}
	switch o := object.(type) {
	case *resourcev1.ResourceClaim:
		resourcev1defaults.SetObjectDefaults_ResourceClaim(o)
		if err := devices.CheckClaim(&o.Spec.Devices); err != nil {
			return nil, fmt.Errorf("spec.devices.%w", err)
		}
	case *resourcev1.ResourceClaimTemplate:
		resourcev1defaults.SetObjectDefaults_ResourceClaimTemplate(o)
		if err := devices.CheckClaim(&o.Spec.Spec.Devices); err != nil {
			return nil, fmt.Errorf("spec.spec.devices.%w", err)
		}
	case *resourcev1.DeviceClass:
		if err := devices.CheckSelectors(o.Spec.Selectors); err != nil {
			return nil, fmt.Errorf("spec.%w", err)
		}
	case *allocation.TaintRule:
		if resourcev1.DeviceTaintEffect(o.Spec.Taint.Effect) == resourcev1.DeviceTaintEffectNoExecute {
			return nil, errors.New("spec.taint.effect: NoExecute: its evictions are not simulated; use NoSchedule")
		}
	case *policyv1.PodDisruptionBudget:
		spec := policy.PodDisruptionBudgetSpec{MinAvailable: o.Spec.MinAvailable, MaxUnavailable: o.Spec.MaxUnavailable, Selector: o.Spec.Selector}
		errs := policyvalidation.ValidatePodDisruptionBudgetSpec(spec, policyvalidation.PodDisruptionBudgetValidationOptions{}, field.NewPath("spec"))
		if len(errs) > 0 {
			return nil, errs.ToAggregate()
		}
	}
	object.SetUID(cmp.Or(object.GetUID(), types.UID(fmt.Sprintf("%T/%s", object, client.ObjectKeyFromObject(object)))))
	return object, nil
}

func newObjects() *objects {
	o := &objects{factory: informers.NewSharedInformerFactory(nil, 0), kinds: map[reflect.Type]*informer{}}
	for _, kind := range slices.Concat(namespaced, global) {
		i := &informer{indexer: cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{
			cache.NamespaceIndex: cache.MetaNamespaceIndexFunc,
		})}
		o.kinds[reflect.TypeOf(kind)] = i
		o.factory.InformerFor(kind, func(kubernetes.Interface, time.Duration) cache.SharedIndexInformer { return i })
	}
	return o
}

func (o *objects) set(object client.Object) {
	o.changes++
	object.SetResourceVersion(strconv.Itoa(o.changes)) // the scheduler ignores older versions
	i := o.kinds[reflect.TypeOf(object)]
	before, exists, err := i.indexer.Get(object)
	must(cmp.Or(err, i.indexer.Update(object)))
	for _, h := range i.handlers {
		if exists {
			h.OnUpdate(before, object)
		} else {
			h.OnAdd(object, false)
		}
	}
}

// addNamespace creates a namespace, unless it exists.
func (o *objects) addNamespace(name string) {
	if _, exists := get[*corev1.Namespace](o, "", name); !exists {
		o.apply(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})
	}
}

// apply stores an object of the scenario, and creates its namespace. A claim that exists keeps its volume or its devices.
func (o *objects) apply(object client.Object) {
	if name := object.GetNamespace(); name != "" {
		o.addNamespace(name)
	}
	switch claim := object.(type) {
	case *corev1.Namespace:
		object.SetLabels(labels.Merge(object.GetLabels(), labels.Set{corev1.LabelMetadataName: object.GetName()})) // like the API server
	case *corev1.PersistentVolumeClaim:
		if before, ok := get[*corev1.PersistentVolumeClaim](o, claim.Namespace, claim.Name); ok && before.Spec.VolumeName != "" {
			claim.Spec.VolumeName = before.Spec.VolumeName
			claim.Status = before.Status
			claim.Annotations = labels.Merge(before.Annotations, claim.Annotations)
		}
	case *resourcev1.ResourceClaim:
		if before, ok := get[*resourcev1.ResourceClaim](o, claim.Namespace, claim.Name); ok {
			claim.Status = before.Status
		}
	}
	o.set(object)
}

// remove removes the object of that kind and name, if there is one.
func (o *objects) remove(object client.Object) {
	i := o.kinds[reflect.TypeOf(object)]
	last, exists, err := i.indexer.Get(object)
	must(err)
	if !exists {
		return
	}
	must(i.indexer.Delete(last))
	for _, h := range i.handlers {
		h.OnDelete(last)
	}
}

func get[T client.Object](o *objects, namespace, name string) (T, bool) {
	stored, _, _ := o.kinds[reflect.TypeFor[T]()].indexer.GetByKey(cache.NewObjectName(namespace, name).String())
	object, exists := stored.(T)
	return object, exists
}

// list returns all objects of a kind, sorted by name.
func list[T client.Object](o *objects) []T {
	var out []T
	for _, object := range o.kinds[reflect.TypeFor[T]()].indexer.List() {
		out = append(out, object.(T))
	}
	slices.SortFunc(out, func(a, b T) int { return compareNames(a, b) })
	return out
}

func compareNames(a, b client.Object) int {
	return cmp.Or(cmp.Compare(a.GetName(), b.GetName()), cmp.Compare(a.GetNamespace(), b.GetNamespace()))
}

// Get implements client.Reader. The result is a shallow copy.
func (o *objects) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	kind := reflect.TypeOf(into)
	stored, exists, _ := o.kinds[kind].indexer.GetByKey(cache.NewObjectName(key.Namespace, key.Name).String())
	if !exists {
		return apierrors.NewNotFound(schema.GroupResource{Resource: kind.Elem().Name()}, key.Name)
	}
	reflect.ValueOf(into).Elem().Set(reflect.ValueOf(stored).Elem())
	return nil
}

// List implements client.Reader. It supports only the option InNamespace. The items are shallow copies, sorted by name.
func (o *objects) List(_ context.Context, into client.ObjectList, opts ...client.ListOption) error {
	var options client.ListOptions
	options.ApplyOptions(opts)
	items := reflect.ValueOf(into).Elem().FieldByName("Items")
	var found []client.Object
	indexer := o.kinds[reflect.PointerTo(items.Type().Elem())].indexer
	err := cache.ListAllByNamespace(indexer, options.Namespace, labels.Everything(), func(object any) { found = append(found, object.(client.Object)) })
	slices.SortFunc(found, compareNames)
	items.Set(reflect.MakeSlice(items.Type(), len(found), len(found)))
	for i, object := range found {
		items.Index(i).Set(reflect.ValueOf(object).Elem())
	}
	return err
}

// informer is a SharedIndexInformer without an API server.
type informer struct {
	cache.SharedIndexInformer // its other methods are never called
	indexer                   cache.Indexer
	handlers                  []cache.ResourceEventHandler
}

func (i *informer) AddEventHandler(h cache.ResourceEventHandler) (cache.ResourceEventHandlerRegistration, error) {
	i.handlers = append(i.handlers, h)
	for _, object := range i.indexer.List() {
		h.OnAdd(object, true)
	}
	return i, nil
}

func (i *informer) AddEventHandlerWithOptions(
	h cache.ResourceEventHandler, _ cache.HandlerOptions,
) (cache.ResourceEventHandlerRegistration, error) {
	return i.AddEventHandler(h)
}

func (i *informer) AddEventHandlerWithResyncPeriod(
	h cache.ResourceEventHandler, _ time.Duration,
) (cache.ResourceEventHandlerRegistration, error) {
	return i.AddEventHandler(h)
}

func (i *informer) AddIndexers(indexers cache.Indexers) error { return i.indexer.AddIndexers(indexers) }
func (i *informer) GetIndexer() cache.Indexer                 { return i.indexer }
func (i *informer) GetStore() cache.Store                     { return i.indexer }
func (i *informer) HasSynced() bool                           { return true }
