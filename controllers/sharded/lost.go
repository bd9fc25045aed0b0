package sharded

import (
	"context"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/internal/sharding"
)

// OnLost sets a function that is called for each object that the controller has reconciled on this member, and that the member does not
// own any more: after a handoff, an adoption by another member, or the loss of the Lease. Use it to end what the process keeps for the
// object, such as a goroutine, a connection or a metric. It must not write, and must not clean up outside of the process: the object still
// exists, and its next owner may be reconciling it already.
//
// A worker of the controller calls the function, never during a reconcile of the same object. If the object comes back, its next reconcile
// follows the call. The function may also be called for a deleted object whose deletion the controller has not reconciled. It is not called
// after the manager has stopped, or if the controller is not sharded. With ByKey, use Keys.Lost instead.
func (b *Builder) OnLost(f func(context.Context, reconcile.Request)) *Builder {
	b.choices.onLost = f
	return b
}

// A lossReporter calls the function of Builder.OnLost. It enqueues the objects that may be lost, and the controller's queue orders the calls
// with the reconciles. All methods that the reconciler calls do nothing if the lossReporter is nil.
type lossReporter struct {
	kind   *kind
	onLost func(context.Context, reconcile.Request)

	// The member's lock guards the fields below.

	queue requestQueue
	// reconciled has the objects that the controller has reconciled, by their store key.
	reconciled map[string]ownership
}

// An ownership identifies the period in which the member has owned an object without interruption.
type ownership struct {
	key     client.ObjectKey
	session string
	vn      sharding.VirtualNode
	epoch   sharding.Epoch
}

func newLossReporter(k *kind, onLost func(context.Context, reconcile.Request)) *lossReporter {
	return &lossReporter{kind: k, onLost: onLost, reconciled: make(map[string]ownership)}
}

// start begins to enqueue lost objects, until ctx ends.
func (l *lossReporter) start(ctx context.Context, q requestQueue) {
	if l == nil {
		return
	}
	c := l.kind.caches
	c.DoWork(func(*sharding.Member) {
		l.queue = q
		c.lossReporters = append(c.lossReporters, l)
	})
	go l.followHandoffs(ctx)
}

// followHandoffs checks all objects when the member's slice or session changes. It also checks them once in deletedTTL, to forget deleted
// objects whose event a predicate has dropped.
func (l *lossReporter) followHandoffs(ctx context.Context) {
	ticker := time.NewTicker(deletedTTL)
	defer ticker.Stop()
	var checked sharding.Slice
	for {
		changed := l.kind.caches.Look(func(m *sharding.Member) {
			if slice := m.Slice(); slice.Session != checked.Session || slice.Epoch != checked.Epoch {
				checked = slice
				l.enqueueLost(m)
			}
		})
		select {
		case <-changed:
		case <-ticker.C:
			l.kind.caches.Look(l.enqueueLost)
		case <-ctx.Done():
			return
		}
	}
}

// enqueueLost enqueues all objects that are lost. The caller holds the member's lock.
func (l *lossReporter) enqueueLost(m *sharding.Member) {
	for _, o := range l.reconciled {
		if l.hasEnded(m, o) {
			l.queue.Add(reconcile.Request{NamespacedName: o.key})
		}
	}
}

// checkForLoss enqueues an object that has moved to another Virtual Node, for each controller that reports losses. The caller holds the
// member's lock.
func (c *caches) checkForLoss(k *kind, key string) {
	for _, l := range c.lossReporters {
		if o, ok := l.reconciled[key]; ok && l.kind == k {
			l.queue.Add(reconcile.Request{NamespacedName: o.key})
		}
	}
}

// hasEnded reports whether the member has lost an object since its reconcile. The caller holds the member's lock.
func (l *lossReporter) hasEnded(m *sharding.Member, o ownership) bool {
	cached, vn, _ := l.kind.locate(o.key)
	_, wasDeleted := l.kind.store.recentlyDeleted.Get(storeKey(o.key))
	switch {
	case cached == nil && !wasDeleted:
		return true
	case m.Session() != o.session || !m.Owned().Has(vn):
		return true
	default:
		return vn == o.vn && m.Since(vn) != o.epoch // in between, another member may have owned it
	}
}

// remember records that the reconcile of an object begins. The caller holds the member's lock.
func (l *lossReporter) remember(key client.ObjectKey, j *job) {
	if l == nil {
		return
	}
	if o, ok := l.reconciled[j.key]; ok && o.vn == j.Ticket.VN {
		return // if that period has just ended, its loss still has to be reported
	}
	l.reconciled[j.key] = ownership{key: key, session: j.SessionName, vn: j.Ticket.VN, epoch: j.Epoch}
}

// forget makes sure that the loss of an object is not reported.
func (l *lossReporter) forget(key client.ObjectKey) {
	if l != nil {
		l.kind.caches.DoWork(func(*sharding.Member) { delete(l.reconciled, storeKey(key)) })
	}
}

// reportIfLost calls the function of OnLost if the member has lost an object since its last reconcile.
func (l *lossReporter) reportIfLost(ctx context.Context, key client.ObjectKey) {
	if l == nil {
		return
	}
	lost := false
	l.kind.caches.Look(func(m *sharding.Member) {
		o, ok := l.reconciled[storeKey(key)]
		lost = ok && l.hasEnded(m, o)
	})
	if lost {
		l.forget(key)
		l.onLost(ctx, reconcile.Request{NamespacedName: key})
	}
}
