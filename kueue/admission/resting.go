package admission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/kueue/internal/flavors"
	"github.com/drover-sh/drover/kueue/internal/lag"
	"github.com/drover-sh/drover/kueue/internal/room"
)

// classConfig is the configuration by which workloads of the ProvisioningRequest class are assessed. The class launches whatever the
// availability is.
var classConfig = fleetv1alpha1.CapacityCheckConfigSpec{
	Mode: fleetv1alpha1.CapacityCheckProvision, MinAvailability: fleetv1alpha1.AvailabilityLow,
}.WithDefaults()

// checkOf returns the check of a course; nil if it was deleted.
func checkOf(c *cluster, of *course) *check {
	if of.Class {
		k := &check{object: &kueue.AdmissionCheck{}, config: classConfig}
		k.object.Name = of.Check
		return k
	}
	if i := slices.IndexFunc(c.checks, func(k *check) bool { return k.object.Name == of.Check }); i >= 0 {
		return c.checks[i]
	}
	return nil
}

// readResting returns the workloads without quota for which the fallback looks for capacity: they are restricted to some flavors, are in a
// back-off, or have just ended one. It also returns those whose course has ended.
func readResting(ctx context.Context, s *workloadStore, c *cluster, now time.Time) (resting []*item, ended []*kueue.Workload, err error) {
	workloads, err := s.sentBack(ctx)
	for _, wl := range workloads {
		if wl.Annotations[annotationCourse] == "" || wl.DeletionTimestamp != nil {
			continue
		}
		is := func(condition string) bool { return apimeta.IsStatusConditionTrue(wl.Status.Conditions, condition) }
		course := courseOf(wl)
		k := checkOf(c, &course)
		switch {
		case is(kueue.WorkloadFinished):
		case is(kueue.WorkloadAdmitted), k == nil, c.queues[course.Queue] == nil, course.LocalQueue != wl.Spec.QueueName,
			!ptr.Deref(wl.Spec.Active, true) && wl.Annotations[annotationQueuedAgain] == "": // deactivated by others
			ended = append(ended, wl)
		case k.problem != "", reserved(wl) && (course.Class || !isRetried(wl, course.Check)):
		case course.Move != nil, !queuedAgainAt(wl).IsZero(), now.Before(course.Requeued.Add(transit)):
			resting = append(resting, restingItem(c, wl, k, course))
		}
	}
	return resting, ended, err
}

func restingItem(c *cluster, wl *kueue.Workload, k *check, course course) *item {
	it := &item{object: wl, check: course.Check, state: &kueue.AdmissionCheckState{}, course: course, resting: true}
	it.w = c.workloadIn(wl, k, it.state, &kueue.Admission{ClusterQueue: kueue.ClusterQueueReference(course.Queue)})
	return it
}

func isRetried(wl *kueue.Workload, check string) bool {
	return slices.ContainsFunc(wl.Status.AdmissionChecks, func(s kueue.AdmissionCheckState) bool {
		return string(s.Name) == check && s.State == kueue.CheckStateRetry
	})
}

// endCourses lifts the restrictions of workloads, so that each starts at the queue's first flavor after a later eviction.
func endCourses(ctx context.Context, s *workloadStore, workloads []*kueue.Workload, now time.Time) error {
	var errs []error
	for _, wl := range workloads {
		after := wl.DeepCopy()
		setCourse(after, course{})
		if courseOf(wl).Move != nil && wl.Status.Admission == nil && ptr.Deref(wl.Spec.Active, true) && !isCopy(wl) {
			deactivate(after, now)
		}
		if err := s.patch(ctx, wl, after); lag.IgnoreStale(err) != nil {
			errs = append(errs, fmt.Errorf("lifting the restriction of flavors of workload %s: %w", client.ObjectKeyFromObject(wl), err))
		}
	}
	return errors.Join(errs...)
}

// writeCourse writes a decision of the fallback for a workload that has no state of the check to be written: it has no quota, or its check is
// Kueue's own. A change of the workload meanwhile is no error: it triggers the next pass.
func writeCourse(ctx context.Context, s *workloadStore, it *item, d Decision, now time.Time) (err error) {
	wl := it.object
	if cond, changed := chosen(&cluster{}, it, d, now); d.options != "" && changed {
		after := wl.DeepCopy()
		apimeta.RemoveStatusCondition(&after.Status.Conditions, cond.Type)
		after.Status.Conditions = append(after.Status.Conditions, cond)
		wl, err = after, s.patchStatus(ctx, wl, after)
	}
	if err == nil && d.State == kueue.CheckStateRetry {
		err = s.sendBack(ctx, wl, d, retriesOf(wl), now)
	}
	if lag.IgnoreStale(err) != nil {
		return fmt.Errorf("writing the flavors of workload %s: %w", it.w.Name, err)
	}
	return nil
}

// heldInTransit returns the pods of the workloads that move, in the flavors to which they go.
func heldInTransit(c *cluster, resting []*item, now time.Time) (held []room.Holding) {
	for _, it := range resting {
		if !it.course.inTransit(now) || inBackoff(it.object, now) {
			continue
		}
		q, _ := queueOf(c, it.course.Queue)
		choices, _ := choicesFor(q, it, &it.course)
		if i := slices.IndexFunc(choices, func(to flavors.Choice) bool { return to.Name() == it.course.Move.To }); i >= 0 {
			w := movedTo(c, it, &it.course, choices[i])
			held = append(held, room.Holding{PodSets: w.forRoom(w.concerned())})
		}
	}
	return held
}

// paused reports whether the workload is in a back-off, or has not been activated after it yet. A move also deactivates it, for a moment.
func (it *item) paused(now time.Time) bool {
	due := queuedAgainAt(it.object)
	return due.After(now) || !due.IsZero() && (it.course.Move == nil || due.After(it.course.Moved))
}
