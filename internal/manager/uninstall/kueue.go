package uninstall

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/quota"
	"github.com/drover-sh/drover/internal/kueue/waiting"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// kueueObjects are the objects that show which queues wait for Drover.
type kueueObjects struct {
	queues  kueue.ClusterQueueList
	checks  kueue.AdmissionCheckList
	configs kueue.ProvisioningRequestConfigList
}

// blockedQueues returns the ClusterQueues that admit nothing without the manager, each with the check that waits.
func (o *kueueObjects) blockedQueues(dispatcher bool) (names []string) {
	waits := map[kueue.AdmissionCheckReference]bool{}
	for i := range o.checks.Items {
		check := &o.checks.Items[i]
		waits[kueue.AdmissionCheckReference(check.Name)] = o.waitsForManager(&check.Spec, dispatcher)
	}
	for i := range o.queues.Items {
		queue := &o.queues.Items[i]
		if queue.Spec.AdmissionChecksStrategy == nil {
			continue
		}
		for _, rule := range queue.Spec.AdmissionChecksStrategy.AdmissionChecks {
			if waits[rule.Name] {
				names = append(names, fmt.Sprintf("%s (AdmissionCheck %s)", queue.Name, rule.Name))
			}
		}
	}
	return names
}

func (o *kueueObjects) waitsForManager(check *kueue.AdmissionCheckSpec, dispatcher bool) bool {
	switch check.ControllerName {
	case checks.ControllerName:
		return true
	case kueue.MultiKueueControllerName:
		return dispatcher
	case kueue.ProvisioningRequestControllerName:
		return check.Parameters != nil && slices.ContainsFunc(o.configs.Items, func(config kueue.ProvisioningRequestConfig) bool {
			return config.Name == check.Parameters.Name && config.Spec.ProvisioningClassName == booking.ClassName
		})
	}
	return false
}

// listKueue returns the objects that it could list, also with an error.
func (r *Remover) listKueue(ctx context.Context) (o *kueueObjects, err error) {
	o = &kueueObjects{}
	for _, list := range []client.ObjectList{&o.queues, &o.checks, &o.configs} {
		if failure := r.Client.List(ctx, list); ignoreAbsentKind(failure) != nil {
			err = errors.Join(err, fmt.Errorf("listing %T: %w", list, failure))
		}
	}
	return o, err
}

// logBlockedQueues names the queues that their owners have to change. Whether to admit workloads without a check is their decision.
func (r *Remover) logBlockedQueues(ctx context.Context) {
	objects, _ := r.listKueue(ctx) // Run has logged that Kueue does not work
	if queues := objects.blockedQueues(false); len(queues) > 0 {
		r.Log.Info("These ClusterQueues admit no workload until you remove the AdmissionCheck from them", "queues", queues)
	}
}

// releaseKueue undoes what the manager has written to Kueue's objects. unlisted has the errors of lists, and err those of writes.
func (r *Remover) releaseKueue(ctx context.Context) (unlisted, err error) {
	for _, step := range []func(context.Context) (unlisted, err error){r.deactivateChecks, r.restoreQuotas, r.releaseWorkloads} {
		listErr, writeErr := step(ctx)
		unlisted = errors.Join(unlisted, listErr)
		err = errors.Join(err, writeErr)
	}
	return unlisted, err
}

func (r *Remover) restoreQuotas(ctx context.Context) (unlisted, err error) {
	return quota.Restore(ctx, r.Client)
}

// deactivateChecks makes Kueue say why a queue admits nothing. With an active check, its workloads would hold quota and wait in silence.
func (r *Remover) deactivateChecks(ctx context.Context) (unlisted, err error) {
	var all kueue.AdmissionCheckList
	if err := r.Client.List(ctx, &all); ignoreAbsentKind(err) != nil {
		return fmt.Errorf("listing AdmissionChecks: %w", err), nil
	}
	return nil, forEach(ctx, all.Items, func(ctx context.Context, read kueue.AdmissionCheck) error {
		check := read.DeepCopy()
		inactive := metav1.Condition{Type: kueue.AdmissionCheckActive, Status: metav1.ConditionFalse, ObservedGeneration: check.Generation,
			Reason: "Uninstalled", Message: "Drover's manager is uninstalled. Remove this check from the ClusterQueues"}
		if check.Spec.ControllerName != checks.ControllerName || !meta.SetStatusCondition(&check.Status.Conditions, inactive) {
			return nil
		}
		if err := r.Client.Status().Patch(ctx, check, changeOf(&read)); err != nil {
			return fmt.Errorf("making AdmissionCheck %s inactive: %w", read.Name, err)
		}
		return nil
	})
}

// releaseWorkloads ends the back-offs and the moves to other flavors, which only the manager would end. It also undoes the moves
// to the front of a queue, and removes the shown starts.
func (r *Remover) releaseWorkloads(ctx context.Context) (unlisted, err error) {
	for next := ""; ; {
		var page kueue.WorkloadList
		if failure := r.Client.List(ctx, &page, client.Limit(pageSize), client.Continue(next)); ignoreAbsentKind(failure) != nil {
			return fmt.Errorf("listing Workloads: %w", failure), err
		}
		err = errors.Join(err, forEach(ctx, page.Items, r.releaseWorkload))
		next = page.Continue
		if next == "" {
			return nil, err
		}
	}
}

// releaseWorkload writes the status first: without its annotations, a later run would not find the workload.
func (r *Remover) releaseWorkload(ctx context.Context, read kueue.Workload) error {
	now := time.Now()
	released := waiting.Released(workloads.Released(&read, now), now)
	if equality.Semantic.DeepEqual(&read, released) {
		return nil
	}
	key := client.ObjectKeyFromObject(released)
	written := read.DeepCopy()
	if !equality.Semantic.DeepEqual(read.Status, released.Status) {
		written.Status = released.Status
		if err := r.Client.Status().Patch(ctx, written, changeOf(&read)); err != nil {
			return fmt.Errorf("writing the status of workload %s: %w", key, err)
		}
	}
	before := written.DeepCopy()
	written.Annotations = released.Annotations
	written.Spec.Active = released.Spec.Active
	if err := r.Client.Patch(ctx, written, changeOf(before)); err != nil {
		return fmt.Errorf("removing the annotations of workload %s: %w", key, err)
	}
	r.Log.Info("Released a workload", "workload", key)
	return nil
}
