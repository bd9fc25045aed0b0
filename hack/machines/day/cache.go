package main

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllertest"
	v1 "sigs.k8s.io/karpenter/pkg/apis/v1"
)

// objectCache is the cache of a manager, without watches: when set or remove returns, all handlers were called.
type objectCache struct {
	cache.Cache // its other methods are never called
	mu          sync.Mutex
	informers   map[reflect.Type]*informer
	// writes counts the changes of objects.
	writes atomic.Int64
}

func newObjectCache() *objectCache { return &objectCache{informers: map[reflect.Type]*informer{}} }

func (c *objectCache) informerOf(object client.Object) *informer {
	return c.informerOfType(reflect.TypeOf(object).Elem())
}

func (c *objectCache) informerOfType(kind reflect.Type) *informer {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.informers[kind] == nil {
		c.informers[kind] = &informer{objects: toolscache.NewThreadSafeStore(toolscache.Indexers{byTerm: termsOf}, toolscache.Indices{})}
	}
	return c.informers[kind]
}

// byTerm is the one index. It finds objects by a label or a field, as NAME=VALUE.
const byTerm = "term"

func termsOf(object any) (terms []string, _ error) {
	for name, value := range object.(client.Object).GetLabels() {
		terms = append(terms, name+"="+value)
	}
	switch o := object.(type) {
	case *corev1.Pod:
		terms = append(terms, "spec.nodeName="+o.Spec.NodeName)
	case *corev1.Node:
		terms = append(terms, "spec.providerID="+o.Spec.ProviderID)
	case *v1.NodeClaim:
		terms = append(terms, "status.providerID="+o.Status.ProviderID)
	}
	return terms, nil
}

func (c *objectCache) set(object client.Object) {
	i := c.informerOf(object)
	i.mu.Lock()
	defer i.mu.Unlock()
	key := client.ObjectKeyFromObject(object).String()
	before, exists := i.objects.Get(key)
	i.objects.Update(key, object)
	c.writes.Add(1)
	for _, h := range i.handlers {
		if exists {
			h.OnUpdate(before, object)
		} else {
			h.OnAdd(object, false)
		}
	}
}

func (c *objectCache) remove(object client.Object) {
	i := c.informerOf(object)
	i.mu.Lock()
	defer i.mu.Unlock()
	key := client.ObjectKeyFromObject(object).String()
	last, exists := i.objects.Get(key)
	if !exists {
		return
	}
	i.objects.Delete(key)
	c.writes.Add(1)
	for _, h := range i.handlers {
		h.OnDelete(last)
	}
}

// copyInto copies a stored object. Deep copies of pods would take most of the time, so these are shallow. Karpenter changes only
// preferred node affinities and selectors with matchLabelKeys in place, and the pods of the day have neither.
func copyInto(into reflect.Value, stored any) {
	if _, isPod := stored.(*corev1.Pod); !isPod {
		stored = stored.(client.Object).DeepCopyObject()
	}
	into.Set(reflect.ValueOf(stored).Elem())
}

func (c *objectCache) Get(_ context.Context, key client.ObjectKey, into client.Object, _ ...client.GetOption) error {
	stored, exists := c.informerOf(into).objects.Get(key.String())
	if !exists {
		return apierrors.NewNotFound(schema.GroupResource{Resource: reflect.TypeOf(into).Elem().Name()}, key.Name)
	}
	copyInto(reflect.ValueOf(into).Elem(), stored)
	return nil
}

func (c *objectCache) List(_ context.Context, into client.ObjectList, opts ...client.ListOption) error {
	var options client.ListOptions
	options.ApplyOptions(opts)
	items := reflect.ValueOf(into).Elem().FieldByName("Items")
	candidates, err := c.informerOfType(items.Type().Elem()).candidates(&options)
	if err != nil {
		return err
	}
	found := candidates[:0]
	for _, stored := range candidates {
		o := stored.(client.Object)
		inNamespace := options.Namespace == "" || options.Namespace == o.GetNamespace()
		if inNamespace && (options.LabelSelector == nil || options.LabelSelector.Matches(labels.Set(o.GetLabels()))) {
			found = append(found, stored)
		}
	}
	items.Set(reflect.MakeSlice(items.Type(), len(found), len(found)))
	for i, stored := range found {
		copyInto(items.Index(i), stored)
	}
	return nil
}

func (c *objectCache) GetInformer(_ context.Context, object client.Object, _ ...cache.InformerGetOption) (cache.Informer, error) {
	return c.informerOf(object), nil
}

func (c *objectCache) WaitForCacheSync(context.Context) bool { return true }

// informer has the objects of a kind.
type informer struct {
	cache.Informer // its other methods are never called
	objects        toolscache.ThreadSafeStore
	// mu orders the changes and the calls of handlers.
	mu       sync.Mutex
	handlers []toolscache.ResourceEventHandler
}

// candidates returns the objects that match the field selector. It leaves out some that do not match the label selector.
func (i *informer) candidates(options *client.ListOptions) ([]any, error) {
	if options.FieldSelector != nil {
		required := options.FieldSelector.Requirements()
		if len(required) != 1 || !slices.Contains([]string{"spec.nodeName", "spec.providerID", "status.providerID"}, required[0].Field) {
			return nil, fmt.Errorf("there is no index for %s", options.FieldSelector)
		}
		return i.objects.ByIndex(byTerm, required[0].Field+"="+required[0].Value)
	}
	if options.LabelSelector != nil {
		required, _ := options.LabelSelector.Requirements()
		for _, r := range required {
			if value, exact := options.LabelSelector.RequiresExactMatch(r.Key()); exact {
				return i.objects.ByIndex(byTerm, r.Key()+"="+value)
			}
		}
	}
	return i.objects.List(), nil
}

func (i *informer) follow(h toolscache.ResourceEventHandler) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.handlers = append(i.handlers, h)
	for _, object := range i.objects.List() {
		h.OnAdd(object, true)
	}
}

func (i *informer) AddEventHandlerWithOptions(
	h toolscache.ResourceEventHandler, _ toolscache.HandlerOptions,
) (toolscache.ResourceEventHandlerRegistration, error) {
	i.follow(h)
	return controllertest.NewFakeInformer(controllertest.Synced).AddEventHandler(h) // for a registration that has synced
}
