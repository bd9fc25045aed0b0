// Package refusals tells drover-scheduler which of the pods that wait for a new node will get none, so that they preempt at once. It writes
// the condition LaunchRefused to their CapacityRequests. It also removes the slow offerings from a request whose time to wait has passed.
// It never changes a pod. Start reading at package internal/demand/newnode, then reconciler.
package refusals

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/demand/newnode"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/manager/publisher"
)

// +kubebuilder:rbac:groups=fleet.lucy.sh,resources=capacityrequests/status,verbs=patch

const (
	// indexWait has the requests with a wait that is not refused, all under the key unrefused.
	indexWait = "drover.rollup/wait"
	unrefused = "unrefused"
	// maxPlaces is more than the pods of any node. The feed's plans are not validated.
	maxPlaces = 1024
)

// reconciler compares all waiting pods with the last state of the feed.
type reconciler struct {
	client client.Client
	// state returns the last state of the feed; nil before the first.
	state func() *fleetclient.State
	// needOf returns the row of a request; empty if it has none.
	needOf func(client.ObjectKey) string
	clock  clock.PassiveClock
}

// Setup adds the controllers. The reconciler's passes start with every state of the feed, and with the events of requests that have a wait.
func Setup(ctx context.Context, env operator.Env, feed *fleetclient.Feed, demand *publisher.Demand) error {
	keys := operator.NewKeys("refusals")
	pass := func() { keys.Enqueue(operator.PassKey) }
	feed.OnChange(func(fleetclient.Change) { pass() })
	onRequest := func(request *fleetv1alpha1.CapacityRequest) {
		if waitKeyOf(request) != "" {
			pass()
		}
	}
	return errors.Join(
		setupSlowOfferings(env),
		operator.AddIndex(ctx, env, &fleetv1alpha1.CapacityRequest{}, indexWait, waitKeyOf),
		keys.Controller(env, 1).
			Watches(&fleetv1alpha1.CapacityRequest{}, operator.OnEvents(onRequest)).
			Complete(&reconciler{client: env.GetClient(), state: feed.Current, needOf: demand.NeedOfRequest, clock: env.Clock}))
}

func waitKeyOf(request *fleetv1alpha1.CapacityRequest) string {
	if wait, found := newnode.WaitOf(request); found && !wait.Refused {
		return unrefused
	}
	return ""
}

// Reconcile implements reconcile.Reconciler.
func (r *reconciler) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	state := r.state()
	if state == nil {
		return ctrl.Result{}, nil
	}
	waiting, err := r.waitingByNeed(ctx)
	if err != nil {
		return ctrl.Result{}, err
	}
	var errs []error
	for need, requests := range waiting {
		answer := answerFor(need, state)
		errs = append(errs, r.refuseAll(ctx, newnode.Refuse(requests, answer), r.conditionFor(answer, state)))
	}
	return ctrl.Result{}, errors.Join(errs...)
}

// waitingByNeed returns the requests whose pods wait for a new node. They are shared with the cache.
func (r *reconciler) waitingByNeed(ctx context.Context) (map[string][]*fleetv1alpha1.CapacityRequest, error) {
	var requests fleetv1alpha1.CapacityRequestList
	if err := r.client.List(ctx, &requests, client.MatchingFields{indexWait: unrefused}, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("listing the CapacityRequests of pods that wait for a new node: %w", err)
	}
	byNeed := map[string][]*fleetv1alpha1.CapacityRequest{}
	for i := range requests.Items {
		request := &requests.Items[i]
		wait, _ := newnode.WaitOf(request)
		if wait.PhaseAt(r.clock.Now()) == newnode.Waiting && r.hasPendingPod(ctx, request) {
			need := r.needOf(client.ObjectKeyFromObject(request))
			byNeed[need] = append(byNeed[need], request)
		}
	}
	return byNeed, nil
}

func (r *reconciler) hasPendingPod(ctx context.Context, request *fleetv1alpha1.CapacityRequest) bool {
	for _, owner := range request.OwnerReferences {
		var pod corev1.Pod
		err := r.client.Get(ctx, client.ObjectKey{Namespace: request.Namespace, Name: owner.Name}, &pod, client.UnsafeDisableDeepCopy)
		if err == nil && pod.UID == owner.UID {
			return pod.Spec.NodeName == "" && pod.DeletionTimestamp == nil
		}
	}
	return false
}

// answerFor reads the feed's answer to a need. A stalled verdict is no refusal: a restart of the autoscaler or a throttled call of its provider
// causes one, and the node may still come in time.
func answerFor(need string, state *fleetclient.State) newnode.Answer {
	verdict := state.Verdicts[need]
	isShort := verdict.Short > 0 && !verdict.Stalled
	answer := newnode.Answer{Short: isShort || state.DryRun}
	for _, machine := range state.Machines {
		if machine.Status.Phase == fleetv1alpha1.UpcomingNodeFailed {
			continue
		}
		expected := ptr.Deref(machine.Status.EstimatedReadyTime, metav1.Time{})
		places := min(max(int(machine.Spec.Plan[need]), 0), maxPlaces)
		answer.Places = append(answer.Places, slices.Repeat([]time.Time{expected.Time}, places)...)
	}
	return answer
}

// conditionFor does not quote the verdict, which the event CapacityShort has.
func (r *reconciler) conditionFor(answer newnode.Answer, state *fleetclient.State) metav1.Condition {
	condition := metav1.Condition{
		Type: fleetv1alpha1.ConditionLaunchRefused, Status: metav1.ConditionTrue, LastTransitionTime: metav1.NewTime(r.clock.Now()),
	}
	switch {
	case state.DryRun:
		condition.Reason = "DryRun"
		condition.Message = "the autoscaler launches no nodes"
	case answer.Short:
		condition.Reason = "CapacityShort"
		condition.Message = "the autoscaler has no capacity for the pod"
	default:
		condition.Reason = "NodeTooLate"
		condition.Message = "the node for the pod is expected only after the end of the wait"
	}
	return condition
}

func (r *reconciler) refuseAll(ctx context.Context, requests []*fleetv1alpha1.CapacityRequest, condition metav1.Condition) error {
	errs := make([]error, len(requests))
	workqueue.ParallelizeUntil(ctx, operator.Workers, len(requests), func(i int) { errs[i] = r.refuse(ctx, requests[i], condition) })
	return errors.Join(errs...)
}

// refuse writes the condition, unless the request has changed. The event of that change starts the next pass.
func (r *reconciler) refuse(ctx context.Context, cached *fleetv1alpha1.CapacityRequest, condition metav1.Condition) error {
	request := cached.DeepCopy()
	conditions := ptr.Deref(request.Status.Conditions, nil)
	meta.SetStatusCondition(&conditions, condition)
	request.Status.Conditions = &conditions
	err := r.client.Status().Patch(ctx, request, client.MergeFromWithOptions(cached, client.MergeFromWithOptimisticLock{}))
	if err == nil || apierrors.IsNotFound(err) || apierrors.IsConflict(err) {
		return nil
	}
	return fmt.Errorf("setting the condition %s of CapacityRequest %s: %w", condition.Type, client.ObjectKeyFromObject(cached), err)
}
