package membership

import (
	"context"
	"strconv"
	"strings"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
)

// A leaseKeeper acquires and renews the member's Lease. Its holder is the session: a member that
// loses the Lease starts a new one.
type leaseKeeper struct {
	*Member
	// place identifies the container, or the process outside of a container. A container runs one process at a time,
	// so earlier sessions of the same place have ended.
	place string
	watch sharding.LeaseWatch
	lease *coordinationv1.Lease // as last written by this session; nil before
	// idleSince is the time since which the member's slice is empty.
	idleSince sharding.Instant
	// awaitedHolder is the last other session for whose Lease the member has waited.
	awaitedHolder string
}

func (k *leaseKeeper) run(ctx context.Context) {
	for ctx.Err() == nil {
		expired := false
		k.Look(func(m *sharding.Member) { expired = m.Expired(Now()) })
		if expired {
			k.restart("the Lease was not renewed in time, or the slice was deleted")
		}
		request, cancel := context.WithTimeout(ctx, k.Policy.RequestTimeout)
		retry := false
		if k.lease == nil {
			k.acquire(request)
		} else {
			retry = k.renew(request)
		}
		cancel()
		if !retry {
			k.waitForRenewal(ctx)
		}
	}
}

func (k *leaseKeeper) waitForRenewal(ctx context.Context) {
	timer := time.NewTimer(k.untilRenewal())
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-k.renewNow:
	case <-ctx.Done():
	}
}

// restart starts the next session.
func (k *leaseKeeper) restart(reason string) {
	if k.lease != nil {
		k.Log.Info("session ended", "reason", reason)
	}
	k.lease = nil
	k.startSession(k.place + "_" + string(uuid.NewUUID()))
}

// acquire tries to acquire the Lease, unless another session holds it.
func (k *leaseKeeper) acquire(ctx context.Context) {
	lease, err := k.read(ctx)
	if client.IgnoreNotFound(err) != nil {
		k.LogRetry(err, "lease not read")
		return
	}
	write := func() error { return k.api.Create(ctx, lease) }
	if err == nil {
		write = func() error { return k.api.Update(ctx, lease) }
		holder := ptr.Deref(lease.Spec.HolderIdentity, "")
		name := k.key().Name
		k.watch.Observe(sharding.LeaseRecord{
			Member: name, Session: holder, Renewal: lease.ResourceVersion,
			Duration: time.Duration(ptr.Deref(lease.Spec.LeaseDurationSeconds, 0)) * time.Second,
		}, Now())
		if !k.watch.MayAcquire(name, "", k.ours(holder), Now()) {
			k.logWaitFor(holder)
			return
		}
	}
	k.mu.Lock()
	sentAt := Now()
	session := k.m.Session()
	may := k.m.Acquire(sentAt)
	k.mu.Unlock()
	if !may {
		return
	}
	k.fill(lease, session)
	if err := write(); err != nil {
		k.LogRetry(err, "lease not acquired")
		k.restart("")
		return
	}
	k.lease = lease
	k.renewed(session, sentAt)
}

// logWaitFor logs once for each holder why the member does not join.
func (k *leaseKeeper) logWaitFor(holder string) {
	if holder != k.awaitedHolder {
		k.awaitedHolder = holder
		k.Log.Info("waiting for the member's Lease, which another process holds", "lease", k.key().Name, "holder", holder)
	}
}

// ours reports whether a session belongs to this process, or to an earlier one in the same container.
func (k *leaseKeeper) ours(session string) bool { return strings.HasPrefix(session, k.place+"_") }

func (k *leaseKeeper) read(ctx context.Context) (*coordinationv1.Lease, error) {
	lease := &coordinationv1.Lease{}
	return lease, k.api.Get(ctx, k.key(), lease)
}

// fill makes session the holder of the Lease, and describes the member to the coordinator.
func (k *leaseKeeper) fill(lease *coordinationv1.Lease, session string) {
	lease.Name = k.key().Name
	lease.Namespace = k.key().Namespace
	for key, value := range map[string]string{
		lbv1alpha1.AnnotationPodName:   k.options.Pod.Name,
		lbv1alpha1.AnnotationPodUID:    k.options.Pod.UID,
		lbv1alpha1.AnnotationContainer: k.options.Pod.Container,
		lbv1alpha1.AnnotationWeight:    strconv.Itoa(max(k.options.Weight, 1)),
	} {
		metav1.SetMetaDataAnnotation(&lease.ObjectMeta, key, value)
		if value == "" {
			delete(lease.Annotations, key)
		}
	}
	lease.Spec = coordinationv1.LeaseSpec{
		HolderIdentity: &session, AcquireTime: ptr.To(metav1.NowMicro()), LeaseTransitions: ptr.To(ptr.Deref(lease.Spec.LeaseTransitions, 0) + 1),
		LeaseDurationSeconds: ptr.To(int32(k.Policy.LeaseDuration / time.Second)),
	}
	k.touch(lease)
}

// touch prepares a renewal. The coordinator finds the Lease by its label, which a user may have removed.
func (k *leaseKeeper) touch(lease *coordinationv1.Lease) {
	lease.Spec.RenewTime = ptr.To(metav1.NowMicro())
	metav1.SetMetaDataLabel(&lease.ObjectMeta, lbv1alpha1.LabelWatchGroup, k.group.Name)
	k.annotateHandled(lease)
	k.annotateRoles(lease)
}

// renew renews the Lease, and reports whether to try again at once.
func (k *leaseKeeper) renew(ctx context.Context) (retry bool) {
	session := ptr.Deref(k.lease.Spec.HolderIdentity, "")
	next := k.lease.DeepCopy()
	k.touch(next)
	sentAt := Now()
	err := k.api.Update(ctx, next)
	switch {
	case err == nil:
		k.lease = next
		k.renewed(session, sentAt)
		return false
	case !apierrors.IsConflict(err) && !apierrors.IsNotFound(err):
		k.LogRetry(err, "lease not renewed")
		return false
	}
	// Either an earlier renewal succeeded without a response, or the coordinator has revoked the Lease.
	current, err := k.read(ctx)
	switch {
	case client.IgnoreNotFound(err) != nil:
		return false
	case err == nil && ptr.Deref(current.Spec.HolderIdentity, "") == session:
		k.lease = current
	default:
		k.restart("the Lease was revoked or deleted")
	}
	return true
}

func (k *leaseKeeper) renewed(session string, sentAt sharding.Instant) {
	k.Do(func(m *sharding.Member) { m.Renewed(session, sentAt, Now()) })
}

// untilRenewal returns the time until the next renewal: RetryPeriod, or less if the Lease expires earlier.
func (k *leaseKeeper) untilRenewal() (wait time.Duration) {
	wait = k.Policy.RetryPeriod
	k.Look(func(m *sharding.Member) {
		if now := Now(); m.Holds(now) {
			wait = min(wait, m.Deadline()-now)
		}
	})
	return wait
}

// release removes the holder, so that others need not wait until the Lease expires. The holder may be any session of
// this process, as a renewal may start one while the member stops.
func (k *leaseKeeper) release() {
	ctx, cancel := context.WithTimeout(context.Background(), k.Policy.RequestTimeout)
	defer cancel()
	for {
		lease, err := k.read(ctx)
		if err == nil && k.ours(ptr.Deref(lease.Spec.HolderIdentity, "")) {
			lease.Spec.HolderIdentity = nil
			lease.Spec.RenewTime = ptr.To(metav1.NowMicro())
			err = k.api.Update(ctx, lease)
		}
		if apierrors.IsConflict(err) {
			continue
		}
		if client.IgnoreNotFound(err) != nil {
			k.Log.Error(err, "lease not released: it will expire")
		}
		return
	}
}
