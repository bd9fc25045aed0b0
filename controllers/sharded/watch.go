package sharded

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

const (
	// pageSize is the maximum number of objects in one response of a list. The limit saves memory.
	pageSize = 5000
	// noVirtualNode is passed to sharding.Member.Event for a bookmark, and for an object without a Virtual Node.
	noVirtualNode sharding.VirtualNode = -1
)

// A listWatch lists and watches the objects of a kind in one namespace or in all, and puts them into the kind's cache.
type listWatch struct {
	kind   *kind
	client client.WithWatch
	// namespace is empty for all namespaces.
	namespace string
	// config has the selectors and the transform of the cache's options: see cache_options.go.
	config cache.Config
	// resource is the name by which the sharding.Member knows this watch: see namespaces.go.
	resource sharding.Resource
	// fullCaches has the objects of all members, if a list or a watch has needed them.
	fullCaches fullCaches

	// The member's lock guards the fields below.

	// stopWatch stops the running watch.
	stopWatch context.CancelFunc
	// listDelay is how long the next list waits before it starts. It is zero unless the last list has failed.
	listDelay time.Duration
	// handledByAll is the resourceVersion up to which all members had handled all events at the last list. It is empty if unknown.
	handledByAll sharding.Version
	// seen keeps reads in order if there are full caches: see freshness.go.
	seen seenVersions
}

// reset forgets what belongs to a session. The caller holds the member's lock.
func (lw *listWatch) reset() {
	lw.listDelay = 0
	lw.seen = seenVersions{elsewhere: make(versionsByVN)}
}

// listIntoCache lists the objects of the Virtual Nodes in l.VNs, and replaces their cached objects with the result. It discards the result
// if the member's session has ended in the meantime.
func (lw *listWatch) listIntoCache(session context.Context, l sharding.List) {
	k := lw.kind
	c := lw.kind.caches
	var delay time.Duration
	c.Look(func(*sharding.Member) { delay = lw.listDelay })
	if !membership.Sleep(session, delay) {
		return
	}
	c.metrics.lists(k.resource).Inc()
	c.DoWork(func(*sharding.Member) {
		if session.Err() == nil {
			c.Record(history.Record{Kind: history.Listed, Resource: lw.resource, VNs: l.VNs})
		}
	})
	handledVersion, err := c.HandledByAll(session, lw.resource)
	if err != nil {
		c.LogRetry(err, "pending objects are not known, so all are queued at normal priority", "resource", lw.resource)
	}
	// If no Lease reports a handled version, the group is new. Treat all listed objects as handled, which gives them low priority.
	groupIsNew := err == nil && handledVersion == ""
	objs, version, listErr := lw.list(session, l.VNs)
	if groupIsNew {
		handledVersion = version
	}
	c.Do(func(m *sharding.Member) {
		if session.Err() != nil {
			return
		}
		lw.handledByAll = handledVersion
		if listErr != nil {
			m.ListFailed(l)
			lw.backOffAfterFailedList(l, listErr)
			return
		}
		lw.applyList(m, l, objs, version)
	})
}

// applyList reports a complete list to the member, and puts the listed objects into the cache. The caller holds the member's lock.
func (lw *listWatch) applyList(m *sharding.Member, l sharding.List, objs []client.Object, version sharding.Version) {
	vns, err := m.Listed(l, version)
	if err != nil {
		lw.backOffAfterFailedList(l, err)
		return
	}
	lw.listDelay = 0
	lw.kind.replace(m, lw, vns, objs, version)
	if !vns.Empty() {
		lw.kind.caches.Record(history.Record{Kind: history.Filled, Resource: lw.resource, VNs: vns})
	}
}

// backOffAfterFailedList logs a failed list, and increases the delay before the next list. The caller holds the member's lock.
func (lw *listWatch) backOffAfterFailedList(l sharding.List, err error) {
	k := lw.kind
	if isServerFailure(err) {
		k.caches.serverHasFailed.Store(true)
		k.caches.Log.Error(err, "list failed", "resource", lw.resource)
	} else {
		k.caches.LogRetry(err, "list failed", "resource", lw.resource)
	}
	k.caches.Record(history.Record{Kind: history.Lost, Resource: lw.resource, VNs: l.VNs})
	lw.listDelay = membership.Longer(lw.listDelay)
}

// isServerFailure reports whether the API server has accepted a request and could not carry it out, as when a conversion webhook is down.
func isServerFailure(err error) bool {
	var status apierrors.APIStatus
	if !errors.As(err, &status) {
		return false
	}
	return status.Status().Code >= http.StatusInternalServerError || apierrors.IsTooManyRequests(err)
}

// list returns all objects of vns, and the resourceVersion of the list. It asks for a consistent list, because a response from the
// API server's watch cache could miss the last writes of the previous owner.
func (lw *listWatch) list(ctx context.Context, vns sharding.Set) (all []client.Object, version sharding.Version, err error) {
	q, err := lw.kind.caches.mapping.queryFor(vns)
	if err != nil {
		return nil, "", err
	}
	continueToken := ""
	for {
		page := lw.kind.newList()
		options := q.listOptions(metav1.ListOptions{Limit: pageSize, Continue: continueToken})
		if err := lw.client.List(ctx, page, lw.narrow(options)); err != nil {
			return nil, "", err
		}
		if err := checkShardSelector(q, page); err != nil {
			return nil, "", err
		}
		items, err := itemsOf(page)
		if err != nil {
			return nil, "", err
		}
		all = append(all, items...)
		continueToken = page.GetContinue()
		if continueToken == "" {
			return all, sharding.Version(page.GetResourceVersion()), nil
		}
	}
}

// itemsOf returns the items of a list.
func itemsOf(list client.ObjectList) ([]client.Object, error) {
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

// restartWatch stops the running watch, and starts a new one unless w.VNs is empty. The caller holds the member's lock.
func (lw *listWatch) restartWatch(w sharding.Watch) {
	c := lw.kind.caches
	lw.stopWatch()
	if !w.VNs.Empty() {
		ctx, cancel := context.WithCancel(c.Session())
		lw.stopWatch = cancel
		go lw.runWatch(ctx, w)
	}
	c.metrics.watched(lw.kind.resource).Set(float64(w.VNs.Len()))
}

// runWatch watches the objects of the Virtual Nodes in w, and reconnects with back-off. It returns when ctx ends, or when the watch's
// resourceVersion has expired. The RetryWatcher of client-go also reconnects, but cannot be used because it does not return bookmarks.
func (lw *listWatch) runWatch(ctx context.Context, w sharding.Watch) {
	k := lw.kind
	q, err := k.caches.mapping.queryFor(w.VNs)
	if err != nil {
		k.caches.Log.Error(err, "cannot watch", "resource", lw.resource)
		return
	}
	startVersion := w.From
	var delay time.Duration
	for membership.Sleep(ctx, delay) {
		probeCtx, stopProbing := context.WithCancel(ctx)
		if !lw.probeShardSelector(probeCtx) {
			go lw.retryProbe(probeCtx)
		}
		lastVersion, err := lw.watchOnce(ctx, w, q, startVersion)
		stopProbing()
		switch {
		case ctx.Err() != nil:
			return
		case apierrors.IsGone(err) || apierrors.IsResourceExpired(err):
			lw.reportWatchLost(ctx, w)
			return
		case err != nil:
			k.caches.LogRetry(err, "watch failed", "resource", lw.resource)
		}
		delay = membership.Longer(delay)
		if lastVersion != startVersion {
			delay = 0 // the watch has made progress, so reconnect at once
		}
		startVersion = lastVersion
	}
}

// reportWatchLost tells the member that a watch cannot continue. The member then lists the Virtual Nodes of the watch again.
func (lw *listWatch) reportWatchLost(ctx context.Context, w sharding.Watch) {
	c := lw.kind.caches
	c.Do(func(m *sharding.Member) {
		if ctx.Err() == nil {
			c.Record(history.Record{Kind: history.Lost, Resource: lw.resource, VNs: w.VNs})
			m.Lost(w)
		}
	})
}

// watchOnce opens one watch that starts after startVersion, and handles its events until the watch ends. It returns the resourceVersion of
// the last handled event, or startVersion if there was none.
func (lw *listWatch) watchOnce(ctx context.Context, w sharding.Watch, q query, startVersion sharding.Version) (
	lastVersion sharding.Version, err error) {
	k := lw.kind
	lastVersion = startVersion
	options := q.listOptions(metav1.ListOptions{ResourceVersion: string(startVersion), AllowWatchBookmarks: true})
	stream, err := lw.client.Watch(ctx, k.newList(), lw.narrow(options))
	if err != nil {
		return lastVersion, err
	}
	defer stream.Stop()
	for event := range stream.ResultChan() {
		if event.Type == watch.Error {
			return lastVersion, apierrors.FromObject(event.Object)
		}
		obj, ok := event.Object.(client.Object)
		if !ok {
			return lastVersion, fmt.Errorf("watch of %s has a %T", k.resource, event.Object)
		}
		k.caches.DoWork(func(m *sharding.Member) {
			if ctx.Err() == nil {
				err = lw.handleEvent(m, w, q, event.Type, obj)
			}
		})
		if err != nil {
			// The event's resourceVersion cannot be compared with other versions. Report the watch as expired, so that the member lists
			// again.
			k.caches.Log.Error(err, "event refused, listing again", "resource", lw.resource)
			return lastVersion, apierrors.NewResourceExpired(err.Error())
		}
		lastVersion = versionOf(obj)
	}
	return lastVersion, nil
}

// handleEvent reports a watch event to the member, and applies the event to the cache. The caller holds the member's lock.
func (lw *listWatch) handleEvent(m *sharding.Member, w sharding.Watch, q query, eventType watch.EventType, obj client.Object) error {
	k := lw.kind
	version := versionOf(obj)
	vn := noVirtualNode
	if eventType != watch.Bookmark {
		if objectVN, err := k.caches.mapping.virtualNodeOf(obj); err == nil {
			vn = objectVN
			lw.detectUnfiltered(m, q, vn)
		}
	}
	updatesCache, err := m.Event(w, vn, version)
	if err != nil || vn == noVirtualNode {
		return err
	}
	switch {
	case !updatesCache:
		k.removeIfTransferredTo(vn, obj)
	case eventType == watch.Deleted:
		const finalStateUnknown = false
		k.remove(m, lw.prepare(obj), version, finalStateUnknown)
	default:
		k.put(m, vn, obj)
	}
	return nil
}
