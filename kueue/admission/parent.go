package admission

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/kueue/internal/flavors"
	"github.com/drover-sh/drover/kueue/internal/lag"
)

// labelParent marks a workload for which Kueue makes variants. Kueue runs no checks for it.
const labelParent = "kueue.x-k8s.io/concurrent-admission-parent"

func isParent(wl *kueue.Workload) bool { return wl.Labels[labelParent] == "true" }

// updateParent gives the updates of a variant that is about to pass the check to its parent. Kueue starts the job with the variant's
// admission, but with the parent's updates. Without them the pods would lack their tolerations, and would not take over the
// CapacityRequests, for which the nodes would be launched a second time.
func updateParent(ctx context.Context, s *workloadStore, it *item, d Decision, now time.Time) error {
	if parentOf(it.object) == "" || d.State != kueue.CheckStateReady || it.w.Running {
		return nil
	}
	parent, key := &kueue.Workload{}, client.ObjectKey{Namespace: it.object.Namespace, Name: metav1.GetControllerOfNoCopy(it.object).Name}
	if err := s.client.Get(ctx, key, parent); err != nil {
		return fmt.Errorf("reading the parent of workload %s: %w", it.w.Name, err)
	}
	parent = s.written.Newest(parent)
	states := parent.Status.AdmissionChecks
	i := slices.IndexFunc(states, func(s kueue.AdmissionCheckState) bool { return string(s.Name) == it.check })
	if i >= 0 && equality.Semantic.DeepEqual(states[i].PodSetUpdates, d.Updates) {
		return nil
	}
	var steps [][]kueue.AdmissionCheckState
	if i >= 0 { // the updates of a Ready check cannot be changed
		states = slices.Delete(slices.Clone(states), i, i+1)
		steps = append(steps, states)
	}
	steps = append(steps, append(slices.Clone(states), kueue.AdmissionCheckState{
		Name: kueue.AdmissionCheckReference(it.check), State: kueue.CheckStateReady, LastTransitionTime: metav1.NewTime(now),
		Message: "has the updates for the pods from the variant that passed the check last", PodSetUpdates: d.Updates,
	}))
	for _, step := range steps {
		after := parent.DeepCopy()
		after.Status.AdmissionChecks = step
		if err := s.patchStatus(ctx, parent, after); err != nil {
			return fmt.Errorf("writing check %s of workload %s: %w", it.check, key, err)
		}
		parent = after
	}
	return nil
}

// rejectParent deactivates the parent of a variant, as Kueue does with a rejected workload. A rejected variant it would activate again.
func (p *Pass) rejectParent(ctx context.Context, it *waiter, d Decision) error {
	key, parent := client.ObjectKey{Namespace: it.object.Namespace, Name: flavors.Parent(it.object).Name}, &kueue.Workload{}
	if err := p.client.Get(ctx, key, parent); err != nil {
		return client.IgnoreNotFound(err)
	}
	if it.w.hasPods || !isParent(parent) || !ptr.Deref(parent.Spec.Active, true) || parent.Status.Admission != nil {
		return nil
	}
	after := parent.DeepCopy()
	after.Spec.Active = ptr.To(false)
	if err := p.workloads.patch(ctx, parent, after); lag.IgnoreStale(err) != nil {
		return fmt.Errorf("deactivating workload %s: %w", key, err)
	} else if err == nil {
		why, _, _ := strings.Cut("deactivated, as no variant can run: "+d.Message, nextCheckText)
		p.recorder.Eventf(after, nil, corev1.EventTypeWarning, d.Reason, "AdmissionCheckRejected", "%s", strings.ToValidUTF8(why[:min(len(why), maxMessage)], ""))
	}
	return nil
}
