package sharded

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"
	ctrllog "sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/history"
	"github.com/drover-sh/drover/internal/sharding/lifetime"
	"github.com/drover-sh/drover/internal/sharding/membership"
)

// These errors say why a member may not read or write now. Reads and writes return them wrapped, so check for them with errors.Is.
var (
	// ErrNotOwned means that another member owns the object, or that the object is on its way to another member.
	ErrNotOwned = sharding.ErrNotOwned
	// ErrFenced means that this member does not hold its Lease, so another member may own the object. The context of the reconcile
	// has ended.
	ErrFenced = sharding.ErrFenced
	// ErrBlocked means that the member has just become the owner, and that its caches are still incomplete.
	ErrBlocked = sharding.ErrBlocked
)

// A job is a unit of work in one Virtual Node: a reconcile, a single write, or a step of a transfer. It is unrelated to a Kubernetes Job.
// The context passed to Reconcile carries the job of that reconcile.
type job struct {
	*membership.Work
	caches *caches
	// kind is the kind of the reconciled object. It is nil if the controller is sharded by keys, or if the job is not a reconcile.
	kind *kind
	// key is the store key of the reconciled object.
	key string
	// resource names the watch that has the reconciled object.
	resource sharding.Resource
	// mustRepeat is true if the reconcile has to run again immediately. This happens when it adopts a child: transferring the child changes
	// its resourceVersion, so the adopting write can fail with a conflict.
	mustRepeat atomic.Bool

	// The member's lock guards the fields below.

	// abandoned is true if the reconciled object turned out to be outside the job's Virtual Node.
	abandoned bool
	// requeueAfter is set if the job has seen an object without a Virtual Node label. The request is then requeued after this delay. Zero
	// means no requeue.
	requeueAfter time.Duration
	// progress tracks the queue of the controller. It is nil if kind is nil.
	progress *queueProgress
	// markersAtStart is how many marker requests had left the controller's queue when the job began. See progress.go.
	markersAtStart int
}

type jobKey struct{}

// jobFrom returns the job that ctx carries, or nil.
func jobFrom(ctx context.Context) *job {
	j, _ := ctx.Value(jobKey{}).(*job)
	return j
}

// SessionOf returns the name of the member's session if ctx belongs to a reconcile or to a checked write, and "" otherwise. Every checked
// API request has such a context, so a RoundTripper can use SessionOf to record the session.
func SessionOf(ctx context.Context) string {
	if j := jobFrom(ctx); j != nil {
		return j.SessionName
	}
	return ""
}

// beginWriteJob starts a job for writes in vn that are made outside any reconcile in that Virtual Node. The caller holds the member's lock.
func (c *caches) beginWriteJob(vn sharding.VirtualNode) (*job, error) {
	work, err := c.BeginIn(vn)
	if err != nil {
		return nil, err
	}
	return &job{Work: work, caches: c}, nil
}

// reconcilesObject reports whether the job is a reconcile of an object of the group. j may be nil.
func (j *job) reconcilesObject() bool { return j != nil && j.kind != nil }

// isReconcileOf reports whether the job reconciles the object with this kind and key. j may be nil.
func (j *job) isReconcileOf(k *kind, key string) bool {
	if !j.reconcilesObject() {
		return false
	}
	return j.kind == k && j.key == key
}

// sessionEnded reports whether the session in which the job began has ended.
func (j *job) sessionEnded() bool { return j.Session.Err() != nil }

// wasInterrupted reports whether the job may have ended before its work was done, even if it has no error.
func (j *job) wasInterrupted() (interrupted bool) {
	j.caches.Look(func(*sharding.Member) { interrupted = j.abandoned || j.sessionEnded() })
	return interrupted
}

// checkStillOwner returns an error if the job reconciles an object, and the member has lost the job's Virtual Node. j may be nil.
func (j *job) checkStillOwner(m *sharding.Member) error {
	switch {
	case !j.reconcilesObject():
		return nil
	case j.sessionEnded():
		return ErrFenced
	case !m.Held().Has(j.Ticket.VN):
		return ErrNotOwned
	default:
		return nil
	}
}

// run calls the given reconcile function, and then ends the job. The function's context carries the job, and is cancelled when the member's
// session ends.
func (j *job) run(ctx context.Context, of *lifetime.Contexts, reconciler func(context.Context) (reconcile.Result, error)) (reconcile.Result, error) {
	ctx, done := of.During(context.WithValue(ctx, jobKey{}, j), j.Session)
	defer done()
	defer j.end() // deferred, so that the job also ends if the reconciler panics
	result, err := reconciler(ctx)
	return j.adjustResult(ctx, result, err)
}

// adjustResult adjusts the result of a reconcile before the controller gets it. It drops the error if the object no longer belongs to this
// member. If a successful reconcile has seen an object without a Virtual Node label, it requeues the request.
func (j *job) adjustResult(ctx context.Context, result reconcile.Result, err error) (reconcile.Result, error) {
	var requeueAfter time.Duration
	var abandoned bool
	j.caches.Look(func(*sharding.Member) {
		requeueAfter = j.requeueAfter
		abandoned = j.abandoned
	})
	if err != nil {
		if abandoned || j.sessionEnded() {
			// No retry is needed here, because the new owner of the object has its own request for it.
			ctrllog.FromContext(ctx).V(1).Info("reconcile ended", "reason", err.Error())
			return reconcile.Result{}, nil
		}
		return result, err
	}
	isSooner := result.RequeueAfter == 0 || requeueAfter < result.RequeueAfter
	if requeueAfter > 0 && isSooner {
		result.RequeueAfter = requeueAfter
	}
	return result, nil
}

// end finishes the job. After that, the job no longer delays the transfer of its object or the handoff of its Virtual Node.
func (j *job) end() {
	j.caches.DoWork(func(m *sharding.Member) {
		if j.reconcilesObject() {
			j.kind.holdsByKey.remove(j.key)
			if !j.sessionEnded() {
				j.caches.Record(history.Record{Kind: history.Finished, Resource: j.resource, Object: j.key, VN: j.Ticket.VN})
			}
		}
		if p := j.progress; p != nil {
			p.runningReconciles[j.markersAtStart]--
			if p.runningReconciles[j.markersAtStart] == 0 {
				delete(p.runningReconciles, j.markersAtStart)
			}
		}
		m.End(j.Ticket)
	})
}

// isInWrongVirtualNode reports whether the job reconciles the given object, but was started in the wrong Virtual Node. actualVN is the
// Virtual Node that the object is really in. j may be nil. A job can start in the wrong Virtual Node in two ways:
//
//   - The job began for a deleted object, and a new object has taken its name.
//   - The job's Virtual Node was inferred from a child that is not in its parent's Virtual Node.
func (j *job) isInWrongVirtualNode(k *kind, key client.ObjectKey, actualVN sharding.VirtualNode) bool {
	return j.isReconcileOf(k, storeKey(key)) && actualVN != j.Ticket.VN
}

// abandon marks a reconcile as running in the wrong Virtual Node, and returns the error to give to the reconciler. The request is not
// retried, because the owner of the correct Virtual Node has the same request.
func (j *job) abandon() error {
	j.caches.DoWork(func(*sharding.Member) {
		j.abandoned = true
		j.kind.store.recentlyDeleted.Delete(j.key)
	})
	return fmt.Errorf("the object is in another shard: %w", ErrNotOwned)
}

// requeueIfUnlabelled requeues the job's request if it has read or written an object that has no Virtual Node yet. No member owns
// such an object, so the controller would get no event if it were deleted. The delay is the object's age, but at least the retry period. j
// may be nil.
func (j *job) requeueIfUnlabelled(obj client.Object, vn sharding.VirtualNode) {
	if !j.reconcilesObject() || vn != noVirtualNode {
		return
	}
	age := time.Since(obj.GetCreationTimestamp().Time)
	delay := max(age, j.caches.Policy.RetryPeriod)
	j.caches.DoWork(func(*sharding.Member) {
		if j.requeueAfter == 0 || delay < j.requeueAfter {
			j.requeueAfter = delay
		}
	})
}
