package sharded

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/selection"
	toolscache "k8s.io/client-go/tools/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/sharding"
	"github.com/drover-sh/drover/sharding/history"
)

// A reader handles reads of the group's kinds.
type reader struct {
	caches *caches
	live   client.Reader
	slots  chan struct{} // bounds the concurrent live reads
	refuse bool          // reads of objects that the member does not own
}

// wait calls try until it returns true: at once, and after each change of what the member owns or has cached. It
// returns ErrBlocked if ctx ends before.
func (r *reader) wait(ctx context.Context, try func(*sharding.Member) bool) error {
	for waited := false; ; waited = true {
		done := false
		changed := r.caches.Look(func(m *sharding.Member) { done = try(m) })
		if done {
			return nil
		}
		if !waited {
			r.caches.metrics.blockedReads.Inc()
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", ErrBlocked, context.Cause(ctx))
		}
	}
}

// get implements client.Reader.Get for a kind of the group.
func (r *reader) get(ctx context.Context, k *kind, key client.ObjectKey, out client.Object, opts ...client.GetOption) error {
	if !k.namespaced {
		key.Namespace = ""
	}
	j := jobFrom(ctx)
	var cached client.Object
	owned := false
	err := r.wait(ctx, func(m *sharding.Member) bool {
		obj, vn, known := k.locate(key)
		if !known && j != nil {
			vn = j.Ticket.VN // most reads of a reconcile are in its own Virtual Node
			known = true
		}
		source := sharding.FromServer
		if known {
			source = m.Read(k.resource, vn)
		}
		owned = source != sharding.FromServer
		if source == sharding.FromCache && obj != nil && !j.isElsewhere(k, key, vn) {
			cached = obj
			j.recordRead(k, key, vn, obj, false)
		}
		return source != sharding.AfterWait
	})
	if err == nil && cached == nil {
		err = r.getLive(ctx, k, key, owned, out, opts...)
	}
	if errors.Is(err, ErrBlocked) || errors.Is(err, ErrNotOwned) {
		return fmt.Errorf("get %s %s: %w", k.resource, key, err)
	}
	if err != nil || cached == nil {
		return err
	}
	var o client.GetOptions
	o.ApplyOptions(opts)
	if o.UnsafeDisableDeepCopy == nil || !*o.UnsafeDisableDeepCopy {
		cached = cached.DeepCopyObject().(client.Object)
	}
	return assign(k, cached, out)
}

// getLive reads an object from the API server: one that another member owns, or one that is not in the cache, because
// it is new or is in another Virtual Node than the reconcile.
func (r *reader) getLive(ctx context.Context, k *kind, key client.ObjectKey, owned bool, out client.Object, opts ...client.GetOption) error {
	if r.refuse && !owned {
		return ErrNotOwned
	}
	reason := "unowned"
	if owned {
		reason = "miss"
	}
	release, err := r.slot(ctx, reason)
	if err != nil {
		return err
	}
	defer release()
	err = r.live.Get(ctx, key, out, opts...)
	if err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	j := jobFrom(ctx)
	missing := err != nil
	vn, unlabelled := r.caches.mapping.of(out)
	switch {
	case !missing && unlabelled == nil && j.isElsewhere(k, key, vn):
		return j.drop()
	case !missing && j != nil:
		j.found(out)
	}
	r.caches.DoWork(func(m *sharding.Member) {
		owned = missing || unlabelled != nil || m.Read(k.resource, vn) != sharding.FromServer
		if j != nil && !missing && unlabelled == nil && owned {
			m.Saw(vn, k.resource, sharding.Version(out.GetResourceVersion()))
		}
		switch {
		case j == nil:
		case missing:
			j.recordRead(k, key, j.Ticket.VN, nil, true)
		case unlabelled != nil:
			j.recordRead(k, key, j.Ticket.VN, out, true)
		default:
			j.recordRead(k, key, vn, out, true)
		}
	})
	if r.refuse && !owned {
		return ErrNotOwned
	}
	return err
}

// slot waits until a live read may begin. release is called after the read.
func (r *reader) slot(ctx context.Context, reason string) (release func(), err error) {
	select {
	case r.slots <- struct{}{}:
		r.caches.metrics.liveReads(reason).Inc()
		return func() { <-r.slots }, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// recordRead records what a reconcile has read; obj is nil for not found.
func (j *job) recordRead(k *kind, key client.ObjectKey, vn sharding.VirtualNode, obj client.Object, live bool) {
	if !j.reconciles() || j.Session.Err() != nil {
		return
	}
	rec := history.Record{Kind: history.Read, Resource: k.resource, Object: nameOf(key), VN: vn, Root: j.key, FromServer: live}
	if obj != nil {
		rec.Version = sharding.Version(obj.GetResourceVersion())
	}
	j.caches.Record(rec)
}

// list implements client.Reader.List for a kind of the group.
func (r *reader) list(ctx context.Context, k *kind, out client.ObjectList, opts ...client.ListOption) error {
	var o client.ListOptions
	o.ApplyOptions(opts)
	if o.Continue != "" {
		return fmt.Errorf("list %s: the cache does not support continue", k.resource)
	}
	objs, err := r.objects(ctx, k, &o)
	if err != nil {
		return fmt.Errorf("list %s: %w", k.resource, err)
	}
	convert := k.conversionTo(out)
	items := make([]runtime.Object, 0, len(objs))
	for _, obj := range objs {
		if o.Limit > 0 && int64(len(items)) >= o.Limit {
			break
		}
		if o.UnsafeDisableDeepCopy == nil || !*o.UnsafeDisableDeepCopy {
			obj = obj.DeepCopyObject().(client.Object)
			obj.GetObjectKind().SetGroupVersionKind(k.gvk)
		}
		item, err := convert(obj)
		if err != nil {
			return err
		}
		items = append(items, item)
	}
	if err := meta.SetList(out, items); err != nil {
		return err
	}
	// As controller-runtime's cache does: with a continue token, a caller notices that the list is incomplete, as a
	// request for the next page fails.
	out.SetContinue("continue-not-supported")
	return nil
}

// objects returns the objects of a list: in a reconcile or an event handler those that the member owns, otherwise, as
// in a webhook, all.
func (r *reader) objects(ctx context.Context, k *kind, o *client.ListOptions) (found []client.Object, err error) {
	if j := jobFrom(ctx); j.reconciles() || ctx.Value(localKey{}) != nil {
		waited := r.wait(ctx, func(m *sharding.Member) bool {
			// The caches do not have lost Virtual Nodes any more. Their objects must not look deleted.
			switch {
			case !j.reconciles():
			case j.Session.Err() != nil:
				err = ErrFenced
				return true
			case !m.Held().Has(j.Ticket.VN):
				err = ErrNotOwned
				return true
			}
			if !m.Missing(k.resource).Empty() {
				return false
			}
			served := m.Held()
			found, err = match(k.store.indexer, o, func(obj client.Object) bool {
				vn, err := r.caches.mapping.of(obj)
				return err == nil && served.Has(vn)
			})
			return true
		})
		return found, errors.Join(waited, err)
	}
	release, err := r.slot(ctx, "list")
	if err != nil {
		return nil, err
	}
	defer release()
	list := k.newList()
	if err := r.live.List(ctx, list, &client.ListOptions{Namespace: o.Namespace, LabelSelector: o.LabelSelector}); err != nil {
		return nil, err
	}
	all, err := objectsOf(list)
	if err != nil {
		return nil, err
	}
	// The API server does not support the indexes of IndexField.
	var indexers toolscache.Indexers
	r.caches.Look(func(*sharding.Member) { indexers = maps.Clone(k.store.indexer.GetIndexers()) })
	indexer := toolscache.NewIndexer(toolscache.MetaNamespaceKeyFunc, indexers)
	for _, obj := range all {
		_ = indexer.Add(k.transformed(obj)) // fails only for objects without metadata
	}
	return match(indexer, o, func(client.Object) bool { return true })
}

// match returns the objects that the options and accept select.
func match(indexer toolscache.Indexer, o *client.ListOptions, accept func(client.Object) bool) ([]client.Object, error) {
	var objs []any
	var err error
	switch {
	case o.FieldSelector != nil && !o.FieldSelector.Empty():
		objs, err = byFields(indexer, o.FieldSelector.Requirements(), o.Namespace)
	case o.Namespace != "":
		objs, err = indexer.ByIndex(toolscache.NamespaceIndex, o.Namespace)
	default:
		objs = indexer.List()
	}
	matching := make([]client.Object, 0, len(objs))
	for _, any := range objs {
		obj := any.(client.Object)
		if (o.LabelSelector == nil || o.LabelSelector.Matches(labels.Set(obj.GetLabels()))) && accept(obj) {
			matching = append(matching, obj)
		}
	}
	return matching, err
}

// byFields finds objects by the indexes of IndexField. They match all requirements.
func byFields(indexer toolscache.Indexer, requirements fields.Requirements, namespace string) ([]any, error) {
	var found []any
	for i, req := range requirements {
		if req.Operator != selection.Equals && req.Operator != selection.DoubleEquals {
			return nil, fmt.Errorf("field selector %s%s%s: the cache supports = only", req.Field, req.Operator, req.Value)
		}
		objs, err := indexer.ByIndex(fieldIndex(req.Field), fieldValue(namespace, req.Value))
		if err != nil {
			return nil, err
		}
		if i == 0 {
			found = objs
			continue
		}
		both := make(map[any]bool, len(objs))
		for _, obj := range objs {
			both[obj] = true
		}
		found = slices.DeleteFunc(slices.Clone(found), func(obj any) bool { return !both[obj] })
	}
	return found, nil
}

// fieldIndex and fieldValue return the same names and values of indexes as in controller-runtime's cache, since
// callers may use them. A namespaced object has two values, with and without its namespace.
func fieldIndex(field string) string { return "field:" + field }

func fieldValue(namespace, value string) string {
	if namespace == "" {
		namespace = "__all_namespaces"
	}
	return namespace + "/" + value
}

// assign makes out a shallow copy of obj: both share maps, slices and pointers.
func assign(k *kind, obj client.Object, out client.Object) error {
	item, err := k.conversionTo(out)(obj)
	if err != nil {
		return err
	}
	from := reflect.ValueOf(item)
	to := reflect.ValueOf(out)
	if !from.Type().AssignableTo(to.Type()) {
		return fmt.Errorf("%s is cached as %s, and was asked for as %s", k.resource, from.Type(), to.Type())
	}
	reflect.Indirect(to).Set(reflect.Indirect(from))
	if out.GetObjectKind().GroupVersionKind() != k.gvk {
		out.GetObjectKind().SetGroupVersionKind(k.gvk) // only if it differs: out may share its content with the cache
	}
	return nil
}

// A conversion returns a cached object in another Go type.
type conversion func(client.Object) (client.Object, error)

// conversionTo returns the conversion to the type of like, an object or a list: metadata, unstructured content, or
// the cached type. A kind is cached only once.
func (k *kind) conversionTo(like runtime.Object) conversion {
	switch like.(type) {
	case *metav1.PartialObjectMetadata, *metav1.PartialObjectMetadataList:
		return func(obj client.Object) (client.Object, error) {
			m := meta.AsPartialObjectMetadata(obj)
			m.SetGroupVersionKind(k.gvk)
			return m, nil
		}
	case runtime.Unstructured:
		return k.unstructured
	default:
		return func(obj client.Object) (client.Object, error) { return obj, nil }
	}
}

func (k *kind) unstructured(obj client.Object) (client.Object, error) {
	if _, ok := obj.(runtime.Unstructured); ok {
		return obj, nil
	}
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
	if err != nil {
		return nil, fmt.Errorf("convert %s %s: %w", k.resource, client.ObjectKeyFromObject(obj), err)
	}
	u := &unstructured.Unstructured{Object: content}
	u.SetGroupVersionKind(k.gvk)
	return u, nil
}
