package sharded

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"k8s.io/apimachinery/pkg/labels"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// A list by labels would scan a whole namespace. That time does not shrink with more members, as each has an entry for every object.
// So a cache learns an index for the labels that lists select by.

const (
	// maxLabelIndexes limits the memory of a program whose selectors come from its users.
	maxLabelIndexes = 8
	// maxCandidates is how many objects an index may return before a list gets a better one.
	maxCandidates = 64
	// namespaceKey stands for the namespace among the keys of an index. No label has this key.
	namespaceKey = "/namespace"
)

// A selectable is a cache whose items a list can select. It is safe for concurrent use.
type selectable[T any] struct {
	indexer     toolscache.Indexer
	labelsOf    func(T) labels.Labels
	namespaceOf func(T) string

	// mu guards labelIndexes, and the indexer's map of indexes.
	mu sync.Mutex
	// labelIndexes has the sorted keys of each index.
	labelIndexes [][]string
}

func selectableObjects(indexer toolscache.Indexer) *selectable[client.Object] {
	labelsOf := func(obj client.Object) labels.Labels { return labels.Set(obj.GetLabels()) }
	return &selectable[client.Object]{indexer: indexer, labelsOf: labelsOf, namespaceOf: client.Object.GetNamespace}
}

// list returns the items that match the list options.
func (s *selectable[T]) list(options *client.ListOptions) (selected []T, err error) {
	candidates, err := s.candidates(options)
	for _, candidate := range candidates {
		item := candidate.(T)
		inNamespace := options.Namespace == "" || s.namespaceOf(item) == options.Namespace
		if inNamespace && (options.LabelSelector == nil || options.LabelSelector.Matches(s.labelsOf(item))) {
			selected = append(selected, item)
		}
	}
	return selected, err
}

// candidates returns items that match the field selector, and include all that match the other options.
func (s *selectable[T]) candidates(options *client.ListOptions) ([]any, error) {
	if options.FieldSelector != nil && !options.FieldSelector.Empty() {
		return selectByFields(s.indexer, options.FieldSelector.Requirements(), options.Namespace)
	}
	if items, isIndexed, err := s.byLabels(requiredValuesOf(options)); isIndexed {
		return items, err
	}
	if options.Namespace != "" {
		return s.indexer.ByIndex(toolscache.NamespaceIndex, options.Namespace)
	}
	return s.indexer.List(), nil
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
func (s *selectable[T]) byLabels(required labels.Set) (items []any, isIndexed bool, err error) {
	if len(required) == 0 {
		return nil, false, nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, keys := range slices.Backward(s.labelIndexes) {
		value, applies := labelIndexValue(keys, required.Lookup)
		if !applies {
			continue
		}
		items, err = s.indexer.ByIndex(labelIndexName(keys), value)
		if err != nil || len(items) <= maxCandidates || len(keys) == len(required) {
			return items, true, err
		}
	}
	if len(s.labelIndexes) == maxLabelIndexes {
		return nil, false, nil
	}
	keys := slices.Sorted(maps.Keys(required))
	if err := s.indexer.AddIndexers(toolscache.Indexers{labelIndexName(keys): s.labelIndexFunc(keys)}); err != nil {
		return nil, true, err
	}
	s.labelIndexes = append(s.labelIndexes, keys)
	value, _ := labelIndexValue(keys, required.Lookup)
	items, err = s.indexer.ByIndex(labelIndexName(keys), value)
	return items, true, err
}

func (s *selectable[T]) labelIndexFunc(keys []string) toolscache.IndexFunc {
	return func(item any) ([]string, error) {
		itemLabels := s.labelsOf(item.(T))
		value, hasAll := labelIndexValue(keys, func(key string) (string, bool) {
			if key == namespaceKey {
				return s.namespaceOf(item.(T)), true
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

// indexes returns the index functions.
func (s *selectable[T]) indexes() toolscache.Indexers {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.indexer.GetIndexers())
}

// addIndexes adds index functions. It fails if one exists already.
func (s *selectable[T]) addIndexes(indexers toolscache.Indexers) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.indexer.AddIndexers(indexers)
}

// hasIndex reports whether an index with this name exists.
func (s *selectable[T]) hasIndex(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.indexer.GetIndexers()[name] != nil
}
