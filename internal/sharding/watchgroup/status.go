package watchgroup

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"sigs.k8s.io/controller-runtime/pkg/client"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

// statusDelay postpones updates of the status and the metrics when the first member starts to drain. Most drains are shorter. An update
// would delay the grant to the next owner, and no member reconciles the objects until then.
const statusDelay = 200 * time.Millisecond

// A summary has the totals of the slices of a view.
type summary struct {
	members                int
	epoch                  sharding.Epoch
	owned, moving, unowned sharding.Set
}

// summarize ignores slices whose session has ended: what they have is unowned.
func summarize(v *view, virtualNodes int) summary {
	var s summary
	for _, m := range v.members {
		if m.state.Session != "" {
			s.members++
		}
		if m.slice == nil {
			continue
		}
		s.epoch = max(s.epoch, m.slice.Epoch)
		if m.state.Session != m.slice.Session || m.slice.Session == "" {
			continue
		}
		s.owned = s.owned.Union(m.slice.Held())
		for _, list := range [][]sharding.Order{m.slice.Incoming, m.slice.Draining} {
			for _, o := range list {
				s.moving = s.moving.Union(o.VNs)
			}
		}
	}
	all := sharding.Span(0, virtualNodes)
	s.owned = s.owned.Intersect(all)
	s.unowned = all.Minus(s.owned)
	return s
}

// A reporter writes the status of groups, and the metrics that repeat it.
type reporter struct {
	client   client.Client
	recorder events.EventRecorder
	metrics  *Metrics
	backfill *Backfill // nil: objects are not counted
	webhook  webhookCheck
	groups   []lbv1alpha1.WatchGroup // all of them
}

// report writes the group's status, if it has changed, and the metrics.
func (r *reporter) report(ctx context.Context, group *lbv1alpha1.WatchGroup, t *tracker, v *view) error {
	if !slices.ContainsFunc(v.observation.Slices, func(s sharding.Slice) bool { return len(s.Draining) > 0 }) {
		t.statusAfter = 0
	} else if t.statusAfter == 0 {
		t.statusAfter = v.timer.now + statusDelay
	}
	if v.timer.now < t.statusAfter {
		v.timer.at(t.statusAfter)
		return nil
	}
	sum := summarize(v, int(group.Spec.WithDefaults().VirtualNodes))
	if r.backfill != nil && (sum.members == 0) != (group.Status.Members == 0) {
		r.backfill.wake()
	}
	unownedObjects := r.countUnowned(ctx, group, t, v, sum.unowned)
	var labelledLate metav1.Condition
	if r.webhook.certFile != "" {
		var err error
		if labelledLate, err = r.webhook.condition(ctx, group); err != nil {
			return err
		}
		v.timer.at(v.timer.now + certificatePeriod)
	}
	return r.patchStatus(ctx, group, func(s *lbv1alpha1.WatchGroupStatus) {
		s.Epoch = int64(sum.epoch)
		s.Members = int32(sum.members)
		s.Owned = int32(sum.owned.Len())
		s.Moving = int32(sum.moving.Len())
		s.Unowned = int32(sum.unowned.Len())
		s.UnownedVirtualNodes = wire.Set(sum.unowned)
		s.UnownedObjects = unownedObjects
		accepted := metav1.Condition{Type: lbv1alpha1.ConditionAccepted, Status: metav1.ConditionTrue, Reason: lbv1alpha1.ReasonAccepted}
		if group.DeletionTimestamp != nil {
			accepted.Reason = lbv1alpha1.ReasonDeleting
			accepted.Message = fmt.Sprintf("waiting for %d members to stop", sum.members)
		}
		set(group, s, accepted)
		reportUnowned(group, s, v, sum)
		if sum.moving.Empty() {
			setProblem(group, s, lbv1alpha1.ConditionMoving, lbv1alpha1.ReasonSettled, "")
		} else {
			setProblem(group, s, lbv1alpha1.ConditionMoving, lbv1alpha1.ReasonHandoff,
				fmt.Sprintf("%d shards move to another member", sum.moving.Len()))
		}
		r.reportObjects(group, s)
		r.reportPolicy(group, s)
		r.webhook.report(group, s, labelledLate)
		if byRange(group) {
			r.reportRanges(group, s, v)
		}
	})
}

// reportUnowned sets the condition Unowned. Only this condition tells a new group from one whose members have all stopped, as the Leases
// and slices of stopped members are deleted.
func reportUnowned(group *lbv1alpha1.WatchGroup, s *lbv1alpha1.WatchGroupStatus, v *view, sum summary) {
	before := meta.FindStatusCondition(s.Conditions, lbv1alpha1.ConditionUnowned)
	isNew := before == nil || before.Reason == lbv1alpha1.ReasonWaitingForFirstMember
	if isNew && len(v.members) == 0 {
		setProblem(group, s, lbv1alpha1.ConditionUnowned, lbv1alpha1.ReasonWaitingForFirstMember, "the group waits for its first member")
		return
	}
	if isNew && before != nil {
		before.LastTransitionTime = metav1.Now() // the wait does not count as time without an owner
	}
	switch {
	case sum.unowned.Empty():
		setProblem(group, s, lbv1alpha1.ConditionUnowned, lbv1alpha1.ReasonAllOwned, "")
	case sum.members == 0:
		setProblem(group, s, lbv1alpha1.ConditionUnowned, lbv1alpha1.ReasonNoMembers, "no member holds a Lease")
	default:
		setProblem(group, s, lbv1alpha1.ConditionUnowned, lbv1alpha1.ReasonHandoff,
			fmt.Sprintf("%d shards wait for an owner", sum.unowned.Len()))
	}
}

// reportRefusal writes why the group is not accepted. The members keep what they have. They are still counted, as a replica decides by
// that number whether it may join.
func (r *reporter) reportRefusal(ctx context.Context, group *lbv1alpha1.WatchGroup, why *refusal) error {
	held, err := countHeldLeases(ctx, r.client)
	if err != nil {
		return err
	}
	return r.patchStatus(ctx, group, func(s *lbv1alpha1.WatchGroupStatus) {
		s.Members = held[client.ObjectKeyFromObject(group)]
		set(group, s, metav1.Condition{Type: lbv1alpha1.ConditionAccepted, Status: metav1.ConditionFalse,
			Reason: why.reason, Message: why.message})
	})
}

func set(group *lbv1alpha1.WatchGroup, s *lbv1alpha1.WatchGroupStatus, c metav1.Condition) {
	c.ObservedGeneration = group.Generation
	meta.SetStatusCondition(&s.Conditions, c)
}

// setProblem sets a condition that is True if there is a problem. The message describes it; it is empty otherwise.
func setProblem(group *lbv1alpha1.WatchGroup, s *lbv1alpha1.WatchGroupStatus, condition, reason, message string) {
	status := metav1.ConditionFalse
	if message != "" {
		status = metav1.ConditionTrue
	}
	set(group, s, metav1.Condition{Type: condition, Status: status, Reason: reason, Message: message})
}

// patchStatus changes the status, and writes it if it is different.
func (r *reporter) patchStatus(ctx context.Context, group *lbv1alpha1.WatchGroup,
	change func(*lbv1alpha1.WatchGroupStatus)) error {
	before := group.DeepCopy()
	group.Status.TransferableResources = transferable(r.client.RESTMapper(), group, r.groups)
	group.Status.ObservedGeneration = group.Generation
	change(&group.Status)
	r.metrics.record(group)
	if equality.Semantic.DeepEqual(before.Status, group.Status) {
		return nil
	}
	if err := r.client.Status().Patch(ctx, group, client.MergeFrom(before)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("status of WatchGroup %s: %w", name(group), err)
	}
	return nil
}
