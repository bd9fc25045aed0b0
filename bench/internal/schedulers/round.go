package schedulers

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	"github.com/drover-sh/drover/bench/internal/apiserver"
	"github.com/drover-sh/drover/internal/demand/pending"
	"github.com/drover-sh/drover/internal/harness/process"
)

var (
	podKind  = corev1.SchemeGroupVersion.WithKind("Pod")
	nodeKind = corev1.SchemeGroupVersion.WithKind("Node")
)

// Result is what one side has done in one round.
type Result struct {
	Pods int
	// CPU is the CPU time of the scheduler's process, with its share of the next garbage collection.
	CPU time.Duration
	// Clock is the sum of the times from the change of a step until the last of its pods has its outcome.
	Clock time.Duration
	// Nodes is the number of nodes that have got pods.
	Nodes int
}

// round is one play of a script.
type round struct {
	*Scheduler
	// start is the version of the cluster before the round.
	start apiserver.Version
}

// Play plays a script, checks where its pods are, and restores the cluster. The scheduler is idle afterwards, so that the next side has
// all cores. onMeasure is called just before the measured steps.
func (s *Scheduler) Play(ctx context.Context, script Script, onMeasure func()) (Result, error) {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	r := round{Scheduler: s, start: s.server.Version()}
	result, err := r.play(ctx, script, onMeasure)
	if err != nil {
		return Result{}, fmt.Errorf("side %s: %w\nthe end of its log:\n%s", s.Name, err, process.Tail(s.process.LogFile(), 10))
	}
	s.server.Restore(r.start)
	return result, s.awaitIdle(ctx)
}

func (r round) play(ctx context.Context, script Script, onMeasure func()) (Result, error) {
	if _, err := r.runSteps(ctx, script.prepare); err != nil {
		return Result{}, fmt.Errorf("preparing the round: %w", err)
	}
	cycle, err := r.startGCCycle()
	if err != nil {
		return Result{}, err
	}
	onMeasure()
	result := Result{Pods: len(script.pods)}
	result.CPU, err = r.cpuTimeOf(func() (err error) {
		result.Clock, err = r.runSteps(ctx, script.measured)
		return err
	})
	if err != nil {
		return Result{}, err
	}
	roomLeft, err := r.roomUntilGC()
	if err != nil {
		return Result{}, err
	}
	result.CPU += cycle.debt(roomLeft)

	nodes, _ := r.server.List(nodeKind)
	placement := newPlacement(fromObjects[*corev1.Node](nodes), r.pods(), uidsOf(script.pods))
	result.Nodes = len(placement.usedNodes)
	return result, placement.check()
}

// runSteps returns the time that the steps have waited for their pods.
func (r round) runSteps(ctx context.Context, steps []step) (clock time.Duration, err error) {
	for _, s := range steps {
		if s.endVictims {
			isRunning := func(pod *corev1.Pod) bool { return pod.DeletionTimestamp == nil }
			s.remove = asObjects(slices.DeleteFunc(r.pods(), isRunning))
		}
		began := time.Now()
		if err := r.apply(ctx, s); err != nil {
			return 0, err
		}
		clock += time.Since(began)
		if err := r.awaitRequests(ctx, s); err != nil {
			return 0, err
		}
		if err := pause(ctx, s.atLeast-time.Since(began)); err != nil {
			return 0, err
		}
		if err := r.awaitIdle(ctx); err != nil {
			return 0, err
		}
	}
	return clock, nil
}

// apply makes the changes of a step, and waits until its pods have their outcome.
func (r round) apply(ctx context.Context, s step) error {
	if err := r.server.Delete(s.remove...); err != nil {
		return err
	}
	if err := r.server.Put(s.create...); err != nil {
		return err
	}
	podWithOutcome := func(o object) types.UID {
		if s.outcome.holdsFor(o.(*corev1.Pod)) {
			return o.GetUID()
		}
		return ""
	}
	return r.await(ctx, s, podKind, "are "+string(s.outcome), podWithOutcome)
}

// awaitRequests waits for the CapacityRequests of unschedulable pods. They count for the CPU time, but a pod's outcome does not wait for them.
func (r round) awaitRequests(ctx context.Context, s step) error {
	if s.outcome != unschedulable || !r.writesRequests {
		return nil
	}
	podOfRequest := func(request object) types.UID { return types.UID(request.GetLabels()[fleetv1alpha1.LabelPodUID]) }
	return r.await(ctx, s, requestKind, "have a CapacityRequest", podOfRequest)
}

// await waits until podOf has returned enough of the step's pods for the changes of this round.
func (r round) await(ctx context.Context, s step, kind schema.GroupVersionKind, what string, podOf func(object) types.UID) error {
	if s.count == 0 {
		return nil
	}
	missing := uidsOf(s.awaited)
	for batch := range r.server.Watch(ctx, kind, r.start) {
		for _, change := range batch {
			missing.Delete(podOf(change.Object))
		}
		if len(s.awaited)-missing.Len() >= s.count {
			return nil
		}
	}
	return fmt.Errorf("only %d of %d pods %s: %w", len(s.awaited)-missing.Len(), s.count, what, context.Cause(ctx))
}

func (o outcome) holdsFor(pod *corev1.Pod) bool {
	switch o {
	case unschedulable:
		return pending.Unschedulable(pod) != nil
	case nominated:
		return pod.Status.NominatedNodeName != ""
	default:
		return pod.Spec.NodeName != ""
	}
}

func (r round) pods() []*corev1.Pod {
	pods, _ := r.server.List(podKind)
	return fromObjects[*corev1.Pod](pods)
}

func uidsOf(pods []*corev1.Pod) sets.Set[types.UID] {
	uids := sets.New[types.UID]()
	for _, pod := range pods {
		uids.Insert(pod.UID)
	}
	return uids
}
