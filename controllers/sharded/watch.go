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

// A listWatch lists and watches the objects of a kind, and passes them to the kind.
type listWatch struct {
	kind   *kind
	source client.WithWatch

	// The member's lock guards the fields below.
	endWatch  context.CancelFunc // of the running one
	listDelay time.Duration      // after failed lists
}

// fill lists some Virtual Nodes into the cache.
func (lw *listWatch) fill(session context.Context, l sharding.List) {
	k := lw.kind
	c := lw.kind.caches
	var delay time.Duration
	c.Look(func(*sharding.Member) { delay = lw.listDelay })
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
	objs, version, err := lw.list(session, l.VNs)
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
			lw.listDelay = membership.Longer(lw.listDelay)
			return
		}
		lw.listDelay = 0
		found := make(map[string]bool, len(objs))
		for _, obj := range objs {
			if vn, err := c.mapping.of(obj); err == nil && vns.Has(vn) {
				found[keyOf(obj)] = true
				k.put(m, vn, obj)
			}
		}
		for _, old := range k.store.within(vns) {
			if !found[keyOf(old)] {
				k.remove(m, old, version, true)
			}
		}
		if !vns.Empty() {
			c.Record(history.Record{Kind: history.Filled, Resource: k.resource, VNs: vns})
		}
	})
}

// list returns all objects of some Virtual Nodes. The list is consistent: a response from a watch cache could miss
// the last writes of the previous owner.
func (lw *listWatch) list(ctx context.Context, vns sharding.Set) (all []client.Object, version sharding.Version, err error) {
	q, err := lw.kind.caches.mapping.query(vns)
	if err != nil {
		return nil, "", err
	}
	for token := ""; ; {
		list := lw.kind.newList()
		if err := lw.source.List(ctx, list, q.options(metav1.ListOptions{Limit: pageSize, Continue: token})); err != nil {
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
		token = list.GetContinue()
		if token == "" {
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

// rewatch replaces the running watch. The caller holds the member's lock.
func (lw *listWatch) rewatch(w sharding.Watch) {
	c := lw.kind.caches
	lw.endWatch()
	if !w.VNs.Empty() {
		ctx, cancel := context.WithCancel(c.Session())
		lw.endWatch = cancel
		go lw.watch(ctx, w)
	}
	c.metrics.watched(string(w.Resource)).Set(float64(w.VNs.Len()))
}

// watch watches the objects of some Virtual Nodes until ctx ends, or until the watch cannot continue. client-go's
// RetryWatcher would reconnect for us, but does not return bookmarks.
func (lw *listWatch) watch(ctx context.Context, w sharding.Watch) {
	k := lw.kind
	c := lw.kind.caches
	q, err := c.mapping.query(w.VNs)
	if err != nil {
		c.Log.Error(err, "cannot watch", "resource", k.resource)
		return
	}
	from := w.From
	for delay := time.Duration(0); membership.Sleep(ctx, delay); {
		probing, stopProbing := context.WithCancel(ctx)
		if !lw.probe(probing) {
			go lw.probeAgain(probing)
		}
		began := from
		err := lw.follow(ctx, w, q, &from)
		stopProbing()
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
		delay = membership.Longer(delay)
		if from != began {
			delay = 0
		}
	}
}

// follow opens one watch and reports its events until it ends. from is the version of the last one.
func (lw *listWatch) follow(ctx context.Context, w sharding.Watch, q query, from *sharding.Version) error {
	k := lw.kind
	stream, err := lw.source.Watch(ctx, k.newList(), q.options(metav1.ListOptions{ResourceVersion: string(*from), AllowWatchBookmarks: true}))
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
				err = lw.event(m, w, q, event.Type, obj)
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

func (lw *listWatch) event(m *sharding.Member, w sharding.Watch, q query, event watch.EventType, obj client.Object) error {
	vn := sharding.VirtualNode(-1)
	version := sharding.Version(obj.GetResourceVersion())
	if event != watch.Bookmark {
		if found, err := lw.kind.caches.mapping.of(obj); err == nil {
			vn = found
			lw.sawObject(m, q, vn)
		}
	}
	news, err := m.Event(w, vn, version)
	switch {
	case err != nil || vn < 0:
	case !news:
		lw.kind.seenIn(vn, obj)
	case event == watch.Deleted:
		lw.kind.remove(m, lw.kind.transformed(obj), version, false)
	default:
		lw.kind.put(m, vn, obj)
	}
	return err
}
