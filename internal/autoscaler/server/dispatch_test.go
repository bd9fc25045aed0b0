package server

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"gocloud.dev/blob/memblob"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"
	clocktesting "k8s.io/utils/clock/testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/autoscaler/ownership"
	"github.com/drover-sh/drover/internal/autoscaler/runner"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/certificates"
	"github.com/drover-sh/drover/internal/harness/faultybucket"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol/mtls"
	"github.com/drover-sh/drover/internal/providers/fake"
)

// pair is two replicas with a stock of 8 machines. The first owns all clusters except west. Their clock stands still, so they exchange no
// shares periodically.
type pair struct {
	t         *testing.T
	authority *certificates.Authority // nil: plain text
	addresses [2]string
	stores    [2]*breakable
	metrics   [2]*prometheus.Registry
	// standIn is an address that gets the forwarded calls, unless it is empty.
	standIn atomic.Value
}

// half is a replica of a pair.
type half struct {
	ownership.Replicas
	pair  *pair
	index int
}

func (h half) owns(cluster string) bool { return (cluster == "west") == (h.index == 1) }
func (h half) Member() string           { return fmt.Sprint("replica-", h.index) }

func (h half) Owner(string) string {
	standIn, _ := h.pair.standIn.Load().(string)
	return cmp.Or(standIn, h.pair.addresses[1-h.index])
}

func (h half) Owned() ([]ownership.Ownership, <-chan struct{}) {
	return []ownership.Ownership{{No: 1, Has: h.owns}}, nil
}

func (half) Do(ctx context.Context, _ string, _ uint64, work func(context.Context) error) error {
	return work(ctx)
}

// breakable is a store whose writes can fail.
type breakable struct {
	*store.Store
	noRecords, noShares atomic.Bool
}

func (s *breakable) intercept(r faultybucket.Request, do func() error) error {
	if s.noRecords.Load() && r.Is(faultybucket.Write, "v1/machines/") {
		return os.ErrDeadlineExceeded
	}
	if s.noShares.Load() && r.Is(faultybucket.Write, "v1/replicas/") {
		return os.ErrDeadlineExceeded
	}
	return do()
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func startPair(t *testing.T, withTLS bool) *pair {
	p := &pair{t: t}
	bucket := memblob.OpenBucket(nil)
	clk := clocktesting.NewFakeClock(time.Now())
	t.Cleanup(func() { _ = bucket.Close() })
	if withTLS {
		p.authority = must(certificates.NewAuthority(time.Now()))
	}
	files := p.files(certificates.ForAutoscaler("fleet", "127.0.0.1"))
	tls := configv1alpha1.ServerTLS{Insecure: files.Insecure, CertFile: files.CertFile, KeyFile: files.KeyFile, ClientCAFile: files.CAFile}
	var listeners [2]net.Listener
	for i := range listeners {
		listeners[i] = must(net.Listen("tcp", "127.0.0.1:0"))
		p.addresses[i] = listeners[i].Addr().String()
	}
	for i, listener := range listeners {
		cloud := fake.NewCloud(clk, provider.Offering{Offering: capacity.Offering{Name: "gpu", Domains: []capacity.Domain{{Name: "a", Available: 8}}}})
		state := &breakable{}
		state.Store = store.New(faultybucket.New(bucket, state.intercept))
		p.stores[i] = state
		p.metrics[i] = prometheus.NewRegistry()
		r := runner.New(engine.New(scope.PolicyFrom(configv1alpha1.PolicyConfig{}), plan.Fleet, RandomID), state.Store, state.Queue(clk),
			cloud.Provider(), half{pair: p, index: i}, clk, logr.Discard(), p.metrics[i])
		if err := r.Restore(t.Context()); err != nil {
			t.Fatal(err)
		}
		s := New(r, clk, 0, time.Minute, must(mtls.ReplicaCredentials(tls)))
		s.dispatch.rights = []configv1alpha1.DispatcherRight{{Name: "hub"}, {Name: "regional", Clusters: []string{"west"}}}
		g := grpc.NewServer(grpc.Creds(must(mtls.ServerCredentials(tls))), grpc.InTapHandle(mtls.LimitCalls),
			grpc.UnaryInterceptor(mtls.UnaryServerInterceptor), grpc.StreamInterceptor(mtls.StreamServerInterceptor))
		s.Register(g)
		var running sync.WaitGroup
		running.Go(func() { _ = g.Serve(listener) })
		running.Go(func() { _ = r.Run(t.Context()) })
		t.Cleanup(func() { g.Stop(); s.others.close(); running.Wait() })
	}
	for _, cluster := range []string{"east", "west"} {
		must(fleetpb.NewInfrastructureAutoscalerClient(p.cluster(cluster)).UpdateClusterNeeds(t.Context(), &fleetpb.ClusterCapacityNeeds{ClusterId: cluster}))
	}
	return p
}

// files issues a certificate.
func (p *pair) files(r certificates.Request) configv1alpha1.ClientTLS {
	if p.authority == nil {
		return configv1alpha1.ClientTLS{Insecure: true}
	}
	dir := p.t.TempDir()
	for name, data := range must(p.authority.Issue(r, "fleet", time.Now(), time.Hour)).Data {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			p.t.Fatal(err)
		}
	}
	return configv1alpha1.ClientTLS{CAFile: filepath.Join(dir, "ca.crt"), CertFile: filepath.Join(dir, "tls.crt"), KeyFile: filepath.Join(dir, "tls.key")}
}

// dial connects to the first replica, which forwards the calls about west.
func (p *pair) dial(r certificates.Request) *grpc.ClientConn {
	conn := must(grpc.NewClient("passthrough:///"+p.addresses[0], grpc.WithTransportCredentials(must(mtls.ClientCredentials(p.files(r))))))
	p.t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func (p *pair) cluster(id string) *grpc.ClientConn { return p.dial(must(certificates.ForManager(id))) }

func (p *pair) dispatcher(name string) fleetpb.FleetDispatchClient {
	return fleetpb.NewFleetDispatchClient(p.dial(must(certificates.ForDispatcher(name))))
}

func gpus(cluster string, n int32) *fleetpb.ReserveRequest {
	return &fleetpb.ReserveRequest{ClusterId: cluster, Ttl: durationpb.New(time.Minute),
		Reservation: &fleetpb.Reservation{Id: "job", Machines: []*fleetpb.PoolMachines{{Offering: "gpu", Domain: "a", Count: n}}}}
}

func codeOf[T any](_ T, err error) codes.Code { return status.Code(err) }

func TestWhoMayCallWhat(t *testing.T) {
	const all = "Describe Reserve Release ReportRoom UpdateClusterNeeds ReportMachines"
	secured := startPair(t, true)
	plain := startPair(t, false)
	dispatcher := func(name string) *grpc.ClientConn { return secured.dial(must(certificates.ForDispatcher(name))) }
	for _, c := range []struct {
		name       string
		conn       *grpc.ClientConn
		east, west string // the calls that are allowed
	}{
		{"dispatcher of all clusters", dispatcher("hub"), "Describe Reserve Release", "Describe Reserve Release"},
		{"dispatcher of one cluster", dispatcher("regional"), "", "Describe Reserve Release"},
		{"dispatcher without a right", dispatcher("west"), "", ""},
		{"cluster", secured.cluster("west"), "", "ReportRoom UpdateClusterNeeds ReportMachines"},
		{"cluster with a dispatcher's name", secured.cluster("hub"), "", ""},
		{"any caller without TLS", plain.cluster("any"), all, all},
	} {
		t.Run(c.name, func(t *testing.T) {
			// Only a replica can make a call for a dispatcher.
			ctx := metadata.AppendToOutgoingContext(t.Context(), mtls.DispatcherHeader, "hub")
			d := fleetpb.NewFleetDispatchClient(c.conn)
			for id, allowed := range map[string]string{"east": c.east, "west": c.west} {
				for method, got := range map[string]codes.Code{
					"Describe":           codeOf(d.Describe(ctx, &fleetpb.DescribeRequest{ClusterId: id})),
					"Reserve":            codeOf(d.Reserve(ctx, gpus(id, 1))),
					"Release":            codeOf(d.Release(ctx, &fleetpb.ReleaseRequest{ClusterId: id, Id: "job"})),
					"ReportRoom":         codeOf(d.ReportRoom(ctx, &fleetpb.RoomReport{ClusterId: id})),
					"UpdateClusterNeeds": codeOf(fleetpb.NewInfrastructureAutoscalerClient(c.conn).UpdateClusterNeeds(ctx, &fleetpb.ClusterCapacityNeeds{ClusterId: id})),
					"ReportMachines":     codeOf(fleetpb.NewCapacityFeedClient(c.conn).ReportMachines(ctx, &fleetpb.MachineReport{ClusterId: id})),
				} {
					want := codes.PermissionDenied
					if strings.Contains(allowed, method) {
						want = codes.OK
					}
					if got != want {
						t.Errorf("%s about %s: %s, want %s", method, id, got, want)
					}
				}
			}
		})
	}
	feed := must(fleetpb.NewCapacityFeedClient(dispatcher("hub")).Subscribe(t.Context(), &fleetpb.SubscribeRequest{ClusterId: "east"}))
	if got := codeOf(feed.Recv()); got != codes.PermissionDenied {
		t.Errorf("a dispatcher's subscription: %s", got)
	}
	autoscaler := fleetpb.NewFleetDispatchClient(secured.dial(certificates.ForAutoscaler("fleet")))
	if got := codeOf(autoscaler.Describe(t.Context(), &fleetpb.DescribeRequest{ClusterId: "east"})); got != codes.PermissionDenied {
		t.Errorf("Describe by a replica for no dispatcher: %s", got)
	}
}

func TestForwardedCallsAreThoseOfTheirDispatcher(t *testing.T) {
	p := startPair(t, true)
	ctx := t.Context()
	hub := p.dispatcher("hub")
	regional := p.dispatcher("regional")
	west := &fleetpb.DescribeRequest{ClusterId: "west"}
	must(hub.Reserve(ctx, gpus("west", 2)))
	must(regional.Reserve(ctx, gpus("west", 3)))
	if err := testutil.GatherAndCompare(p.metrics[1], strings.NewReader(`
# HELP drover_autoscaler_reserved_machines Machines that dispatchers have reserved for the cluster, and that it has not launched yet.
# TYPE drover_autoscaler_reserved_machines gauge
drover_autoscaler_reserved_machines{cluster="west",domain="a",offering="gpu"} 5
`), "drover_autoscaler_reserved_machines"); err != nil {
		t.Error(err)
	}
	must(regional.Release(ctx, &fleetpb.ReleaseRequest{ClusterId: "west", Id: "job"}))
	if got := must(regional.Describe(ctx, west)).Reservations; len(got) > 0 {
		t.Errorf("regional has the reservations %v", got)
	}
	report := &fleetpb.RoomReport{ClusterId: "west", Complete: true, Workloads: []*fleetpb.WorkerWorkload{{Name: "team/job"}}}
	if ack := must(fleetpb.NewFleetDispatchClient(p.cluster("west")).ReportRoom(ctx, report)); !ack.Wanted {
		t.Error("the report is not wanted")
	}
	view := must(hub.Describe(ctx, west))
	if len(view.Reservations) != 1 || view.Reservations[0].Machines[0].Count != 2 || view.Pools[0].Free != 6 || len(view.Room.GetWorkloads()) != 1 {
		t.Errorf("hub sees %v, want its 2 machines, 6 free ones and the report", view)
	}
}

func TestTwoReplicasNeverReserveTheSameMachines(t *testing.T) {
	hub := startPair(t, false).dispatcher("hub")
	ctx := t.Context()
	release := func(cluster string) { must(hub.Release(ctx, &fleetpb.ReleaseRequest{ClusterId: cluster, Id: "job"})) }
	must(hub.Reserve(ctx, gpus("east", 5)))
	if got := codeOf(hub.Reserve(ctx, gpus("west", 4))); got != codes.ResourceExhausted {
		t.Fatalf("4 of the 3 machines that are left: %s", got)
	}
	release("east")
	must(hub.Reserve(ctx, gpus("west", 8)))
	release("west")

	for range 50 {
		var east, west codes.Code
		var both sync.WaitGroup
		both.Go(func() { east = codeOf(hub.Reserve(ctx, gpus("east", 5))) })
		both.Go(func() { west = codeOf(hub.Reserve(ctx, gpus("west", 5))) })
		both.Wait()
		if east != codes.ResourceExhausted && west != codes.ResourceExhausted {
			t.Fatalf("twice 5 of 8 machines at the same time: %s and %s", east, west)
		}
		release("east")
		release("west")
	}
	must(hub.Reserve(ctx, gpus("east", 8))) // the requests that have lost hold nothing
}

func TestReserveFailsUnlessItIsStored(t *testing.T) {
	p := startPair(t, false)
	ctx := t.Context()
	hub := p.dispatcher("hub")
	p.stores[0].noShares.Store(true)
	if got := codeOf(hub.Reserve(ctx, gpus("east", 1))); got != codes.Unavailable {
		t.Errorf("without a share: %s", got)
	}
	p.stores[0].noShares.Store(false)
	must(hub.Reserve(ctx, gpus("east", 8)))
	saved := must(p.stores[0].Load(ctx, half{}.owns))
	if len(saved.Records) != 1 || len(saved.Records[0].Reservations) != 1 {
		t.Errorf("the store has %+v, want the reservation", saved.Records)
	}
	p.stores[0].noRecords.Store(true)
	if got := codeOf(hub.Reserve(ctx, gpus("east", 2))); got != codes.Unavailable {
		t.Errorf("without a record: %s", got)
	}
}

func TestErrorsOfFleetDispatchNameFieldAndValue(t *testing.T) {
	hub := startPair(t, false).dispatcher("hub")
	ctx := t.Context()
	reserve := func(change func(*fleetpb.ReserveRequest)) error {
		in := gpus("west", 1)
		change(in)
		_, err := hub.Reserve(ctx, in)
		return err
	}
	report := func(in *fleetpb.RoomReport) error {
		in.ClusterId = "west"
		_, err := hub.ReportRoom(ctx, in)
		return err
	}
	node := func(count int32, shape *fleetpb.NodeShape) error {
		return report(&fleetpb.RoomReport{Nodes: []*fleetpb.FreeRoom{{}, {Count: count, Shape: shape}}})
	}
	flavor := func(f *fleetpb.Flavor) error {
		return report(&fleetpb.RoomReport{Queues: []*fleetpb.WorkerQueue{{Groups: []*fleetpb.ResourceGroup{{Flavors: []*fleetpb.Flavor{f}}}}}})
	}
	type request = *fleetpb.ReserveRequest
	_, describe := hub.Describe(ctx, &fleetpb.DescribeRequest{ClusterId: "a/b"})
	_, release := hub.Release(ctx, &fleetpb.ReleaseRequest{ClusterId: "west"})
	for want, err := range map[string]error{
		`cluster_id: "a/b"`:                       describe,
		`id: ""`:                                  release,
		`reservation.id: ""`:                      reserve(func(r request) { r.Reservation = nil }),
		`reservation.id: "xxx`:                    reserve(func(r request) { r.Reservation.Id = strings.Repeat("x", 513) }),
		`ttl: 0s`:                                 reserve(func(r request) { r.Ttl = nil }),
		`ttl: 25h`:                                reserve(func(r request) { r.Ttl = durationpb.New(25 * time.Hour) }),
		`reservation.machines[0].count: -1`:       reserve(func(r request) { r.Reservation.Machines[0].Count = -1 }),
		`reservation.machines[0].count: 1000001`:  reserve(func(r request) { r.Reservation.Machines[0].Count = 1_000_001 }),
		`reservation.machines[0].offering: ""`:    reserve(func(r request) { r.Reservation.Machines[0].Offering = "" }),
		`reservation.machines: 1001 rows`:         reserve(func(r request) { r.Reservation.Machines = make([]*fleetpb.PoolMachines, 1001) }),
		`nodes[1].count: -2`:                      node(-2, nil),
		`nodes[1].shape.resources["cpu"]: "some"`: node(1, &fleetpb.NodeShape{Resources: map[string]string{"cpu": "some"}}),
		`nodes[1].shape.taints[0].effect: "Odd"`:  node(1, &fleetpb.NodeShape{Taints: []*fleetpb.Taint{{Key: "k", Effect: "Odd"}}}),
		`queues[0].groups[0].flavors[0].name: ""`: flavor(&fleetpb.Flavor{}),
		`flavors[0].node_taints[0].key: ""`:       flavor(&fleetpb.Flavor{Name: "spot", NodeTaints: []*fleetpb.Taint{{}}}),
		`bytes: must be at most 3145728`:          report(&fleetpb.RoomReport{Workloads: []*fleetpb.WorkerWorkload{{Message: strings.Repeat("x", 3<<20)}}}),
	} {
		if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), want) {
			t.Errorf("got %.200v, want InvalidArgument with %s", err, want)
		}
	}
	if got := codeOf(hub.Reserve(ctx, gpus("nowhere", 1))); got != codes.FailedPrecondition {
		t.Errorf("a reservation for an unknown cluster: %s", got)
	}
}
