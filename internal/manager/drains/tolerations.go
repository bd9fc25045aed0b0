package drains

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/util/retry"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// This file keeps the descheduler from evicting pods because of Drover's taints. The pods of a node get tolerations before the node gets
// the taint. A controller adds them to the pods that were missed, such as a pod that was bound at the same moment.

// tolerateBeforeTaint adds the tolerations to the pods of a node. A failure does not prevent the taint: otherwise a webhook that refuses
// updates of one tenant's pods would keep the node for ever. The controller tries again.
func (c *actor) tolerateBeforeTaint(ctx context.Context, node string) {
	if err := c.addTolerations(ctx, node); err != nil {
		ctrl.LoggerFrom(ctx).Info("A descheduler may evict pods because of the node's taint", "reason", err.Error())
	}
}

// addTolerations adds the tolerations to each pod of a node that lacks them. It goes on after errors, and returns all of them.
func (c *actor) addTolerations(ctx context.Context, node string) error {
	pods, err := operator.PodsOn(ctx, c.client, node)
	if err != nil {
		return err
	}
	pods = slices.DeleteFunc(pods, func(pod *corev1.Pod) bool { return !drain.LacksTolerations(pod) })
	ctx, cancel := context.WithTimeout(ctx, c.evictionTimeout) // no drain starts while a cordon waits for a slow webhook
	defer cancel()
	errs := make([]error, len(pods))
	workqueue.ParallelizeUntil(ctx, evictWorkers, len(pods), func(i int) { errs[i] = c.addTolerationsToPod(ctx, pods[i]) })
	return errors.Join(append(errs, ctx.Err())...)
}

// addTolerationsToPod reads the pod again after a conflict, because the kubelet often updates a pod that is starting.
func (c *actor) addTolerationsToPod(ctx context.Context, listed *corev1.Pod) error {
	key := client.ObjectKeyFromObject(listed)
	err := retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		var pod corev1.Pod
		if err := c.client.Get(ctx, key, &pod); err != nil {
			return err
		}
		if pod.UID != listed.UID || !drain.LacksTolerations(&pod) {
			return nil
		}
		return c.patchPod(ctx, &pod, eviction.AddDrainTolerations)
	})
	if client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("adding tolerations to pod %s: %w", key, err)
	}
	return nil
}

// setupTolerations adds the controller for the pods that lack the tolerations although their node has a taint. Its keys are node names.
func setupTolerations(env operator.Env, feed *fleetclient.Feed, c *actor) error {
	keys := operator.NewKeys("tolerations")
	needsTolerations := func(ctx context.Context, name string) bool {
		var node corev1.Node
		if c.client.Get(ctx, client.ObjectKey{Name: name}, &node, client.UnsafeDisableDeepCopy) != nil {
			return false
		}
		var instructions []*drain.Instruction
		if state := feed.Current(); state != nil {
			instructions = state.Drains.Instructions
		}
		return drain.NeedsTolerations(&node, instructions)
	}
	return keys.Controller(env, operator.Workers).
		Watches(&corev1.Node{}, operator.OnEvents(func(node *corev1.Node) {
			if drain.ReclaimOf(node) != "" || drain.Closed(node) {
				keys.Enqueue(node.Name)
			}
		})).
		Watches(&corev1.Pod{}, operator.OnEvents(func(pod *corev1.Pod) {
			// If the cache does not have the node's taint yet, the node's own event adds the key.
			if drain.LacksTolerations(pod) && needsTolerations(context.Background(), pod.Spec.NodeName) {
				keys.Enqueue(pod.Spec.NodeName)
			}
		})).
		Complete(reconcile.Func(func(ctx context.Context, request ctrl.Request) (ctrl.Result, error) {
			if !needsTolerations(ctx, request.Name) {
				return ctrl.Result{}, nil
			}
			return ctrl.Result{}, c.addTolerations(ctx, request.Name)
		}))
}
