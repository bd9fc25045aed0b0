package autoscaler

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"gocloud.dev/blob"
	"gocloud.dev/blob/memblob"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"k8s.io/utils/clock"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/ownership"
	"github.com/drover-sh/drover/internal/autoscaler/runner"
	"github.com/drover-sh/drover/internal/autoscaler/server"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/harness/faultybucket"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/providers/fake"
)

// roster defines which replica owns all clusters.
type roster struct {
	mu        sync.Mutex
	owner     string
	no        uint64
	changed   chan struct{}
	addresses map[string]string
}

func newRoster(owner string) *roster {
	return &roster{owner: owner, no: 1, changed: make(chan struct{}), addresses: map[string]string{}}
}

func (r *roster) give(owner string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.owner = owner
	r.no++
	close(r.changed)
	r.changed = make(chan struct{})
}

// seat is one replica of a roster.
type seat struct {
	*roster
	name string
}

func (s seat) Member() string { return s.name }

func (s seat) Register(prometheus.Registerer) error { return nil }

func (s seat) Run(ctx context.Context) error {
	<-ctx.Done()
	return nil
}

func (s seat) Ready() error { return nil }

func (s seat) Owned() ([]ownership.Ownership, <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.owner != s.name {
		return nil, s.changed
	}
	return []ownership.Ownership{{No: s.no, Has: func(string) bool { return true }}}, s.changed
}

func (s seat) Owner(string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.owner == s.name {
		return ""
	}
	return s.addresses[s.owner]
}

var errNoSeat = errors.New("not owned")

func (s seat) Do(ctx context.Context, _ string, ownership uint64, work func(context.Context) error) error {
	s.mu.Lock()
	may := s.owner == s.name && s.no == ownership
	s.mu.Unlock()
	if !may {
		return errNoSeat
	}
	return work(ctx)
}

// shift is a world with two replicas. The active one has a fault at its at-th step: a write to the store or a call of the
// provider. The other one takes over.
type shift struct {
	*world
	roster    *roster
	runners   map[string]*runner.Runner
	gone      map[string]bool // killed, or cut off from store and provider
	fault     string
	at, steps int
	// loading is true while a replica takes the clusters over. These writes are no steps.
	loading bool
}

func newShift(t *testing.T, fault string, at int) *shift {
	s := &shift{world: newWorld(t, testPolicy(), small(100)), roster: newRoster("a"),
		runners: map[string]*runner.Runner{}, gone: map[string]bool{}, fault: fault, at: at}
	s.begin("b")
	s.begin("a")
	s.cloud.Provider().Connect(func(event provider.Event) {
		for name, r := range s.runners {
			if !s.gone[name] {
				r.Event(event)
			}
		}
	})
	return s
}

func (s *shift) begin(name string) {
	s.intercept(func(r faultybucket.Request, do func() error) error {
		if isSave(r) && !s.loading {
			return s.step(name, do)
		}
		return do()
	})
	s.replicas = seat{s.roster, name}
	s.wrap = func(p provider.Interface) provider.Interface { return faultyProvider{p, s, name} }
	s.loading = true
	s.start()
	s.loading = false
	s.runners[name] = s.runner
}

func (s *shift) give(name string) {
	s.t.Helper()
	s.roster.give(name)
	s.runner = s.runners[name]
	s.loading = true
	defer func() { s.loading = false }()
	if err := s.runner.Restore(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
}

func (s *shift) step(name string, effect func() error) error {
	if s.gone[name] {
		return errCrash
	}
	s.steps++
	if s.steps != s.at {
		return effect()
	}
	if s.fault == "pause" {
		s.give("b")
		s.advance(40 * time.Second)
		return effect()
	}
	s.gone[name] = true
	s.give("b")
	return errCrash
}

type faultyProvider struct {
	provider.Interface
	s    *shift
	name string
}

func (f faultyProvider) Launch(ctx context.Context, r ...provider.Request) error {
	return f.s.step(f.name, func() error { return f.Interface.Launch(ctx, r...) })
}

func (f faultyProvider) Terminate(ctx context.Context, r provider.Ref) error {
	return f.s.step(f.name, func() error { return f.Interface.Terminate(ctx, r) })
}

// TestAFaultOfAReplicaAtAnyStepIsHarmless repeats a scenario with a fault of the active replica at another step each time:
// the other one continues, no machine is launched twice or lost, and the first one can take over again.
func TestAFaultOfAReplicaAtAnyStepIsHarmless(t *testing.T) {
	for _, fault := range []string{"kill", "pause", "cut"} {
		t.Run(fault, func(t *testing.T) {
			total := 1
			for at := 1; at <= total; at++ {
				s := newShift(t, fault, at)
				s.cloud.Latency = 3 * time.Second
				s.demand("east", cpuNeed(10, 6))
				s.advance(100 * time.Second)
				s.demand("east", cpuNeed(10, 4))
				s.advance(10 * time.Second)
				s.demand("east", cpuNeed(10, 5))
				s.advance(4 * time.Minute)
				if fault == "kill" {
					s.begin("a")
				}
				s.gone = map[string]bool{}
				s.give("a")
				s.advance(2 * time.Minute)
				if got := fmt.Sprint(s.states("east")); got != fmt.Sprint(states{machine.Active: 5}) || len(s.cloud.Machines()) != 5 {
					t.Fatalf("at step %d: %s and %d machines in the cloud, want 5 active\n%s", at, got, len(s.cloud.Machines()),
						strings.Join(s.notes, "\n"))
				}
				if got := s.cloud.Launched(); len(got) != 6 {
					t.Fatalf("at step %d: launched %v, want 6 machines\n%s", at, got, strings.Join(s.notes, "\n"))
				}
				if at == 1 {
					total = s.steps
				}
				b := s.runners["b"]
				if err := b.Restore(t.Context()); err != nil || len(b.Clusters()) > 0 {
					t.Fatalf("at step %d: the other replica still knows the cluster: %v", at, err)
				}
			}
			if total < 15 {
				t.Errorf("the story has only %d steps", total)
			}
		})
	}
}

// A replica that was paused and does not know that it has lost a cluster cannot change the cluster.
func TestAReplicaCannotWriteForALostCluster(t *testing.T) {
	s := newShift(t, "", 0)
	s.demand("east", cpuNeed(10, 2))
	s.advance(time.Minute)
	a := s.runners["a"]
	s.give("b")
	s.advance(time.Minute)
	launched := len(s.cloud.Launched())
	s.runner = a
	s.demand("east", cpuNeed(10, 5))
	steps := s.steps
	s.advance(time.Minute)
	if s.steps != steps || len(s.cloud.Launched()) != launched {
		t.Errorf("it wrote or called %d times", s.steps-steps)
	}
}

// A cluster that another process has saved is loaded again, if the replica still owns it.
func TestAClusterThatAnotherProcessHasSavedIsLoadedAgain(t *testing.T) {
	w := newWorld(t, testPolicy(), small(100))
	w.active("east", 2)
	if _, err := store.New(w.bucket).Load(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	w.demand("east", cpuNeed(10, 4))
	w.advance(5 * time.Second)
	if got := len(w.cloud.Launched()); got != 2 {
		t.Errorf("%d machines were launched, want 2: the others are not stored", got)
	}
	if err := w.runner.Report(t.Context(), "east", nil); !errors.Is(err, engine.ErrNotOwned) {
		t.Errorf("got %v, want %v", err, engine.ErrNotOwned)
	}
	if err := w.runner.Restore(t.Context()); err != nil {
		t.Fatal(err)
	}
	w.advance(time.Minute)
	w.want("east", states{machine.Active: 4})
}

// Clients may call any replica.
func TestReplicasForwardCallsToTheOwner(t *testing.T) {
	bucket := memblob.OpenBucket(nil)
	defer func() { _ = bucket.Close() }()
	roster := newRoster("a")
	type replica struct {
		needs fleetpb.InfrastructureAutoscalerClient
		feed  fleetpb.CapacityFeedClient
	}
	replicas := map[string]replica{}
	for _, name := range []string{"a", "b"} {
		address := startReplica(t, bucket, seat{roster, name})
		roster.mu.Lock()
		roster.addresses[name] = address
		roster.mu.Unlock()
		conn, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		replicas[name] = replica{fleetpb.NewInfrastructureAutoscalerClient(conn), fleetpb.NewCapacityFeedClient(conn)}
	}
	ctx := t.Context()
	// retry repeats a call until the replica has taken over.
	retry := func(call func() error) {
		t.Helper()
		err := call()
		for status.Code(err) == codes.Unavailable && ctx.Err() == nil {
			err = call()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	sequence := int32(0)
	update := func(name string) func() error {
		return func() error {
			sequence++
			_, err := replicas[name].needs.UpdateClusterNeeds(ctx, needMessage(sequence))
			return err
		}
	}
	for _, owner := range []string{"a", "b"} {
		retry(update("a"))
		retry(update("b"))
		retry(func() error {
			_, err := replicas["b"].feed.ReportMachines(ctx, &fleetpb.MachineReport{ClusterId: "east",
				Machines: []*fleetpb.MachineObservation{{Id: "unknown", State: "Gone"}}})
			return err
		})
		var streams []grpc.ServerStreamingClient[fleetpb.FeedState]
		var sessions []string
		for _, name := range []string{"a", "b"} {
			retry(func() error {
				stream, err := replicas[name].feed.Subscribe(ctx, &fleetpb.SubscribeRequest{ClusterId: "east"})
				if err != nil {
					return err
				}
				state, err := stream.Recv()
				streams = append(streams, stream)
				sessions = append(sessions, state.GetSession())
				return err
			})
		}
		sessions = slices.Compact(sessions)
		if len(sessions) != 1 {
			t.Errorf("replicas send feeds of sessions %v, want that of the owner", sessions)
		}
		other := map[string]string{"a": "b", "b": "a"}[owner]
		marked := metadata.AppendToOutgoingContext(ctx, "drover-forwarded", "true")
		if _, err := replicas[other].needs.UpdateClusterNeeds(marked, needMessage(1)); status.Code(err) != codes.Unavailable {
			t.Errorf("a call was forwarded twice: %v", err)
		}
		roster.give(other)
		for _, stream := range streams {
			var err error
			for err == nil {
				_, err = stream.Recv()
			}
			if status.Code(err) != codes.Unavailable {
				t.Errorf("a feed ended with %v when the owner changed, want Unavailable", err)
			}
		}
	}
}

func startReplica(t *testing.T, bucket *blob.Bucket, s seat) string {
	t.Helper()
	clk := clock.RealClock{}
	state := store.New(bucket)
	r := runner.New(engine.New(fastPolicy(), plan.Fleet, server.RandomID), state, state.Queue(clk), fake.NewCloud(clk, small(100)).Provider(), s, clk,
		logr.Discard(), prometheus.NewRegistry())
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	g := grpc.NewServer()
	server.New(r, clk, time.Millisecond, time.Minute, insecure.NewCredentials()).Register(g)
	go func() { _ = g.Serve(listener) }()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = r.Run(ctx)
	}()
	t.Cleanup(func() {
		cancel()
		<-done
		g.Stop()
	})
	return listener.Addr().String()
}
