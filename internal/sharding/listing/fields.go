package listing

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/selection"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// FieldIndexes returns the index functions of IndexField.
func (c *Cache[T]) FieldIndexes() toolscache.Indexers {
	c.mu.Lock()
	defer c.mu.Unlock()
	indexes := maps.Clone(c.indexer.GetIndexers())
	maps.DeleteFunc(indexes, func(name string, _ toolscache.IndexFunc) bool { return !strings.HasPrefix(name, fieldIndexPrefix) })
	return indexes
}

// selectByFields returns the objects that match all requirements of a field selector. It uses the indexes that IndexField has added.
func selectByFields(indexer toolscache.Indexer, requirements fields.Requirements, namespace string) ([]any, error) {
	var selected []any
	for i, req := range requirements {
		if req.Operator != selection.Equals && req.Operator != selection.DoubleEquals {
			return nil, fmt.Errorf("field selector %s%s%s: the cache supports = only", req.Field, req.Operator, req.Value)
		}
		matches, err := indexer.ByIndex(FieldIndexName(req.Field), fieldIndexValue(namespace, req.Value))
		if err != nil {
			return nil, err
		}
		if i == 0 {
			selected = matches
		} else {
			selected = intersect(selected, matches)
		}
	}
	return selected, nil
}

// intersect returns the items of a that are also in b.
func intersect(a, b []any) []any {
	inB := make(map[any]bool, len(b))
	for _, item := range b {
		inB[item] = true
	}
	return slices.DeleteFunc(slices.Clone(a), func(item any) bool { return !inB[item] })
}

// FieldIndexFunc returns the index function for IndexField. It indexes each value of a namespaced object twice: once for lists in the
// object's namespace, and once for lists in all namespaces.
func FieldIndexFunc(convert func(client.Object) (client.Object, error), extract client.IndexerFunc) toolscache.IndexFunc {
	return func(cached any) ([]string, error) {
		obj, err := convert(cached.(client.Object))
		if err != nil {
			return nil, err
		}
		var values []string
		for _, value := range extract(obj) {
			values = append(values, fieldIndexValue(metav1.NamespaceAll, value))
			if namespace := obj.GetNamespace(); namespace != "" {
				values = append(values, fieldIndexValue(namespace, value))
			}
		}
		return values, nil
	}
}

// FieldIndexName returns the name of the index for a field. The cache of controller-runtime uses the same name, and callers may rely on it.
func FieldIndexName(field string) string { return fieldIndexPrefix + field }

const fieldIndexPrefix = "field:"

// fieldIndexValue returns the index value for a field's value in a namespace. An empty namespace means all namespaces. The cache of
// controller-runtime uses the same format, and callers may rely on it.
func fieldIndexValue(namespace, value string) string {
	if namespace == metav1.NamespaceAll {
		namespace = "__all_namespaces"
	}
	return namespace + "/" + value
}
