package simulation

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// store has objects by type, sorted by namespace and name. Neither the objects nor the lists are changed in place.
type store map[reflect.Type][]client.Object

func (s store) find(kind reflect.Type, key client.ObjectKey) (int, bool) {
	return slices.BinarySearchFunc(s[kind], key, func(o client.Object, key client.ObjectKey) int {
		return cmp.Or(cmp.Compare(o.GetNamespace(), key.Namespace), cmp.Compare(o.GetName(), key.Name))
	})
}

// versionOf returns the stored version of an object; nil if there is none.
func (s store) versionOf(o client.Object) client.Object {
	if i, found := s.find(reflect.TypeOf(o), client.ObjectKeyFromObject(o)); found {
		return s[reflect.TypeOf(o)][i]
	}
	return nil
}

func (s store) apply(c change) {
	kind := reflect.TypeOf(c.object)
	i, found := s.find(kind, client.ObjectKeyFromObject(c.object))
	list := slices.Clone(s[kind])
	if found {
		list = slices.Delete(list, i, i+1)
	}
	if !c.deleted {
		list = slices.Insert(list, i, c.object)
	}
	s[kind] = list
}

// change is an event of a watch.
type change struct {
	object  client.Object
	deleted bool
	arrives time.Time
}

// server stands for the API server, and for the manager's cache.
type server struct {
	live, cache store
	// lag is how late the watch of each kind is.
	lag     map[string]time.Duration
	pending []change
	// versions count the writes to each name, so that they do not depend on the order of concurrent writes.
	versions map[string]int
	indexes  map[string]client.IndexerFunc
}

func kindOf(o runtime.Object) string { return reflect.TypeOf(o).Elem().Name() }

// put creates or replaces an object.
func (s *server) put(o client.Object) {
	name := kindOf(o) + "-" + o.GetName()
	s.versions[name]++
	o.SetResourceVersion(strconv.Itoa(s.versions[name]))
	if old := s.live.versionOf(o); old != nil {
		o.SetUID(old.GetUID())
		o.SetCreationTimestamp(old.GetCreationTimestamp())
	} else {
		o.SetUID(types.UID(name + "-" + o.GetResourceVersion()))
		o.SetCreationTimestamp(metav1.Now())
	}
	s.send(change{object: o.DeepCopyObject().(client.Object)})
}

// ensure is put, unless that would change nothing.
func (s *server) ensure(o client.Object) {
	if !reflect.DeepEqual(s.live.versionOf(o), o) {
		s.put(o)
	}
}

func (s *server) remove(o client.Object) {
	if s.live.versionOf(o) != nil {
		s.send(change{object: o, deleted: true})
	}
}

func (s *server) send(c change) {
	s.live.apply(c)
	c.arrives = time.Now().Add(s.lag[kindOf(c.object)])
	s.pending = append(s.pending, c)
}

// deliver gives the cache the changes that are due, and reports whether there were any.
func (s *server) deliver() bool {
	before := len(s.pending)
	s.pending = slices.DeleteFunc(s.pending, func(c change) bool {
		if c.arrives.After(time.Now()) {
			return false
		}
		s.cache.apply(c)
		return true
	})
	return len(s.pending) < before
}

// all returns the live objects of a namespace; empty: of all. They must not be changed.
func all[T client.Object](s *server, namespace string) (out []T) {
	for _, o := range s.live[reflect.TypeFor[T]()] {
		if namespace == "" || o.GetNamespace() == namespace {
			out = append(out, o.(T))
		}
	}
	return out
}

func removeAll[T client.Object](s *server, objects []T) {
	for _, o := range objects {
		s.remove(o)
	}
}

// connection is the client of the controllers.
type connection struct {
	client.Client
	server *server
	reads  store
	// admit may refuse a write. wrote is called after one; before or after may be nil.
	admit func(client.Object) error
	wrote func(before, after client.Object)
	// writing serializes the writes of CapacityRequests.
	writing sync.Mutex
}

func (c *connection) Get(_ context.Context, key client.ObjectKey, o client.Object, _ ...client.GetOption) error {
	i, found := c.reads.find(reflect.TypeOf(o), key)
	if !found {
		return apierrors.NewNotFound(schema.GroupResource{}, key.Name)
	}
	reflect.ValueOf(o).Elem().Set(reflect.ValueOf(c.reads[reflect.TypeOf(o)][i].DeepCopyObject()).Elem())
	return nil
}

func (c *connection) List(_ context.Context, list client.ObjectList, opts ...client.ListOption) error {
	o := (&client.ListOptions{}).ApplyOptions(opts)
	var items []runtime.Object
	for _, item := range c.reads[reflect.PointerTo(reflect.ValueOf(list).Elem().FieldByName("Items").Type().Elem())] {
		if c.selects(o, item) {
			items = append(items, item)
		}
	}
	return apimeta.SetList(list, items)
}

func (c *connection) selects(o *client.ListOptions, item client.Object) bool {
	if o.FieldSelector != nil {
		r := o.FieldSelector.Requirements()[0]
		return slices.Contains(c.server.indexes[r.Field](item), r.Value)
	}
	return o.LabelSelector == nil || o.LabelSelector.Matches(labels.Set(item.GetLabels()))
}

func (c *connection) Create(_ context.Context, o client.Object, opts ...client.CreateOption) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	if c.server.live.versionOf(o) != nil {
		return apierrors.NewAlreadyExists(schema.GroupResource{}, o.GetName())
	}
	if err := c.admit(o); err != nil || slices.Contains(opts, client.CreateOption(client.DryRunAll)) {
		return err
	}
	c.server.put(o)
	c.wrote(nil, o)
	return nil
}

// Patch stores the whole object. That has the same effect, as all patches of the controllers name the version that they change.
func (c *connection) Patch(_ context.Context, o client.Object, _ client.Patch, _ ...client.PatchOption) error {
	return c.ifUnchanged(o, func(old client.Object) {
		c.server.put(o)
		c.wrote(old, o)
	})
}

func (c *connection) Delete(_ context.Context, o client.Object, opts ...client.DeleteOption) error {
	if slices.Contains(opts, client.DeleteOption(client.DryRunAll)) {
		return nil
	}
	return c.ifUnchanged(o, func(old client.Object) {
		c.server.remove(old)
		c.wrote(old, nil)
	})
}

func (c *connection) ifUnchanged(o client.Object, write func(old client.Object)) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	old := c.server.live.versionOf(o)
	if old == nil {
		return apierrors.NewNotFound(schema.GroupResource{}, o.GetName())
	}
	if old.GetResourceVersion() != o.GetResourceVersion() {
		return apierrors.NewConflict(schema.GroupResource{}, o.GetName(), nil)
	}
	write(old)
	return nil
}

func (c *connection) Status() client.SubResourceWriter { return statusWriter{connection: c} }

type statusWriter struct {
	client.SubResourceWriter
	connection *connection
}

func (w statusWriter) Patch(ctx context.Context, o client.Object, patch client.Patch, _ ...client.SubResourcePatchOption) error {
	return w.connection.Patch(ctx, o, patch)
}
