package sharded

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"

	"github.com/drover-sh/drover/internal/sharding"
)

// A controller that is limited to some namespaces may have no rights in the others, so it needs one watch for each namespace. Events of
// different watches have no order. So the sharding.Member treats each watch as a resource of its own, named "<resource>/<namespace>".

// namespacesFor returns the namespaces to which the cache's options limit a kind. It returns only metav1.NamespaceAll if there is no limit.
// ofGroup is spec.namespaces of the WatchGroup.
func namespacesFor(k *kind, ofGroup []string, opts cache.Options) ([]string, error) {
	if !k.namespaced {
		return []string{metav1.NamespaceAll}, nil
	}
	option, configs := namespaceOptionFor(k, opts)
	namespaces := slices.Sorted(maps.Keys(configs))
	for _, namespace := range namespaces {
		for _, config := range []cache.Config{configs[namespace], opts.DefaultNamespaces[namespace]} {
			if config.LabelSelector != nil || config.FieldSelector != nil || config.Transform != nil {
				return nil, fmt.Errorf("%s[%q]: a kind of the group can have no selector or transform for one namespace", option, namespace)
			}
		}
	}
	if len(namespaces) == 0 || slices.Contains(namespaces, cache.AllNamespaces) {
		if len(ofGroup) > 0 {
			return nil, fmt.Errorf("spec.namespaces is %q, but the cache has all namespaces: set %s to the same ones", ofGroup, option)
		}
		return []string{metav1.NamespaceAll}, nil
	}
	for _, namespace := range namespaces {
		if len(ofGroup) > 0 && !slices.Contains(ofGroup, namespace) {
			return nil, fmt.Errorf("%s has %q, which spec.namespaces %q lacks: add it there", option, namespace, ofGroup)
		}
	}
	return namespaces, nil
}

// namespaceOptionFor returns the name and the value of the option that has the namespaces of a kind.
func namespaceOptionFor(k *kind, opts cache.Options) (string, map[string]cache.Config) {
	for obj, objOpts := range opts.ByObject {
		gvk, err := apiutil.GVKForObject(obj, opts.Scheme)
		if err == nil && gvk.GroupKind() == k.gvk.GroupKind() && objOpts.Namespaces != nil {
			return fmt.Sprintf("cache.Options.ByObject[%T].Namespaces", obj), objOpts.Namespaces
		}
	}
	return "cache.Options.DefaultNamespaces", opts.DefaultNamespaces
}

// newListWatches returns a listWatch for each namespace.
func newListWatches(k *kind, c client.WithWatch, namespaces []string) []*listWatch {
	var all []*listWatch
	for _, namespace := range namespaces {
		lw := &listWatch{kind: k, client: c, namespace: namespace, resource: k.resource, stopWatch: func() {}}
		if namespace != metav1.NamespaceAll {
			lw.resource += sharding.Resource("/" + namespace)
		}
		all = append(all, lw)
	}
	return all
}

// covers reports whether lw has the objects of a namespace.
func (lw *listWatch) covers(namespace string) bool {
	return lw.namespace == metav1.NamespaceAll || lw.namespace == namespace
}

// listWatchIn returns the listWatch for the objects of a namespace, or nil if there is none.
func (k *kind) listWatchIn(namespace string) *listWatch {
	for _, lw := range k.listWatches {
		if lw.covers(namespace) {
			return lw
		}
	}
	return nil
}

// listWatchOf returns the listWatch of a cached object.
func (k *kind) listWatchOf(obj client.Object) *listWatch { return k.listWatchIn(obj.GetNamespace()) }

// resourceIn returns the name of the watch for a namespace. The kind has to cover the namespace.
func (k *kind) resourceIn(namespace string) sharding.Resource {
	return k.listWatchIn(namespace).resource
}

// listWatchesFor returns the listWatches whose objects a list in a namespace can have.
func (k *kind) listWatchesFor(namespace string) []*listWatch {
	if namespace == metav1.NamespaceAll {
		return k.listWatches
	}
	if lw := k.listWatchIn(namespace); lw != nil {
		return []*listWatch{lw}
	}
	return nil
}

// covers reports whether the members cache the kind in a namespace.
func (k *kind) covers(namespace string) bool { return k.listWatchIn(namespace) != nil }

func (k *kind) isLimitedToNamespaces() bool { return !k.covers(metav1.NamespaceAll) }

// checkCovers returns an error for a read in a namespace that is not cached, as the cache of controller-runtime does.
func (k *kind) checkCovers(namespace string) error {
	if !k.covers(namespace) {
		return fmt.Errorf("unknown namespace for the cache: %q", namespace)
	}
	return nil
}

// listLive lists objects from the API server: in one namespace, or in all that the kind covers.
func (k *kind) listLive(ctx context.Context, from client.Reader, newList func() client.ObjectList, namespace string,
	selectors client.ListOption) ([]client.Object, error) {
	var all []client.Object
	for _, lw := range k.listWatchesFor(namespace) {
		list := newList()
		if err := from.List(ctx, list, selectors, client.InNamespace(cmp.Or(namespace, lw.namespace))); err != nil {
			return nil, err
		}
		items, err := itemsOf(list)
		if err != nil {
			return nil, err
		}
		all = append(all, items...)
	}
	return all, nil
}
