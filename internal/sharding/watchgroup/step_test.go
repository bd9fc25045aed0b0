package watchgroup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// A stepper runs a coordinator step by step on the real API server, with a fake clock. The test writes the Leases and
// slices' statuses of the members.
type stepper struct {
	t     *testing.T
	c     client.Client
	group *lbv1alpha1.WatchGroup
	r     *Reconciler
	now   sharding.Instant
	hooks interceptor.Funcs // of the coordinator's client and live reader
}

func newStepper(t *testing.T, change func(*lbv1alpha1.WatchGroupSpec)) *stepper {
	t.Helper()
	c, ns := api(t)
	d := &stepper{t: t, c: c, group: newGroup(t, c, ns, change), now: time.Hour}
	d.restart()
	return d
}

// restart replaces the coordinator by a new one.
func (d *stepper) restart() {
	d.t.Helper()
	inner, err := client.NewWithWatch(apiServer, client.Options{Scheme: testScheme()})
	if err != nil {
		d.t.Fatal(err)
	}
	c := interceptor.NewClient(inner, interceptor.Funcs{
		List: func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
			if d.hooks.List != nil {
				return d.hooks.List(ctx, c, list, opts...)
			}
			return c.List(ctx, list, opts...)
		},
		Update: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.UpdateOption) error {
			if d.hooks.Update != nil {
				return d.hooks.Update(ctx, c, o, opts...)
			}
			return c.Update(ctx, o, opts...)
		},
		Delete: func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			if d.hooks.Delete != nil {
				return d.hooks.Delete(ctx, c, o, opts...)
			}
			return c.Delete(ctx, o, opts...)
		},
	})
	metrics, err := NewMetrics(prometheus.NewRegistry())
	if err != nil {
		d.t.Fatal(err)
	}
	d.r = &Reconciler{Client: c, Live: c, Recorder: events.NewFakeRecorder(1000), Metrics: metrics,
		Now: func() sharding.Instant { return d.now }}
}

// reconcile runs one reconcile.
func (d *stepper) reconcile() error {
	_, err := d.r.Reconcile(d.t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(d.group)})
	return err
}

func (d *stepper) mustReconcile() {
	d.t.Helper()
	if err := d.reconcile(); err != nil {
		d.t.Fatal(err)
	}
}

// requeuesWithin runs one reconcile, and fails unless the result has a requeue within the limit.
func (d *stepper) requeuesWithin(limit time.Duration) {
	d.t.Helper()
	result, err := d.r.Reconcile(d.t.Context(), ctrl.Request{NamespacedName: client.ObjectKeyFromObject(d.group)})
	if err != nil || result.RequeueAfter <= 0 || result.RequeueAfter > limit {
		d.t.Errorf("it looks again in %s (%v), want in %s at the latest", result.RequeueAfter, err, limit)
	}
}

func (d *stepper) key(member string) client.ObjectKey {
	return client.ObjectKey{Namespace: d.group.Namespace, Name: lbv1alpha1.MemberName(d.group.Name, member)}
}

// setLease writes a member's Lease with this holder and annotations.
func (d *stepper) setLease(member, session string, annotations map[string]string) *coordinationv1.Lease {
	d.t.Helper()
	key := d.key(member)
	now := metav1.NowMicro()
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}}
	err := d.c.Get(d.t.Context(), key, lease)
	if client.IgnoreNotFound(err) != nil {
		d.t.Fatal(err)
	}
	missing := err != nil
	lease.Labels = map[string]string{lbv1alpha1.LabelWatchGroup: d.group.Name}
	lease.Annotations = annotations
	lease.Spec = coordinationv1.LeaseSpec{HolderIdentity: &session, AcquireTime: &now, RenewTime: &now,
		LeaseDurationSeconds: ptr.To(int32(leaseDuration(d.group) / time.Second))}
	if missing {
		err = d.c.Create(d.t.Context(), lease)
	} else {
		err = d.c.Update(d.t.Context(), lease)
	}
	if err != nil {
		d.t.Fatal(err)
	}
	return lease
}

// slice returns a member's slice; nil if there is none.
func (d *stepper) slice(member string) *sharding.Slice {
	d.t.Helper()
	o := &lbv1alpha1.VirtualNodeSlice{}
	if err := d.c.Get(d.t.Context(), d.key(member), o); apierrors.IsNotFound(err) {
		return nil
	} else if err != nil {
		d.t.Fatal(err)
	}
	s, err := wire.Slice(o)
	if err != nil {
		d.t.Fatal(err)
	}
	return &s
}

// handleOrders writes the status of a member that has handled all orders of its slice.
func (d *stepper) handleOrders(member string, change func(*sharding.SliceStatus)) {
	d.t.Helper()
	s := d.slice(member)
	status := sharding.SliceStatus{Session: s.Session, Epoch: s.Epoch, Settled: s.Epoch, Warm: s.Incoming}
	for _, o := range s.Draining {
		status.Released = append(status.Released, sharding.Release{Epoch: o.Epoch, VNs: o.VNs,
			Known: &sharding.Versions{configMaps: "1"}})
	}
	if change != nil {
		change(&status)
	}
	d.setStatus(member, status)
}

func (d *stepper) setStatus(member string, status sharding.SliceStatus) {
	d.t.Helper()
	key := d.key(member)
	o := &lbv1alpha1.VirtualNodeSlice{ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}}
	before := o.DeepCopy()
	o.Status = wire.SliceStatus(status)
	if err := d.c.Status().Patch(d.t.Context(), o, client.MergeFrom(before)); err != nil {
		d.t.Fatal(err)
	}
	// The coordinator's event handler records the event before the next reconcile. Otherwise the list could be stale.
	if t := d.r.trackers.known(client.ObjectKeyFromObject(d.group)); t != nil {
		t.sawSlice(o.ResourceVersion)
	}
}

// settle completes all orders of the members until nothing moves.
func (d *stepper) settle(members ...string) {
	d.t.Helper()
	for range 10 {
		d.mustReconcile()
		moving := 0
		for _, m := range members {
			moving += d.slice(m).Moving()
			d.handleOrders(m, nil)
		}
		if moving == 0 {
			d.mustReconcile()
			return
		}
	}
	d.t.Fatal("the members answer, and their slices go on moving")
}

// wantOwned fails unless each member has a slice with this number of owned Virtual Nodes.
func (d *stepper) wantOwned(what string, want map[string]int) {
	d.t.Helper()
	got := make(map[string]int)
	for m := range want {
		if s := d.slice(m); s != nil {
			got[m] = s.Owned.Len()
		}
	}
	if !reflect.DeepEqual(got, want) {
		d.t.Errorf("%s: %v, want %v", what, got, want)
	}
}

// If a session ends because its Lease was released, the member keeps its Virtual Nodes for the grace period.
func TestVirtualNodesWaitForTheReturnOfTheirMember(t *testing.T) {
	d := newStepper(t, func(s *lbv1alpha1.WatchGroupSpec) {
		slowLease(s)
		s.ReturnGrace = &metav1.Duration{Duration: 30 * time.Second}
	})
	d.setLease("a", "a1", nil)
	d.setLease("b", "b1", nil)
	d.settle("a", "b")
	d.wantOwned("two members", map[string]int{"a": 50, "b": 50})
	had := d.slice("b").Owned

	d.setLease("b", "", nil)
	d.mustReconcile()
	d.wantOwned("b has stopped", map[string]int{"a": 50, "b": 50})
	d.now += 29 * time.Second
	d.setLease("a", "a1", nil)
	d.mustReconcile()
	d.wantOwned("b is still waited for", map[string]int{"a": 50, "b": 50})
	d.setLease("b", "b2", nil)
	d.mustReconcile()
	s := d.slice("b")
	if s.Session != "b2" || !s.Owned.Equal(had) || len(s.Grants) != 1 || s.Grants[0].Known != nil {
		t.Errorf("b is back and has %+v, want what it had, with nothing known of it", *s)
	}
	if a := d.slice("a"); a.Moving() != 0 {
		t.Errorf("something of a's moves because b came back: %+v", *a)
	}
	d.settle("a", "b")

	d.setLease("b", "", nil)
	d.requeuesWithin(30 * time.Second)
	d.now += 31 * time.Second
	d.setLease("a", "a1", nil)
	d.mustReconcile()
	d.wantOwned("b has not come back", map[string]int{"a": 100})
}

// Without a grace period, Virtual Nodes move immediately.
func TestWithoutReturnGraceVirtualNodesMoveImmediately(t *testing.T) {
	d := newStepper(t, nil)
	d.setLease("a", "a1", nil)
	d.setLease("b", "b1", nil)
	d.settle("a", "b")
	d.setLease("b", "", nil)
	d.mustReconcile()
	d.wantOwned("b has stopped", map[string]int{"a": 100})
}

// The status is not written at the start of a drain, but it does report a drain that takes long.
func TestTheStatusIsDelayedDuringADrain(t *testing.T) {
	d := newStepper(t, slowLease)
	reported := func() bool {
		if err := d.c.Get(t.Context(), client.ObjectKeyFromObject(d.group), d.group); err != nil {
			t.Fatal(err)
		}
		return d.group.Status.Epoch >= int64(d.slice("a").Epoch)
	}
	members := []string{"a"}
	d.setLease("a", "a1", nil)
	d.settle("a")
	for _, joins := range []string{"b", "c"} {
		d.setLease(joins, joins+"1", nil)
		for range 2 { // the member accepts its slice, and then fills its cache
			d.mustReconcile()
			d.handleOrders(joins, nil)
		}
		d.requeuesWithin(statusDelay)
		if len(d.slice("a").Draining) == 0 {
			t.Fatalf("%s joins: a does not drain", joins)
		}
		if reported() {
			t.Errorf("%s joins: the status was written at the start of the drain", joins)
		}
		d.now += statusDelay
		d.mustReconcile()
		if !reported() {
			t.Errorf("%s joins: the status was not written after %s", joins, statusDelay)
		}
		members = append(members, joins)
		d.settle(members...)
	}
}

func TestAMembersShareFollowsItsWeight(t *testing.T) {
	d := newStepper(t, nil)
	d.setLease("a", "a1", map[string]string{lbv1alpha1.AnnotationWeight: "3"})
	d.setLease("b", "b1", nil)
	d.settle("a", "b")
	d.wantOwned("3 to 1", map[string]int{"a": 75, "b": 25})
	d.setLease("a", "a1", map[string]string{lbv1alpha1.AnnotationWeight: "many"})
	d.settle("a", "b")
	d.wantOwned("a weight that is none", map[string]int{"a": 50, "b": 50})
}

// The paper's handoff: all members have the new shares after one step, without a response.
func TestAnEventualHandoffIsOneStep(t *testing.T) {
	d := newStepper(t, func(s *lbv1alpha1.WatchGroupSpec) { s.Handoff = lbv1alpha1.HandoffEventual })
	d.setLease("a", "a1", nil)
	d.mustReconcile()
	d.wantOwned("alone", map[string]int{"a": 100})
	d.setLease("b", "b1", nil)
	d.mustReconcile()
	d.wantOwned("b has come", map[string]int{"a": 50, "b": 50})
	for _, m := range []string{"a", "b"} {
		if s := d.slice(m); s.Moving() != 0 {
			t.Errorf("%s is asked to prefetch or to drain: %+v", m, *s)
		}
	}
	g := d.slice("b").Grants
	if len(g) != 1 || g[0].Known != nil || g[0].VNs.Len() != 50 {
		t.Errorf("b is granted %+v, want all of its share, to be listed", g)
	}
}

// For a new coordinator, a member that already owns Virtual Nodes is not new.
func TestOnlyNewcomersAreNew(t *testing.T) {
	d := newStepper(t, func(s *lbv1alpha1.WatchGroupSpec) {
		slowLease(s)
		s.NewcomerGrace = &metav1.Duration{Duration: 30 * time.Second}
	})
	d.setLease("a", "a1", nil)
	d.mustReconcile()
	d.setLease("b", "b1", nil)
	d.settle("a", "b")
	d.wantOwned("b is new", map[string]int{"a": 100, "b": 0})
	d.requeuesWithin(30 * time.Second)
	d.now += 30 * time.Second
	d.settle("a", "b")
	d.wantOwned("b is new no more", map[string]int{"a": 50, "b": 50})
	d.restart()
	d.setLease("a", "a1", map[string]string{lbv1alpha1.AnnotationWeight: "3"})
	d.settle("a", "b")
	d.wantOwned("a counts for more, and the coordinator is another", map[string]int{"a": 75, "b": 25})
}

// A wish to leave is only valid for one session. The next session gets Virtual Nodes.
func TestTheWishToLeaveEndsWithItsSession(t *testing.T) {
	d := newStepper(t, nil)
	d.setLease("a", "a1", nil)
	d.setLease("b", "b1", nil)
	d.settle("a", "b")
	d.handleOrders("b", func(s *sharding.SliceStatus) { s.Leaving = true })
	d.setLease("b", "b2", nil)
	d.mustReconcile()
	d.wantOwned("b has died while it left, and is back", map[string]int{"a": 50, "b": 50})
}

// After a Lease was deleted by hand, the coordinator waits until its session must have ended. Then it creates a Lease
// without a holder, so that the session ends in any case.
func TestADeletedLeaseIsReplacedWhenItWouldHaveExpired(t *testing.T) {
	d := newStepper(t, nil)
	d.setLease("a", "a1", nil)
	lease := d.setLease("b", "b1", nil)
	d.settle("a", "b")
	if err := d.c.Delete(t.Context(), lease); err != nil {
		t.Fatal(err)
	}
	d.now += time.Minute
	d.setLease("a", "a1", nil)
	d.mustReconcile()
	d.now += leaseDuration(d.group) - time.Millisecond
	d.setLease("a", "a1", nil)
	d.mustReconcile()
	d.wantOwned("b may be at work", map[string]int{"a": 50, "b": 50})
	d.now += time.Millisecond
	d.mustReconcile()
	d.wantOwned("b has stopped", map[string]int{"a": 100})
	if err := d.c.Get(t.Context(), d.key("b"), lease); err != nil || holder(lease) != "" {
		t.Errorf("b's Lease: %v, held by %q, want one that nobody holds", err, holder(lease))
	}
}

// When a namespace is deleted, its group is deleted, too, although no Lease can be created there any more.
func TestAGroupIsDeletedWithItsNamespace(t *testing.T) {
	d := newStepper(t, nil)
	d.setLease("a", "a1", nil)
	lease := d.setLease("b", "b1", nil)
	d.settle("a", "b")
	for _, o := range []client.Object{&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: d.group.Namespace}}, lease,
		d.setLease("a", "a1", nil), d.group} {
		if err := d.c.Delete(t.Context(), o); err != nil {
			t.Fatal(err)
		}
	}
	d.mustReconcile()
	d.wantOwned("they may be at work", map[string]int{"a": 50, "b": 50})
	d.now += leaseDuration(d.group)
	d.mustReconcile()
	d.wantOwned("nobody is", map[string]int{})
	if err := d.c.Get(t.Context(), client.ObjectKeyFromObject(d.group), &lbv1alpha1.WatchGroup{}); !apierrors.IsNotFound(err) {
		t.Errorf("the group: %v, want it gone", err)
	}
	for _, m := range []string{"a", "b"} {
		if s := d.slice(m); s != nil {
			t.Errorf("the slice of %s is left", m)
		}
	}
}

// Other Leases may be named like a member's: a leader election may use "parents.example.com". A Lease whose values
// are invalid for a slice does not affect other members.
func TestOnlyMembersLeasesAreMembers(t *testing.T) {
	d := newStepper(t, nil)
	foreign := d.setLease("example.com", "leader", nil)
	foreign.Labels = nil
	if err := d.c.Update(t.Context(), foreign); err != nil {
		t.Fatal(err)
	}
	long := strings.Repeat("m", lbv1alpha1.MaxMemberLength+1)
	d.setLease(long, "m1", nil)
	d.setLease("talker", strings.Repeat("s", lbv1alpha1.MaxSessionLength+1), nil)
	d.setLease("a", "a1", nil)
	d.settle("a")
	for range 3 {
		d.now += time.Hour
		d.setLease("a", "a1", nil)
		d.mustReconcile()
	}
	d.wantOwned("a is the only member", map[string]int{"a": 100})
	for _, m := range []string{"example.com", long, "talker"} {
		if s := d.slice(m); s != nil {
			t.Errorf("%s has a slice: %+v", m, *s)
		}
	}
	version := foreign.ResourceVersion
	if err := d.c.Get(t.Context(), client.ObjectKeyFromObject(foreign), foreign); err != nil || foreign.ResourceVersion != version {
		t.Errorf("somebody else's Lease was written: %v", err)
	}
	// A slice identifies a member even if the label of its Lease was removed.
	lease := d.setLease("a", "a1", nil)
	lease.Labels = nil
	if err := d.c.Update(t.Context(), lease); err != nil {
		t.Fatal(err)
	}
	for range 3 {
		d.now += leaseDuration(d.group) - time.Millisecond
		if err := d.c.Get(t.Context(), d.key("a"), lease); err != nil {
			t.Fatal(err)
		}
		lease.Spec.RenewTime = ptr.To(metav1.NowMicro())
		if err := d.c.Update(t.Context(), lease); err != nil {
			t.Fatal(err)
		}
		d.mustReconcile()
	}
	d.wantOwned("a goes on", map[string]int{"a": 100})
}

// A Lease without a holder is kept for a while, as its member may return.
func TestALeaseWithoutAHolderIsDeletedLater(t *testing.T) {
	d := newStepper(t, nil)
	d.setLease("a", "a1", nil)
	d.setLease("b", "b1", nil)
	d.settle("a", "b")
	d.setLease("b", "", nil)
	d.mustReconcile()
	d.now += leaseDuration(d.group) - time.Millisecond
	d.setLease("a", "a1", nil)
	d.mustReconcile()
	if err := d.c.Get(t.Context(), d.key("b"), &coordinationv1.Lease{}); err != nil {
		t.Errorf("it is gone before its time: %v", err)
	}
	d.now += time.Millisecond
	d.mustReconcile()
	if err := d.c.Get(t.Context(), d.key("b"), &coordinationv1.Lease{}); !apierrors.IsNotFound(err) {
		t.Errorf("it stays: %v", err)
	}
}

// Sessions are read after slices. Otherwise the new session of a slice could be taken for an ended one.
func TestLeasesAreReadAfterSlices(t *testing.T) {
	d := newStepper(t, nil)
	var order []string
	d.hooks.List = func(ctx context.Context, c client.WithWatch, list client.ObjectList, opts ...client.ListOption) error {
		order = append(order, strings.TrimPrefix(fmt.Sprintf("%T", list), "*"))
		return c.List(ctx, list, opts...)
	}
	d.mustReconcile()
	want := []string{"v1alpha1.WatchGroupList", "v1alpha1.VirtualNodeSliceList", "v1.LeaseList", "v1.PodList"}
	if !reflect.DeepEqual(order, want) {
		t.Errorf("it lists %v, want %v", order, want)
	}
}

// after calls do once, right after the coordinator has listed these objects.
func (d *stepper) after(list client.ObjectList, do func()) {
	done := false
	d.hooks.List = func(ctx context.Context, c client.WithWatch, l client.ObjectList, opts ...client.ListOption) error {
		err := c.List(ctx, l, opts...)
		if !done && reflect.TypeOf(l) == reflect.TypeOf(list) {
			done = true
			do()
		}
		return err
	}
}

// Objects that have changed since they were read are not overwritten.
func TestWritesFailAfterAConflict(t *testing.T) {
	t.Run("a slice", func(t *testing.T) {
		d := newStepper(t, nil)
		d.setLease("a", "a1", nil)
		d.settle("a")
		d.setLease("b", "b1", nil)
		d.mustReconcile()
		d.handleOrders("b", nil) // warm: the next step drains a
		epoch := d.slice("a").Epoch
		d.after(&lbv1alpha1.VirtualNodeSliceList{}, func() {
			d.handleOrders("a", func(s *sharding.SliceStatus) { s.Leaving = true })
		})
		var first error
		d.hooks.Update = func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.UpdateOption) error {
			err := c.Update(ctx, o, opts...)
			if first == nil && o.GetName() == d.key("a").Name {
				first = cmp.Or(err, errors.New("none"))
			}
			return err
		}
		d.reconcile() // reconciles again after a conflict
		if !apierrors.IsConflict(first) {
			t.Errorf("the slice has changed, and the write ended with error %v", first)
		}
		if s := d.slice("a"); s.Epoch <= epoch || !s.Status.Leaving {
			t.Errorf("the coordinator has not gone on from what it saw then: %+v", *s)
		}
	})
	t.Run("a Lease", func(t *testing.T) {
		d := newStepper(t, nil)
		d.setLease("a", "a1", nil)
		d.setLease("b", "b1", nil)
		d.settle("a", "b")
		d.now += leaseDuration(d.group)
		d.setLease("a", "a1", nil)
		d.after(&coordinationv1.LeaseList{}, func() { d.setLease("b", "b1", nil) })
		if err := d.reconcile(); !apierrors.IsConflict(err) {
			t.Errorf("the member has renewed, and its revocation ended with %v", err)
		}
		lease := &coordinationv1.Lease{}
		if err := d.c.Get(t.Context(), d.key("b"), lease); err != nil || holder(lease) != "b1" {
			t.Errorf("b's Lease is held by %q (%v), want b1", holder(lease), err)
		}
		d.mustReconcile()
		d.wantOwned("b has renewed in time", map[string]int{"a": 50, "b": 50})
	})
	t.Run("a deleted slice", func(t *testing.T) {
		d := newStepper(t, nil)
		d.setLease("a", "a1", nil)
		d.setLease("b", "b1", nil)
		d.settle("a", "b")
		var first error
		d.hooks.Delete = func(ctx context.Context, c client.WithWatch, o client.Object, opts ...client.DeleteOption) error {
			d.setStatus("b", sharding.SliceStatus{Session: "b2"})
			d.hooks.Delete = nil
			first = c.Delete(ctx, o, opts...)
			return first
		}
		d.setLease("b", "", nil)
		d.reconcile() // reconciles again after a conflict
		if !apierrors.IsConflict(first) {
			t.Errorf("the slice has changed, and its deletion ended with %v", first)
		}
	})
}

// After a write with an unknown result, the coordinator uses a new claim. After a rejected write, it keeps the claim.
func TestAWriteWithAnUnknownResultEndsTheClaim(t *testing.T) {
	slices := lbv1alpha1.GroupVersion.WithResource("virtualnodeslices").GroupResource()
	for name, test := range map[string]struct {
		err     error
		unknown bool
	}{
		"no response":             {errors.New("connection reset by peer"), true},
		"an internal error":       {apierrors.NewInternalError(errors.New("etcdserver: leader changed")), true},
		"a timeout of the server": {apierrors.NewTimeoutError("request did not complete", 1), true},
		"a timeout of a proxy":    {apierrors.NewGenericServerResponse(http.StatusRequestTimeout, "put", slices, "x", "", 0, false), true},
		"an error of a proxy":     {apierrors.NewServiceUnavailable("try again"), true},
		"refused":                 {apierrors.NewForbidden(slices, "x", nil), false},
		"too many requests":       {apierrors.NewTooManyRequestsError("slow down"), false},
	} {
		t.Run(name, func(t *testing.T) {
			d := newStepper(t, nil)
			d.setLease("a", "a1", nil)
			d.settle("a")
			claim := d.r.trackers.of(client.ObjectKeyFromObject(d.group)).claim
			if got := d.slice("a").Claim; got != claim {
				t.Fatalf("a's slice has claim %q, want %q", got, claim)
			}
			d.hooks.Update = func(context.Context, client.WithWatch, client.Object, ...client.UpdateOption) error { return test.err }
			d.setLease("a", "a2", nil)
			if err := d.reconcile(); !errors.Is(err, test.err) {
				t.Errorf("it ended with %v, want %v", err, test.err)
			}
			d.hooks.Update = nil
			d.mustReconcile()
			if got := d.slice("a").Claim; (got != claim) != test.unknown {
				t.Errorf("it goes on under %q, before it was %q", got, claim)
			}
		})
	}
}

// After another coordinator has claimed its slices, a coordinator does not write them for a while, and requeues the
// group.
func TestACoordinatorBacksOffWhileAnotherOneIsActive(t *testing.T) {
	d := newStepper(t, nil)
	d.setLease("a", "a1", nil)
	d.settle("a")
	first := d.r
	d.restart()
	d.mustReconcile()
	second := d.r.trackers.of(client.ObjectKeyFromObject(d.group)).claim
	if got := d.slice("a").Claim; got != second {
		t.Fatalf("the slice has claim %q, want %q, so that nothing is taken over", got, second)
	}
	version := d.slice("a").Version
	d.r = first
	d.requeuesWithin(yieldMax * 2)
	if s := d.slice("a"); s.Claim != second || s.Version != version {
		t.Errorf("the first coordinator has written the slice, which has claim %q, want %q", s.Claim, second)
	}
	d.now = first.trackers.of(client.ObjectKeyFromObject(d.group)).until
	d.setLease("a", "a1", nil)
	d.mustReconcile()
	if got := d.slice("a").Claim; got == second {
		t.Error("the first coordinator leaves the slice alone for ever")
	}
}

// The state of a member is deleted with it. Otherwise memory use would grow.
func TestStoppedMembersAreForgotten(t *testing.T) {
	d := newStepper(t, nil)
	d.setLease("a", "a1", nil)
	d.settle("a")
	for i := range 3 {
		id := fmt.Sprintf("b%d", i)
		d.setLease(id, id, nil)
		d.settle("a", id)
		d.setLease(id, "", nil)
		d.mustReconcile()
		d.now += leaseDuration(d.group)
		d.setLease("a", "a1", nil)
		d.mustReconcile() // collects the Lease
		d.mustReconcile()
	}
	tr := d.r.trackers.of(client.ObjectKeyFromObject(d.group))
	if len(tr.renewals) != 1 || len(tr.since) != 1 || len(tr.stopped) != 0 || len(tr.idle) != 0 {
		t.Errorf("of members that are gone it knows renewals %v, since %v, stopped %v, idle %v", tr.renewals, tr.since, tr.stopped,
			tr.idle)
	}
	if err := d.c.Get(t.Context(), client.ObjectKeyFromObject(d.group), d.group); err != nil {
		t.Fatal(err)
	}
	version := d.group.ResourceVersion
	d.mustReconcile()
	d.mustReconcile()
	if err := d.c.Get(t.Context(), client.ObjectKeyFromObject(d.group), d.group); err != nil || d.group.ResourceVersion != version {
		t.Errorf("a group to which nothing happens is written (%v)", err)
	}
}
