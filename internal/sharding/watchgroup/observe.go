package watchgroup

import (
	"context"
	"fmt"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// A view is what the coordinator has read of a group.
type view struct {
	members     map[string]*memberView
	observation sharding.Observation
	timer       timer
}

// A memberView has the Lease and the slice of a member. One of them may be missing.
type memberView struct {
	lease  *coordinationv1.Lease
	object *lbv1alpha1.VirtualNodeSlice
	slice  *sharding.Slice // the content of object
	state  sharding.MemberState
}

func (v *view) member(id string) *memberView {
	if v.members[id] == nil {
		v.members[id] = &memberView{}
	}
	return v.members[id]
}

// mayWork reports whether the session of the slice may be working on objects.
func (m *memberView) mayWork() bool {
	return m.slice != nil && (!m.slice.Held().Empty() || len(m.slice.Draining) > 0)
}

// An observer reads the state of one group, and maintains the Leases of its members.
type observer struct {
	client   client.Client
	live     client.Reader
	recorder events.EventRecorder
	metrics  *Metrics
	now      func() sharding.Instant
	group    *lbv1alpha1.WatchGroup
	tracker  *tracker
}

// observe reads slices, then Leases, then Pods. Before it returns, it clears the
// holder of each Lease whose session has ended. After that, the member cannot renew this Lease.
func (o *observer) observe(ctx context.Context) (*view, error) {
	v := &view{members: make(map[string]*memberView)}
	if err := o.readSlices(ctx, v); err != nil {
		return nil, err
	}
	if err := o.readLeases(ctx, v); err != nil {
		return nil, err
	}
	pods, err := o.readPods(ctx)
	if err != nil {
		return nil, err
	}
	v.timer.now = o.now()
	for id, m := range v.members {
		if m.state, err = o.memberState(ctx, v, pods, id); err != nil {
			return nil, err
		}
		v.observation.Members = append(v.observation.Members, m.state)
	}
	if at, ok := o.tracker.nextExpiry(v.timer.now); ok {
		v.timer.at(at)
	}
	o.tracker.prune(v)
	return v, nil
}

// readSlices lists the slices. The list contains at least all writes of this coordinator and all events that it has received. A list of
// the current state would take 100 ms on a quiet resource, because the API server's watch cache has to wait for etcd. It is not necessary:
// another coordinator that has written slices since has also changed their claim, and then the API server refuses writes of this one.
func (o *observer) readSlices(ctx context.Context, v *view) error {
	var list lbv1alpha1.VirtualNodeSliceList
	options := []client.ListOption{
		client.InNamespace(o.group.Namespace), client.MatchingFields{lbv1alpha1.FieldWatchGroup: o.group.Name},
	}
	if floor := o.tracker.slicesFrom(); floor != "" {
		options = append(options, &client.ListOptions{Raw: &metav1.ListOptions{
			ResourceVersion: floor, ResourceVersionMatch: metav1.ResourceVersionMatchNotOlderThan,
		}})
	}
	if err := o.live.List(ctx, &list, options...); err != nil {
		o.tracker.forgetSlices()
		return fmt.Errorf("listing the slices of %s: %w", name(o.group), err)
	}
	o.tracker.sawSlices(list.ResourceVersion)
	for i := range list.Items {
		object := &list.Items[i]
		s, err := wire.Slice(object)
		if err != nil {
			return &sliceError{error: err}
		}
		m := v.member(s.Member)
		m.object = object
		m.slice = &s
		v.observation.Slices = append(v.observation.Slices, s)
	}
	return nil
}

// A sliceError means that a slice cannot be parsed. Until it is corrected, the coordinator assigns no Virtual Nodes, as it does not know
// which ones the slice has.
type sliceError struct{ error }

func (e *sliceError) Unwrap() error { return e.error }

// readLeases reads the members' Leases from the cache, and from the API server if the cache may be outdated.
//
// A Lease is a member's if it has the label of the group, or if there is a slice of its name. The name alone is not enough: Leases of
// leader elections may be called "name.example.com". If the Lease of a slice has been deleted, the member may still be working, so the
// coordinator waits as long as for a Lease that expires.
func (o *observer) readLeases(ctx context.Context, v *view) error {
	var list coordinationv1.LeaseList
	if err := o.client.List(ctx, &list, client.InNamespace(o.group.Namespace)); err != nil {
		return fmt.Errorf("listing the Leases of %s: %w", name(o.group), err)
	}
	for i := range list.Items {
		lease := &list.Items[i]
		if id, ok := memberOf(o.group.Name, lease.Name); ok && (v.members[id] != nil || isMembers(lease, o.group.Name, id)) {
			v.member(id).lease = lease
		}
	}
	for id, m := range v.members {
		if m.slice == nil || (m.lease != nil && holder(m.lease) == m.slice.Session && !o.tracker.outdated(id, m.lease)) {
			continue
		}
		lease := &coordinationv1.Lease{}
		key := client.ObjectKey{Namespace: o.group.Namespace, Name: lbv1alpha1.MemberName(o.group.Name, id)}
		switch err := o.live.Get(ctx, key, lease); {
		case err == nil:
			m.lease = lease
		case apierrors.IsNotFound(err):
			m.lease = nil
		default:
			return fmt.Errorf("reading Lease %s: %w", key, err)
		}
	}
	now := o.now()
	duration := leaseDuration(o.group)
	for id, m := range v.members {
		if m.lease != nil {
			o.tracker.saw(recordOf(id, m.lease, duration), now)
		} else if m.slice.Session != "" && m.mayWork() {
			o.tracker.saw(sharding.LeaseRecord{Member: id, Session: m.slice.Session, Duration: duration}, now)
		}
	}
	return nil
}

func leaseDuration(group *lbv1alpha1.WatchGroup) time.Duration {
	return wire.LeasePolicy(group.Spec).LeaseDuration
}

// readPods reads the members' Pods from the cache, by name. They show the end of a member sooner than its Lease.
func (o *observer) readPods(ctx context.Context) (map[string]*corev1.Pod, error) {
	var list corev1.PodList
	if err := o.client.List(ctx, &list, client.InNamespace(o.group.Namespace), client.UnsafeDisableDeepCopy,
		client.MatchingLabels{lbv1alpha1.LabelWatchGroup: o.group.Name}); err != nil {
		return nil, fmt.Errorf("listing the Pods of %s: %w", name(o.group), err)
	}
	pods := make(map[string]*corev1.Pod, len(list.Items))
	for i := range list.Items {
		pods[list.Items[i].Name] = &list.Items[i]
	}
	return pods, nil
}

func (o *observer) memberState(ctx context.Context, v *view, pods map[string]*corev1.Pod, id string) (sharding.MemberState, error) {
	state := sharding.MemberState{ID: id}
	m := v.members[id]
	facts := sharding.MemberFacts{Session: o.tracker.session(id, v.timer.now)}
	if m.lease != nil {
		state.Weight = weightOf(m.lease)
		pod := podOf(m.lease, pods, o.tracker.endedPods())
		facts.Terminated = facts.Session != "" && terminated(pod, m.lease)
		facts.Unready = unready(pod, m.lease)
		if holder(m.lease) != "" && (facts.Session == "" || facts.Terminated) {
			if err := o.revoke(ctx, v, id, facts.Terminated); err != nil {
				return state, err
			}
			facts.Session = ""
			facts.Terminated = false
		}
	} else if facts.Session == "" && m.mayWork() {
		if err := o.createEmptyLease(ctx, id, m); err != nil {
			return state, err
		}
	}
	facts.LeaveAsked = m.slice != nil && m.slice.Status.Leaving && m.slice.Status.Session == facts.Session
	o.setGraces(v, id, &facts)
	state.Session = facts.Session
	state.Phase = facts.Phase()
	return state, nil
}

// setGraces sets whether the group waits for a member to return, and whether the member is new.
func (o *observer) setGraces(v *view, id string, facts *sharding.MemberFacts) {
	spec := o.group.Spec.WithDefaults()
	m := v.members[id]
	now := v.timer.now
	if facts.Session == "" {
		if end := first(o.tracker.stopped, id, now) + spec.ReturnGrace.Duration; now < end && m.mayWork() {
			facts.ReturnGrace = true
			v.timer.at(end)
		}
		return
	}
	delete(o.tracker.stopped, id)
	delete(o.tracker.idle, id)
	if _, ok := o.tracker.since[facts.Session]; !ok && m.slice != nil && m.slice.Session == facts.Session && !m.slice.Owned.Empty() {
		// The session is older than this coordinator.
		o.tracker.since[facts.Session] = now - spec.NewcomerGrace.Duration
	}
	if end := first(o.tracker.since, facts.Session, now) + spec.NewcomerGrace.Duration; now < end {
		facts.NewcomerGrace = true
		v.timer.at(end)
	}
}

// revoke removes a session that has ended from its Lease, if the Lease has not changed since it was read. If the member has renewed it
// meanwhile, the update fails. A member whose session has been removed has to start a new one.
func (o *observer) revoke(ctx context.Context, v *view, id string, terminated bool) error {
	lease := v.members[id].lease.DeepCopy()
	session := holder(lease)
	lease.Spec.HolderIdentity = ptr.To("")
	if err := write(ctx, func(ctx context.Context) error { return o.client.Update(ctx, lease) }); err != nil {
		return fmt.Errorf("removing session %q from Lease %s/%s: %w", session, lease.Namespace, lease.Name, err)
	}
	v.members[id].lease = lease
	o.tracker.saw(recordOf(id, lease, leaseDuration(o.group)), v.timer.now)
	why := "its Lease has expired"
	if terminated {
		why = "its container has ended"
	}
	o.recorder.Eventf(o.group, nil, corev1.EventTypeWarning, "MemberStopped", "Revoke", "Member %s stopped: %s", id, why)
	o.metrics.Revocations.WithLabelValues(o.group.Namespace, o.group.Name).Inc()
	return nil
}

// createEmptyLease replaces a Lease that has been deleted. If its member still runs, it finds that its session has ended.
func (o *observer) createEmptyLease(ctx context.Context, id string, m *memberView) error {
	lease := &coordinationv1.Lease{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: o.group.Namespace, Name: lbv1alpha1.MemberName(o.group.Name, id),
			Labels: map[string]string{lbv1alpha1.LabelWatchGroup: o.group.Name},
		},
		Spec: coordinationv1.LeaseSpec{HolderIdentity: ptr.To("")},
	}
	err := write(ctx, func(ctx context.Context) error { return o.client.Create(ctx, lease) })
	if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		// The member cannot create a Lease either, so its session ends as well. An error would keep the slices, and with them the
		// namespace, forever.
		return nil
	}
	if err != nil {
		return fmt.Errorf("creating Lease %s/%s, which has been deleted: %w", lease.Namespace, lease.Name, err)
	}
	m.lease = lease
	return nil
}

// deleteLeases deletes Leases without a holder that no slice needs. It waits for the duration of a Lease, in which the member may come back.
func (o *observer) deleteLeases(ctx context.Context, v *view) error {
	for id, m := range v.members {
		if m.lease == nil {
			continue
		}
		if m.state.Session != "" || holder(m.lease) != "" || m.mayWork() {
			delete(o.tracker.idle, id)
			continue
		}
		end := first(o.tracker.idle, id, v.timer.now) + leaseDuration(o.group)
		if v.timer.now < end && o.group.DeletionTimestamp == nil {
			v.timer.at(end)
			continue
		}
		err := o.client.Delete(ctx, m.lease, client.Preconditions{UID: &m.lease.UID, ResourceVersion: &m.lease.ResourceVersion})
		if client.IgnoreNotFound(err) != nil && !apierrors.IsConflict(err) {
			return fmt.Errorf("deleting Lease %s/%s, which has no holder: %w", m.lease.Namespace, m.lease.Name, err)
		}
	}
	return nil
}
