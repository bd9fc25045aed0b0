// Package nominations nominates pending pods for the nodes that were launched for them. It never binds a pod, and never changes a
// nomination of a scheduler. Start reading at package internal/demand/nomination, then reconciler.
package nominations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/utils/clock"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/capacity/preemption"
	"github.com/drover-sh/drover/internal/demand/nomination"
	"github.com/drover-sh/drover/internal/manager/feedsync"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/manager/publisher"
)

// +kubebuilder:rbac:groups="",resources=pods/status,verbs=patch

const (
	indexPodPending = "drover.rollup/pending"
	// nominateDebounce is the delay between an event and a pass. After a slow pass it is ten times the pass's duration, up to
	// nominateDebounceMax.
	nominateDebounce    = 50 * time.Millisecond
	nominateDebounceMax = 2 * time.Second
	nominateWorkers     = 16
)

// reconciler writes status.nominatedNodeName of pending pods, for schedulers that do not read the plans of UpcomingNodes. The
// function nomination.Changes decides which.
type reconciler struct {
	client     client.Client
	reports    *fleetclient.Reporter
	state      func() *fleetclient.State
	demand     *publisher.Demand
	schedulers []string
	limiter    *rate.Limiter
	clock      clock.PassiveClock
	metrics    *operator.Metrics
	debounce   atomic.Int64 // in nanoseconds

	// planned has the machines with a plan, by id, until nomination.PlanHold after the feed has dropped them.
	planned map[string]*plannedMachine
	// own has the nominations that this process wrote, for pending pods.
	own    map[types.UID]*ownNomination
	starts nomination.Starts
}

type plannedMachine struct {
	*fleetclient.Machine
	droppedAt time.Time // zero while the feed has it
}

type ownNomination struct {
	node    string // empty if there is none any more
	write   operator.Write
	cleared nomination.Clearing
}

// Setup adds the controller. Its passes start with every state of the feed, and with the events of pods and nodes.
func Setup(ctx context.Context, env operator.Env, feed *fleetclient.Feed, reports *fleetclient.Reporter, demand *publisher.Demand) error {
	cfg := env.Config.Nominations
	if len(cfg.SchedulerNames) == 0 {
		return nil
	}
	r := &reconciler{client: env.GetClient(), reports: reports, state: feed.Current, demand: demand, schedulers: cfg.SchedulerNames,
		limiter: rate.NewLimiter(rate.Limit(cfg.QPS), int(math.Ceil(cfg.QPS))), clock: env.Clock, metrics: env.Metrics,
		planned: map[string]*plannedMachine{}, own: map[types.UID]*ownNomination{}}
	r.debounce.Store(int64(nominateDebounce))
	keys := operator.NewKeys("nominate")
	feed.OnChange(func(fleetclient.Change) { keys.Enqueue(operator.PassKey) })
	soon := func(client.Object) {
		keys.AddAfter(operator.Request(operator.PassKey), time.Duration(r.debounce.Load()))
	}
	return errors.Join(operator.AddIndex(ctx, env, &corev1.Pod{}, indexPodPending, schedulerOfPending), keys.Controller(env, 1).
		Watches(&corev1.Node{}, operator.OnEvents(soon)).
		Watches(&corev1.Pod{}, operator.OnEvents(func(pod *corev1.Pod) {
			if slices.Contains(r.schedulers, schedulerOfPending(pod)) {
				soon(pod)
			}
		})).
		Complete(r))
}

// schedulerOfPending returns the scheduler name of a pending pod; empty if the pod is not pending.
func schedulerOfPending(pod *corev1.Pod) string {
	if pod.Spec.NodeName != "" || pod.DeletionTimestamp != nil || podneeds.IsTerminal(pod) || len(pod.Spec.SchedulingGates) > 0 {
		return ""
	}
	return pod.Spec.SchedulerName
}

func (r *reconciler) needOf(pod *corev1.Pod) (id string, profile podneeds.Profile) {
	r.demand.Use(func(rollup *podneeds.Rollup) { id, profile = rollup.NeedOf(client.ObjectKeyFromObject(pod)) })
	return id, profile
}

// Reconcile implements reconcile.Reconciler.
func (r *reconciler) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	state := r.state()
	if state == nil {
		return ctrl.Result{}, nil
	}
	now := r.clock.Now()
	nodes, err := r.nodes(ctx, state, now)
	if err != nil {
		return ctrl.Result{}, err
	}
	if len(nodes) == 0 && len(r.own) == 0 {
		return ctrl.Result{}, nil
	}
	pods, needs, err := r.pods(ctx, nodes, now)
	if err != nil {
		return ctrl.Result{}, err
	}
	if r.starts.Changed(nodes) {
		for _, last := range r.own {
			last.cleared.Reset()
		}
	}
	changes := nomination.Changes(nodes, pods, needs)
	r.debounce.Store(int64(min(max(10*r.clock.Since(now), nominateDebounce), nominateDebounceMax)))
	return r.write(ctx, changes, now)
}

// nodes returns the nodes of planned machines, with the rest of their plans.
func (r *reconciler) nodes(ctx context.Context, state *fleetclient.State, now time.Time) (nodes []*nomination.Node, err error) {
	for id, m := range state.Machines {
		if m.Status.Phase == fleetv1alpha1.UpcomingNodeFailed || len(m.Spec.Plan) == 0 {
			delete(r.planned, id)
			continue
		}
		r.planned[id] = &plannedMachine{Machine: m}
	}
	for id, m := range r.planned {
		if state.Machines[id] == nil && m.droppedAt.IsZero() {
			m.droppedAt = now
		}
		node, err := feedsync.FindNode(ctx, r.client, r.reports, state, id)
		if err != nil {
			return nil, err
		}
		dropped := !m.droppedAt.IsZero()
		if dropped && (node == nil || now.Sub(m.droppedAt) > nomination.PlanHold) {
			delete(r.planned, id)
			continue
		}
		planned := &nomination.Node{Name: m.NodeName, Labels: m.Spec.Labels, Taints: m.Spec.Taints,
			Allocatable: capacity.ResourcesOf(corev1.ResourceList(m.Spec.Resources)), Plan: m.Spec.Plan}
		planned.Free = planned.Allocatable
		if node != nil {
			if node.Spec.Unschedulable || node.DeletionTimestamp != nil {
				continue
			}
			planned.Name = node.Name
			planned.Exists = true
			planned.TaintsNow = len(node.Spec.Taints)
			if err := r.subtractBound(ctx, planned); err != nil {
				return nil, err
			}
		}
		if planned.Name != "" {
			nodes = append(nodes, planned)
		}
	}
	return nodes, nil
}

// subtractBound subtracts the pods that are bound to the node from its plan and its free resources.
func (r *reconciler) subtractBound(ctx context.Context, node *nomination.Node) error {
	bound, err := operator.PodsOn(ctx, r.client, node.Name)
	if err != nil {
		return err
	}
	node.Plan = maps.Clone(node.Plan)
	for _, pod := range bound {
		if podneeds.IsTerminal(pod) {
			continue
		}
		if need, profile := r.needOf(pod); need != "" {
			node.Plan[need]--
			node.Free = node.Free.Sub(profile.Resources)
		} else {
			node.Free = node.Free.Sub(podneeds.RequestsOf(&pod.Spec))
		}
	}
	return nil
}

// pods returns the pending pods of the schedulers, with the profiles of their needs.
func (r *reconciler) pods(ctx context.Context, nodes []*nomination.Node, now time.Time) (
	pending []*nomination.Pod, needs map[string]podneeds.Profile, err error) {
	needs = map[string]podneeds.Profile{}
	upcoming := map[string]bool{}
	for _, node := range nodes {
		upcoming[node.Name] = !node.Exists
	}
	own := map[types.UID]*ownNomination{}
	for _, scheduler := range r.schedulers {
		var pods corev1.PodList
		by := client.MatchingFields{indexPodPending: scheduler}
		if err := r.client.List(ctx, &pods, by, client.UnsafeDisableDeepCopy); err != nil {
			return nil, nil, fmt.Errorf("listing the pending pods of %s: %w", scheduler, err)
		}
		for i := range pods.Items {
			pod := &pods.Items[i]
			need, profile := r.needOf(pod)
			if need == "" {
				continue
			}
			needs[need] = profile
			p := &nomination.Pod{Pod: pod, Need: need, Nominated: pod.Status.NominatedNodeName}
			last, known := r.own[pod.UID]
			if known || upcoming[p.Nominated] {
				last = cmp.Or(last, &ownNomination{})
				own[pod.UID] = last
				p.Nominated = last.update(pod, upcoming[p.Nominated], now)
				p.Cleared = last.cleared.Node
			}
			if p.Nominated != "" && !upcoming[p.Nominated] {
				p.Keep = last == nil || last.node != p.Nominated
				if !p.Keep {
					if p.Keep, err = r.preempts(ctx, p.Nominated, profile.Priority); err != nil {
						return nil, nil, err
					}
				}
			}
			pending = append(pending, p)
		}
	}
	r.own = own
	return pending, needs, nil
}

// update takes the pod from the cache, and returns the node that it is nominated for. upcoming is set if the cache has it nominated for a
// node that does not exist yet.
func (last *ownNomination) update(pod *corev1.Pod, upcoming bool, now time.Time) (nominated string) {
	nominated = pod.Status.NominatedNodeName
	switch {
	case last.write.Wait(pod, now) > 0:
		return last.node
	case upcoming:
		// Schedulers nominate only existing nodes. So the manager wrote it: before a restart, or with a request whose response was lost.
		last.node = nominated
	case last.node != "" && nominated == "":
		// The scheduler failed to schedule the pod.
		last.cleared.Record(last.node, now)
		last.node = ""
	}
	return nominated
}

// preempts reports whether the scheduler is preempting pods on the node for a pod of this priority.
func (r *reconciler) preempts(ctx context.Context, node string, priority int32) (bool, error) {
	pods, err := operator.PodsOn(ctx, r.client, node)
	return slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return preemption.IsVictimOf(pod, priority) }), err
}

// write writes as many nominations as the rate limit allows, and returns when the next ones are due.
func (r *reconciler) write(ctx context.Context, changes []nomination.Change, now time.Time) (ctrl.Result, error) {
	next := nomination.PlanHold // there is no event when a plan stops to count
	var due []nomination.Change
	for _, change := range changes {
		last := cmp.Or(r.own[change.Pod.UID], &ownNomination{})
		if wait := last.cleared.Wait(change.Node, now); wait > 0 {
			next = min(next, wait)
			continue
		}
		if !r.limiter.AllowN(now, 1) {
			next = min(next, time.Duration(float64(time.Second)/float64(r.limiter.Limit())))
			break
		}
		r.own[change.Pod.UID] = last
		due = append(due, change)
	}
	errs := make([]error, len(due))
	workqueue.ParallelizeUntil(ctx, nominateWorkers, len(due), func(i int) {
		result := operator.Success
		switch err := r.patch(ctx, due[i]); {
		case apierrors.IsNotFound(err), apierrors.IsConflict(err):
			result = "conflict" // the pod's event starts the next pass
		case err != nil:
			result = operator.Error
			errs[i] = err
		}
		r.metrics.Nominations.WithLabelValues(result).Inc()
	})
	return ctrl.Result{RequeueAfter: next}, errors.Join(errs...)
}

// patch writes a nomination, unless the pod has changed since it was read. It may be called for several pods at a time.
func (r *reconciler) patch(ctx context.Context, change nomination.Change) error {
	pod := change.Pod.DeepCopy()
	pod.Status.NominatedNodeName = change.Node
	if err := r.client.Status().Patch(ctx, pod, client.MergeFromWithOptions(change.Pod.Pod, client.MergeFromWithOptimisticLock{})); err != nil {
		return fmt.Errorf("nominating node %q for pod %s/%s: %w", change.Node, change.Pod.Namespace, change.Pod.Name, err)
	}
	own := r.own[change.Pod.UID]
	own.node = change.Node
	own.write = operator.Write{At: r.clock.Now(), Version: pod.ResourceVersion}
	return nil
}
