package capacityrequest

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/klog/v2"
	fwk "k8s.io/kube-scheduler/framework"
	"k8s.io/utils/clock"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/demand"
	"github.com/drover-sh/drover/internal/scheduling/exclusions"
)

// duePeriod is how often the pods with an outdated answer are activated.
const duePeriod = 2 * time.Second

// asking keeps the exclusions in the requests of pending pods up to date.
type asking struct {
	*exclusions.FilterRunner
	writer    *demand.Writer
	activator fwk.PodActivator
	pending   func(*corev1.Pod) bool
	clock     clock.WithTicker
	logger    klog.Logger
}

// ask asks the filters about new nodes for the pod. If the answer has changed, it also updates the requests of equal pods, as PlannedNodes
// keeps these out of the queue.
func (a *asking) ask(ctx context.Context, state fwk.CycleState, pod *corev1.Pod, statuses fwk.NodeToStatusReader) {
	// If a PreFilter plugin has rejected the pod, no node has a status of its own, and the state lacks what the filters read.
	if explicit, ok := statuses.(explicitStatuses); state == nil || !ok || explicit.Len() == 0 {
		return
	}
	if capacity.IsDaemonPod(pod) {
		return // it gets no request
	}
	for _, changed := range a.Ask(ctx, state, pod) {
		a.writer.Verify(changed)
	}
}

func (a *asking) run(ctx context.Context) {
	ticker := a.clock.NewTicker(duePeriod)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C():
		}
		if due := a.Due(a.pending); len(due) > 0 {
			a.activator.Activate(a.logger, due)
		}
	}
}
