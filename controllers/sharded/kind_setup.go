package sharded

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/membership"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// newKinds returns a kind for each resource in the spec of the WatchGroup.
func newKinds(config *rest.Config, m *membership.Member, vnMapping mapping, opts cache.Options) ([]*kind, error) {
	watchClient, err := newWatchClient(config, opts)
	if err != nil {
		return nil, fmt.Errorf("client for lists and watches: %w", err)
	}
	byHash, usesHash := vnMapping.(hashMapping)
	shardsByNamespace := usesHash && byHash.ranges.Key == sharding.ShardByNamespace
	var kinds []*kind
	for i, r := range m.Spec.Resources {
		resource := schema.GroupResource{Group: r.Group, Resource: r.Resource}
		k, err := newKind(resource, opts)
		if err != nil {
			return nil, fmt.Errorf("WatchGroup %s: spec.resources[%d]: %q: %w", m.Group(), i, resource, err)
		}
		if shardsByNamespace && !k.namespaced {
			return nil, fmt.Errorf("WatchGroup %s: spec.resources[%d]: %q is cluster-scoped: its objects have no namespace, as "+
				"spec.shardKey %q needs", m.Group(), i, resource, byHash.ranges.Key)
		}
		configs, err := cacheConfigsFor(k, m.Spec.Namespaces, opts)
		if err != nil {
			return nil, fmt.Errorf("WatchGroup %s: spec.resources[%d]: %q: %w", m.Group(), i, resource, err)
		}
		k.listWatches = newListWatches(k, watchClient, configs)
		k.hasOwnTransform = hasOwnTransform(k, opts)
		k.optIn = cmp.Or(r.OptIn, lbv1alpha1.OptInAll)
		k.newObject = newObjectFunc(opts.Scheme, k.gvk)
		k.newList = newListFunc(opts.Scheme, k.gvk)
		kinds = append(kinds, k)
	}
	return kinds, nil
}

// newWatchClient returns the client for the lists and watches that fill the caches. It has no rate limiter.
func newWatchClient(config *rest.Config, opts cache.Options) (client.WithWatch, error) {
	unlimitedConfig := rest.CopyConfig(config)
	unlimitedConfig.RateLimiter = nil
	unlimitedConfig.QPS = -1
	return client.NewWithWatch(unlimitedConfig, client.Options{HTTPClient: opts.HTTPClient, Scheme: opts.Scheme, Mapper: opts.Mapper})
}

// newKind returns the kind for a resource. It uses an API version that the scheme knows. If the scheme knows none, it uses the version
// that the API server prefers.
func newKind(resource schema.GroupResource, opts cache.Options) (*kind, error) {
	served, err := opts.Mapper.KindsFor(resource.WithVersion(""))
	if err != nil {
		return nil, err
	}
	gvk := served[0]
	if i := slices.IndexFunc(served, opts.Scheme.Recognizes); i >= 0 {
		gvk = served[i]
	}
	restMapping, err := opts.Mapper.RESTMapping(gvk.GroupKind(), gvk.Version)
	if err != nil {
		return nil, err
	}
	namespaced := restMapping.Scope.Name() == meta.RESTScopeNameNamespace
	return &kind{resource: wire.Resource(resource), gvk: gvk, namespaced: namespaced, fetchLimiter: newFetchLimiter()}, nil
}

// newObjectFunc is like newListFunc, for a single object.
func newObjectFunc(scheme *runtime.Scheme, gvk schema.GroupVersionKind) func() client.Object {
	return func() client.Object {
		if typed, err := scheme.New(gvk); err == nil {
			if obj, ok := typed.(client.Object); ok {
				return obj
			}
		}
		obj := &unstructured.Unstructured{}
		obj.SetGroupVersionKind(gvk)
		return obj
	}
}

// newObjectOf returns an empty object of the kind, or one for its metadata.
func (k *kind) newObjectOf(f form) client.Object {
	if f == wholeObjects {
		return k.newObject()
	}
	obj := &metav1.PartialObjectMetadata{}
	obj.SetGroupVersionKind(k.gvk)
	return obj
}

// newListOf is like newObjectOf, for a list.
func (k *kind) newListOf(f form) client.ObjectList {
	if f == wholeObjects {
		return k.newList()
	}
	list := &metav1.PartialObjectMetadataList{}
	list.SetGroupVersionKind(k.gvk.GroupVersion().WithKind(k.gvk.Kind + "List"))
	return list
}

// newListFunc returns a function that creates an empty list for a kind. The list is typed if the scheme knows the kind, and unstructured
// otherwise.
func newListFunc(scheme *runtime.Scheme, gvk schema.GroupVersionKind) func() client.ObjectList {
	gvk.Kind += "List"
	return func() client.ObjectList {
		if typed, err := scheme.New(gvk); err == nil {
			if list, ok := typed.(client.ObjectList); ok {
				return list
			}
		}
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(gvk)
		return list
	}
}
