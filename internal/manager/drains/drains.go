// Package drains runs the state machine of package drain in the manager: it shows it the cache, carries out its actions, and passes its
// reports to the autoscaler and to the events of the Nodes. It decides nothing, and deletes no Node. Start reading at stepper.Reconcile.
package drains

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/capacity/conditions"
	"github.com/drover-sh/drover/internal/capacity/eviction"
	"github.com/drover-sh/drover/internal/manager/fleetclient"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/manager/publisher"
	"github.com/drover-sh/drover/internal/removal/convert"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// +kubebuilder:rbac:groups="",resources=pods/eviction,verbs=create
// +kubebuilder:rbac:groups="",resources=persistentvolumes,verbs=list;watch
// +kubebuilder:rbac:groups=storage.k8s.io,resources=csinodes;volumeattachments,verbs=list;watch

// stepper calls the state machine. It never waits for the API server: other controllers carry out the actions.
type stepper struct {
	env     operator.Env
	feed    *fleetclient.Feed
	reports *fleetclient.Reporter
	actor   *actor
	hold    time.Duration
	demand  *publisher.Demand
	drainer *drain.Drainer
	// began is the time of the first step; zero before it.
	began time.Time

	keys operator.Keys
	// Evictions can be slow, so they have their own queue and workers.
	evictions, others operator.Queue[*drain.Action]

	mu   sync.Mutex
	done []*drain.Action // since the last step
}

// Setup adds the controllers. hold is rollup.Options.HoldDrained.
func Setup(ctx context.Context, env operator.Env, feed *fleetclient.Feed, reports *fleetclient.Reporter, demand *publisher.Demand, hold time.Duration) error {
	s := &stepper{env: env, feed: feed, reports: reports, hold: hold, demand: demand, drainer: drain.New(env.Config.Reclaim, hold),
		actor: &actor{client: env.GetClient(), live: env.GetAPIReader(), recorder: env.GetEventRecorder(operator.EventSource),
			clock: env.Clock, metrics: env.Metrics, evictionTimeout: evictionTimeout},
		keys: operator.NewKeys("reclaim"), evictions: operator.NewQueue[*drain.Action]("drain"), others: operator.NewQueue[*drain.Action]("cordon")}
	feed.OnChange(func(c fleetclient.Change) {
		// So a machine that becomes a candidate again has its refusal reported again.
		reports.ForgetKept(func(machine string) bool {
			return slices.ContainsFunc(c.Drains.Instructions, func(i *drain.Instruction) bool { return i.Lists(machine) })
		})
		s.keys.Enqueue(operator.PassKey)
	})
	s.keys.Enqueue(operator.PassKey)
	_, err := env.GetCache().GetInformer(ctx, &appsv1.ReplicaSet{}) // otherwise a step would wait for its start
	return errors.Join(err,
		operator.AddIndex(ctx, env, &storagev1.VolumeAttachment{}, indexAttached, func(a *storagev1.VolumeAttachment) string { return a.Spec.NodeName }),
		operator.AddIndex(ctx, env, &corev1.Node{}, indexTainted, taintedIndex),
		operator.AddIndex(ctx, env, &corev1.Node{}, indexSteered, steeredIndex),
		operator.AddIndex(ctx, env, &corev1.Pod{}, indexWorkload, workloadIndex),
		operator.AddIndex(ctx, env, &corev1.Pod{}, indexReleased, releasedIndex),
		s.evictions.AddWorkers(env, int(env.Config.Reclaim.MaxConcurrentDrains)+operator.Workers, s.work), // forced drains exceed the limit
		s.others.AddWorkers(env, operator.Workers, s.work),
		setupTolerations(env, feed, s.actor),
		s.keys.Controller(env, 1).
			Watches(&corev1.Node{}, operator.OnEvents(func(node *corev1.Node) {
				if drain.ReclaimOf(node) != "" || drain.Closed(node) || drain.Steered(node) {
					s.keys.Enqueue(operator.PassKey)
				}
			})).
			Watches(&corev1.PersistentVolume{}, operator.OnEvents(func(v *corev1.PersistentVolume) {
				if eviction.MayBeLocal(v) {
					s.keys.Enqueue(operator.PassKey)
				}
			})).
			Watches(&corev1.Pod{}, operator.OnEvents(func(pod *corev1.Pod) {
				// If the cache does not have the node's taint yet, the node's own event requests the step.
				if conditions.IsUnschedulable(pod) || drain.Released(pod) || reclaimOf(context.Background(), env.GetClient(), pod.Spec.NodeName) != "" {
					s.keys.Enqueue(operator.PassKey)
				}
			})).
			Complete(s))
}

// work carries out an action, and passes it to the next step. It returns a failure for controller-runtime to log and count, but not to
// repeat: the state machine decides that.
func (s *stepper) work(ctx context.Context, a *drain.Action) error {
	err := s.actor.carryOut(ctx, a)
	s.mu.Lock()
	a.Err = err
	s.done = append(s.done, a)
	s.mu.Unlock()
	s.keys.Enqueue(operator.PassKey)
	switch {
	case err == nil || ctx.Err() != nil:
	case refusedForNow(err) || apierrors.IsConflict(err) || apierrors.IsNotFound(err) || errors.Is(err, drain.ErrNotEmpty) ||
		errors.Is(err, drain.ErrNotReady) || errors.Is(err, drain.ErrNoSurge) || errors.Is(err, drain.ErrMayPreempt):
		ctrl.LoggerFrom(ctx).V(1).Info("A step of a drain has to wait", "node", a.Node.Name, "reason", err.Error())
	default:
		return reconcile.TerminalError(fmt.Errorf("node %s, removal %s: %w", a.Node.Name, a.Instruction.ID, err))
	}
	return nil
}

// Reconcile implements reconcile.Reconciler: it makes one step.
func (s *stepper) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	feed, validFor := s.currentFeed()
	if feed == nil {
		return ctrl.Result{RequeueAfter: validFor}, nil
	}
	s.mu.Lock()
	done := s.done
	s.done = nil
	s.mu.Unlock()
	v := &view{ctx: ctx, cache: s.env.GetClient(), devices: s.env.Devices, inGang: s.demand.InGang, refused: s.demand.Refused()}
	// If the step sees only a part of the cluster or panics, its decisions are dropped. Its Drainer would wait forever for their results,
	// so the next step continues as after a restart.
	drainer := s.drainer
	s.drainer = drain.New(s.env.Config.Reclaim, s.hold)
	out := drainer.Step(s.env.Clock.Now(), *feed, v, done)
	if v.err != nil {
		return ctrl.Result{}, v.err
	}
	s.drainer = drainer
	s.demand.SetSuccessors(convert.SuccessorsToProto(out.Successors))
	for _, r := range out.Reports {
		s.report(ctx, r)
	}
	for _, advice := range out.Advice {
		s.actor.recordAdvice(advice)
	}
	for _, pause := range out.Pauses {
		s.actor.recordPause(pause)
	}
	for _, a := range out.Actions {
		switch a.Verb {
		case drain.DryRun, drain.EvictAll, drain.EvictEach, drain.Discard:
			s.evictions.Add(a)
		default:
			s.others.Add(a)
		}
	}
	if !out.Next.IsZero() {
		validFor = min(validFor, max(out.Next.Sub(s.env.Clock.Now()), time.Nanosecond))
	}
	return ctrl.Result{RequeueAfter: validFor}, nil
}

// currentFeed is drain.InEffect for the last message.
func (s *stepper) currentFeed() (_ *drain.Feed, validFor time.Duration) {
	if state := s.feed.Current(); state != nil {
		return drain.InEffect(&state.Drains, s.env.Clock.Since(state.ReceivedAt))
	}
	if s.began.IsZero() {
		s.began = s.env.Clock.Now()
	}
	return drain.InEffect(nil, s.env.Clock.Since(s.began))
}

// report sends a report, and shows it to users, unless it repeats the last one or the node has been deleted.
func (s *stepper) report(ctx context.Context, r drain.Report) {
	if r.State == drain.StateKept && s.reports.Latest(r.Machine).GetState() == fleetclient.Gone {
		return
	}
	if !s.reports.Report(&fleetpb.MachineObservation{Id: r.Machine, State: string(r.State), NodeName: r.Node.Name,
		ReclaimId: r.Instruction.ID, Message: operator.Truncate(r.Refusal)}) {
		return
	}
	log := ctrl.LoggerFrom(ctx).WithValues("node", r.Node.Name, "machine", r.Machine, "reclaim", r.Instruction.ID)
	switch r.State {
	case drain.StateDrained:
		s.env.Metrics.Reclaims.WithLabelValues("drained").Inc()
		log.Info("Drained a node")
	case drain.StateKept:
		s.env.Metrics.Reclaims.WithLabelValues("kept").Inc()
		log.Info("A node cannot be drained", "reason", r.Refusal)
		if r.Node.Name != "" {
			s.actor.event(r.Node, "DrainRefused", "The node cannot be removed (cause %s): %s", r.Instruction.Cause, r.Refusal)
		}
	}
}
