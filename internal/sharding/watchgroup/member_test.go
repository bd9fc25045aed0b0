package watchgroup

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

const configMaps sharding.Resource = "configmaps"

// A testMembers has the members of one group, and checks that no two of them may work on one Virtual Node.
type testMembers struct {
	t     *testing.T
	c     client.Client
	group *lbv1alpha1.WatchGroup
	now   func() sharding.Instant

	mu      sync.Mutex
	members map[string]*member
	clash   string
}

func newMembers(t *testing.T, c client.Client, group *lbv1alpha1.WatchGroup) *testMembers {
	k := &testMembers{t: t, c: c, group: group, now: MonotonicClock(), members: make(map[string]*member)}
	t.Cleanup(func() {
		for _, m := range k.members {
			m.kill()
		}
		if k.clash != "" {
			t.Error(k.clash)
		}
	})
	return k
}

// A member is a sharding.Member with a Lease, a slice and a list of ConfigMaps: the minimum for a coordinator.
type member struct {
	*testMembers
	id   string
	stop context.CancelFunc
	done chan struct{}
	pod  *corev1.Pod

	m *sharding.Member // under testMembers.mu
}

// join starts a member, in a Pod if there is one.
func (k *testMembers) join(id string, pod *corev1.Pod) *member {
	compare := func(a, b sharding.Version) (int, error) {
		return resourceversion.CompareResourceVersion(string(a), string(b))
	}
	m := &member{testMembers: k, id: id, pod: pod, done: make(chan struct{}),
		m: sharding.NewMember(id, "", []sharding.Resource{configMaps}, compare, wire.LeasePolicy(k.group.Spec))}
	k.mu.Lock()
	k.members[id] = m
	k.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	m.stop = cancel
	go m.run(ctx)
	return m
}

// kill stops the member without releasing its Lease.
func (m *member) kill() {
	m.stop()
	<-m.done
}

// leave stops the member after it was relieved, and releases its Lease.
func (m *member) leave() {
	eventually(m.t, m.id+" is relieved", func() string {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.m.Leave()
		if !m.m.Relieved(m.now()) {
			return "owns " + m.m.Owned().String()
		}
		return ""
	})
	m.kill()
	m.release()
}

// release removes the session of a stopped member from its Lease.
func (m *member) release() {
	lease := m.readLease()
	patch := client.MergeFrom(lease.DeepCopy())
	lease.Spec.HolderIdentity = ptr.To("")
	if err := m.c.Patch(context.Background(), lease, patch); err != nil {
		m.t.Error(err)
	}
}

func (m *member) readLease() *coordinationv1.Lease {
	lease := &coordinationv1.Lease{}
	key := client.ObjectKey{Namespace: m.group.Namespace, Name: lbv1alpha1.MemberName(m.group.Name, m.id)}
	if err := m.c.Get(context.Background(), key, lease); err != nil {
		m.t.Error(err)
	}
	return lease
}

// run renews the Lease and handles the slice until ctx ends.
func (m *member) run(ctx context.Context) {
	defer close(m.done)
	var renewed sharding.Instant
	var lease *coordinationv1.Lease
	for first := true; ; first = false {
		m.mu.Lock()
		if first || m.m.Expired(m.now()) || m.m.Session() == "" {
			m.m.StartSession(string(uuid.NewUUID()))
			lease = nil
		}
		m.check()
		m.mu.Unlock()
		if now := m.now(); lease == nil || now-renewed > wire.LeasePolicy(m.group.Spec).RetryPeriod {
			lease = m.renew(ctx, lease)
			renewed = now
		}
		m.follow(ctx)
		select {
		case <-ctx.Done():
			return
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// check records if two members may reconcile one Virtual Node. The caller holds the lock.
func (k *testMembers) check() {
	now := k.now()
	owners := make(map[string]sharding.Set)
	for id, m := range k.members {
		select {
		case <-m.done:
			continue
		default:
		}
		if !m.m.Holds(now) {
			continue
		}
		for other, vns := range owners {
			if both := vns.Intersect(m.m.Owned()); !both.Empty() && k.clash == "" {
				k.clash = fmt.Sprintf("%s and %s both own %s", id, other, both)
			}
		}
		owners[id] = m.m.Owned()
	}
}

// renew acquires the Lease, or renews it. It returns the Lease as written, nil if it is not held.
func (m *member) renew(ctx context.Context, lease *coordinationv1.Lease) *coordinationv1.Lease {
	m.mu.Lock()
	session := m.m.Session()
	sent := m.now()
	acquire := lease == nil
	may := !acquire || m.m.Acquire(sent)
	m.mu.Unlock()
	if !may {
		return nil
	}
	lease, err := m.writeLease(ctx, lease, session)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil {
		if apierrors.IsConflict(err) || apierrors.IsNotFound(err) || acquire {
			m.m.StartSession(string(uuid.NewUUID()))
			return nil
		}
		return lease
	}
	m.m.Renewed(session, sent, m.now())
	return lease
}

func (m *member) writeLease(ctx context.Context, lease *coordinationv1.Lease, session string) (*coordinationv1.Lease, error) {
	now := metav1.NowMicro()
	if lease != nil {
		next := lease.DeepCopy()
		next.Spec.RenewTime = &now
		if err := m.c.Update(ctx, next); err != nil {
			return lease, err
		}
		return next, nil
	}
	lease = &coordinationv1.Lease{}
	lease.Namespace = m.group.Namespace
	lease.Name = lbv1alpha1.MemberName(m.group.Name, m.id)
	err := m.c.Get(ctx, client.ObjectKeyFromObject(lease), lease)
	exists := err == nil
	if client.IgnoreNotFound(err) != nil {
		return nil, err
	}
	lease.Labels = map[string]string{lbv1alpha1.LabelWatchGroup: m.group.Name}
	if m.pod != nil {
		lease.Annotations = map[string]string{lbv1alpha1.AnnotationPodName: m.pod.Name,
			lbv1alpha1.AnnotationPodUID: string(m.pod.UID), lbv1alpha1.AnnotationContainer: "main"}
	}
	lease.Spec = coordinationv1.LeaseSpec{HolderIdentity: &session, AcquireTime: &now, RenewTime: &now,
		LeaseDurationSeconds: ptr.To(int32(wire.LeasePolicy(m.group.Spec).LeaseDuration / time.Second))}
	if exists {
		return lease, m.c.Update(ctx, lease)
	}
	return lease, m.c.Create(ctx, lease)
}

// follow observes the slice, completes its lists, and writes the status.
func (m *member) follow(ctx context.Context) {
	o := &lbv1alpha1.VirtualNodeSlice{}
	key := client.ObjectKey{Namespace: m.group.Namespace, Name: lbv1alpha1.MemberName(m.group.Name, m.id)}
	if err := m.c.Get(ctx, key, o); err != nil {
		return
	}
	s, err := wire.Slice(o)
	if err != nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.fail(m.m.Observe(s, m.now()))
	m.check()
	for _, l := range m.m.Ready(m.now()).Lists {
		m.list(ctx, l)
	}
	status, changed := m.m.Status(m.now())
	if !changed {
		return
	}
	o.Status = wire.SliceStatus(status)
	if err := m.c.Status().Update(ctx, o); err != nil && !apierrors.IsConflict(err) && ctx.Err() == nil &&
		!apierrors.IsNotFound(err) && !errors.Is(err, context.Canceled) && apierrors.ReasonForError(err) != metav1.StatusReasonUnknown {
		m.t.Errorf("%s: %v", m.id, err)
	}
}

func (m *member) list(ctx context.Context, l sharding.List) {
	var list corev1.ConfigMapList
	if err := m.c.List(ctx, &list, client.InNamespace(m.group.Namespace)); err != nil {
		m.m.ListFailed(l)
		return
	}
	_, err := m.m.Listed(l, sharding.Version(list.ResourceVersion))
	m.fail(err)
}

func (m *member) fail(err error) {
	if err != nil {
		m.t.Errorf("%s: %v", m.id, err)
	}
}

// owned returns the number of Virtual Nodes that each running member may work on.
func (k *testMembers) owned() map[string]int {
	k.mu.Lock()
	defer k.mu.Unlock()
	n := make(map[string]int)
	for id, m := range k.members {
		select {
		case <-m.done:
			continue
		default:
		}
		if m.m.Holds(k.now()) {
			n[id] = m.m.Served().Len()
		}
	}
	return n
}

// share waits until the members own the wanted numbers of Virtual Nodes.
func (k *testMembers) share(want map[string]int) {
	k.t.Helper()
	eventually(k.t, "Virtual Nodes are shared out", func() string {
		if got := k.owned(); !equality.Semantic.DeepEqual(got, want) {
			return fmt.Sprintf("they are %v, want %v", got, want)
		}
		return ""
	})
}

// shareAlike waits until these members own all Virtual Nodes in equal shares. It does not matter which of them have
// one more.
func (k *testMembers) shareAlike(members ...string) {
	k.t.Helper()
	eventually(k.t, "Virtual Nodes are shared out", func() string {
		got := k.owned()
		all := int(k.group.Spec.VirtualNodes)
		sum := 0
		for _, id := range members {
			n, ok := got[id]
			if !ok || n < all/len(members) || n > (all+len(members)-1)/len(members) {
				return fmt.Sprintf("they are %v", got)
			}
			sum += n
		}
		if sum != all || len(got) != len(members) {
			return fmt.Sprintf("they are %v, want %d of %v", got, all, members)
		}
		return ""
	})
}
