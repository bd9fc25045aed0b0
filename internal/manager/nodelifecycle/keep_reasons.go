package nodelifecycle

import (
	"context"
	"fmt"
	"maps"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/removal/drain"
	"github.com/drover-sh/drover/internal/removal/keepreason"
)

// pause is the wait before a write. Most stays end because a drain begins, and a write at that moment would make the cordon fail with a
// conflict. Stays that are shorter cause no write.
const pause = 2 * time.Second

// SetupKeepReasons adds the controller. It has one worker, so that its writes never queue in front of those of a drain.
func SetupKeepReasons(env operator.Env, feed *fleetclient.Feed) error {
	r := &keepReasonReconciler{client: env.GetClient(), state: feed.Current}
	keys := operator.NewKeys("stays")
	onNode := func(node client.Object) {
		if _, differs := r.wanted(node.(*corev1.Node)); differs {
			keys.AddAfter(operator.Request(node.GetName()), pause)
		}
	}
	feed.OnChange(func(c fleetclient.Change) {
		if c.NewSession || !maps.Equal(c.Stays, c.Before.Stays) {
			operator.Each(env, &corev1.NodeList{}, onNode)
		}
	})
	return keys.Controller(env, 1).Watches(&corev1.Node{}, operator.OnEvents(onNode)).Complete(r)
}

// keepReasonReconciler has the names of nodes as its keys.
type keepReasonReconciler struct {
	client client.Client
	state  func() *fleetclient.State
}

// wanted returns the annotation that a node should have, which is empty for none, and whether it has to be written. A node that is being
// drained or deleted is left alone, unless it stays although its machine should end.
func (r *keepReasonReconciler) wanted(node *corev1.Node) (value string, differs bool) {
	state := r.state()
	machine := node.Labels[fleetv1alpha1.LabelMachine]
	if state == nil || machine == "" {
		return "", false
	}
	isLeaving := node.DeletionTimestamp != nil || drain.ReclaimOf(node) != ""
	failsToEnd := state.Drains.Terminating[machine] && state.Stays[machine] != ""
	if isLeaving && !failsToEnd {
		return "", false
	}
	return state.Stays[machine], state.Stays[machine] != node.Annotations[keepreason.Annotation]
}

// Reconcile implements reconcile.Reconciler.
func (r *keepReasonReconciler) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var node corev1.Node
	if err := r.client.Get(ctx, req.NamespacedName, &node); err != nil {
		return ctrl.Result{}, client.IgnoreNotFound(err)
	}
	value, differs := r.wanted(&node)
	if !differs {
		return ctrl.Result{}, nil
	}
	changed := node.DeepCopy()
	metav1.SetMetaDataAnnotation(&changed.ObjectMeta, keepreason.Annotation, value)
	if value == "" {
		delete(changed.Annotations, keepreason.Annotation)
	}
	// After a conflict, the event of the newer version enqueues the node again.
	if err := operator.Patch(ctx, r.client, &node, changed); client.IgnoreNotFound(err) != nil && !apierrors.IsConflict(err) {
		return ctrl.Result{}, fmt.Errorf("writing %s of node %s: %w", keepreason.Annotation, node.Name, err)
	}
	return ctrl.Result{}, nil
}
