package autoscaler

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"gocloud.dev/blob"
	"gocloud.dev/blob/memblob"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"k8s.io/utils/clock"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/autoscaler/runner"
	"github.com/drover-sh/drover/internal/autoscaler/server"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/harness/faultybucket"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol"
	"github.com/drover-sh/drover/internal/providers/fake"
)

// rollUpWrites watches the writes of the roll-ups of the cluster east.
type rollUpWrites struct {
	count atomic.Int64
	// pods is the demand of the last roll-up that was saved.
	pods   atomic.Int64
	broken atomic.Bool
}

func (w *rollUpWrites) intercept(r faultybucket.Request, do func() error) error {
	if !r.Is(faultybucket.Write, "v1/rollups/east/") {
		return do()
	}
	if w.broken.Load() {
		return errCrash
	}
	rollUp, err := store.DecodeRollUp("east", r.Data)
	if err != nil {
		return err
	}
	w.count.Add(1)
	w.pods.Store(rollUp.Pods())
	return do()
}

// live is a running autoscaler with a gRPC server and the fake cloud.
type live struct {
	writes rollUpWrites
	runner *runner.Runner
	needs  fleetpb.InfrastructureAutoscalerClient
	feed   fleetpb.CapacityFeedClient
}

func startLive(t testing.TB, policy scope.Policy, wrap ...func(provider.Interface) provider.Interface) *live {
	t.Helper()
	bucket := memblob.OpenBucket(nil)
	t.Cleanup(func() { _ = bucket.Close() })
	return startLiveOn(t, bucket, policy, wrap...)
}

func startLiveOn(t testing.TB, bucket *blob.Bucket, policy scope.Policy, wrap ...func(provider.Interface) provider.Interface) *live {
	t.Helper()
	l := &live{}
	state := store.New(faultybucket.New(bucket, l.writes.intercept))
	clk := clock.RealClock{}
	cloud := fake.NewCloud(clk, small(100))
	e := engine.New(policy, plan.Fleet, server.RandomID)
	var p provider.Interface = cloud.Provider()
	for _, f := range wrap {
		p = f(p)
	}
	l.runner = runner.New(e, state, state.Queue(clk), p, nil, clk, logr.Discard(), prometheus.NewRegistry())
	if err := l.runner.Restore(t.Context()); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = l.runner.Run(ctx)
	}()
	listener := bufconn.Listen(1 << 20)
	g := grpc.NewServer(grpc.MaxRecvMsgSize(protocol.MaxMessage))
	server.New(l.runner, clk, time.Millisecond, time.Minute, nil).Register(g)
	go func() { _ = g.Serve(listener) }()
	conn, err := grpc.NewClient("passthrough:///live", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) }))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = conn.Close()
		cancel()
		<-done
		g.Stop()
	})
	l.needs = fleetpb.NewInfrastructureAutoscalerClient(conn)
	l.feed = fleetpb.NewCapacityFeedClient(conn)
	return l
}

func fastPolicy() scope.Policy {
	p := testPolicy()
	p.PassDebounce = time.Millisecond
	return p
}

func needMessage(count int32) *fleetpb.ClusterCapacityNeeds {
	return &fleetpb.ClusterCapacityNeeds{ClusterId: "east", Session: "s", Sequence: uint64(count),
		Needs: []*fleetpb.CapacityNeed{{Resources: map[string]string{"cpu": "10", "pods": "1"}, Count: count}}}
}

func TestInvalidRollUpsAreRejected(t *testing.T) {
	l := startLive(t, fastPolicy())
	if _, err := l.needs.UpdateClusterNeeds(t.Context(), needMessage(2)); err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		name   string
		break_ func(*fleetpb.ClusterCapacityNeeds)
		want   []string
	}{
		{"no cluster", func(m *fleetpb.ClusterCapacityNeeds) { m.ClusterId = "" }, []string{"cluster_id", `""`}},
		{"odd cluster", func(m *fleetpb.ClusterCapacityNeeds) { m.ClusterId = "a/b" }, []string{"cluster_id", `"a/b"`}},
		{"directory", func(m *fleetpb.ClusterCapacityNeeds) { m.ClusterId = ".." }, []string{"cluster_id", `".."`}},
		{"long cluster", func(m *fleetpb.ClusterCapacityNeeds) { m.ClusterId = strings.Repeat("x", 201) },
			[]string{"cluster_id", "xxx", "200"}},
		{"cluster too long for a file", func(m *fleetpb.ClusterCapacityNeeds) { m.ClusterId = strings.Repeat("ü", 40) },
			[]string{"cluster_id", "200"}},
		{"rows", func(m *fleetpb.ClusterCapacityNeeds) {
			row := m.Needs[0]
			for len(m.Needs) < 100_000 {
				m.Needs = append(m.Needs, row)
			}
		}, []string{"needs", "100000", "10000"}},
		{"daemons", func(m *fleetpb.ClusterCapacityNeeds) { m.Daemons = make([]*fleetpb.DaemonOverhead, 1025) },
			[]string{"daemons", "1025"}},
		{"pods", func(m *fleetpb.ClusterCapacityNeeds) { m.Needs[0].Count = 100_000_001 },
			[]string{"needs", "100000001"}},
		{"resources", func(m *fleetpb.ClusterCapacityNeeds) {
			for i := range 1001 {
				m.Needs[0].Resources[fmt.Sprintf("example.com/r%d", i)] = "1"
			}
		}, []string{"needs[0].resources", "at most 15"}},
		{"id with a slash", func(m *fleetpb.ClusterCapacityNeeds) { m.Needs[0].Id = "x/full" },
			[]string{"needs[0].id", `"x/full"`}},
		{"long id", func(m *fleetpb.ClusterCapacityNeeds) { m.Needs[0].Id = strings.Repeat("x", 65) },
			[]string{"needs[0].id", "64"}},
		{"long value", func(m *fleetpb.ClusterCapacityNeeds) {
			m.Needs[0].Requirements = []*fleetpb.NodeSelectorRequirement{{Key: "a", Operator: "In",
				Values: []string{strings.Repeat("x", 2000)}}}
		}, []string{"needs[0].requirements[0].values[0]", `"xxx`, "63"}},
		{"negative count", func(m *fleetpb.ClusterCapacityNeeds) { m.Needs[0].Count = -3 }, []string{"needs[0].count", "-3"}},
		{"bad quantity", func(m *fleetpb.ClusterCapacityNeeds) { m.Needs[0].Resources["cpu"] = "ten" },
			[]string{"needs[0].resources", "ten"}},
		{"bad operator", func(m *fleetpb.ClusterCapacityNeeds) {
			m.Needs[0].Requirements = []*fleetpb.NodeSelectorRequirement{{Key: "zone", Operator: "Like"}}
		}, []string{"needs[0].requirements[0].operator", "Like"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			m := needMessage(9)
			test.break_(m)
			_, err := l.needs.UpdateClusterNeeds(t.Context(), m)
			if status.Code(err) != codes.InvalidArgument {
				t.Fatalf("got %v, want InvalidArgument", err)
			}
			for _, part := range test.want {
				if !strings.Contains(err.Error(), part) {
					t.Errorf("error %q does not mention %q", err, part)
				}
			}
		})
	}
	manyResources := map[string]string{}
	for i := range 101 {
		manyResources[fmt.Sprintf("example.com/r%d", i)] = "1"
	}
	for _, test := range []struct {
		observation *fleetpb.MachineObservation
		want        []string
	}{
		{&fleetpb.MachineObservation{State: "Ready"}, []string{"machines[0].id", `""`}},
		{&fleetpb.MachineObservation{Id: "m", State: "Tired"}, []string{"machines[0].state", `"Tired"`}},
		{&fleetpb.MachineObservation{Id: "m", State: "Ready", NodeName: strings.Repeat("x", 254)},
			[]string{"machines[0].node_name", `"xxx`, "253"}},
		{&fleetpb.MachineObservation{Id: "m", State: "Ready", Allocatable: map[string]string{strings.Repeat("x", 2000): "1"}},
			[]string{"machines[0].allocatable", `"xxx`, "1024"}},
		{&fleetpb.MachineObservation{Id: "m", State: "Ready", Allocatable: manyResources},
			[]string{"machines[0].allocatable", "101", "100"}},
		{&fleetpb.MachineObservation{Id: "m", State: "Drained"}, []string{"machines[0].reclaim_id"}},
		{&fleetpb.MachineObservation{Id: "m", State: "Ready", Allocatable: map[string]string{"cpu": "x"}},
			[]string{"machines[0].allocatable", "x"}},
	} {
		_, err := l.feed.ReportMachines(t.Context(), &fleetpb.MachineReport{ClusterId: "east",
			Machines: []*fleetpb.MachineObservation{test.observation}})
		for _, part := range test.want {
			if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), part) {
				t.Errorf("got %v, want InvalidArgument that mentions %q", err, part)
			}
		}
	}
	if got := l.writes.pods.Load(); got != 2 {
		t.Errorf("the demand is %d pods, want 2 as before", got)
	}
}

func TestARepeatedRollUpIsNotStoredAgain(t *testing.T) {
	l := startLive(t, fastPolicy())
	send := func(m *fleetpb.ClusterCapacityNeeds) {
		t.Helper()
		if _, err := l.needs.UpdateClusterNeeds(t.Context(), m); err != nil {
			t.Fatal(err)
		}
	}
	send(needMessage(2))
	for i := range 50 {
		m := needMessage(2)
		m.Sequence = uint64(10 + i)
		send(m)
	}
	if got := l.writes.count.Load(); got != 1 {
		t.Errorf("stored %d roll-ups, want 1", got)
	}
	late := needMessage(7)
	send(late) // sequence 7 is before the last of those that repeated
	pods := l.writes.pods.Load()
	if pods != 2 {
		t.Errorf("a late roll-up changed the demand to %d pods", pods)
	}
	send(needMessage(70))
	send(needMessage(71))
	back := needMessage(70)
	back.Sequence = 72
	send(back)
	pods = l.writes.pods.Load()
	if pods != 70 {
		t.Errorf("the demand is %d pods, want 70: what returns to an earlier content is no repetition", pods)
	}
}

func TestRollUpsAreAcknowledgedAfterTheyAreStored(t *testing.T) {
	l := startLive(t, fastPolicy())
	l.writes.broken.Store(true)
	_, err := l.needs.UpdateClusterNeeds(t.Context(), needMessage(2))
	if status.Code(err) != codes.Unavailable {
		t.Fatalf("got %v, want Unavailable", err)
	}
	l.writes.broken.Store(false)
	for {
		// It is accepted again within a second after the failure.
		if _, err = l.needs.UpdateClusterNeeds(t.Context(), needMessage(2)); status.Code(err) != codes.Unavailable {
			break
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	if l.writes.count.Load() == 0 {
		t.Error("acknowledged, and not stored")
	}
}

// next receives feeds until one meets a condition.
func next(t *testing.T, stream grpc.ServerStreamingClient[fleetpb.FeedState], what string,
	ok func(*fleetpb.FeedState) bool) *fleetpb.FeedState {
	t.Helper()
	for {
		state, err := stream.Recv()
		if err != nil {
			t.Fatalf("waiting for %s: %v", what, err)
		}
		if ok(state) {
			return state
		}
	}
}

func TestFromRollUpToReclaim(t *testing.T) {
	policy := fastPolicy()
	policy.ConsolidationDelay = 0
	policy.CollapseHold = time.Millisecond
	l := startLive(t, policy)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	stream, err := l.feed.Subscribe(ctx, &fleetpb.SubscribeRequest{ClusterId: "east"})
	if err != nil {
		t.Fatal(err)
	}
	first := next(t, stream, "the offerings", func(s *fleetpb.FeedState) bool { return len(s.Offerings) == 1 })
	if first.ClusterId != "east" || first.Session == "" || first.Sequence == 0 || !first.Timestamp.IsValid() {
		t.Errorf("the first message lacks who, when or in which order: %v", first)
	}
	if o := first.Offerings[0]; o.Name != "small" || o.AvailableCount != 100 || o.Availability != "High" ||
		first.Shapes[o.Shape].Resources["cpu"] != "16" {
		t.Errorf("the offering is %v", o)
	}
	if _, err := l.needs.UpdateClusterNeeds(ctx, needMessage(2)); err != nil {
		t.Fatal(err)
	}
	state := next(t, stream, "two launched machines", func(s *fleetpb.FeedState) bool {
		n := 0
		for _, m := range s.Machines {
			if m.Phase == "Launched" {
				n++
			}
		}
		return n == 2
	})
	if state.Sequence <= first.Sequence || state.Session != first.Session {
		t.Error("the order of the messages cannot be told")
	}
	if v := state.Verdicts[0]; v.State != "InFlight" || v.InFlight != 2 {
		t.Errorf("the verdict is %v", v)
	}
	report := func(id, state, reclaim string) {
		t.Helper()
		ack, err := l.feed.ReportMachines(ctx, &fleetpb.MachineReport{ClusterId: "east",
			Machines: []*fleetpb.MachineObservation{{Id: id, State: state, NodeName: id, ReclaimId: reclaim}}})
		if err != nil || !ack.Acknowledged {
			t.Fatalf("reporting %s %s: %v, %v", id, state, ack, err)
		}
	}
	for _, m := range state.Machines {
		if m.ProviderId == "" || m.NodeName == "" || m.ProvisioningStartTime == nil || m.EstimatedReadyTime == nil {
			t.Errorf("machine %v is not described", m)
		}
		if need := state.Verdicts[0].NeedId; len(m.Plan) != 1 || m.Plan[need] != 1 {
			t.Errorf("the plan of machine %s is %v, want one pod of %s", m.Id, m.Plan, need)
		}
		report(m.Id, "Ready", "")
	}
	next(t, stream, "Ready machines to leave the list", func(s *fleetpb.FeedState) bool {
		return len(s.Machines) == 0 && s.Verdicts[0].State == "Met"
	})
	if _, err := l.needs.UpdateClusterNeeds(ctx, &fleetpb.ClusterCapacityNeeds{ClusterId: "east", Session: "s", Sequence: 3}); err != nil {
		t.Fatal(err)
	}
	state = next(t, stream, "an instruction", func(s *fleetpb.FeedState) bool { return len(s.Reclaims) == 1 && s.Reclaims[0].Count == 2 })
	reclaim := state.Reclaims[0]
	if len(reclaim.Candidates) != 2 || reclaim.Reason == "" {
		t.Errorf("the instruction is %v", reclaim)
	}
	for _, id := range reclaim.Candidates {
		report(id, "Draining", reclaim.Id)
		report(id, "Drained", reclaim.Id)
	}
	next(t, stream, "everything to end", func(s *fleetpb.FeedState) bool {
		return len(s.Reclaims) == 0 && len(s.Terminating) == 0 && s.Offerings[0].AvailableCount == 100
	})
}

func TestTheStreamEndsWhenTheAutoscalerStops(t *testing.T) {
	l := startLive(t, fastPolicy())
	stream, err := l.feed.Subscribe(t.Context(), &fleetpb.SubscribeRequest{ClusterId: "east"})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); err != nil {
		t.Fatal(err)
	}
	l.runner.Hub.Close()
	for err == nil {
		_, err = stream.Recv()
	}
	if status.Code(err) != codes.Unavailable {
		t.Errorf("got %v, want Unavailable", err)
	}
}

func BenchmarkRepeatedRollUp(b *testing.B) {
	l := startLive(b, fastPolicy())
	service := server.New(l.runner, clock.RealClock{}, 0, time.Minute, nil)
	m := &fleetpb.ClusterCapacityNeeds{ClusterId: "east", Session: "s", Sequence: 1}
	for i := range 20 {
		m.Needs = append(m.Needs, &fleetpb.CapacityNeed{Count: 500,
			Resources: map[string]string{"cpu": fmt.Sprint(i + 1), "memory": "4Gi", "pods": "1"}})
	}
	if _, err := service.UpdateClusterNeeds(b.Context(), m); err != nil {
		b.Fatal(err)
	}
	b.ResetTimer()
	for b.Loop() {
		if _, err := service.UpdateClusterNeeds(b.Context(), m); err != nil {
			b.Fatal(err)
		}
	}
}

// A cluster without a roll-up can subscribe and gets the offerings. It leaves no state: any number of IDs must not use
// memory. With its first roll-up it is a normal cluster.
func TestSubscribersWithoutARollUpLeaveNoState(t *testing.T) {
	l := startLive(t, fastPolicy())
	stream, err := l.feed.Subscribe(t.Context(), &fleetpb.SubscribeRequest{ClusterId: "east"})
	if err != nil {
		t.Fatal(err)
	}
	if state, err := stream.Recv(); err != nil || len(state.Offerings) != 1 {
		t.Fatalf("received %v, %v, want the offerings", state, err)
	}
	known := len(l.runner.Clusters())
	if known != 0 {
		t.Errorf("%d clusters are remembered", known)
	}
	if _, err := l.needs.UpdateClusterNeeds(t.Context(), needMessage(2)); err != nil {
		t.Fatal(err)
	}
	for {
		state, err := stream.Recv()
		if err != nil {
			t.Fatal(err)
		}
		if len(state.Verdicts) == 1 {
			return
		}
	}
}
