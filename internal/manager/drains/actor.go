package drains

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/client-go/util/retry"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/removal/drain"
)

const (
	// evictionTimeout bounds one call of the Eviction API. It has to be longer than the API server's own retries after conflicts on a
	// PodDisruptionBudget, which take about 11 seconds. An eviction that the client gives up meanwhile uses the budget for two minutes,
	// and does not delete the pod.
	evictionTimeout = 30 * time.Second
	// dryRunTimeout bounds the dry run before a cordon. It is enough for admission policies, which come first. The call takes longer if a
	// PodDisruptionBudget was not observed yet, which does not matter there.
	dryRunTimeout = time.Second
	// evictWorkers is how many pods of a node are evicted at the same time. Evictions with the same PodDisruptionBudget conflict, which
	// delays them.
	evictWorkers = 4
)

// actor carries out actions. It is safe for concurrent use.
type actor struct {
	client client.Client
	// live reads without a cache.
	live            client.Reader
	recorder        events.EventRecorder
	clock           clock.PassiveClock
	metrics         *operator.Metrics
	evictionTimeout time.Duration
}

// carryOut returns when the action has ended.
func (c *actor) carryOut(ctx context.Context, a *drain.Action) error {
	log := ctrl.LoggerFrom(ctx).WithValues("node", a.Node.Name, "machine", a.Node.Labels[fleetv1alpha1.LabelMachine], "reclaim", a.Instruction.ID)
	ctx = ctrl.LoggerInto(ctx, log)
	switch a.Verb {
	case drain.Cordon:
		return c.cordon(ctx, a)
	case drain.Uncordon:
		return c.uncordon(ctx, a)
	case drain.Exclude:
		return c.exclude(ctx, a)
	case drain.Close:
		c.tolerateBeforeTaint(ctx, a.Node.Name)
		return c.announce(ctx, a.Node, drain.MarkClosed, "Closed", "New pods get other nodes, while this one waits for its pods to end, or for its devices")
	case drain.Steer:
		return c.patch(ctx, a.Node, drain.MarkSteered)
	case drain.Unsteer:
		return c.patch(ctx, a.Node, drain.MarkUnsteered)
	case drain.Reopen:
		return c.announce(ctx, a.Node, drain.MarkUncordoned, "Reopened", strings.TrimSuffix("The node gets new pods again: "+a.Refusal, ": "))
	case drain.Confirm:
		return c.confirm(ctx, a.Node)
	case drain.Release:
		return c.release(ctx, a)
	case drain.Restore:
		return c.restore(ctx, a.Pods[0])
	case drain.Discard:
		return c.discard(ctx, a.Pods[0])
	}
	if err := c.checkWitnesses(ctx, a.Witnesses); err != nil {
		return err
	}
	if a.Last {
		if err := c.exclude(ctx, a); err != nil {
			log.V(1).Info("The node leaves the load balancers only after its evictions", "reason", err.Error())
		}
	}
	return c.evict(ctx, a)
}

// exclude takes a node out of the load balancers, unless its drain has ended. It reads the node again: a conflict is likely just after the cordon.
func (c *actor) exclude(ctx context.Context, a *drain.Action) error {
	return retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		var node corev1.Node
		if err := c.client.Get(ctx, client.ObjectKeyFromObject(a.Node), &node); err != nil {
			return err
		}
		if drain.ReclaimOf(&node) != a.Instruction.ID || metav1.HasLabel(node.ObjectMeta, corev1.LabelNodeExcludeBalancers) {
			return nil
		}
		return c.patch(ctx, &node, drain.MarkExcluded)
	})
}

func (c *actor) cordon(ctx context.Context, a *drain.Action) error {
	for _, pod := range a.Pods {
		if err := evictPod(ctx, c.client, pod, dryRunTimeout, client.DryRunAll); apierrors.IsForbidden(err) {
			return err
		}
	}
	if a.Instruction.NeedsTolerations() {
		c.tolerateBeforeTaint(ctx, a.Node.Name)
	}
	if err := c.patch(ctx, a.Node, func(node *corev1.Node) { drain.MarkCordoned(node, a.Instruction.ID, c.clock.Now()) }); err != nil {
		return fmt.Errorf("cordoning node %s for removal %s: %w", a.Node.Name, a.Instruction.ID, err)
	}
	c.metrics.Reclaims.WithLabelValues("draining").Inc()
	ctrl.LoggerFrom(ctx).Info("Cordoned a node, to drain it", "cause", a.Instruction.Cause, "forced", a.Instruction.Forced, "reason", a.Instruction.Reason)
	c.event(a.Node, string(a.Instruction.Cause), "The node is drained to be removed %s", causeText(a.Instruction))
	return nil
}

func (c *actor) uncordon(ctx context.Context, a *drain.Action) error {
	if err := c.patch(ctx, a.Node, drain.MarkUncordoned); err != nil {
		return fmt.Errorf("uncordoning node %s: %w", a.Node.Name, err)
	}
	if a.Refusal == "" { // otherwise a report follows
		c.metrics.Reclaims.WithLabelValues("withdrawn").Inc()
		ctrl.LoggerFrom(ctx).Info("Uncordoned a node: its removal was withdrawn")
		c.event(a.Node, "DrainWithdrawn", "The node is not removed: the autoscaler has withdrawn it from removal %s", a.Instruction.ID)
	}
	return nil
}

// patch changes a node, and waits until the cache has the change. It fails if the API server has a newer version, as a patch replaces
// all of its taints.
func (c *actor) patch(ctx context.Context, read *corev1.Node, change func(*corev1.Node)) error {
	node := read.DeepCopy()
	change(node)
	return operator.Patch(ctx, c.client, read, node)
}

// announce is patch with an event.
func (c *actor) announce(ctx context.Context, node *corev1.Node, change func(*corev1.Node), reason, note string) error {
	if err := c.patch(ctx, node, change); err != nil {
		return fmt.Errorf("changing the taints of node %s: %w", node.Name, err)
	}
	c.event(node, reason, "%s", note)
	return nil
}

func (c *actor) event(node *corev1.Node, reason, note string, args ...any) {
	c.recorder.Eventf(node.DeepCopy(), nil, corev1.EventTypeNormal, reason, "Drain", "%s", operator.Truncate(fmt.Sprintf(note, args...)))
}

// confirm carries out Confirm. The patch fails if the node has changed since the step, so a user cannot have opened or protected it meanwhile.
func (c *actor) confirm(ctx context.Context, node *corev1.Node) error {
	var list corev1.PodList
	if err := c.live.List(ctx, &list, client.MatchingFields{"spec.nodeName": node.Name}); err != nil {
		return fmt.Errorf("checking that node %s is empty: %w", node.Name, err)
	}
	if slices.ContainsFunc(list.Items, func(pod corev1.Pod) bool { return drain.Evictable(&pod) }) {
		return drain.ErrNotEmpty
	}
	switch err := c.patch(ctx, node, drain.MarkDrained); {
	case apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || deniedByWebhook(err):
		// If the drain waited for the annotation, such a policy would keep every node for ever.
		ctrl.LoggerFrom(ctx).Info("A drained node cannot be annotated, so nothing keeps users from opening it", "reason", err.Error())
	case err != nil:
		return fmt.Errorf("marking node %s as drained: %w", node.Name, err)
	}
	return nil
}

// evict carries out DryRun, EvictAll and EvictEach. It returns the first error.
func (c *actor) evict(ctx context.Context, a *drain.Action) error {
	var opts []client.SubResourceCreateOption
	if a.Verb == drain.DryRun {
		opts = append(opts, client.DryRunAll)
	}
	untilFailure, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	until := untilFailure
	if a.Verb == drain.EvictEach {
		until = ctx
	}
	workqueue.ParallelizeUntil(until, evictWorkers, len(a.Pods), func(i int) {
		if reclaimOf(ctx, c.client, a.Node.Name) != a.Instruction.ID {
			return // the drain has ended while the action waited for a worker, or for other evictions
		}
		err := evictPod(ctx, c.client, a.Pods[i], c.evictionTimeout, opts...)
		if deniedByWebhook(err) {
			err = drain.PodError{Pod: a.Pods[i].UID, Err: fmt.Errorf("%w: %w", drain.ErrWebhook, err)}
		}
		gone := apierrors.IsNotFound(err) || apierrors.IsConflict(err) // a conflict means that another pod has its name
		result := "evicted"
		switch {
		case a.Verb == drain.DryRun && (err == nil || gone):
			return // of a dry run, only failures count
		case err == nil:
			ctrl.LoggerFrom(ctx).Info("Evicted a pod", "pod", client.ObjectKeyFromObject(a.Pods[i]))
			c.recordEviction(a, a.Pods[i])
		case gone:
			result = "gone"
		case refusedForNow(err):
			result = "refused"
			fail(err)
		default:
			result = operator.Error
			fail(err)
		}
		c.metrics.Evictions.WithLabelValues(result).Inc()
	})
	return context.Cause(untilFailure)
}

// refusedForNow reports whether an eviction may succeed later: a PodDisruptionBudget does not allow it, or was not observed yet.
func refusedForNow(err error) bool {
	return apierrors.IsTooManyRequests(err) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, drain.ErrWebhook)
}

// deniedByWebhook goes by the API server's message, as each webhook chooses its own status code.
func deniedByWebhook(err error) bool {
	var answer apierrors.APIStatus
	return errors.As(err, &answer) && !apierrors.IsForbidden(err) && strings.HasPrefix(answer.Status().Message, "admission webhook ")
}

// evictPod evicts a pod. Without the timeout, the client would retry for minutes while the API server responds with Retry-After, as it does
// for a PodDisruptionBudget that was not observed yet.
func evictPod(ctx context.Context, c client.Client, pod *corev1.Pod, timeout time.Duration, opts ...client.SubResourceCreateOption) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := c.SubResource("eviction").Create(ctx, pod.DeepCopy(), &policyv1.Eviction{
		ObjectMeta:    metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name},
		DeleteOptions: &metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(pod.UID))},
	}, opts...)
	if err != nil && !apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) { // then the pod is deleted anyway
		return fmt.Errorf("evicting pod %s/%s from node %s: %w", pod.Namespace, pod.Name, pod.Spec.NodeName, err)
	}
	return nil
}
