package nodelifecycle

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/removal/retire"
)

// write carries out the writes of a step. It returns when the cache has them, so that the next step does not repeat them.
func (s *stepper) write(ctx context.Context, out retire.Output) {
	c := s.env.GetClient()
	errs := make([]error, len(out.Nodes))
	workqueue.ParallelizeUntil(ctx, operator.Workers, len(errs), func(i int) {
		errs[i] = operator.Patch(ctx, c, out.Nodes[i].Node, out.Nodes[i].Result())
	})
	for i, w := range out.Nodes {
		if s.finish(ctx, w.Node, w.Node.Name, errs[i]) == operator.Success {
			ctrl.LoggerFrom(ctx).V(1).Info("Changed the taint or annotation of a scale-down candidate", "node", w.Node.Name, "retiring", w.Figures != nil)
		}
	}
	errs = make([]error, len(out.Pods))
	workqueue.ParallelizeUntil(ctx, operator.Workers, len(errs), func(i int) {
		errs[i] = operator.Patch(ctx, c, out.Pods[i].Pod, out.Pods[i].Result())
	})
	for i, w := range out.Pods {
		s.env.Metrics.DeletionCostWrites.WithLabelValues(w.Change.String(), s.finish(ctx, w.Pod, w.Pod.Spec.NodeName, errs[i])).Inc()
	}
}

// finish has a failed write repeated, and returns its result for the metrics.
func (s *stepper) finish(ctx context.Context, object client.Object, node string, err error) string {
	switch {
	case err == nil:
		return operator.Success
	case apierrors.IsConflict(err) || apierrors.IsNotFound(err):
		s.marker.Touch(node) // the event of the newer version requests the step
		return "conflict"
	case ctx.Err() == nil:
		ctrl.LoggerFrom(ctx).Error(err, "Changing the taint or annotations of a scale-down candidate or its pod",
			"node", node, "object", client.ObjectKeyFromObject(object))
	}
	s.marker.Refused(s.env.Clock.Now(), object.GetUID(), node)
	return operator.Error
}
