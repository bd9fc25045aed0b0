// Package listing answers a List from an indexer, as the cache of controller-runtime does. It never reads from the API server.
//
// A list by labels would scan a whole namespace. That time does not shrink with more members, as each has an entry for every object.
// So a Cache learns an index for the labels that lists select by.
package listing

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/labels"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

const (
	// maxLabelIndexes limits the memory of a program whose selectors come from its users.
	maxLabelIndexes = 8
	// maxCandidates is how many objects an index may return before a list gets a better one.
	maxCandidates = 64
	// namespaceKey stands for the namespace among the keys of an index. No label has this key.
	namespaceKey = "/namespace"
)

// A Cache has items that a list can select. It is safe for concurrent use.
type Cache[T any] struct {
	indexer     toolscache.Indexer
	labelsOf    func(T) labels.Labels
	namespaceOf func(T) string

	// mu guards labelIndexes, and the indexer's map of indexes.
	mu sync.Mutex
	// labelIndexes has the sorted keys of each index.
	labelIndexes [][]string
}

// New returns a Cache for an indexer that has toolscache.NamespaceIndex. Add further indexes only through the Cache.
func New[T any](indexer toolscache.Indexer, labelsOf func(T) labels.Labels, namespaceOf func(T) string) *Cache[T] {
	return &Cache[T]{indexer: indexer, labelsOf: labelsOf, namespaceOf: namespaceOf}
}

// OfObjects is like New, for an indexer of objects.
func OfObjects(indexer toolscache.Indexer) *Cache[client.Object] {
	return New(indexer, func(obj client.Object) labels.Labels { return labels.Set(obj.GetLabels()) }, client.Object.GetNamespace)
}

// List returns the items that match the list options.
func (c *Cache[T]) List(options *client.ListOptions) (selected []T, err error) {
	candidates, err := c.candidates(options)
	for _, candidate := range candidates {
		item := candidate.(T)
		inNamespace := options.Namespace == "" || c.namespaceOf(item) == options.Namespace
		if inNamespace && (options.LabelSelector == nil || options.LabelSelector.Matches(c.labelsOf(item))) {
			selected = append(selected, item)
		}
	}
	return selected, err
}

// candidates returns items that match the field selector, and include all that match the other options.
func (c *Cache[T]) candidates(options *client.ListOptions) ([]any, error) {
	if options.FieldSelector != nil && !options.FieldSelector.Empty() {
		return selectByFields(c.indexer, options.FieldSelector.Requirements(), options.Namespace)
	}
	if items, isIndexed, err := c.byLabels(requiredValuesOf(options)); isIndexed {
		return items, err
	}
	if options.Namespace != "" {
		return c.indexer.ByIndex(toolscache.NamespaceIndex, options.Namespace)
	}
	return c.indexer.List(), nil
}

// requiredValuesOf returns the labels that each result of a list has. If there are any, it adds the list's namespace.
func requiredValuesOf(options *client.ListOptions) labels.Set {
	required := make(labels.Set)
	if options.LabelSelector == nil {
		return required
	}
	requirements, _ := options.LabelSelector.Requirements()
	for _, requirement := range requirements {
		if value, isExact := options.LabelSelector.RequiresExactMatch(requirement.Key()); isExact {
			required[requirement.Key()] = value
		}
	}
	if len(required) > 0 && options.Namespace != "" {
		required[namespaceKey] = options.Namespace
	}
	return required
}

// byLabels returns items that include all with the required labels. It adds an index if none returns few enough.
func (c *Cache[T]) byLabels(required labels.Set) (items []any, isIndexed bool, err error) {
	if len(required) == 0 {
		return nil, false, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, keys := range slices.Backward(c.labelIndexes) {
		value, applies := labelIndexValue(keys, required.Lookup)
		if !applies {
			continue
		}
		items, err = c.indexer.ByIndex(labelIndexName(keys), value)
		if err != nil || len(items) <= maxCandidates || len(keys) == len(required) {
			return items, true, err
		}
	}
	if len(c.labelIndexes) == maxLabelIndexes {
		return nil, false, nil
	}
	keys := slices.Sorted(maps.Keys(required))
	if err := c.indexer.AddIndexers(toolscache.Indexers{labelIndexName(keys): c.labelIndexFunc(keys)}); err != nil {
		return nil, true, err
	}
	c.labelIndexes = append(c.labelIndexes, keys)
	value, _ := labelIndexValue(keys, required.Lookup)
	items, err = c.indexer.ByIndex(labelIndexName(keys), value)
	return items, true, err
}

func (c *Cache[T]) labelIndexFunc(keys []string) toolscache.IndexFunc {
	return func(item any) ([]string, error) {
		itemLabels := c.labelsOf(item.(T))
		value, hasAll := labelIndexValue(keys, func(key string) (string, bool) {
			if key == namespaceKey {
				return c.namespaceOf(item.(T)), true
			}
			return itemLabels.Lookup(key)
		})
		if !hasAll {
			return nil, nil
		}
		return []string{value}, nil
	}
}

func labelIndexName(keys []string) string { return "labels:" + strings.Join(keys, ",") }

// labelIndexValue joins the values of keys. It returns false if one is missing.
func labelIndexValue(keys []string, lookup func(string) (string, bool)) (string, bool) {
	values := make([]string, 0, len(keys))
	for _, key := range keys {
		value, exists := lookup(key)
		if !exists {
			return "", false
		}
		values = append(values, value)
	}
	return strings.Join(values, ","), true
}

// AddIndexes adds index functions. It fails if one exists already.
func (c *Cache[T]) AddIndexes(indexers toolscache.Indexers) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.indexer.AddIndexers(indexers)
}

// HasIndex reports whether an index with this name exists.
func (c *Cache[T]) HasIndex(name string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.indexer.GetIndexers()[name] != nil
}
