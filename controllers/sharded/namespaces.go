package sharded

import (
	"fmt"
	"maps"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

// A controller that is limited to some namespaces may have no rights in the others, so it needs one watch for each namespace. Events of
// different watches have no order. So the sharding.Member treats each watch as a resource of its own, named "<resource>/<namespace>".

// newListWatches returns a listWatch for each namespace.
func newListWatches(k *kind, c client.WithWatch, configs map[string]cache.Config) []*listWatch {
	var all []*listWatch
	for _, namespace := range slices.Sorted(maps.Keys(configs)) {
		lw := &listWatch{kind: k, client: c, namespace: namespace, config: configs[namespace], resource: k.resource, stopWatch: func() {}}
		lw.reset()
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
