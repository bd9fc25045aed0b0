package sharded

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/controllers/membership"
	"github.com/drover-sh/drover/sharding"
	"github.com/drover-sh/drover/sharding/history"
)

// pageSize limits the responses of a list, to save memory.
const pageSize = 5000

// list lists some Virtual Nodes of a kind into its cache.
func (c *caches) list(session context.Context, k *kind, l sharding.List) {
	var delay time.Duration
	c.Look(func(*sharding.Member) { delay = k.listDelay })
	if !membership.Sleep(session, delay) {
		return
	}
	c.metrics.lists(string(k.resource)).Inc()
	c.DoWork(func(*sharding.Member) {
		if session.Err() == nil {
			c.Record(history.Record{Kind: history.Listed, Resource: k.resource, VNs: l.VNs})
		}
	})
	handled, unknown := c.HandledByAll(session, k.resource)
	if unknown != nil {
		c.LogRetry(unknown, "pending objects are not known, so all are queued at normal priority", "resource", k.resource)
	}
	objs, version, err := k.list(session, l.VNs)
	c.Do(func(m *sharding.Member) {
		if session.Err() != nil {
			return
		}
		if unknown == nil && handled == "" {
			handled = version // the group is new
		}
		k.handled = handled
		var vns sharding.Set
		if err == nil {
			vns, err = m.Listed(l, version)
		} else {
			m.ListFailed(l)
		}
		if err != nil {
			c.LogRetry(err, "list failed", "resource", k.resource)
			c.Record(history.Record{Kind: history.Lost, Resource: k.resource, VNs: l.VNs})
			k.listDelay = membership.Longer(k.listDelay)
			return
		}
		k.listDelay = 0
		found := make(map[string]bool, len(objs))
		for _, obj := range objs {
			if vn, err := c.mapping.of(obj); err == nil && vns.Has(vn) {
				found[keyOf(obj)] = true
				c.put(m, k, vn, obj)
			}
		}
		for _, old := range k.store.within(vns) {
			if !found[keyOf(old)] {
				c.remove(m, k, old, version, true)
			}
		}
		if !vns.Empty() {
			c.Record(history.Record{Kind: history.Filled, Resource: k.resource, VNs: vns})
		}
	})
}

// list returns all objects of some Virtual Nodes. The list is consistent: a response from a watch cache could miss
// the last writes of the previous owner.
func (k *kind) list(ctx context.Context, vns sharding.Set) (all []client.Object, version sharding.Version, err error) {
	q, err := k.caches.mapping.query(vns)
	if err != nil {
		return nil, "", err
	}
	for token := ""; ; {
		list := k.newList()
		if err := k.source.List(ctx, list, q.options(metav1.ListOptions{Limit: pageSize, Continue: token})); err != nil {
			return nil, "", err
		}
		if err := checkShard(q, list); err != nil {
			return nil, "", err
		}
		items, err := objectsOf(list)
		if err != nil {
			return nil, "", err
		}
		all = append(all, items...)
		if token = list.GetContinue(); token == "" {
			return all, sharding.Version(list.GetResourceVersion()), nil
		}
	}
}

// objectsOf returns the items of a list.
func objectsOf(list client.ObjectList) ([]client.Object, error) {
	items, err := meta.ExtractListWithAlloc(list)
	if err != nil {
		return nil, err
	}
	objs := make([]client.Object, 0, len(items))
	for _, item := range items {
		obj, ok := item.(client.Object)
		if !ok {
			return nil, fmt.Errorf("list of %T holds a %T", list, item)
		}
		objs = append(objs, obj)
	}
	return objs, nil
}

// watch watches the objects of some Virtual Nodes until ctx ends, or until the watch cannot continue. client-go's
// RetryWatcher would reconnect for us, but does not return bookmarks.
func (c *caches) watch(ctx context.Context, k *kind, w sharding.Watch) {
	q, err := c.mapping.query(w.VNs)
	if err != nil {
		c.Log.Error(err, "cannot watch", "resource", k.resource)
		return
	}
	from := w.From
	for delay := time.Duration(0); membership.Sleep(ctx, delay); {
		k.probe(ctx)
		began := from
		err := k.follow(ctx, w, q, &from)
		switch {
		case ctx.Err() != nil:
			return
		case apierrors.IsGone(err) || apierrors.IsResourceExpired(err):
			c.Do(func(m *sharding.Member) {
				if ctx.Err() == nil {
					c.Record(history.Record{Kind: history.Lost, Resource: k.resource, VNs: w.VNs})
					m.Lost(w)
				}
			})
			return
		case err != nil:
			c.LogRetry(err, "watch failed", "resource", k.resource)
		}
		if delay = membership.Longer(delay); from != began {
			delay = 0
		}
	}
}

// follow opens one watch and reports its events until it ends. from is the version of the last one.
func (k *kind) follow(ctx context.Context, w sharding.Watch, q query, from *sharding.Version) error {
	stream, err := k.source.Watch(ctx, k.newList(), q.options(metav1.ListOptions{ResourceVersion: string(*from), AllowWatchBookmarks: true}))
	if err != nil {
		return err
	}
	defer stream.Stop()
	for event := range stream.ResultChan() {
		if event.Type == watch.Error {
			return apierrors.FromObject(event.Object)
		}
		obj, ok := event.Object.(client.Object)
		if !ok {
			return fmt.Errorf("watch of %s has a %T", k.resource, event.Object)
		}
		k.caches.DoWork(func(m *sharding.Member) {
			if ctx.Err() == nil {
				err = k.caches.event(m, k, w, q, event.Type, obj)
			}
		})
		if err != nil {
			// The version cannot be compared, so list again.
			k.caches.Log.Error(err, "event refused, listing again", "resource", k.resource)
			return apierrors.NewResourceExpired(err.Error())
		}
		*from = sharding.Version(obj.GetResourceVersion())
	}
	return nil
}

func (c *caches) event(m *sharding.Member, k *kind, w sharding.Watch, q query, event watch.EventType, obj client.Object) error {
	vn, version := sharding.VirtualNode(-1), sharding.Version(obj.GetResourceVersion())
	if event != watch.Bookmark {
		if found, err := c.mapping.of(obj); err == nil {
			vn = found
			k.sawObject(m, q, vn)
		}
	}
	news, err := m.Event(w, vn, version)
	switch {
	case err != nil || !news:
	case event == watch.Deleted:
		c.remove(m, k, k.transformed(obj), version, false)
	default:
		c.put(m, k, vn, obj)
	}
	return err
}

// put caches an object, unless a newer one is cached, and calls event handlers if it is served.
func (c *caches) put(m *sharding.Member, k *kind, vn sharding.VirtualNode, obj client.Object) {
	version := sharding.Version(obj.GetResourceVersion())
	old, had := k.store.get(keyOf(obj))
	if had && !older(sharding.Version(old.GetResourceVersion()), version) {
		return
	}
	obj = k.transformed(obj)
	k.store.put(obj, vn)
	if obj.GetDeletionTimestamp() != nil {
		m.Deleted(k.resource, keyOf(obj), version)
	}
	if m.Served().Has(vn) {
		c.notify(k, notice{old: old, object: obj, vn: vn, version: version})
	}
}

// transformed applies the transform of the cache's options. If that fails, it returns obj.
func (k *kind) transformed(obj client.Object) client.Object {
	if k.transform == nil {
		return obj
	}
	out, err := k.transform(obj)
	if transformed, ok := out.(client.Object); ok && err == nil {
		return transformed
	}
	k.caches.Log.Error(err, "object not transformed", "resource", k.resource, "object", keyOf(obj), "type", fmt.Sprintf("%T", out))
	return obj
}

// remove removes a deleted object from the cache. obj is its last state, and version that of the
// deletion or of a list without it.
func (c *caches) remove(m *sharding.Member, k *kind, obj client.Object, version sharding.Version, unseen bool) {
	old, had := k.store.get(keyOf(obj))
	if !had || !older(sharding.Version(old.GetResourceVersion()), version) {
		return
	}
	vn, err := c.mapping.of(old)
	if err != nil {
		return
	}
	k.store.remove(old, vn)
	m.Deleted(k.resource, keyOf(obj), version)
	if m.Served().Has(vn) {
		c.notify(k, notice{old: obj, vn: vn, version: version, unseen: unseen})
	}
}

func older(a, b sharding.Version) bool {
	n, err := membership.Compare(a, b)
	return err != nil || n < 0
}
