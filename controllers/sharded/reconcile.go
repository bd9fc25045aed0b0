package sharded

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/controllers/membership"
	"github.com/drover-sh/drover/sharding"
	"github.com/drover-sh/drover/sharding/history"
)

// Reasons why a member may not read or write now. Errors of reads and writes wrap them.
var (
	// ErrNotOwned means that another member owns the object.
	ErrNotOwned = sharding.ErrNotOwned
	// ErrFenced means that this member does not hold its Lease, so that another member may own the object. The
	// context of the reconcile has ended.
	ErrFenced = sharding.ErrFenced
	// ErrBlocked means that the member has just become the owner, and its caches are incomplete.
	ErrBlocked = sharding.ErrBlocked
)

// A job is a reconcile, or a single write outside of one. It is in the context of Reconcile.
type job struct {
	*membership.Work
	caches *caches
	kind   *kind  // of the reconciled object; nil if keys are divided, and for a single write
	key    string // of that object
	// repeat is set if an adoption has failed because its own transfer has changed the child's version.
	repeat atomic.Bool

	// The member's lock guards the fields below.
	elsewhere  bool          // the object is in another Virtual Node
	unlabelled time.Duration // requeue delay because of an object without a label; 0 if there is none
	progress   *progress     // of the controller; nil for a single write
	markers    int           // progress.markers at the beginning
}

type jobKey struct{}

func jobFrom(ctx context.Context) *job {
	j, _ := ctx.Value(jobKey{}).(*job)
	return j
}

// reconciles reports whether the job is a reconcile of an object of the group.
func (j *job) reconciles() bool { return j != nil && j.kind != nil }

// isOf reports whether the job is a reconcile of this object.
func (j *job) isOf(k *kind, key string) bool { return j.reconciles() && j.kind == k && j.key == key }

// beginSingle begins a job that is no reconcile. The caller holds the member's lock.
func (c *caches) beginSingle(vn sharding.VirtualNode) (*job, error) {
	w, err := c.BeginIn(vn)
	if err != nil {
		return nil, err
	}
	return &job{Work: w, caches: c}, nil
}

// SessionOf returns the session of the reconcile or single write that ctx belongs to, or "". The context of every
// guarded request has it, so that a RoundTripper can record the session.
func SessionOf(ctx context.Context) string {
	if j := jobFrom(ctx); j != nil {
		return j.SessionName
	}
	return ""
}

var _ reconcile.Reconciler = (*guardedReconciler)(nil)

// A guardedReconciler calls the reconciler for objects that this member owns. It drops all other requests, as the
// owners have them, too.
type guardedReconciler struct {
	inner    reconcile.Reconciler
	kind     *kind
	progress progress
}

// Reconcile implements reconcile.Reconciler.
func (g *guardedReconciler) Reconcile(ctx context.Context, req reconcile.Request) (reconcile.Result, error) {
	if req == marker {
		g.kind.caches.pass(&g.progress)
		return reconcile.Result{}, nil
	}
	key := req.NamespacedName
	if !g.kind.namespaced {
		key.Namespace = ""
	}
	foreign, err := g.isForeignParent(ctx, key)
	if err != nil || foreign {
		return reconcile.Result{}, err
	}
	for {
		j, err := g.begin(key)
		if err != nil {
			return refuse(ctx, err, g.kind.caches.Policy.RetryPeriod)
		}
		result, err := j.run(ctx, func(ctx context.Context) (reconcile.Result, error) { return g.inner.Reconcile(ctx, req) })
		// The adoption is repeated at once. While the request waits in the queue, another parent could fetch the child.
		if !j.repeat.Load() {
			return result, err
		}
	}
}

// isForeignParent reports whether the member knows an object only as the controller of its own objects, and may not work on
// it. A child is in another Virtual Node than its parent until it is transferred, and its own children arrive before it.
func (g *guardedReconciler) isForeignParent(ctx context.Context, key client.ObjectKey) (bool, error) {
	k := g.kind
	c := g.kind.caches
	onlyChildren := false
	c.Look(func(*sharding.Member) { onlyChildren = k.knownOnlyByChildren(key) })
	if !onlyChildren || c.transfers == nil {
		return false, nil
	}
	current, err := c.transfers.read(ctx, k, key)
	if err != nil || current == nil {
		return false, err
	}
	return current.inTransit() || !c.holdsVN(current.vn), nil
}

// begin begins the reconcile of an object.
func (g *guardedReconciler) begin(key client.ObjectKey) (j *job, err error) {
	k := g.kind
	c := g.kind.caches
	p := &g.progress
	c.DoWork(func(*sharding.Member) {
		_, vn, ok := k.locate(key)
		if !ok {
			err = ErrNotOwned
			return
		}
		if k.store.inTransit(nameOf(key)) {
			err = errInTransit
			return
		}
		var w *membership.Work
		if w, err = c.BeginIn(vn); err != nil {
			return
		}
		j = &job{Work: w, caches: c, kind: k, key: nameOf(key), progress: p, markers: p.markers}
		p.running[p.markers]++
		k.held.add(j.key)
		if _, ok := k.store.deleted.Get(j.key); ok {
			k.store.deleted.Set(j.key, vn, deletedFor)
		}
		c.Record(history.Record{Kind: history.Started, Resource: k.resource, Object: j.key, VN: vn})
	})
	return j, err
}

func (j *job) end() {
	j.caches.DoWork(func(m *sharding.Member) {
		if j.reconciles() {
			j.kind.held.remove(j.key)
		}
		if j.reconciles() && j.Session.Err() == nil {
			j.caches.Record(history.Record{Kind: history.Finished, Resource: j.kind.resource, Object: j.key, VN: j.Ticket.VN})
		}
		if p := j.progress; p != nil {
			p.running[j.markers]--
			if p.running[j.markers] == 0 {
				delete(p.running, j.markers)
			}
		}
		m.End(j.Ticket)
	})
}

// run calls a reconciler with a context that has the job and ends with the session, and then ends the job.
func (j *job) run(ctx context.Context, reconciler func(context.Context) (reconcile.Result, error)) (reconcile.Result, error) {
	ctx, cancel := context.WithCancelCause(context.WithValue(ctx, jobKey{}, j))
	defer cancel(nil)
	defer context.AfterFunc(j.Session, func() { cancel(context.Cause(j.Session)) })()
	defer j.end() // also if the reconciler panics
	result, err := reconciler(ctx)
	var again time.Duration
	var elsewhere bool
	j.caches.Look(func(*sharding.Member) {
		again = j.unlabelled
		elsewhere = j.elsewhere
	})
	if err != nil && (elsewhere || j.Session.Err() != nil) {
		// Another member owns the object now, and has a request for it.
		ctrllog.FromContext(ctx).V(1).Info("reconcile ended", "reason", err.Error())
		return reconcile.Result{}, nil
	}
	if err == nil && again > 0 && (result.RequeueAfter == 0 || again < result.RequeueAfter) {
		result.RequeueAfter = again
	}
	return result, err
}

// isElsewhere reports whether the object that a job reconciles is in another Virtual Node, vn, than the job. Either the job was for a deleted
// object, and another one has its name; or the object was located by a child that is not in the Virtual Node of its parent.
func (j *job) isElsewhere(k *kind, key client.ObjectKey, vn sharding.VirtualNode) bool {
	return j.isOf(k, nameOf(key)) && vn != j.Ticket.VN
}

// drop ends the reconcile. The request is then dropped, as the owner of the other Virtual Node has it, too.
func (j *job) drop() error {
	j.caches.DoWork(func(*sharding.Member) {
		j.elsewhere = true
		j.kind.store.deleted.Delete(j.key)
	})
	return fmt.Errorf("the object is in another Virtual Node: %w", ErrNotOwned)
}

// refuse returns the result of a request that cannot be reconciled here and now.
func refuse(ctx context.Context, err error, retry time.Duration) (reconcile.Result, error) {
	if errors.Is(err, ErrFenced) || errors.Is(err, errInTransit) {
		// The first renewal of the Lease may be pending, or the transfer may be cancelled. Otherwise the request is dropped later.
		return reconcile.Result{RequeueAfter: retry}, nil
	}
	ctrllog.FromContext(ctx).V(1).Info("request dropped", "reason", err.Error())
	return reconcile.Result{}, nil
}

// found handles an object of the group that the API server has returned to a job. An object without a label is in no
// cache, and there is no event if it is deleted before it is labelled. So the object is requeued. The delay is the
// age of the object.
func (j *job) found(obj client.Object) {
	if _, err := j.caches.mapping.of(obj); err == nil || !j.reconciles() {
		return
	}
	after := max(time.Since(obj.GetCreationTimestamp().Time), j.caches.Policy.RetryPeriod)
	j.caches.DoWork(func(*sharding.Member) {
		if j.unlabelled == 0 || after < j.unlabelled {
			j.unlabelled = after
		}
	})
}
