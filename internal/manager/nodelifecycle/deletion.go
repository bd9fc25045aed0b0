package nodelifecycle

import (
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
)

// +kubebuilder:rbac:groups="",resources=nodes,verbs=delete

// karpenterFinalizer turns the deletion of a Node into the termination of its instance. Karpenter deletes such Nodes itself.
const karpenterFinalizer = "karpenter.sh/termination"

// SetupDeletion adds the controller.
func SetupDeletion(env operator.Env, feed *fleetclient.Feed) error {
	keys := operator.NewKeys("endednodes")
	onNode := func(node client.Object) {
		if deletable(feed.Current(), node.(*corev1.Node)) {
			keys.Enqueue(node.GetName())
		}
	}
	// Only a new state of the feed starts a deletion. When a Node changes, the last state may be old.
	feed.OnChange(func(c fleetclient.Change) {
		if len(c.Ended) > 0 {
			operator.Each(env, &corev1.NodeList{}, onNode)
		}
	})
	r := &deletionReconciler{client: env.GetClient(), state: feed.Current, recorder: env.GetEventRecorder(operator.EventSource)}
	return keys.AddWorkers(env, 1, r.delete)
}

// deletable reports whether a Node is only what an ended machine has left. A kubelet that runs does not register again, so a Node stays if
// its host is being started as another machine.
func deletable(state *fleetclient.State, node *corev1.Node) bool {
	switch {
	case !state.Ended.Has(state.MachineOf(node)) || !metav1.HasLabel(node.ObjectMeta, fleetv1alpha1.LabelProvisioned):
		return false
	case node.DeletionTimestamp != nil || slices.Contains(node.Finalizers, karpenterFinalizer):
		return false
	}
	return silent(node) && !state.Awaits(node)
}

// silent reports whether the Node's kubelet has stopped reporting. One that reports that it is not Ready still runs.
func silent(node *corev1.Node) bool {
	ready := conditions.OfNode(node, corev1.NodeReady)
	return ready == nil || ready.Status == corev1.ConditionUnknown
}

type deletionReconciler struct {
	client   client.Client
	state    func() *fleetclient.State
	recorder events.EventRecorder
}

func (r *deletionReconciler) delete(ctx context.Context, req ctrl.Request) error {
	node := &corev1.Node{}
	state := r.state()
	if err := r.client.Get(ctx, req.NamespacedName, node); err != nil || !deletable(state, node) {
		return client.IgnoreNotFound(err)
	}
	// Hosts reuse names, and the cache may be behind. After a conflict, the Node is judged again.
	machine := state.MachineOf(node)
	if err := r.client.Delete(ctx, node, client.Preconditions{UID: &node.UID, ResourceVersion: &node.ResourceVersion}); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("deleting node %s of the ended machine %s: %w", node.Name, machine, err))
	}
	ctrl.LoggerFrom(ctx).Info("Deleted the node of an ended machine", "node", node.Name, "machine", machine)
	r.recorder.Eventf(node, nil, corev1.EventTypeNormal, "MachineEnded", "Delete", "The node was deleted, as its machine %s no longer exists", machine)
	return nil
}
