package workloads

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/expectations"
	"github.com/drover-sh/drover/internal/kueue/flavors"
)

// LabelParent marks a workload for which Kueue makes variants. Kueue runs no checks for it.
const LabelParent = "kueue.x-k8s.io/concurrent-admission-parent"

// IsParent reports whether Kueue makes variants of the workload.
func IsParent(wl *kueue.Workload) bool { return wl.Labels[LabelParent] == "true" }

// UpdateParent gives the updates of a variant that is about to pass the check to its parent. Kueue starts the job with the variant's
// admission, but with the parent's updates. Without them the pods would lack their tolerations, and would not take over the
// CapacityRequests, for which the nodes would be launched a second time.
func (s *Store) UpdateParent(ctx context.Context, variant *kueue.Workload, check string, updates []kueue.PodSetUpdate, now time.Time) error {
	parent := &kueue.Workload{}
	key := client.ObjectKey{Namespace: variant.Namespace, Name: metav1.GetControllerOfNoCopy(variant).Name}
	if err := s.client.Get(ctx, key, parent); err != nil {
		return fmt.Errorf("reading the parent of workload %s: %w", client.ObjectKeyFromObject(variant), err)
	}
	parent = s.written.Newest(parent)
	states := parent.Status.AdmissionChecks
	i := slices.IndexFunc(states, func(s kueue.AdmissionCheckState) bool { return string(s.Name) == check })
	if i >= 0 && equality.Semantic.DeepEqual(states[i].PodSetUpdates, updates) {
		return nil
	}
	var steps [][]kueue.AdmissionCheckState
	if i >= 0 { // the updates of a Ready check cannot be changed
		states = slices.Delete(slices.Clone(states), i, i+1)
		steps = append(steps, states)
	}
	steps = append(steps, append(slices.Clone(states), kueue.AdmissionCheckState{
		Name: kueue.AdmissionCheckReference(check), State: kueue.CheckStateReady, LastTransitionTime: metav1.NewTime(now),
		Message: "has the updates for the pods from the variant that passed the check last", PodSetUpdates: updates,
	}))
	for _, step := range steps {
		after := parent.DeepCopy()
		after.Status.AdmissionChecks = step
		if err := s.PatchStatus(ctx, parent, after); err != nil {
			return fmt.Errorf("writing check %s of workload %s: %w", check, key, err)
		}
		parent = after
	}
	return nil
}

// DeactivateParent deactivates the parent of a variant, unless it is admitted. It returns the parent if it has changed it.
func (s *Store) DeactivateParent(ctx context.Context, variant *kueue.Workload) (*kueue.Workload, error) {
	key := client.ObjectKey{Namespace: variant.Namespace, Name: flavors.Parent(variant).Name}
	parent := &kueue.Workload{}
	if err := s.client.Get(ctx, key, parent); err != nil {
		return nil, client.IgnoreNotFound(err)
	}
	if !IsParent(parent) || !ptr.Deref(parent.Spec.Active, true) || parent.Status.Admission != nil {
		return nil, nil
	}
	after := parent.DeepCopy()
	after.Spec.Active = ptr.To(false)
	if err := s.patch(ctx, parent, after); expectations.IgnoreStale(err) != nil {
		return nil, fmt.Errorf("deactivating workload %s: %w", key, err)
	} else if err != nil {
		return nil, nil // its change triggers the next pass
	}
	return after, nil
}
