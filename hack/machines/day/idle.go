package main

import (
	"context"
	"time"

	"github.com/awslabs/operatorpkg/reconciler"
	"github.com/awslabs/operatorpkg/singleton"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/utils/clock"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	ctrlmanager "sigs.k8s.io/controller-runtime/pkg/manager"
	"sigs.k8s.io/karpenter/pkg/controllers/disruption"
	"sigs.k8s.io/karpenter/pkg/controllers/state"
)

// idleSkipper runs the disruption controller at its own times, but skips a pass whose inputs are those of the last one, which did nothing.
// Karpenter itself renews its consolidation state after five minutes, so there is a pass at least that often.
type idleSkipper struct {
	*disruption.Controller
	cache   *objectCache
	cluster *state.Cluster

	last   passInputs
	result reconciler.Result
}

// passInputs has everything that a pass depends on.
type passInputs struct {
	writes             int64
	consolidationState time.Time
	// nominated has the nodes that wait for pods. A nomination ends without a write.
	nominated sets.Set[string]
}

func (s *idleSkipper) Register(_ context.Context, m ctrlmanager.Manager) error {
	return builder.ControllerManagedBy(m).Named(s.Name()).WatchesRawSource(singleton.Source()).Complete(singleton.AsReconciler(s))
}

func (s *idleSkipper) Reconcile(ctx context.Context) (_ reconciler.Result, err error) {
	now := passInputs{writes: s.cache.writes.Load(), consolidationState: s.cluster.ConsolidationState(), nominated: sets.New[string]()}
	for n := range s.cluster.Nodes() {
		if n.Nominated(clock.RealClock{}) {
			now.nominated.Insert(n.ProviderID())
		}
	}
	if now.writes == s.last.writes && now.consolidationState.Equal(s.last.consolidationState) && now.nominated.Equal(s.last.nominated) {
		return s.result, nil
	}
	start := time.Now()
	s.last = now
	s.result, err = s.Controller.Reconcile(ctx)
	// A pass takes time only to validate a command. If that has failed, the next pass may find another.
	if err != nil || time.Since(start) > 0 {
		s.last = passInputs{}
	}
	return s.result, err
}
