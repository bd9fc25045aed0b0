package admission

import (
	"context"
	"fmt"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	kueue "sigs.k8s.io/kueue/apis/kueue/v1beta2"

	"github.com/drover-sh/drover/internal/kueue/booking"
	"github.com/drover-sh/drover/internal/kueue/checks"
	"github.com/drover-sh/drover/internal/kueue/fence"
	"github.com/drover-sh/drover/internal/kueue/podsets"
	"github.com/drover-sh/drover/internal/kueue/workloads"
)

// podIndex indexes the workloads that have passed a check, by the names and UIDs with which their pods refer to them.
const podIndex = "checkedPods"

// CheckedPods finds the pods whose workload has passed Drover's admission check or its ProvisioningRequest class. Such a pod has to get a
// node, whichever scheduler it has, so drover-manager's back-stop asks Has which further pods it serves.
type CheckedPods struct {
	mgr manager.Manager

	mu      sync.Mutex
	indexed bool
}

// NewCheckedPods returns a CheckedPods that reads mgr's cache. Kueue's CRDs must be installed.
func NewCheckedPods(mgr manager.Manager) *CheckedPods { return &CheckedPods{mgr: mgr} }

// Has reports whether the pod is one of them.
func (c *CheckedPods) Has(ctx context.Context, pod *corev1.Pod) (bool, error) {
	if err := c.addIndex(ctx); err != nil {
		return false, fmt.Errorf("indexing workloads by their pods: %w", err)
	}
	return isChecked(ctx, c.mgr.GetClient(), pod)
}

// addIndex adds the index at the first call. With an index from its start, the manager would wait for Kueue before it runs any controller.
func (c *CheckedPods) addIndex(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.indexed {
		return nil
	}
	err := c.mgr.GetFieldIndexer().IndexField(ctx, &kueue.Workload{}, podIndex, keysOfWorkload)
	c.indexed = err == nil
	return err
}

// isChecked looks for the pod's workload. The pod's annotations alone prove nothing, as they stay in a copy of its job.
// The pods of a checked workload get nodes whatever their scheduler is: a reservation for which nobody launches would block the stock.
func isChecked(ctx context.Context, cache client.Reader, pod *corev1.Pod) (bool, error) {
	if fence.HasApplied(&pod.Spec) {
		return false, nil
	}
	for key := range workloads.KeysOfPod(pod) {
		var list kueue.WorkloadList
		err := cache.List(ctx, &list, client.InNamespace(pod.Namespace), client.MatchingFields{podIndex: key}, client.UnsafeDisableDeepCopy)
		if err != nil {
			return false, fmt.Errorf("looking for the workload of pod %s: %w", client.ObjectKeyFromObject(pod), err)
		}
		for i := range list.Items {
			if workloads.IsOfOtherJob(pod, &list.Items[i]) {
				continue
			}
			if passed, err := hasPassedDrover(ctx, cache, &list.Items[i]); passed || err != nil {
				return passed, err
			}
		}
	}
	return false, nil
}

// keysOfWorkload returns the keys of a workload in podIndex. It has none unless it has quota and a check that is Ready.
func keysOfWorkload(object client.Object) []string {
	wl := object.(*kueue.Workload)
	// The pods of an elastic job go on while the workload that replaces this one waits.
	if (!workloads.HasActiveQuota(wl) && !podsets.Replaced(wl)) || !slices.ContainsFunc(wl.Status.AdmissionChecks, isReady) {
		return nil
	}
	return workloads.KeysOf(wl)
}

func isReady(state kueue.AdmissionCheckState) bool { return state.State == kueue.CheckStateReady }

// hasPassedDrover reports whether the check or the class is Ready for a workload. That is also possible without a reservation: the workload may have
// run before the check was added, or need none of the managedResources of the class.
func hasPassedDrover(ctx context.Context, cache client.Reader, wl *kueue.Workload) (bool, error) {
	for _, state := range wl.Status.AdmissionChecks {
		if !isReady(state) {
			continue
		}
		if is, err := isOfDrover(ctx, cache, string(state.Name)); is || client.IgnoreNotFound(err) != nil {
			return is, err
		}
	}
	return false, nil
}

// isOfDrover reports whether an AdmissionCheck is Drover's, or asks its class.
func isOfDrover(ctx context.Context, cache client.Reader, name string) (bool, error) {
	var check kueue.AdmissionCheck
	if err := cache.Get(ctx, client.ObjectKey{Name: name}, &check); err != nil {
		return false, fmt.Errorf("reading AdmissionCheck %s: %w", name, err)
	}
	if check.Spec.ControllerName == checks.ControllerName {
		return true, nil
	}
	config, err := booking.ConfigOf(ctx, cache, name)
	return config.ProvisioningClassName == booking.ClassName, err
}
