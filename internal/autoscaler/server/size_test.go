package server

import (
	"context"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"gocloud.dev/blob"
	"gocloud.dev/blob/memblob"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/clock"
	clocktesting "k8s.io/utils/clock/testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/autoscaler/runner"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol"
	"github.com/drover-sh/drover/internal/protocol/delta"
	"github.com/drover-sh/drover/internal/protocol/wire"
	"github.com/drover-sh/drover/internal/providers/fake"
)

// single is an autoscaler with the limits of Serve, and a connection to it. Its clock stands still, so it makes no plan.
type single struct {
	runner *runner.Runner
	conn   *grpc.ClientConn
	bytes  byteCounter

	services map[string]grpc.ServiceInfo
}

// received returns the roll-up that the engine has for the cluster east. The engine hands it out only to be stored.
func (s *single) received() (rollUp *rollups.RollUp) {
	for rollUp == nil {
		runtime.Gosched() // the runner may still be finishing its Work
		s.runner.Read(func(now time.Time, e *engine.Engine) {
			if !e.Stored("east") {
				return
			}
			e.StoreAgain("east")
			work, _ := e.Ready(now)
			rollUp = work[0].RollUp
			e.Done(now, work[0], nil)
		})
	}
	return rollUp
}

// byteCounter is a stats.Handler that counts the bytes of messages in both directions.
type byteCounter struct{ atomic.Int64 }

func (*byteCounter) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (*byteCounter) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (*byteCounter) HandleConn(context.Context, stats.ConnStats)                       {}

func (c *byteCounter) HandleRPC(_ context.Context, s stats.RPCStats) {
	switch s := s.(type) {
	case *stats.OutPayload:
		c.Add(int64(s.WireLength))
	case *stats.InPayload:
		c.Add(int64(s.WireLength))
	}
}

// newSingle does not start the runner.
func newSingle(t *testing.T) *single {
	return newSingleOn(t, memblob.OpenBucket(nil), clocktesting.NewFakeClock(time.Now()))
}

// newSingleOn is newSingle for a stored state, and with a clock for the feeds.
func newSingleOn(t *testing.T, bucket *blob.Bucket, feedClock clock.Clock) *single {
	s := &single{}
	state := store.New(bucket)
	clk := clocktesting.NewFakeClock(time.Now())
	s.runner = runner.New(engine.New(scope.PolicyFrom(configv1alpha1.PolicyConfig{}), plan.Fleet, RandomID), state, state.Queue(clk),
		fake.NewCloud(clk).Provider(), nil, clk, logr.Discard(), prometheus.NewRegistry())
	err := s.runner.Restore(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	service := New(s.runner, feedClock, 0, time.Minute, nil)
	listener := bufconn.Listen(1 << 20)
	g := service.bounded()
	service.Register(g)
	s.services = g.GetServiceInfo()
	go func() { _ = g.Serve(listener) }()
	s.conn = must(grpc.NewClient("passthrough:///single", grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithStatsHandler(&s.bytes),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(protocol.MaxFeed)),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return listener.DialContext(ctx) })))
	t.Cleanup(func() { _ = s.conn.Close(); g.Stop() })
	return s
}

func startSingle(t *testing.T) *single {
	s := newSingle(t)
	var running sync.WaitGroup
	running.Go(func() { _ = s.runner.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return s
}

// needID is as long as the ID of a profile, and as hard to compress.
func needID(i int) string { return podneeds.Profile{Priority: int32(i)}.ID() }

func survey(machines, counts int) (out []*fleetpb.MachinePods) {
	pods := map[string]int32{}
	for i := range counts {
		pods[needID(i)] = 1
	}
	for i := range machines {
		out = append(out, &fleetpb.MachinePods{Machine: fmt.Sprintf("m7i-4xlarge-%010d", i), Pods: pods})
	}
	return out
}

// servicePod returns a pod of a service. Half of the services have a hard rule.
func servicePod(service int) *corev1.Pod {
	app := fmt.Sprint("s", service)
	b := builders.Pod(fmt.Sprint("team", service/20), app).Label("app", app).Requests("cpu", fmt.Sprint(100+service, "m"))
	switch service % 8 {
	case 0, 1:
		b.Spread(corev1.LabelTopologyZone, 1, corev1.DoNotSchedule)
	case 2:
		b.Spread(corev1.LabelTopologyZone, 1, corev1.DoNotSchedule).Spread(corev1.LabelHostname, 1, corev1.DoNotSchedule)
	case 3:
		b.PodAntiAffinity(corev1.LabelHostname, "app", app)
	}
	return b.Obj()
}

// No two pods of a service share a node, which gives the largest survey.
func TestAClusterOf250000PodsIsAcceptedAndOnePodSendsAtMost2kB(t *testing.T) {
	const (
		nodes    = 10_000
		services = 5_000
		replicas = 50
	)
	rollup := podneeds.NewRollup()
	for i := range nodes {
		name := fmt.Sprint("n", i)
		rollup.UpsertNode(builders.Node(name).Machine(fmt.Sprintf("m7i-4xlarge-%010d", i)).
			Label(corev1.LabelHostname, name).Label(corev1.LabelTopologyZone, fmt.Sprint(i%3)).Obj())
	}
	pods := 0
	bind := func(pod corev1.Pod) {
		pod.Name = fmt.Sprint("p", pods)
		pod.UID = types.UID(fmt.Sprint(pods))
		pod.Spec.NodeName = fmt.Sprint("n", pods%nodes)
		pods++
		err := rollup.UpsertPod(&pod)
		if err != nil {
			t.Fatal(err)
		}
	}
	for service := range services {
		pod := servicePod(service)
		for range replicas {
			bind(*pod)
		}
	}
	s := startSingle(t)
	sender := delta.NewSender(s.conn)
	send := func() (sent int64) {
		snapshot := rollup.Snapshot()
		if len(snapshot.Omitted) > 0 || len(snapshot.Exceeded) > 0 {
			t.Fatalf("the manager omits %v, and exceeds %v", snapshot.Omitted, snapshot.Exceeded)
		}
		m := wire.SnapshotToProto(snapshot)
		m.ClusterId = "east"
		m.Session = "s"
		m.Sequence = uint64(pods)
		m.Standing = wire.SurveyToProto(rollup.SurveyAt(time.Now()))
		_, _, err := sender.Send(t.Context(), m)
		if err != nil {
			t.Fatal(err)
		}
		got := s.received()
		withSets := len(slices.DeleteFunc(slices.Clone(got.Needs), func(n podneeds.Need) bool { return len(n.Sets) == 0 }))
		if got.Pods() != int64(pods) || len(got.Needs) != services || withSets != services/2 || len(got.Standing) != nodes || !got.LocatesAllPods() {
			t.Fatalf("the engine has %d pods on %d machines, in %d rows, of which %d have sets", got.Pods(), len(got.Standing), len(got.Needs), withSets)
		}
		return s.bytes.Swap(0)
	}
	complete := send()
	bind(*servicePod(7))
	changed := send()
	if changed > 2000 {
		t.Errorf("one pod sends %d bytes, and the complete roll-up has %d", changed, complete)
	}
}

func TestTheFeedOf10000UpcomingMachinesArrivesCompressed(t *testing.T) {
	s := newSingle(t)
	state := &fleetpb.FeedState{ClusterId: "east"}
	for _, m := range survey(10_000, 25) {
		state.Machines = append(state.Machines, &fleetpb.UpcomingMachine{Id: m.GetMachine(), Phase: "Launched", Plan: m.GetPods(),
			NodeName: strings.Repeat("n", 63), ProviderId: strings.Repeat("p", 100), Labels: map[string]string{corev1.LabelTopologyZone: "eu-west-1a"}})
	}
	for i := range protocol.MaxRows {
		state.Verdicts = append(state.Verdicts, &fleetpb.Verdict{NeedId: needID(i), State: "Short", Short: 25, Reason: strings.Repeat("why ", 250)})
	}
	s.runner.Hub.Subscribe("east") // the hub keeps a state only for a cluster with a subscriber
	s.runner.Hub.Publish(state)
	got := must(must(fleetpb.NewCapacityFeedClient(s.conn).Subscribe(t.Context(), &fleetpb.SubscribeRequest{ClusterId: "east"})).Recv())
	if len(got.GetMachines()) != len(state.GetMachines()) || len(got.GetVerdicts()) != protocol.MaxRows || s.bytes.Load() > int64(proto.Size(got)/2) {
		t.Errorf("%d machines and %d verdicts in %d bytes", len(got.GetMachines()), len(got.GetVerdicts()), s.bytes.Load())
	}
}

func TestAMessageBeyondALimitIsRefusedWithItsFieldAndValue(t *testing.T) {
	s := startSingle(t)
	sender := delta.NewSender(s.conn)
	first := &fleetpb.ClusterCapacityNeeds{ClusterId: "east", Session: "s", Sequence: 1, Needs: []*fleetpb.CapacityNeed{{Count: 1}}}
	must(sender.Complete.UpdateClusterNeeds(t.Context(), first))
	type needs = fleetpb.ClusterCapacityNeeds
	manyValues := &fleetpb.CapacityNeed{Requirements: []*fleetpb.NodeSelectorRequirement{{Values: make([]string, protocol.MaxElements)}}}
	var longIDs []*fleetpb.MachinePods
	for i := range protocol.MaxIDBytes/protocol.MaxText + 1 {
		longIDs = append(longIDs, &fleetpb.MachinePods{Machine: fmt.Sprintf("%0*d", protocol.MaxText, i)})
	}
	cases := []struct {
		m    *needs
		want string
	}{
		{&needs{Needs: make([]*fleetpb.CapacityNeed, 300_000)}, "needs: 300000 entries: must be at most 10240"},
		{&needs{Daemons: make([]*fleetpb.DaemonOverhead, 300_000)}, "daemons: 300000 entries: must be at most 1024"},
		{&needs{Needs: []*fleetpb.CapacityNeed{manyValues}}, "needs: 500001 of the 500001 list items and map entries"},
		{&needs{Standing: survey(protocol.MaxMachines+1, 0)}, ": 100001 entries: must be at most 100000"},
		{&needs{Standing: survey(501, 1000)}, "standing.pods: 501000 entries: must be at most 500000"},
		{&needs{Standing: longIDs}, "standing: ids of 17039360 bytes"},
	}
	for _, c := range cases {
		c.m.ClusterId = "east"
		c.m.Session = "s"
		c.m.Sequence = 2
		asChange := &fleetpb.RollUpChange{ClusterId: "east", Base: 1, Rest: delta.Rest(c.m), Changed: c.m.GetStanding()}
		for _, row := range c.m.GetNeeds() {
			asChange.Needs = append(asChange.Needs, must(proto.Marshal(row)))
		}
		_, complete := sender.Complete.UpdateClusterNeeds(t.Context(), c.m)
		_, changed := sender.Changes.ApplyChange(t.Context(), asChange, grpc.UseCompressor(protocol.Zstd))
		for _, err := range []error{complete, changed} {
			if status.Code(err) != codes.InvalidArgument || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want InvalidArgument with %q", err, c.want)
			}
		}
	}
	counted := testutil.ToFloat64(s.runner.Inbox.Metrics.RollUps.WithLabelValues("invalid"))
	if int(counted) != 2*len(cases) || s.received().Message.GetSequence() != 1 {
		t.Errorf("%v invalid roll-ups are counted, and roll-up %d is stored", counted, s.received().Message.GetSequence())
	}
	_, err := sender.Changes.ApplyChange(t.Context(), &fleetpb.RollUpChange{Needs: [][]byte{make([]byte, protocol.MaxMessage)}}, grpc.UseCompressor(protocol.Zstd))
	if status.Code(err) != codes.ResourceExhausted || !strings.Contains(err.Error(), fmt.Sprint(protocol.MaxMessage)) {
		t.Errorf("a message that is too large after decompression: got %v", err)
	}
}

func TestDecodingAMessageTakesBoundedMemory(t *testing.T) {
	const limit = 256 << 20
	// A map with one entry is the element that takes the most memory.
	domains := &fleetpb.DomainPods{Pods: map[string]int32{"a": 1}}
	costly := &fleetpb.ClusterCapacityNeeds{Standing: survey(protocol.MaxMachines, protocol.MaxCounts/protocol.MaxMachines),
		Needs: []*fleetpb.CapacityNeed{{Elsewhere: slices.Repeat([]*fleetpb.DomainPods{domains}, protocol.MaxElements/2)}}}
	data := must(proto.Marshal(costly))
	took := allocated(func() { countAndDecode(t, data, &fleetpb.ClusterCapacityNeeds{}) })
	if took > limit {
		t.Errorf("a message at all limits takes %d MiB", took>>20)
	}
}
