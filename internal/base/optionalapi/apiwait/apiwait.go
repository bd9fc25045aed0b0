// Package apiwait adds controllers to a running controller-runtime manager as soon as their kinds can be listed.
//
// Such controllers cannot simply be added at the start. An informer that cannot list its kind never syncs. The manager then starts no
// controller at all, and ends the program after two minutes.
//
// Start reading at Waiter.
package apiwait

import (
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	"github.com/drover-sh/drover/internal/base/backoff"
)

const (
	// listTimeout limits the check of one kind. A limit is needed because the client repeats a list while the API server cannot fill its cache.
	listTimeout = 10 * time.Second
	// By default, the pause between two checks doubles from minPause to maxPause.
	minPause = time.Second
	maxPause = time.Minute
)

// Waiter waits until some kinds can be listed.
type Waiter struct {
	// Kinds have to be served and listable.
	Kinds []schema.GroupVersionKind
	// OptionalKinds have to be listable only if the cluster serves them.
	OptionalKinds []schema.GroupVersionKind
	// OnFailure is called with the error of each failed check, and returns the pause before the next check. If it is nil, the pause grows to
	// one minute, and the error is logged unless it only says that a kind is not served.
	OnFailure func(error) time.Duration
	// Clock measures the pauses. The default is the real clock.
	Clock clock.Clock
}

// Check tries once to list each kind, and returns the first error. If a kind is not served, meta.IsNoMatchError is true for the error. Other
// causes are a missing permission, or a conversion webhook that fails. live must not be a cache.
func (w Waiter) Check(ctx context.Context, live client.Reader) error {
	for _, kind := range w.Kinds {
		if err := tryList(ctx, live, kind); err != nil {
			return err
		}
	}
	for _, kind := range w.OptionalKinds {
		if err := tryList(ctx, live, kind); err != nil && !meta.IsNoMatchError(err) {
			return err
		}
	}
	return nil
}

// tryList lists a kind with a label selector that matches nothing. The API server answers from its cache. So it must be able to read all
// objects, but it sends none of them.
func tryList(ctx context.Context, live client.Reader, kind schema.GroupVersionKind) error {
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	var list metav1.PartialObjectMetadataList
	list.SetGroupVersionKind(kind.GroupVersion().WithKind(kind.Kind + "List"))
	fromServerCache := &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: "0"}}
	if err := live.List(ctx, &list, fromServerCache, client.HasLabels{"fleet.lucy.sh/no-such-label"}); err != nil {
		return fmt.Errorf("listing %s: %w", kind.GroupKind(), err)
	}
	return nil
}

// SetUpWhenListable returns at once. After mgr has started, every replica repeats Check until it passes, and then calls setUp once. An error
// from setUp ends the manager.
//
// setUp has to add its controllers to the manager that it receives. They start only after setUp has returned, so they can share state that
// setUp prepares.
func (w Waiter) SetUpWhenListable(mgr manager.Manager, setUp func(manager.Manager) error) error {
	return mgr.Add(onEveryReplica{RunnableFunc: func(ctx context.Context) error {
		if listable := w.wait(ctx, mgr); !listable {
			return nil
		}
		deferred := &deferringManager{Manager: mgr}
		if err := setUp(deferred); err != nil {
			return err
		}
		// A manager that is stopping accepts no runnables, which is not a failure.
		if err := deferred.startRunnables(); err != nil && ctx.Err() == nil {
			return err
		}
		return nil
	}})
}

// wait repeats Check until it passes. It returns false if ctx ends first.
func (w Waiter) wait(ctx context.Context, mgr manager.Manager) (listable bool) {
	if w.Clock == nil {
		w.Clock = clock.RealClock{}
	}
	if w.OnFailure == nil {
		w.OnFailure = logAndBackOff(mgr)
	}
	for {
		err := w.Check(ctx, mgr.GetAPIReader())
		if ctx.Err() != nil {
			return false
		}
		if err == nil {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-w.Clock.After(w.OnFailure(err)):
		}
	}
}

// logAndBackOff returns the default for Waiter.OnFailure.
func logAndBackOff(mgr manager.Manager) func(error) time.Duration {
	var pause time.Duration
	return func(err error) time.Duration {
		if !meta.IsNoMatchError(err) {
			mgr.GetLogger().Error(err, "A controller waits until its kinds can be listed")
		}
		pause = backoff.Next(pause, minPause, maxPause)
		return pause
	}
}

// deferringManager wraps a running manager, which would start each runnable as soon as it is added. The wrapper holds the runnables back
// until startRunnables is called.
type deferringManager struct {
	manager.Manager
	// pending are the runnables that were added before startRunnables.
	pending []manager.Runnable
	started bool
}

// Add holds the runnable back. After startRunnables, it passes the runnable to the wrapped manager at once.
func (m *deferringManager) Add(runnable manager.Runnable) error {
	if m.started {
		return m.Manager.Add(runnable)
	}
	m.pending = append(m.pending, runnable)
	return nil
}

// startRunnables passes the pending runnables to the wrapped manager.
func (m *deferringManager) startRunnables() error {
	m.started = true
	for _, runnable := range m.pending {
		if err := m.Manager.Add(runnable); err != nil {
			return fmt.Errorf("starting a controller whose kinds have become listable: %w", err)
		}
	}
	return nil
}

// onEveryReplica is a runnable that does not wait for leader election.
type onEveryReplica struct{ manager.RunnableFunc }

// NeedLeaderElection implements manager.LeaderElectionRunnable.
func (onEveryReplica) NeedLeaderElection() bool { return false }
