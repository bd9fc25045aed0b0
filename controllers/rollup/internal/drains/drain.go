package drains

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/controllers/rollup/internal/caches"
	"github.com/drover-sh/drover/controllers/rollup/internal/connection"
	"github.com/drover-sh/drover/controllers/rollup/internal/control"
	"github.com/drover-sh/drover/controllers/rollup/internal/metrics"
	"github.com/drover-sh/drover/internal/drain"
)

// drainState is the state of the drain of a node.
type drainState struct {
	startedAt   time.Time // of the evictions; zero: not started
	withdrawnAt time.Time // when the reclaim of the drained node was found to be withdrawn; zero: it is not
}

// drainOf returns the state of a node's drain; found is false if the node is not tainted.
func (r *reclaimer) drainOf(node string) (d drainState, found bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d, found = r.drains[node]
	return d, found
}

func (r *reclaimer) change(node string, change func(*drainState)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	d := r.drains[node]
	change(&d)
	r.drains[node] = d
}

// isActive reports whether any node is under reclaim.
func (r *reclaimer) isActive() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.drains) > 0
}

// drain implements reconcile.Func for one node.
func (r *reclaimer) drain(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	var node corev1.Node
	err := r.client.Get(ctx, client.ObjectKey{Name: req.Name}, &node)
	if client.IgnoreNotFound(err) != nil {
		return ctrl.Result{}, fmt.Errorf("reading node %s: %w", req.Name, err)
	}
	if err == nil && r.written.Wait(node.Name, &node) > 0 {
		return ctrl.Result{RequeueAfter: cacheLag}, nil // the node may be back in service
	}
	d, seen := r.drainOf(req.Name)
	taint := drain.ReclaimTaint(&node)
	tainted := err == nil && taint != nil && node.DeletionTimestamp == nil
	if tainted != seen {
		r.mu.Lock()
		delete(r.drains, req.Name)
		if tainted {
			r.drains[req.Name] = drainState{}
		}
		r.mu.Unlock()
		r.chooseKeys.Enqueue(control.PassKey) // to start the next drain
	}
	if !tainted {
		return ctrl.Result{}, nil
	}
	state := r.state()
	if state == nil {
		return ctrl.Result{}, nil // the first state enqueues the node
	}
	id := node.Labels[fleetv1alpha1.LabelMachine]
	if state.Terminating[id] {
		return ctrl.Result{}, nil
	}
	pods, err := caches.PodsOn(ctx, r.client, node.Name)
	if err != nil {
		return ctrl.Result{}, err
	}
	left := evictablePods(pods)
	instruction := state.Reclaims[taint.Value]
	if instruction == nil || !instruction.Lists(id) {
		return r.withdraw(ctx, &node, d, len(left))
	}
	r.change(node.Name, func(d *drainState) { d.withdrawnAt = time.Time{} })
	if len(left) == 0 {
		return r.confirmDrained(ctx, &node, taint, d.startedAt)
	}
	ends := drain.EndsSoon(instruction.Below)
	if reason := blockingPod(left, r.clock.Now()); reason != "" && !ends {
		return ctrl.Result{}, r.abortDrain(ctx, &node, reason)
	}
	r.reportDrain(&node, connection.Draining)
	if d.startedAt.IsZero() {
		return ctrl.Result{}, nil
	}
	if ends {
		return r.evictEach(ctx, left)
	}
	deadline := r.config.DrainDeadline.Duration
	if r.clock.Since(d.startedAt) > deadline {
		return ctrl.Result{}, r.abortDrain(ctx, &node, fmt.Sprintf(
			"%d pods did not leave within %s, among them %s/%s: a PodDisruptionBudget or a finalizer holds them",
			len(left), deadline, left[0].Namespace, left[0].Name))
	}
	result, err := r.evict(ctx, &node, left)
	if err == nil && result.RequeueAfter == 0 {
		// Events of the pods enqueue the node, too. This is for the deadline.
		result.RequeueAfter = max(deadline-r.clock.Since(d.startedAt), 0) + time.Second
	}
	return result, err
}

// evictablePods returns the pods that a drain has to evict. It modifies the slice.
func evictablePods(pods []*corev1.Pod) []*corev1.Pod {
	return slices.DeleteFunc(pods, func(pod *corev1.Pod) bool { return !drain.Evictable(pod) })
}

// blockingPod returns a message if a pod must not be evicted. It was scheduled after the node was chosen.
func blockingPod(left []*corev1.Pod, now time.Time) string {
	for _, pod := range left {
		if reason := drain.UnmovableReason(pod, now); reason != "" && pod.DeletionTimestamp == nil {
			return fmt.Sprintf("pod %s/%s %s", pod.Namespace, pod.Name, reason)
		}
	}
	return ""
}

// reportDrain reports the state of a drain. It returns false if nothing changed.
func (r *reclaimer) reportDrain(node *corev1.Node, state string) bool {
	return r.reports.Report(&fleetpb.MachineObservation{
		Id: node.Labels[fleetv1alpha1.LabelMachine], State: state, NodeName: node.Name, ReclaimId: drain.ReclaimOf(node)})
}

// confirmDrained reports a node as drained after it was cordoned for SettleTime, so that no scheduler is still binding a pod to it, and
// after a read without the cache has found no pods.
func (r *reclaimer) confirmDrained(ctx context.Context, node *corev1.Node, taint *corev1.Taint, startedAt time.Time) (ctrl.Result, error) {
	last := r.reports.Latest(node.Labels[fleetv1alpha1.LabelMachine])
	if last.GetState() == connection.Drained && last.GetReclaimId() == taint.Value {
		return ctrl.Result{}, nil
	}
	r.reportDrain(node, connection.Draining)
	since := startedAt
	if taint.TimeAdded != nil && taint.TimeAdded.After(startedAt) {
		since = taint.TimeAdded.Time
	}
	if wait := r.config.SettleTime.Duration - r.clock.Since(since); wait > 0 {
		return ctrl.Result{RequeueAfter: wait}, nil
	}
	var list corev1.PodList
	err := r.live.List(ctx, &list, &client.ListOptions{FieldSelector: fields.OneTermEqualSelector("spec.nodeName", node.Name)})
	if err != nil {
		return ctrl.Result{}, fmt.Errorf("checking that node %s is empty: %w", node.Name, err)
	}
	if slices.ContainsFunc(list.Items, func(pod corev1.Pod) bool { return drain.Evictable(&pod) }) {
		return ctrl.Result{RequeueAfter: time.Second}, nil
	}
	if r.reportDrain(node, connection.Drained) {
		r.metrics.Reclaims.WithLabelValues("drained").Inc()
		ctrl.LoggerFrom(ctx).Info("Drained a node", "machine", node.Labels[fleetv1alpha1.LabelMachine], "reclaim", taint.Value)
		r.chooseKeys.Enqueue(control.PassKey)
	}
	return ctrl.Result{}, nil
}

// evict evicts all pods of a node, if a dry run allows all evictions. Otherwise pods would be evicted although a PodDisruptionBudget of another
// pod blocks the drain. It is tried again later.
func (r *reclaimer) evict(ctx context.Context, node *corev1.Node, left []*corev1.Pod) (ctrl.Result, error) {
	left = slices.DeleteFunc(left, func(pod *corev1.Pod) bool { return pod.DeletionTimestamp != nil })
	err := r.evictAll(ctx, left, client.DryRunAll)
	if err == nil {
		err = r.evictAll(ctx, left)
	}
	switch {
	case refusedForNow(ctx, err):
		ctrl.LoggerFrom(ctx).V(1).Info("An eviction was rejected; trying again", "reason", err.Error())
		return ctrl.Result{RequeueAfter: r.config.EvictionRetry.Duration}, nil
	case apierrors.IsForbidden(err):
		// The pod or the admission policy is newer than the choice of the node.
		return ctrl.Result{}, r.abortDrain(ctx, node, err.Error())
	}
	return ctrl.Result{}, err
}

// evictEach evicts as many pods as possible from a node that is terminated in any case. The others are tried again.
func (r *reclaimer) evictEach(ctx context.Context, left []*corev1.Pod) (ctrl.Result, error) {
	errs := make([]error, len(left))
	workqueue.ParallelizeUntil(ctx, evictWorkers, len(left), func(i int) {
		if left[i].DeletionTimestamp == nil {
			errs[i] = r.evictAll(ctx, left[i:i+1])
		}
	})
	if err := errors.Join(errs...); err != nil {
		ctrl.LoggerFrom(ctx).V(1).Info("Evictions were rejected; trying again", "reason", err.Error())
		return ctrl.Result{RequeueAfter: r.config.EvictionRetry.Duration}, nil
	}
	return ctrl.Result{}, nil
}

// evictWorkers is how many pods of a node are evicted at the same time. Evictions with the same PodDisruptionBudget conflict, which delays
// them.
const evictWorkers = 4

// evictAll evicts pods until an eviction fails, and returns that error. The evictions may be a dry run.
func (r *reclaimer) evictAll(ctx context.Context, pods []*corev1.Pod, opts ...client.SubResourceCreateOption) error {
	untilFailure, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	workqueue.ParallelizeUntil(untilFailure, evictWorkers, len(pods), func(i int) {
		err := evictPod(ctx, r.client, pods[i], r.evictionTimeout, opts...)
		result := "evicted"
		switch {
		case len(opts) > 0 && (err == nil || isGone(err)):
			return // of a dry run, only failures count
		case err == nil:
			ctrl.LoggerFrom(ctx).Info("Evicted a pod", "pod", client.ObjectKeyFromObject(pods[i]))
		case isGone(err):
			result = "gone"
		case refusedForNow(ctx, err):
			result = "refused"
			fail(err)
		default:
			result = metrics.Error
			fail(err)
		}
		r.metrics.Evictions.WithLabelValues(result).Inc()
	})
	return context.Cause(untilFailure)
}

// isGone reports whether the pod was deleted. A conflict means that another pod has its name.
func isGone(err error) bool { return apierrors.IsNotFound(err) || apierrors.IsConflict(err) }

// refusedForNow reports whether an eviction may succeed later: a PodDisruptionBudget does not allow it, or was not observed yet.
func refusedForNow(ctx context.Context, err error) bool {
	return apierrors.IsTooManyRequests(err) || errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil
}

// evictPod evicts a pod. Without the timeout, the client would retry for minutes while the API server responds with Retry-After, as it does
// for a PodDisruptionBudget that was not observed yet.
func evictPod(ctx context.Context, c client.Client, pod *corev1.Pod, timeout time.Duration,
	opts ...client.SubResourceCreateOption) error {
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

// withdraw uncordons a node whose reclaim is not in the feed any more. If the node may have been reported as drained, it stays cordoned for
// Options.HoldDrained, as its machine may be terminating.
func (r *reclaimer) withdraw(ctx context.Context, node *corev1.Node, d drainState, left int) (ctrl.Result, error) {
	last := r.reports.Latest(node.Labels[fleetv1alpha1.LabelMachine]).GetState()
	if left == 0 && (last == connection.Drained || last == "") {
		if d.withdrawnAt.IsZero() {
			d.withdrawnAt = r.clock.Now()
			r.change(node.Name, func(now *drainState) { now.withdrawnAt = d.withdrawnAt })
		}
		if wait := r.hold - r.clock.Since(d.withdrawnAt); wait > 0 {
			return ctrl.Result{RequeueAfter: wait}, nil
		}
	}
	if err := r.uncordon(ctx, node); err != nil {
		return ctrl.Result{}, err
	}
	r.metrics.Reclaims.WithLabelValues("withdrawn").Inc()
	ctrl.LoggerFrom(ctx).Info("Uncordoned a node: its reclaim was withdrawn", "reclaim", drain.ReclaimOf(node))
	return ctrl.Result{}, nil
}

// abortDrain uncordons a node that cannot be drained, and reports the reason to the autoscaler.
func (r *reclaimer) abortDrain(ctx context.Context, node *corev1.Node, reason string) error {
	r.markUndrainable(node.Name)
	if err := r.uncordon(ctx, node); err != nil {
		return err
	}
	host := &drain.Host{Machine: node.Labels[fleetv1alpha1.LabelMachine]}
	host.Name = node.Name
	r.reportKept(ctx, drain.Kept{Host: host, Reason: reason}, drain.ReclaimOf(node))
	return nil
}
