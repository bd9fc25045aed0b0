package capacityrequest

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/demand"
	"github.com/drover-sh/drover/internal/demand/exclusions"
	"github.com/drover-sh/drover/internal/demand/fromscheduler"
)

// outdatedCheckPeriod is how often the plugin looks for pods whose exclusions may be outdated.
const outdatedCheckPeriod = 2 * time.Second

// exclusionUpdater keeps the exclusions in pending pods' CapacityRequests up to date. An exclusion describes new nodes that the scheduler's
// Filter plugins would reject for the pod.
type exclusionUpdater struct {
	filterRunner   *exclusions.FilterRunner
	writer         *demand.Writer
	activator      fwk.PodActivator
	isStillPending func(*corev1.Pod) bool
	clock          clock.WithTicker
	logger         klog.Logger
}

// update runs the Filter plugins for the pod on templates of new nodes. If the result has changed, it also updates the requests of
// equivalent pods. Those pods may not reach PostFilter themselves, because PlannedNodes keeps them out of the queue.
func (u *exclusionUpdater) update(ctx context.Context, state fwk.CycleState, pod *corev1.Pod, statuses fwk.NodeToStatusReader) {
	if state == nil || !fromscheduler.FiltersHaveRun(statuses) {
		return // the Filter plugins need the state that all PreFilter plugins write
	}
	if podneeds.IsDaemonPod(pod) {
		return // a DaemonSet's pod gets no request
	}
	for _, changedPod := range u.filterRunner.Ask(ctx, state, pod) {
		u.writer.Verify(changedPod)
	}
}

// run periodically activates the pods whose exclusions may be outdated, so that their next scheduling cycle recomputes the exclusions. It
// returns when ctx ends.
func (u *exclusionUpdater) run(ctx context.Context) {
	ticker := u.clock.NewTicker(outdatedCheckPeriod)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C():
		}
		if outdated := u.filterRunner.Due(u.isStillPending); len(outdated) > 0 {
			u.activator.Activate(u.logger, outdated)
		}
	}
}
