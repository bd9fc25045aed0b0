package drains

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"

	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/manager/operator"
	"github.com/drover-sh/drover/internal/removal/drain"
)

// actorFor returns an actor, and an action for its only node with a number of pods.
func actorFor(t *testing.T, verb drain.Verb, pods int, funcs interceptor.Funcs) (*actor, *drain.Action) {
	t.Helper()
	m, err := operator.NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	a := &drain.Action{Verb: verb, Node: builders.Node("node").Obj(), Instruction: &drain.Instruction{ID: "r-1"}}
	if verb != drain.Cordon {
		drain.MarkCordoned(a.Node, a.Instruction.ID, time.Now())
	}
	for i := range pods {
		a.Pods = append(a.Pods, builders.Pod("default", fmt.Sprint("p-", i)).Node("node").Obj())
	}
	nodeOf := func(pod client.Object) []string { return []string{pod.(*corev1.Pod).Spec.NodeName} }
	c := fake.NewClientBuilder().WithInterceptorFuncs(funcs).
		WithIndex(&corev1.Pod{}, operator.IndexPodNode, nodeOf).WithIndex(&corev1.Pod{}, "spec.nodeName", nodeOf).Build()
	if err := c.Create(t.Context(), a.Node); err != nil {
		t.Fatal(err)
	}
	return &actor{client: c, recorder: &events.FakeRecorder{}, clock: clock.RealClock{}, metrics: m, evictionTimeout: time.Minute}, a
}

func onEviction(answer func(ctx context.Context, pod string, dryRun bool) error) interceptor.Funcs {
	return interceptor.Funcs{
		SubResourceCreate: func(ctx context.Context, _ client.Client, _ string, pod, _ client.Object, opts ...client.SubResourceCreateOption) error {
			return answer(ctx, pod.GetName(), len(opts) > 0)
		}}
}

func TestTheResultsOfEvictions(t *testing.T) {
	budget := apierrors.NewTooManyRequests("a budget", 0)
	twoBudgets := apierrors.NewInternalError(errors.New("more than one budget"))
	policy := apierrors.NewForbidden(corev1.Resource("pods"), "p-0", errors.New("a policy"))
	namespaceEnds := apierrors.NewForbidden(corev1.Resource("pods"), "p-0", errors.New("the namespace is being terminated"))
	namespaceEnds.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: corev1.NamespaceTerminatingCause}}
	const pods = 4 * evictWorkers
	for _, c := range []struct {
		rule         string
		verb         drain.Verb
		answer, want error // for the first pod, and of the action
		evicted      int32
	}{
		{"a dry run fails if one pod cannot be evicted", drain.DryRun, twoBudgets, twoBudgets, 0},
		{"EvictEach evicts the other pods", drain.EvictEach, budget, budget, pods - 1},
		{"a pod that is gone is no failure", drain.EvictAll, apierrors.NewNotFound(corev1.Resource("pods"), "p-0"), nil, pods - 1},
		{"a pod of a terminating namespace is no failure", drain.EvictAll, namespaceEnds, nil, pods - 1},
		{"a policy prevents a cordon", drain.Cordon, policy, policy, 0},
		{"a budget does not", drain.Cordon, budget, nil, 0},
	} {
		t.Run(c.rule, func(t *testing.T) {
			var evicted atomic.Int32
			actor, action := actorFor(t, c.verb, pods, onEviction(func(_ context.Context, pod string, dryRun bool) error {
				if pod == "p-0" {
					return c.answer
				}
				if !dryRun {
					evicted.Add(1)
				}
				return nil
			}))
			if err := actor.carryOut(t.Context(), action); !errors.Is(err, c.want) || evicted.Load() != c.evicted {
				t.Errorf("%d pods are evicted with the error %v, want %d and %v", evicted.Load(), err, c.evicted, c.want)
			}
		})
	}
}

// An eviction that the API server delays counts as one that it rejects.
func TestASlowEvictionDoesNotBlockTheWorker(t *testing.T) {
	actor, action := actorFor(t, drain.EvictAll, 1, onEviction(func(ctx context.Context, _ string, _ bool) error {
		<-ctx.Done()
		return fmt.Errorf("waiting to try again: %w", ctx.Err())
	}))
	actor.evictionTimeout = time.Millisecond
	if err := actor.carryOut(t.Context(), action); !refusedForNow(err) {
		t.Errorf("got %v, want a refusal for now", err)
	}
}

// Otherwise the next step would see the node as it was, and cordon or drain it again.
func TestAWriteEndsWhenTheCacheHasIt(t *testing.T) {
	var stale *corev1.Node
	reads := 0
	actor, action := actorFor(t, drain.Cordon, 0, interceptor.Funcs{
		Get: func(ctx context.Context, c client.WithWatch, key client.ObjectKey, obj client.Object, _ ...client.GetOption) error {
			reads++
			if reads < 3 {
				stale.DeepCopyInto(obj.(*corev1.Node))
				return nil
			}
			return c.Get(ctx, key, obj)
		}})
	stale = action.Node
	if err := actor.carryOut(t.Context(), action); err != nil || reads != 3 {
		t.Errorf("got %v after %d reads, want success after the third", err, reads)
	}
	if err := actor.carryOut(t.Context(), action); !apierrors.IsConflict(err) {
		t.Errorf("a write that is based on the old node has the result %v, want a conflict", err)
	}
}

// An action may wait for a worker, and each of its evictions may be slow. Meanwhile the node can return to service.
func TestNoPodIsEvictedAfterItsDrainHasEnded(t *testing.T) {
	const pods = 4 * evictWorkers
	for _, c := range []struct {
		rule   string
		verb   drain.Verb
		change func(*corev1.Node)
		during bool // the node changes with the first eviction, not before the action
		most   int32
	}{
		{"the node is uncordoned while the action waits", drain.EvictAll, drain.MarkUncordoned, false, 0},
		{"the same for EvictEach", drain.EvictEach, drain.MarkUncordoned, false, 0},
		{"the node is drained for another instruction", drain.EvictAll, func(n *corev1.Node) { n.Spec.Taints[0].Value = "r-2" }, false, 0},
		{"only the evictions in flight go on", drain.EvictAll, drain.MarkUncordoned, true, evictWorkers},
	} {
		t.Run(c.rule, func(t *testing.T) {
			var evicted atomic.Int32
			var end func()
			actor, action := actorFor(t, c.verb, pods, onEviction(func(context.Context, string, bool) error {
				end()
				evicted.Add(1)
				return nil
			}))
			end = sync.OnceFunc(func() {
				if err := actor.patch(t.Context(), action.Node, c.change); err != nil {
					t.Error(err)
				}
			})
			if !c.during {
				end()
			}
			if err := actor.carryOut(t.Context(), action); err != nil || evicted.Load() > c.most {
				t.Errorf("%d pods are evicted with the error %v, want at most %d and no error", evicted.Load(), err, c.most)
			}
		})
	}
}

func TestNoPodIsEvictedIfAWitnessIsNotReadyAnyMore(t *testing.T) {
	witness := func() *builders.PodBuilder { return builders.Pod("ns", "witness") }
	ready := corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue}
	for name, c := range map[string]struct {
		live []corev1.Pod
		want error
	}{
		"Ready":       {[]corev1.Pod{*witness().Condition(ready).Obj()}, nil},
		"not Ready":   {[]corev1.Pod{*witness().Obj()}, drain.ErrNotReady},
		"terminating": {[]corev1.Pod{*witness().Condition(ready).Terminating(time.Unix(1, 0)).Obj()}, drain.ErrNotReady},
		"gone":        {nil, drain.ErrNotReady},
	} {
		evicted := false
		funcs := onEviction(func(context.Context, string, bool) error { evicted = true; return nil })
		funcs.List = func(_ context.Context, _ client.WithWatch, list client.ObjectList, _ ...client.ListOption) error {
			list.(*corev1.PodList).Items = c.live
			return nil
		}
		actor, action := actorFor(t, drain.EvictAll, 1, funcs)
		actor.live = actor.client
		action.Witnesses = []*corev1.Pod{witness().Condition(ready).Obj()}
		if err := actor.carryOut(t.Context(), action); !errors.Is(err, c.want) || evicted != (c.want == nil) {
			t.Errorf("%s: got %v, and an eviction: %v; want %v", name, err, evicted, c.want)
		}
	}
}

func TestANodeThatWasOpenedSinceTheStepIsNotConfirmed(t *testing.T) {
	actor, action := actorFor(t, drain.Confirm, 0, interceptor.Funcs{})
	actor.live = actor.client
	if err := actor.patch(t.Context(), action.Node, drain.MarkUncordoned); err != nil {
		t.Fatal(err)
	}
	if err := actor.carryOut(t.Context(), action); !apierrors.IsConflict(err) {
		t.Errorf("got %v, want a conflict", err)
	}
}
