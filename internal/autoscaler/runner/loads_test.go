package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"gocloud.dev/blob/memblob"
	clocktesting "k8s.io/utils/clock/testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/checkpoint"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/harness/faultybucket"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/providers/fake"
)

const storedMachines, freeMachines = 4000, 2

// restarted is a runner after a restart with the large clusters a, b and c. The load of a takes until proceed gets its error.
type restarted struct {
	*Runner
	t       *testing.T
	clock   *clocktesting.FakeClock
	cloud   *fake.Cloud
	former  *store.Store
	proceed chan error

	mu     sync.Mutex
	loaded []string
}

// withStored also lists the machines of the records.
type withStored struct{ provider.Interface }

func (p withStored) List(ctx context.Context, cluster string) ([]provider.Instance, error) {
	list, err := p.Interface.List(ctx, cluster)
	for i := range storedMachines {
		list = append(list, provider.Instance{Request: provider.Request{Ref: provider.Ref{ID: fmt.Sprint(cluster, i), Cluster: cluster}}, Launched: true})
	}
	return list, err
}

func restartLarge(t *testing.T, policy scope.Policy) *restarted {
	bucket := memblob.OpenBucket(nil)
	s := &restarted{t: t, clock: clocktesting.NewFakeClock(time.Now()), former: store.New(bucket), proceed: make(chan error)}
	size := capacity.Resources{"cpu": 1000, "pods": 10}
	for _, id := range []string{"a", "b", "c"} {
		stored := &checkpoint.Record{Version: 1, Cluster: id, Shapes: []checkpoint.Shape{{Offering: "small", Domain: "z", Allocatable: size}}}
		for i := range storedMachines {
			stored.Machines = append(stored.Machines, checkpoint.Machine{ID: fmt.Sprint(id, i), State: machine.Active})
		}
		if err := s.former.SaveRecord(t.Context(), stored); err != nil {
			t.Fatal(err)
		}
	}
	s.cloud = fake.NewCloud(s.clock, provider.Offering{Offering: capacity.Offering{Name: "small", Cost: 1, Allocatable: size,
		Domains: []capacity.Domain{{Name: "z", Available: 3*storedMachines + freeMachines}}}})
	ids := 0
	e := engine.New(policy, plan.Fleet, func() string { ids++; return fmt.Sprintf("%010d", ids) })
	state := store.New(faultybucket.New(bucket, s.intercept))
	s.Runner = New(e, state, state.Queue(s.clock), withStored{s.cloud.Provider()}, nil, s.clock, logr.Discard(), prometheus.NewRegistry())
	if err := s.Restore(t.Context()); err != nil {
		t.Fatal(err)
	}
	go s.Run(t.Context())
	synctest.Wait()
	return s
}

// intercept follows the loads of single clusters. The clusters have no roll-ups, so only such a load asks for one.
func (s *restarted) intercept(r faultybucket.Request, do func() error) error {
	const prefix = "v1/rollups/"
	if !r.Is(faultybucket.Read, prefix) {
		return do()
	}
	cluster := strings.TrimSuffix(strings.TrimPrefix(r.Key, prefix), ".json")
	if cluster == "a" {
		if err := <-s.proceed; err != nil {
			return err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.loaded = append(s.loaded, cluster)
	return do()
}

func (s *restarted) expect(launches int, loaded ...string) {
	s.t.Helper()
	for range 3 {
		synctest.Wait()
		s.clock.Step(time.Second)
	}
	synctest.Wait()
	if got := len(s.cloud.Launched()); got != launches || !slices.Equal(s.loaded, loaded) {
		s.t.Errorf("%d launches after the loads of %v, want %d after %v", got, s.loaded, launches, loaded)
	}
	s.Read(func(_ time.Time, e *engine.Engine) {
		if got := int(e.Stock()[0].Domains[0].Available); got != freeMachines-launches {
			s.t.Errorf("%d machines are free, want %d", got, freeMachines-launches)
		}
		if e.Status("a").Halted {
			s.t.Error("the state of a counts as corrupt")
		}
	})
}

func defaultPolicy() scope.Policy { return scope.PolicyFrom(configv1alpha1.PolicyConfig{}) }

func TestAClusterGetsOnlyTheFreeStockBeforeTheOthersAreLoaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := restartLarge(t, defaultPolicy())
		sub, err := s.Subscribe("b")
		if err != nil {
			t.Fatal(err)
		}
		s.expect(0)
		if err := s.former.SaveRecord(t.Context(), &checkpoint.Record{Version: 1, Cluster: "b"}); !errors.Is(err, store.ErrLost) {
			t.Errorf("a save of the former process: got %v, want ErrLost", err)
		}
		err = s.RollUp(t.Context(), &fleetpb.ClusterCapacityNeeds{ClusterId: "c", Needs: []*fleetpb.CapacityNeed{
			{Count: storedMachines + 5, Pending: 5, Resources: map[string]string{"cpu": "1"}}}})
		if err != nil {
			t.Error(err)
		}
		s.expect(freeMachines, "c")
		if s.Hub.Take(sub) != nil {
			t.Error("b has a feed without its state")
		}
		s.proceed <- nil
		s.expect(freeMachines, "c", "a", "b")
		if s.Hub.Take(sub) == nil {
			t.Error("b has no feed after its load")
		}
	})
}

func TestAFailedLoadIsRepeatedAndCountsTheStockOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := restartLarge(t, defaultPolicy())
		sub, _ := s.Subscribe("a")
		s.proceed <- errors.New("too many requests")
		s.expect(0, "b", "c")
		if err := context.Cause(sub); !errors.Is(err, store.ErrNotLoaded) {
			t.Errorf("the subscription has got %v, want the error of the load", err)
		}
	})
}

func TestWithPreemptionAllClustersAreLoadedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		policy := defaultPolicy()
		policy.Preemption = true
		restartLarge(t, policy).Read(func(_ time.Time, e *engine.Engine) {
			if got := e.Status("a").Machines[machine.Active]; got != storedMachines {
				t.Errorf("a has %d machines, want %d", got, storedMachines)
			}
		})
	})
}

type withFallback struct{ provider.Interface }

func (withFallback) RollUpStored(string) {}

func TestAProviderWithAFallbackGetsNoSummaries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := restartLarge(t, defaultPolicy())
		s.proceed <- nil
		synctest.Wait()
		next := New(engine.New(defaultPolicy(), nil, nil), s.former, s.former.Queue(s.clock), withFallback{}, nil, s.clock, logr.Discard(), prometheus.NewRegistry())
		if saved, _, err := next.readState(t.Context(), nil); err != nil || len(saved.Records) != 3 {
			t.Errorf("got %d records and %v, want all 3", len(saved.Records), err)
		}
	})
}
