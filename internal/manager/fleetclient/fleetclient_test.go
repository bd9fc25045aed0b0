package fleetclient

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/wait"
	clocktesting "k8s.io/utils/clock/testing"
	"k8s.io/utils/lru"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/members"
	"github.com/drover-sh/drover/internal/manager/operator"
)

func TestLateStatesAreIgnored(t *testing.T) {
	type message struct {
		session     string
		sequence    uint64
		fresh, late bool
	}
	f := &Feed{sequences: lru.New(maxSessions)}
	for i, m := range []message{
		{"a", 1, true, false},
		{"a", 3, false, false},
		{"a", 2, false, true},
		{"a", 3, false, true},
		{"b", 1, true, false}, // another process
		{"a", 3, false, true}, // a late message of the first one
		{"a", 4, true, false}, // the first one is the leader again
		{"b", 1, false, true},
		{"b", 2, true, false},
	} {
		if fresh, late := f.register(m.session, m.sequence); fresh != m.fresh || late != m.late {
			t.Errorf("message %d (%s %d): fresh %v, late %v; want %v, %v", i, m.session, m.sequence, fresh, late, m.fresh, m.late)
		}
	}
	for i := range 1000 {
		f.register(fmt.Sprint("s", i), 1)
	}
	if f.sequences.Len() > maxSessions {
		t.Errorf("%d sessions are remembered, want %d at most", f.sequences.Len(), maxSessions)
	}
}

func TestInvalidFeedEntriesAreIgnored(t *testing.T) {
	good := &fleetpb.FeedState{Shapes: shapes(), Machines: []*fleetpb.UpcomingMachine{machineAt("m-1", "Launched")},
		Offerings: []*fleetpb.Offering{{Name: "a", Availability: "High"}}}
	before, problems := NewState(good, nil, time.Now())
	if len(problems) != 0 {
		t.Fatal(problems)
	}
	badShape := &fleetpb.NodeShape{Resources: map[string]string{"cpu": "much"}}
	msg := &fleetpb.FeedState{
		Shapes: append(shapes(), badShape),
		Machines: []*fleetpb.UpcomingMachine{
			{Id: "m-1", Phase: "Launched", Shape: 9},
			{Id: "M_2", Phase: "Launched"},
			{Id: "m-3", Phase: "Sleeping"},
			{Id: "m-4", Phase: "Launched", Shape: 1},
			machineAt("m-5", "Launched"),
		},
		Offerings: []*fleetpb.Offering{
			{Name: "a", Availability: "Perhaps"}, {Name: "b", Availability: "Low", Cost: -1},
			{Name: "c", Availability: "Low", Requirements: []*fleetpb.NodeSelectorRequirement{{Key: "k", Operator: "Near"}}},
			{Name: "d", Availability: "None", Stock: "Unknown"}, {Name: "e", Availability: "Low", Stock: "Some"},
		},
		Reclaims: []*fleetpb.Reclaim{{Id: ""}, {Id: "not a label"}, {Id: "r-1", Count: -4, Candidates: []string{"m-9"}}},
	}
	s, problems := NewState(msg, before, time.Now())
	for _, want := range []string{
		`machines[0] ("m-1"): shape: index 9`, `machines[1] ("M_2"): id:`, `machines[2] ("m-3"): phase: "Sleeping"`,
		`machines[3] ("m-4"): shape: resources["cpu"]: "much"`, `offerings[0] ("a"): availability: "Perhaps"`,
		`offerings[1] ("b"): cost: -1`, `offerings[2] ("c"): requirements[0].operator:`, `reclaims[0] (""): id:`,
		`reclaims[1] ("not a label"): id:`, `offerings[4] ("e"): stock: "Some"`,
	} {
		if !slices.ContainsFunc(problems, func(err error) bool { return strings.HasPrefix(err.Error(), want) }) {
			t.Errorf("no problem begins with %q among %v", want, problems)
		}
	}
	if got := s.Offerings["d"].Stock; got != "Unknown" {
		t.Errorf("the stock of d is %q, want Unknown", got)
	}
	if s.Machines["m-1"] == nil || s.Machines["m-5"] == nil || len(s.Machines) != 2 {
		t.Errorf("machines are %v, want m-1 as it was before and m-5", s.Machines)
	}
	if s.Offerings["a"] == nil || s.Offerings["d"] == nil || len(s.Offerings) != 2 {
		t.Errorf("offerings are %v, want a as it was before and d", s.Offerings)
	}
	if r := s.Drains.Instructions; len(r) != 1 || r[0].ID != "r-1" || r[0].Count != 0 {
		t.Errorf("reclaims are %v, want r-1 with count 0", r)
	}
}

// reports is a fake client that records reports.
type reports struct {
	fleetpb.CapacityFeedClient
	answer func([]*fleetpb.MachineObservation) error
	calls  chan []*fleetpb.MachineObservation
}

func (r *reports) ReportMachines(_ context.Context, m *fleetpb.MachineReport, _ ...grpc.CallOption) (*fleetpb.MachineReportAck, error) {
	err := r.answer(m.Machines)
	r.calls <- m.Machines
	return &fleetpb.MachineReportAck{Acknowledged: err == nil}, err
}

func newReporterTest(t *testing.T, answer func([]*fleetpb.MachineObservation) error) (*Reporter, *reports, *clocktesting.FakeClock) {
	t.Helper()
	m, err := operator.NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	peer := &reports{answer: answer, calls: make(chan []*fleetpb.MachineObservation, 100)}
	clk := clocktesting.NewFakeClock(time.Unix(1_000_000, 0))
	r := &Reporter{clusterID: testCluster, client: peer, clock: clk, timeout: time.Hour, metrics: m,
		outage:         Outage{Backoff: wait.Backoff{Duration: time.Second, Factor: 2, Steps: 10, Cap: 4 * time.Second}},
		OnAcknowledged: func(...string) {}, wake: make(chan struct{}, 1)}
	return r, peer, clk
}

func run(t *testing.T, start func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); _ = start(ctx) }()
	t.Cleanup(func() { cancel(); <-done })
}

func states(batch []*fleetpb.MachineObservation) string {
	var parts []string
	for _, o := range batch {
		parts = append(parts, o.Id+"="+o.State)
	}
	return strings.Join(parts, " ")
}

// Observations are repeated until they are acknowledged, the latest of each machine only.
func TestReportsAreRepeatedAndCoalesced(t *testing.T) {
	fail := errors.New("away")
	r, peer, clk := newReporterTest(t, func([]*fleetpb.MachineObservation) error { return fail })
	say := func(id, state string) { r.Report(&fleetpb.MachineObservation{Id: id, State: state}) }
	say("m-2", Registered)
	say("m-1", Registered)
	say("m-1", Ready)
	say("m-1", Kept)
	run(t, r.Start)
	for range 3 {
		if got, want := states(<-peer.calls), "m-1=Ready m-1=Kept m-2=Registered"; got != want {
			t.Errorf("reported %q, want %q", got, want)
		}
		eventually(t, func() error { return is(clk.HasWaiters(), "no back-off") })
		say("m-2", Registered)
		clk.Step(8 * time.Second)
	}
	<-peer.calls
	eventually(t, func() error { return is(clk.HasWaiters(), "no back-off") })
	if !r.Latest("m-1").Acknowledged.IsZero() {
		t.Error("acknowledged by an error")
	}
	fail = nil
	say("m-2", Gone)
	clk.Step(8 * time.Second)
	if got, want := states(<-peer.calls), "m-1=Ready m-1=Kept m-2=Gone"; got != want {
		t.Errorf("reported %q, want %q", got, want)
	}
	eventually(t, func() error {
		last := r.Latest("m-1")
		return is(last.GetState() == Ready && !last.Acknowledged.IsZero(), "not acknowledged")
	})
	if r.Latest("m-2").MachineObservation != nil {
		t.Error("a machine that is gone is remembered")
	}
	say("m-1", Ready) // no change
	say("m-3", Ready)
	if got, want := states(<-peer.calls), "m-3=Ready"; got != want {
		t.Errorf("reported %q, want %q", got, want)
	}
	r.ForgetKept(func(string) bool { return false })
	r.repeat(func(reportKey) bool { return true })
	if got, want := states(<-peer.calls), "m-1=Ready m-3=Ready"; got != want {
		t.Errorf("reported %q, want %q", got, want)
	}
}

// An invalid observation does not block the others.
func TestARefusedReportIsDropped(t *testing.T) {
	r, peer, _ := newReporterTest(t, func(batch []*fleetpb.MachineObservation) error {
		for _, o := range batch {
			if o.Id == "bad" {
				return status.Error(codes.InvalidArgument, "machines[0].id")
			}
		}
		return nil
	})
	for _, id := range []string{"a", "bad", "c"} {
		r.Report(&fleetpb.MachineObservation{Id: id, State: Ready})
	}
	run(t, r.Start)
	for _, want := range []string{"a=Ready bad=Ready c=Ready", "a=Ready", "bad=Ready", "c=Ready"} {
		if got := states(<-peer.calls); got != want {
			t.Errorf("reported %q, want %q", got, want)
		}
	}
	eventually(t, func() error { left := r.unacknowledged(); return is(len(left) == 0, "%d still wait", len(left)) })
}

// silentFeed is a fake client whose streams have one message each, and then stay open.
type silentFeed struct {
	fleetpb.CapacityFeedClient
	sequence uint64
}

type silentStream struct {
	grpc.ClientStream
	ctx  context.Context
	next *fleetpb.FeedState
}

func (f *silentFeed) Subscribe(ctx context.Context, _ *fleetpb.SubscribeRequest, _ ...grpc.CallOption) (
	grpc.ServerStreamingClient[fleetpb.FeedState], error) {
	f.sequence++
	return &silentStream{ctx: ctx, next: &fleetpb.FeedState{ClusterId: testCluster, Session: "a", Sequence: f.sequence}}, nil
}

func (s *silentStream) Recv() (msg *fleetpb.FeedState, err error) {
	msg = s.next
	s.next = nil
	if msg == nil {
		<-s.ctx.Done()
	}
	return msg, s.ctx.Err()
}

func newFeedTest(t *testing.T) (*Feed, *clocktesting.FakeClock, chan Change) {
	t.Helper()
	m, err := operator.NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	clk := clocktesting.NewFakeClock(time.Unix(1_000_000, 0))
	changes := make(chan Change, 10)
	f := &Feed{clusterID: testCluster, client: &silentFeed{}, clock: clk, metrics: m,
		outage: Outage{Backoff: wait.Backoff{Duration: 500 * time.Millisecond}}, sequences: lru.New(maxSessions)}
	f.OnChange(func(c Change) { changes <- c })
	return f, clk, changes
}

// A stream without messages is closed, and the feed reconnects.
func TestASilentFeedReconnects(t *testing.T) {
	f, clk, changes := newFeedTest(t)
	run(t, f.Start)
	<-changes
	clk.Step(maxSilence)
	eventually(t, func() error {
		clk.Step(200 * time.Millisecond) // slow enough for a message on the new stream
		return is(len(changes) > 0, "the silent stream was not replaced")
	})
}

// scriptedFeed is a fake client with one stream.
type scriptedFeed struct {
	fleetpb.CapacityFeedClient
	fleetpb.CapacityFeed_SubscribeClient
	next func() *fleetpb.FeedState
}

func (f *scriptedFeed) Subscribe(context.Context, *fleetpb.SubscribeRequest, ...grpc.CallOption) (fleetpb.CapacityFeed_SubscribeClient, error) {
	return f, nil
}

func (f *scriptedFeed) Recv() (*fleetpb.FeedState, error) { return f.next(), nil }

// Drains and retiring nodes end when the state gets old.
func TestAHeartbeatRenewsTheStateThatItRepeats(t *testing.T) {
	f, clk, changes := newFeedTest(t)
	messages := []*fleetpb.FeedState{
		{ClusterId: testCluster, Session: "a", Sequence: 1, Survey: true},
		{ClusterId: testCluster, Session: "a", Sequence: 2, Delta: &fleetpb.FeedDelta{Base: 1, UnchangedFields: []int32{11}}},
		{ClusterId: testCluster, Session: "a", Sequence: 4, Delta: &fleetpb.FeedDelta{Base: 3}},
	}
	f.client = &scriptedFeed{next: func() (m *fleetpb.FeedState) {
		clk.Step(10 * time.Second)
		m = messages[0]
		messages = messages[1:]
		return m
	}}
	if err := f.follow(t.Context()); !strings.Contains(err.Error(), "delta.base: 3") || len(changes) != 2 {
		t.Fatalf("got %v after %d states, want an error for the heartbeat without its state", err, len(changes))
	}
	first := <-changes
	if second := <-changes; !second.Survey || second.ReceivedAt.Sub(first.ReceivedAt) != 10*time.Second {
		t.Errorf("the heartbeat has given %+v", second.State)
	}
}

func TestListenersGetThePreviousStateOfTheSameSession(t *testing.T) {
	f, _, changes := newFeedTest(t)
	for i, step := range []struct {
		session    string
		newSession bool
	}{{"a", true}, {"a", false}, {"b", true}} {
		f.apply(&fleetpb.FeedState{ClusterId: testCluster, Session: step.session, Sequence: uint64(i), Survey: true})
		if c := <-changes; !c.Survey || c.NewSession != step.newSession || c.Before.Survey == step.newSession {
			t.Errorf("message %d: a new session: %v, and before it %+v", i, c.NewSession, c.Before)
		}
	}
	if f.apply(&fleetpb.FeedState{ClusterId: "cluster-2", Session: "b", Sequence: 99}) || len(changes) > 0 {
		t.Error("another cluster's state was taken")
	}
}

// For any message, the resulting objects are valid, and an invalid entry does not affect the others.
func FuzzFeedState(f *testing.F) {
	good := &fleetpb.UpcomingMachine{Id: "good", Phase: "Launched", ProviderId: "p"}
	for _, m := range []*fleetpb.FeedState{
		{},
		{Shapes: []*fleetpb.NodeShape{{Resources: map[string]string{"cpu": "1e999999999", "memory": "1e-999999999"}}},
			Machines:  []*fleetpb.UpcomingMachine{{Id: "m", Phase: "Launched", Message: strings.Repeat("ü", 2000)}, {Id: "m", Shape: 7}},
			Offerings: []*fleetpb.Offering{{Name: "o", Availability: "High", Cost: math.Inf(1)}}},
		{Reclaims: []*fleetpb.Reclaim{{Id: "r", Count: -1}, {Id: "not a label"}}, Verdicts: []*fleetpb.Verdict{nil}},
	} {
		data, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var message fleetpb.FeedState
		if proto.Unmarshal(data, &message) != nil {
			return
		}
		message.Shapes = append(message.Shapes, &fleetpb.NodeShape{})
		last := proto.CloneOf(good)
		last.Shape = int32(len(message.Shapes) - 1)
		message.Machines = append(message.Machines, last)
		state, _ := NewState(&message, nil, time.Unix(1, 0))
		if m := state.Machines["good"]; m == nil || m.Status.ProviderID != "p" {
			t.Errorf("a machine without a fault is read as %+v", m)
		}
		for id, m := range state.Machines {
			if len(validation.IsDNS1123Label(id)) > 0 || len(m.Status.Message) > operator.MaxMessage {
				t.Errorf("machine %q cannot be written: %+v", id, m)
			}
		}
		for name, o := range state.Offerings {
			if o.AvailableCount < 0 || o.Cost < 0 || math.IsInf(o.Cost, 0) {
				t.Errorf("offering %q cannot be written: %+v", name, o)
			}
		}
	})
}

// A repeated report is sent again even if a send of it is still in flight.
func TestARepeatedReportIsSentAgain(t *testing.T) {
	r := &Reporter{wake: make(chan struct{}, 1), clock: clocktesting.NewFakeClock(time.Unix(1_000_000, 0)),
		OnAcknowledged: func(...string) {}}
	r.Report(&fleetpb.MachineObservation{Id: "m", State: Drained})
	sent := r.unacknowledged()
	r.repeat(func(reportKey) bool { return true })
	r.markAcknowledged(sent)
	if left := r.unacknowledged(); len(left) != 1 {
		t.Errorf("%d reports are to be sent, want 1", len(left))
	}
}

// Each pause is between half and all of the exponential back-off, which is limited.
func TestBackoffBounds(t *testing.T) {
	o := NewOutage(configv1alpha1.AutoscalerClient{BackoffBase: &metav1.Duration{Duration: time.Second},
		BackoffMax: &metav1.Duration{Duration: 30 * time.Second}}, logr.Discard())
	for range 20 {
		for i := range 200 {
			grown := 30 * time.Second
			if i < 5 {
				grown = time.Second << i
			}
			if got := o.Failed(errors.New("away"), ""); got < grown/2 || got > grown {
				t.Fatalf("pause %d is %s, want between %s and %s", i, got, grown/2, grown)
			}
		}
		o.Succeeded()
	}
}

const testCluster = "cluster-1"

func shapes() []*fleetpb.NodeShape {
	return []*fleetpb.NodeShape{{
		Labels:    map[string]string{corev1.LabelInstanceTypeStable: "m16"},
		Resources: map[string]string{"cpu": "16", "memory": "64Gi", "pods": "110"},
		Taints:    []*fleetpb.Taint{{Key: "team", Value: "a", Effect: "NoSchedule"}},
	}}
}

func machineAt(id, phase string) *fleetpb.UpcomingMachine {
	return &fleetpb.UpcomingMachine{Id: id, Phase: phase, ProviderId: "fake://" + id,
		Labels: map[string]string{corev1.LabelTopologyZone: "z1"}}
}

// eventually polls until holds returns nil.
func eventually(t *testing.T, holds func() error) {
	t.Helper()
	members.Eventually(t, "the condition does not hold", holds)
}

// is returns an error unless a condition holds.
func is(holds bool, format string, args ...any) error {
	if holds {
		return nil
	}
	return fmt.Errorf(format, args...)
}
