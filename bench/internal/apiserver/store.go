package apiserver

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"reflect"
	"slices"
	"sort"
	"strconv"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/cache"
)

// Object is a typed object of a built-in kind, or an unstructured custom resource. A Store does not copy objects, so callers must treat them as read-only.
type Object interface {
	metav1.Object
	runtime.Object
}

// Version is a resourceVersion.
type Version int

// Change is one write to an object.
type Change struct {
	Type   watch.EventType
	Object Object

	version Version
	// previous is nil if the change has created the object.
	previous Object
}

// Store has the objects of a Server, and all changes that were made to them.
type Store struct {
	// tables has the same keys for the life of the Store.
	tables map[schema.GroupVersionKind]*table

	mu      sync.Mutex
	version Version
}

// table has the objects of one kind. The mutex of the Store guards it.
type table struct {
	kind     schema.GroupVersionKind
	resource schema.GroupVersionResource
	objects  map[string]Object
	// sorted has the objects in the order of their keys. It is nil after a change.
	sorted  []Object
	changes []Change
	// changed is closed and replaced at each change.
	changed chan struct{}
}

// Version returns the version of the last change.
func (s *Store) Version() Version {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.version
}

// Put creates or replaces objects. Watches get none of them before all are stored. Several stores can share the same objects.
func (s *Store) Put(objects ...Object) error {
	return s.writeEach(objects, s.put)
}

// Delete removes objects without a grace period. It skips those that do not exist.
func (s *Store) Delete(objects ...Object) error {
	return s.writeEach(objects, func(t *table, object Object) { s.remove(t, keyOf(object)) })
}

func (s *Store) writeEach(objects []Object, write func(*table, Object)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, object := range objects {
		kinds, _, err := scheme.Scheme.ObjectKinds(object)
		if err != nil {
			return fmt.Errorf("writing %s: %w", keyOf(object), err)
		}
		t := s.tables[kinds[0]]
		if t == nil {
			return fmt.Errorf("writing %s: the kind %q is not served", keyOf(object), kinds[0])
		}
		write(t, object)
	}
	return nil
}

// List returns the objects of a served kind in the order of their names, and the version at which they were read.
func (s *Store) List(kind schema.GroupVersionKind) ([]Object, Version) {
	objects, version := s.sortedObjects(s.tables[kind])
	return slices.Clone(objects), version
}

// sortedObjects is List without the copy, so that each page of a list does not sort all objects.
func (s *Store) sortedObjects(t *table) ([]Object, Version) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.sorted == nil {
		for _, key := range slices.Sorted(maps.Keys(t.objects)) {
			t.sorted = append(t.sorted, t.objects[key])
		}
	}
	return t.sorted, s.version
}

// Watch yields the changes to a served kind after a version, until ctx ends. Each batch has all changes that are known at that time.
func (s *Store) Watch(ctx context.Context, kind schema.GroupVersionKind, after Version) iter.Seq[[]Change] {
	return func(yield func([]Change) bool) {
		t := s.tables[kind]
		seen := after
		for {
			s.mu.Lock()
			batch := t.changesAfter(seen)
			changed := t.changed
			seen = s.version
			s.mu.Unlock()
			if len(batch) > 0 && !yield(batch) {
				return
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return
			}
		}
	}
}

// Restore brings all objects back to their state at a version. Watches see that as further changes: first the deletions, so that the
// objects that return have their room.
func (s *Store) Restore(version Version) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.tables {
		earlier := map[string]Object{}
		for _, change := range slices.Backward(t.changesAfter(version)) {
			earlier[keyOf(change.Object)] = change.previous
		}
		for key, object := range earlier {
			if object == nil {
				s.remove(t, key)
			}
		}
		for _, object := range earlier {
			if object != nil {
				s.put(t, object)
			}
		}
	}
}

func (s *Store) get(t *table, key string) (Object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return t.get(key)
}

func (s *Store) create(t *table, object Object) (Object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := keyOf(object)
	if t.objects[key] != nil {
		return nil, apierrors.NewAlreadyExists(t.resource.GroupResource(), object.GetName())
	}
	s.put(t, object)
	return t.objects[key], nil
}

// update replaces an object with the result of change, which gets a copy.
func (s *Store) update(t *table, key string, change func(Object) (Object, error)) (Object, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	object, err := t.get(key)
	if err != nil {
		return nil, err
	}
	object, err = change(object.DeepCopyObject().(Object))
	if err != nil {
		return nil, err
	}
	s.put(t, object)
	return t.objects[key], nil
}

func (s *Store) put(t *table, object Object) {
	key := keyOf(object)
	previous := t.objects[key]
	if previous == nil {
		t.objects[key] = s.record(t, watch.Added, object, nil)
	} else {
		t.objects[key] = s.record(t, watch.Modified, object, previous)
	}
}

func (s *Store) remove(t *table, key string) {
	if previous := t.objects[key]; previous != nil {
		s.record(t, watch.Deleted, previous, previous)
		delete(t.objects, key)
	}
}

// record adds a change, and returns a copy of the object with its kind and its new version.
func (s *Store) record(t *table, what watch.EventType, object, previous Object) Object {
	s.version++
	t.sorted = nil
	object = copyForMetadata(object)
	object.GetObjectKind().SetGroupVersionKind(t.kind)
	object.SetResourceVersion(s.version.String())
	t.changes = append(t.changes, Change{Type: what, Object: object, version: s.version, previous: previous})
	close(t.changed)
	t.changed = make(chan struct{})
	return object
}

// copyForMetadata returns a copy whose kind and version may be set. That of a typed object is shallow, to save memory in large clusters.
func copyForMetadata(object Object) Object {
	if _, isUnstructured := object.(runtime.Unstructured); isUnstructured {
		return object.DeepCopyObject().(Object)
	}
	original := reflect.ValueOf(object).Elem()
	copied := reflect.New(original.Type())
	copied.Elem().Set(original)
	return copied.Interface().(Object)
}

func (t *table) get(key string) (Object, error) {
	object := t.objects[key]
	if object == nil {
		return nil, apierrors.NewNotFound(t.resource.GroupResource(), key)
	}
	return object, nil
}

func (t *table) changesAfter(version Version) []Change {
	first := sort.Search(len(t.changes), func(i int) bool { return t.changes[i].version > version })
	return t.changes[first:]
}

func keyOf(object Object) string { return cache.MetaObjectToName(object).String() }

// String returns the text of the field resourceVersion.
func (v Version) String() string { return strconv.Itoa(int(v)) }
