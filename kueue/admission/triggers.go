package admission

import (
	"context"
	"slices"
	"sync/atomic"

	apimeta "k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/util/sets"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/flavors"
	"github.com/drover-sh/drover/internal/kueue/pass"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// triggers selects the events that need a pass, so that queues without a check for capacity cause none.
//
// No event is lost, because a pass widens the selection before it reads the objects, and a cache has an object before it sends the event.
type triggers struct {
	// checks has the names of the checks for capacity that the last pass has read.
	checks atomic.Pointer[sets.Set[string]]
	// idle is true between passes while no unfinished workload concerns the check.
	idle atomic.Bool
	// openRequests is true if the last pass has found a ProvisioningRequest that may still need a decision.
	openRequests atomic.Bool
}

func (t *triggers) reset() {
	t.checks.Store(nil)
	t.idle.Store(false)
}

// beginPass widens the selection. It has to be called before the pass reads any other object. class may be nil.
func (t *triggers) beginPass(ctx context.Context, class requestClass) error {
	t.idle.Store(false)
	if class == nil {
		return nil
	}
	open, err := class.HasOpenRequests(ctx)
	if err != nil {
		return err
	}
	t.openRequests.Store(open)
	return nil
}

// setChecks has to be called before the workloads and the queues of the snapshot are read.
func (t *triggers) setChecks(s *pass.Snapshot) {
	names := sets.New(s.ClassChecks...)
	for _, check := range s.Checks {
		names.Insert(check.Object.Name)
	}
	t.checks.Store(&names)
}

// endPass notes whether the next pass would have anything to decide.
func (t *triggers) endPass(all []kueue.Workload) {
	for i := range all {
		if t.concernsWorkload(&all[i]) && !apimeta.IsStatusConditionTrue(all[i].Status.Conditions, kueue.WorkloadFinished) {
			return
		}
	}
	t.idle.Store(true)
}

func (t *triggers) isForCapacity(check kueue.AdmissionCheckReference) bool {
	names := t.checks.Load()
	return names == nil || names.Has(string(check))
}

// concernsWorkload reports whether a pass decides about a workload, or keeps capacity for it. Other workloads matter only through their pods.
func (t *triggers) concernsWorkload(wl *kueue.Workload) bool {
	if workloads.IsSentBack(wl) || flavors.Parent(wl) != nil {
		return true
	}
	if wl.Status.Admission == nil && !workloads.Interrupted(wl) {
		return false
	}
	return slices.ContainsFunc(wl.Status.AdmissionChecks, func(state kueue.AdmissionCheckState) bool { return t.isForCapacity(state.Name) })
}

func (t *triggers) workload(o client.Object) bool { return t.concernsWorkload(o.(*kueue.Workload)) }

// queue reports whether a ClusterQueue has a check for capacity.
func (t *triggers) queue(o client.Object) bool {
	strategy := o.(*kueue.ClusterQueue).Spec.AdmissionChecksStrategy
	return strategy != nil && slices.ContainsFunc(strategy.AdmissionChecks, func(rule kueue.AdmissionCheckStrategyRule) bool {
		return t.isForCapacity(rule.Name)
	})
}

// busy selects all events, unless the check has nothing to decide.
func (t *triggers) busy(client.Object) bool { return !t.idle.Load() }

// classIsBusy selects all events while the ProvisioningRequest class has something to decide.
func (t *triggers) classIsBusy(client.Object) bool { return t.openRequests.Load() }
