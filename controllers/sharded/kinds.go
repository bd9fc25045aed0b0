package sharded

import (
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"github.com/drover-sh/drover/controllers/membership"
	"github.com/drover-sh/drover/sharding"
	"github.com/drover-sh/drover/sharding/wire"
)

// kindsOf returns the kinds of the group's resources.
func kindsOf(config *rest.Config, m *membership.Member, by mapping, opts cache.Options) ([]*kind, error) {
	if len(opts.DefaultNamespaces) > 0 || opts.DefaultLabelSelector != nil || opts.DefaultFieldSelector != nil {
		return nil, errors.New("sharded cache: DefaultNamespaces, DefaultLabelSelector and DefaultFieldSelector would hide " +
			"objects of the WatchGroup from its members: set them by kind, for other kinds")
	}
	free := rest.CopyConfig(config) // lists and watches do not wait for a rate limiter
	free.RateLimiter = nil
	free.QPS = -1
	c, err := client.NewWithWatch(free, client.Options{HTTPClient: opts.HTTPClient, Scheme: opts.Scheme, Mapper: opts.Mapper})
	if err != nil {
		return nil, fmt.Errorf("client for lists and watches: %w", err)
	}
	var kinds []*kind
	for i, r := range m.Spec.Resources {
		gr := schema.GroupResource{Group: r.Group, Resource: r.Resource}
		k, err := kindOfResource(gr, opts)
		if err != nil {
			return nil, fmt.Errorf("WatchGroup %s: spec.resources[%d]: %q: %w", m.Group(), i, gr, err)
		}
		if hash, ok := by.(byHash); ok && hash.ranges.Key == sharding.ShardByNamespace && !k.namespaced {
			return nil, fmt.Errorf("WatchGroup %s: spec.resources[%d]: %q is cluster-scoped: its objects have no namespace, as "+
				"spec.shardKey %q needs", m.Group(), i, gr, hash.ranges.Key)
		}
		k.listWatch = &listWatch{kind: k, source: c, endWatch: func() {}}
		k.newList = listOf(opts.Scheme, k.gvk)
		kinds = append(kinds, k)
	}
	return kinds, nil
}

// kindOfResource finds the version of a resource that the scheme knows, else the one that the API server prefers.
func kindOfResource(gr schema.GroupResource, opts cache.Options) (*kind, error) {
	served, err := opts.Mapper.KindsFor(gr.WithVersion(""))
	if err != nil {
		return nil, err
	}
	gvk := served[0]
	if i := slices.IndexFunc(served, opts.Scheme.Recognizes); i >= 0 {
		gvk = served[i]
	}
	mapping, err := opts.Mapper.RESTMapping(gvk.GroupKind(), gvk.Version)
	if err != nil {
		return nil, err
	}
	k := &kind{resource: wire.Resource(gr), gvk: gvk, namespaced: mapping.Scope.Name() == meta.RESTScopeNameNamespace,
		transform: opts.DefaultTransform}
	for obj, by := range opts.ByObject {
		own, err := apiutil.GVKForObject(obj, opts.Scheme)
		if err != nil || own.GroupKind() != gvk.GroupKind() {
			continue
		}
		if len(by.Namespaces) > 0 || by.Label != nil || by.Field != nil {
			return nil, fmt.Errorf("cache.Options.ByObject[%T]: namespaces and selectors would hide objects from the members", obj)
		}
		if by.Transform != nil {
			k.transform = by.Transform
		}
	}
	return k, nil
}

// listOf returns a function that makes a list of a kind: typed if the scheme knows it, and unstructured otherwise.
func listOf(scheme *runtime.Scheme, gvk schema.GroupVersionKind) func() client.ObjectList {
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
