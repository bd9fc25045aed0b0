package sharded

import (
	"sync/atomic"
	"unique"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
)

// An entry is what a full cache keeps of one version of an object. It is small, because each member has one for each object of a kind.
type entry struct {
	namespace unique.Handle[string]
	name      string
	version   sharding.Version
	// vn is noVirtualNode if the object has none.
	vn     sharding.VirtualNode
	labels labelList
	// indexValues has the values of each of the cache's fixedIndexes.
	indexValues [][]string
	// content is the object, as the program sees it. In an index it is nil, unless a list has fetched the object.
	content atomic.Pointer[client.Object]
}

func newEntry(obj client.Object, vn sharding.VirtualNode) *entry {
	e := &entry{namespace: unique.Make(obj.GetNamespace()), name: obj.GetName(), version: versionOf(obj), vn: vn}
	e.labels = make(labelList, 0, len(obj.GetLabels()))
	for key, value := range obj.GetLabels() {
		e.labels = append(e.labels, unique.Make(label{key: key, value: value}))
	}
	return e
}

func (e *entry) key() client.ObjectKey {
	return client.ObjectKey{Namespace: e.namespace.Value(), Name: e.name}
}

func (e *entry) namespaceName() string { return e.namespace.Value() }

func (e *entry) labelSet() labels.Labels { return &e.labels }

// object returns the object or its metadata, or nil.
func (e *entry) object() client.Object {
	if obj := e.content.Load(); obj != nil {
		return *obj
	}
	return nil
}

// keep stores obj in an entry that has no object yet. It does nothing if obj is another version.
func (e *entry) keep(obj client.Object) {
	if versionOf(obj) == e.version {
		e.content.CompareAndSwap(nil, &obj)
	}
}

// GetObjectMeta implements metav1.ObjectMetaAccessor. An informer needs the key and the version.
func (e *entry) GetObjectMeta() metav1.Object {
	return &metav1.ObjectMeta{Namespace: e.namespace.Value(), Name: e.name, ResourceVersion: string(e.version)}
}

// GetObjectKind implements runtime.Object.
func (e *entry) GetObjectKind() schema.ObjectKind { return schema.EmptyObjectKind }

// DeepCopyObject implements runtime.Object. Entries are shared, never changed.
func (e *entry) DeepCopyObject() runtime.Object { return e }

type label struct{ key, value string }

// A labelList has the labels of an object. All objects with the same label share its memory.
type labelList []unique.Handle[label]

var _ labels.Labels = (*labelList)(nil)

// Lookup implements labels.Labels.
func (l *labelList) Lookup(key string) (string, bool) {
	for _, handle := range *l {
		if handle.Value().key == key {
			return handle.Value().value, true
		}
	}
	return "", false
}

// Has implements labels.Labels.
func (l *labelList) Has(key string) bool {
	_, has := l.Lookup(key)
	return has
}

// Get implements labels.Labels.
func (l *labelList) Get(key string) string {
	value, _ := l.Lookup(key)
	return value
}
