package watchgroup

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/log"

	lbv1alpha1 "github.com/drover-sh/drover/api/loadbalance/v1alpha1"
	"github.com/drover-sh/drover/internal/sharding"
	"github.com/drover-sh/drover/internal/sharding/wire"
)

const (
	// labelGrace is how old an unlabelled object is before it is reported: an object without an owner whose name the API server
	// generates is always unlabelled for a moment.
	labelGrace = 3 * time.Second
	// unownedGrace is how long Virtual Nodes have no owner before their objects are counted, and countPeriod is how often they are
	// counted from then on.
	unownedGrace = 10 * time.Second
	countPeriod  = 30 * time.Second
)

// A state is what the backfill knows about the objects of a resource.
type state struct {
	// buckets is the division of Virtual Nodes by which all objects have been checked, zero if they have not been.
	buckets sharding.Buckets
	// pending counts the objects that take part and have no valid label, and oldest is the first creation time of them.
	pending int
	oldest  time.Time
	// labelled and unlabelled are whether there are such objects. Unlabelled ones count only in namespaces that a group covers, and may
	// not take part.
	labelled, unlabelled bool
	err                  string
}

func (s *state) add(pending int, oldest time.Time) {
	s.pending += pending
	if s.oldest.IsZero() || (!oldest.IsZero() && oldest.Before(s.oldest)) {
		s.oldest = oldest
	}
}

// states returns the state of each resource.
func (b *Backfill) states(now time.Time) map[schema.GroupResource]state {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := make(map[schema.GroupResource]state)
	for gr, err := range b.failed {
		all[gr] = state{err: err.Error()}
	}
	for gr, f := range b.feeds {
		s := f.audit.invalid
		s.labelled = f.labelled
		for namespace := range f.unlabelled {
			s.unlabelled = s.unlabelled || b.schemes[gr].optInFor(namespace) != ""
		}
		if f.audit.listed && f.informer.HasSynced() && reflect.DeepEqual(f.audit.scheme, b.schemes[gr]) {
			s.buckets = f.audit.scheme.buckets
		}
		if err := f.persistentError(); err != nil {
			s.err = fmt.Sprintf("resource %s: %v", gr, err)
		}
		for _, created := range f.pending {
			if now.Sub(created) >= labelGrace {
				s.add(1, created)
			}
		}
		all[gr] = s
	}
	return all
}

// labelsFor reports whether the backfill knows that the group has a member.
func (b *Backfill) labelsFor(group *lbv1alpha1.WatchGroup) bool {
	for _, res := range group.Spec.Resources {
		if all, _ := b.current(res.GroupResource()); !all[res.GroupResource()].labelledFor[name(group)] {
			return false
		}
	}
	return true
}

// reportChanges calls Changed if a state has changed since the last call.
func (b *Backfill) reportChanges() {
	now := b.states(time.Now())
	if b.Changed != nil && !maps.Equal(now, b.reported) {
		b.reported = now
		b.Changed()
	}
}

// reportObjects sets the conditions Unlabelled and Empty, and the numbers that belong to them.
func (r *reporter) reportObjects(group *lbv1alpha1.WatchGroup, s *lbv1alpha1.WatchGroupStatus) {
	resources := group.Spec.WithDefaults().Resources
	if len(resources) == 0 || group.Spec.OptIn == lbv1alpha1.OptInNone {
		meta.RemoveStatusCondition(&s.Conditions, lbv1alpha1.ConditionEmpty)
	}
	if group.Spec.OptIn == lbv1alpha1.OptInNone {
		s.UnlabelledObjects = 0
		s.OldestUnlabelled = nil
		setProblem(group, s, lbv1alpha1.ConditionUnlabelled, lbv1alpha1.ReasonNoLabels, "")
		return
	}
	if r.backfill == nil || byRange(group) {
		return
	}
	known := r.backfill.labelsFor(group)
	all := r.backfill.states(time.Now())
	buckets := wire.Buckets(group.Spec)
	var sum state
	for _, res := range resources {
		one := all[res.GroupResource()]
		known = known && one.buckets == buckets
		sum.add(one.pending, one.oldest)
		if sum.err == "" {
			sum.err = one.err
		}
	}
	if sum.err == "" && s.Members == 0 && len(resources) > 0 {
		reportNoLabelling(group, s)
		return
	}
	if sum.err == "" && !known {
		return // keep what the previous coordinator has reported
	}
	s.UnlabelledObjects = int32(sum.pending)
	s.OldestUnlabelled = nil
	if !sum.oldest.IsZero() {
		s.OldestUnlabelled = &metav1.Time{Time: sum.oldest}
	}
	if sum.err != "" {
		set(group, s, metav1.Condition{Type: lbv1alpha1.ConditionUnlabelled, Status: metav1.ConditionUnknown,
			Reason: lbv1alpha1.ReasonBackfillFailed, Message: sum.err})
		return
	}
	reason := lbv1alpha1.ReasonAllLabelled
	message := ""
	if sum.pending > 0 {
		reason = lbv1alpha1.ReasonBackfill
		message = fmt.Sprintf("%d objects carry no valid label, the oldest since %s", sum.pending, sum.oldest.UTC().Format(time.RFC3339))
	}
	setProblem(group, s, lbv1alpha1.ConditionUnlabelled, reason, message)
	if len(resources) > 0 {
		reason, message = whyEmpty(resources, all)
		if reason == lbv1alpha1.ReasonNotOptedIn && group.Spec.OptIn == lbv1alpha1.OptInAnnotated {
			message += "; set spec.optIn to All, too: Annotated applies to all resources"
		}
		setProblem(group, s, lbv1alpha1.ConditionEmpty, reason, message)
	}
}

// reportNoLabelling is reportObjects for a group without a member. The backfill does not examine which of its objects would take part.
func reportNoLabelling(group *lbv1alpha1.WatchGroup, s *lbv1alpha1.WatchGroupStatus) {
	s.UnlabelledObjects = 0
	s.OldestUnlabelled = nil
	set(group, s, metav1.Condition{Type: lbv1alpha1.ConditionUnlabelled, Status: metav1.ConditionUnknown,
		Reason: lbv1alpha1.ReasonNoMembers, Message: "no object is labelled while the group has no member"})
	meta.RemoveStatusCondition(&s.Conditions, lbv1alpha1.ConditionEmpty)
}

// whyEmpty returns reason and message of ConditionEmpty. Unlabelled objects of an Owned resource do not count: they may all belong to
// other controllers, and then there is nothing to change.
func whyEmpty(resources []lbv1alpha1.Resource, all map[schema.GroupResource]state) (reason, message string) {
	var roots, notOptedIn []string
	for _, res := range resources {
		gr := res.GroupResource()
		s := all[gr]
		if s.labelled || s.pending > 0 || (s.unlabelled && res.OptIn == lbv1alpha1.OptInAll) {
			return lbv1alpha1.ReasonObjectsTakePart, ""
		}
		if res.OptIn == lbv1alpha1.OptInOwned {
			continue
		}
		roots = append(roots, gr.String())
		if s.unlabelled {
			notOptedIn = append(notOptedIn, gr.String())
		}
	}
	if len(notOptedIn) == 0 {
		return lbv1alpha1.ReasonNoObjects, "there is no object of " + strings.Join(roots, ", ")
	}
	return lbv1alpha1.ReasonNotOptedIn, fmt.Sprintf("no object of %s takes part: set optIn of the resource to All, or the annotation "+
		"%s: \"true\" on objects", strings.Join(notOptedIn, ", "), sharding.AnnotationLoadBalanced)
}

// countUnowned returns how many objects are in Virtual Nodes without an owner. It counts them when the Virtual Nodes have been without
// an owner for unownedGrace, and again after countPeriod. In between it returns the number in the status.
func (r *reporter) countUnowned(ctx context.Context, group *lbv1alpha1.WatchGroup, t *tracker, v *view, unowned sharding.Set) int32 {
	if unowned.Empty() || r.backfill == nil || group.Spec.OptIn == lbv1alpha1.OptInNone {
		t.counted = 0
		return 0
	}
	c := meta.FindStatusCondition(group.Status.Conditions, lbv1alpha1.ConditionUnowned)
	if c == nil || c.Status != metav1.ConditionTrue {
		v.timer.at(v.timer.now + unownedGrace)
		return 0
	}
	if early := unownedGrace - time.Since(c.LastTransitionTime.Time); early > 0 {
		v.timer.at(v.timer.now + early)
		return group.Status.UnownedObjects
	}
	if next := t.counted + countPeriod; t.counted > 0 && v.timer.now < next {
		v.timer.at(next)
		return group.Status.UnownedObjects
	}
	n, err := r.backfill.countIn(ctx, group, unowned)
	if err != nil {
		log.FromContext(ctx).Error(err, "Counting the objects without an owner")
		return group.Status.UnownedObjects
	}
	t.counted = max(v.timer.now, 1)
	v.timer.at(v.timer.now + countPeriod)
	return n
}

// countIn counts the objects of a group in these Virtual Nodes. It checks each object, as a selector may match more than these.
func (b *Backfill) countIn(ctx context.Context, group *lbv1alpha1.WatchGroup, vns sharding.Set) (n int32, err error) {
	var options metav1.ListOptions
	var in func(*metav1.PartialObjectMetadata) bool
	if ranges, ok := rangesOf(group); ok {
		options.ShardSelector, _ = ranges.Selector(vns)
		in = func(o *metav1.PartialObjectMetadata) bool {
			if ranges.Key == sharding.ShardByUID {
				return vns.Has(ranges.Of(string(o.UID)))
			}
			return vns.Has(ranges.Of(o.Namespace))
		}
	} else {
		buckets := wire.Buckets(group.Spec)
		options.LabelSelector = sharding.LabelVirtualNode
		if s, _ := buckets.Selector(vns); vns.Len() < buckets.V {
			options.LabelSelector = fmt.Sprintf("%s in (%s)", s.Label, strings.Join(s.Values, ","))
		}
		in = func(o *metav1.PartialObjectMetadata) bool {
			vn, err := sharding.ParseVirtualNode(o.Labels[sharding.LabelVirtualNode], buckets.V)
			return err == nil && vns.Has(vn)
		}
	}
	for _, res := range group.Spec.Resources {
		mapping, err := mappingOf(b.Mapper, res.GroupResource())
		if err != nil {
			return 0, err
		}
		if err := b.pages(ctx, mapping, metav1.NamespaceAll, options, func(o *metav1.PartialObjectMetadata) error {
			if covers(group, o.Namespace) && in(o) {
				n++
			}
			return nil
		}); err != nil {
			return 0, err
		}
	}
	return n, nil
}
