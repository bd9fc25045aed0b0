package sharded

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"github.com/drover-sh/drover/internal/sharding/hide"
)

// The namespaces, selectors and transforms of cache.Options apply to the kinds of the group as they do with one replica. They also apply
// to the reads that the API server answers in place of a cache.

// cacheConfigsFor returns the selectors and the transform of a kind, for each namespace to which the options limit it. The only key is
// metav1.NamespaceAll if there is no limit. ofGroup is spec.namespaces of the WatchGroup.
func cacheConfigsFor(k *kind, ofGroup []string, opts cache.Options) (map[string]cache.Config, error) {
	option := "cache.Options.DefaultNamespaces"
	byNamespace := opts.DefaultNamespaces
	obj, byObject := byObjectFor(k, opts)
	if byObject.Namespaces != nil {
		option = fmt.Sprintf("cache.Options.ByObject[%T].Namespaces", obj)
		byNamespace = byObject.Namespaces
	}
	ofKind := cache.Config{LabelSelector: byObject.Label, FieldSelector: byObject.Field, Transform: byObject.Transform}
	defaults := cache.Config{LabelSelector: opts.DefaultLabelSelector, FieldSelector: opts.DefaultFieldSelector, Transform: opts.DefaultTransform}
	configs := make(map[string]cache.Config)
	_, hasAll := byNamespace[cache.AllNamespaces]
	for namespace, config := range byNamespace {
		ofNamespace := firstOf(byObject.Namespaces[namespace], opts.DefaultNamespaces[namespace])
		isSet := ofNamespace.LabelSelector != nil || ofNamespace.FieldSelector != nil || ofNamespace.Transform != nil
		if k.namespaced && hasAll && len(byNamespace) > 1 && isSet {
			return nil, fmt.Errorf("%s[%q]: beside cache.AllNamespaces, a kind of the group can have no selector or transform for one namespace",
				option, namespace)
		}
		configs[namespace] = firstOf(config, ofKind, opts.DefaultNamespaces[namespace], defaults)
	}
	switch {
	case !k.namespaced:
		return map[string]cache.Config{metav1.NamespaceAll: firstOf(ofKind, defaults)}, nil
	case len(ofGroup) > 0 && (hasAll || len(configs) == 0):
		return nil, fmt.Errorf("spec.namespaces is %q, but the cache has all namespaces: set %s to the same ones", ofGroup, option)
	case hasAll || len(configs) == 0:
		return map[string]cache.Config{metav1.NamespaceAll: firstOf(configs[cache.AllNamespaces], ofKind, defaults)}, nil
	}
	for _, namespace := range slices.Sorted(maps.Keys(configs)) {
		if len(ofGroup) > 0 && !slices.Contains(ofGroup, namespace) {
			return nil, fmt.Errorf("%s has %q, which spec.namespaces %q lacks: add it there", option, namespace, ofGroup)
		}
	}
	return configs, nil
}

// byObjectFor returns the key and the value that opts.ByObject has for a kind. Both are empty if it has none.
func byObjectFor(k *kind, opts cache.Options) (client.Object, cache.ByObject) {
	for obj, byObject := range opts.ByObject {
		gvk, err := apiutil.GVKForObject(obj, opts.Scheme)
		if err == nil && gvk.GroupKind() == k.gvk.GroupKind() {
			return obj, byObject
		}
	}
	return nil, cache.ByObject{}
}

func hasOwnTransform(k *kind, opts cache.Options) bool {
	_, byObject := byObjectFor(k, opts)
	return byObject.Transform != nil || firstOf(slices.Collect(maps.Values(byObject.Namespaces))...).Transform != nil
}

// firstOf takes each selector and the transform from the first config that has it.
func firstOf(configs ...cache.Config) (first cache.Config) {
	for _, config := range slices.Backward(configs) {
		if config.LabelSelector != nil {
			first.LabelSelector = config.LabelSelector
		}
		if config.FieldSelector != nil {
			first.FieldSelector = config.FieldSelector
		}
		if config.Transform != nil {
			first.Transform = config.Transform
		}
	}
	return first
}

// narrow adds the namespace and the selectors of lw to the options of a list or a watch.
func (lw *listWatch) narrow(options *client.ListOptions) *client.ListOptions {
	options.Namespace = cmp.Or(options.Namespace, lw.namespace)
	switch selector := lw.config.LabelSelector; {
	case selector != nil && options.LabelSelector != nil:
		requirements, _ := selector.Requirements()
		options.LabelSelector = options.LabelSelector.DeepCopySelector().Add(requirements...)
	case selector != nil:
		options.LabelSelector = selector
	}
	switch selector := lw.config.FieldSelector; {
	case selector != nil && options.FieldSelector != nil:
		options.FieldSelector = fields.AndSelectors(options.FieldSelector, selector)
	case selector != nil:
		options.FieldSelector = selector
	}
	return options
}

// prepare turns an object from the API server into what the program sees: it hides the labels, and applies the transform. If the transform
// fails, it logs the error and returns the object without it.
func (lw *listWatch) prepare(obj client.Object) client.Object {
	hide.FromObject(obj)
	if lw.config.Transform == nil {
		return obj
	}
	result, err := lw.config.Transform(obj)
	transformed, isObject := result.(client.Object)
	if err != nil || !isObject {
		lw.kind.caches.Log.Error(err, "object not transformed", "resource", lw.resource, "object", storeKeyOf(obj), "type", fmt.Sprintf("%T", result))
		return obj
	}
	return transformed
}

// getLive reads an object from the API server. It returns nil if the object does not exist, or if the selectors do not match it.
func (lw *listWatch) getLive(ctx context.Context, from client.Reader, key client.ObjectKey, f form) (client.Object, error) {
	if lw.config.FieldSelector != nil && !lw.config.FieldSelector.Empty() {
		// Only the API server can evaluate a field selector, and only in a list.
		byName := &client.ListOptions{Namespace: key.Namespace, FieldSelector: fields.OneTermEqualSelector(metav1.ObjectNameField, key.Name)}
		found, err := lw.listLive(ctx, from, f, byName)
		if len(found) == 0 {
			return nil, err
		}
		return found[0], nil
	}
	obj := lw.kind.newObjectOf(f)
	if err := from.Get(ctx, key, obj); err != nil {
		return nil, client.IgnoreNotFound(err)
	}
	if selector := lw.config.LabelSelector; selector != nil && !selector.Matches(labels.Set(obj.GetLabels())) {
		return nil, nil
	}
	return obj, nil
}

func (lw *listWatch) listLive(ctx context.Context, from client.Reader, f form, options *client.ListOptions) ([]client.Object, error) {
	list := lw.kind.newListOf(f)
	if err := from.List(ctx, list, lw.narrow(options)); err != nil {
		return nil, err
	}
	return itemsOf(list)
}

// listLive lists objects from the API server: in one namespace, or in all that the kind covers. selector may be nil.
func (k *kind) listLive(ctx context.Context, from client.Reader, f form, namespace string, selector labels.Selector) ([]client.Object, error) {
	var all []client.Object
	for _, lw := range k.listWatchesFor(namespace) {
		found, err := lw.listLive(ctx, from, f, &client.ListOptions{Namespace: namespace, LabelSelector: selector})
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}
