package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gocloud.dev/blob"
	"gocloud.dev/blob/memblob"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"k8s.io/utils/clock"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/polling"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

// After each acknowledgement, the autoscaler has the manager's complete roll-up. A roll-up without a fault is acknowledged.
func TestBothSidesAgreeOnTheDemandAfterAnyFault(t *testing.T) {
	seen := map[string]int{}
	for seed := range uint64(10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			n := &faultyNetwork{t: t, rand: rand.New(rand.NewPCG(seed, 1)), bucket: memblob.OpenBucket(nil), stop: func() {}, seen: seen}
			n.restart()
			defer func() { n.stop() }()
			cluster := &changingCluster{rand: n.rand, rows: map[string]*fleetpb.CapacityNeed{}, machines: map[string]*fleetpb.MachinePods{}}
			sender := delta.NewSender(n)
			var leader int32
			for sequence := range uint64(200) {
				switch n.rand.IntN(30) {
				case 0:
					seen["restart"]++
					n.restart()
				case 1:
					seen["new leader"]++
					leader++
					sender = delta.NewSender(n)
					n.releasedManager = n.rand.IntN(4) == 0
				}
				m := cluster.next()
				m.Session = fmt.Sprint("leader-", leader)
				m.Term = &fleetpb.LeaderTerm{LeaseUid: "lease", Transitions: leader}
				m.Sequence = sequence + 1
				n.send(sender, m)
			}
		})
	}
	for _, event := range []string{"restart", "new leader", "lost", "repeated", "gap", "delta", "change"} {
		if seen[event] < 20 {
			t.Errorf("only %d times: %s", seen[event], event)
		}
	}
}

// faultyNetwork is a connection to an autoscaler. It loses calls and answers, and delivers earlier calls again, also those of earlier leaders.
type faultyNetwork struct {
	grpc.ClientConnInterface
	t          *testing.T
	rand       *rand.Rand
	bucket     *blob.Bucket
	autoscaler *single
	stop       func()
	// releasedManager: the manager does not know deltas.
	releasedManager bool
	earlier         []func()
	seen            map[string]int
}

var errLost = status.Error(codes.DeadlineExceeded, "lost")

func (n *faultyNetwork) restart() {
	n.stop()
	s := newSingleOn(n.t, n.bucket, clock.RealClock{})
	ctx, cancel := context.WithCancel(n.t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = s.runner.Run(ctx) })
	n.autoscaler = s
	n.stop = func() { cancel(); running.Wait() }
}

func (n *faultyNetwork) send(sender *delta.Sender, m *fleetpb.ClusterCapacityNeeds) {
	answer, _, err := sender.Send(n.t.Context(), m)
	if errors.Is(err, errLost) {
		n.seen["lost"]++
		return
	}
	if !answer.GetAcknowledged() {
		n.t.Fatalf("roll-up %d: %v", m.GetSequence(), err)
	}
	got := proto.CloneOf(n.autoscaler.received().Message)
	got.Sequence = m.GetSequence() // the engine keeps the first of equal roll-ups
	if !proto.Equal(got, m) {
		n.t.Fatalf("the autoscaler has\n%v\nand the manager\n%v", got, m)
	}
}

// Invoke implements grpc.ClientConnInterface.
func (n *faultyNetwork) Invoke(ctx context.Context, method string, in, out any, options ...grpc.CallOption) error {
	for len(n.earlier) > 0 && n.rand.IntN(4) == 0 {
		n.seen["repeated"]++
		n.earlier[max(0, len(n.earlier)-1-n.rand.IntN(8))]()
	}
	deliver := func(out any) error { return n.autoscaler.conn.Invoke(ctx, method, in, out, options...) }
	n.earlier = append(n.earlier, func() { _ = deliver(&fleetpb.Acknowledgement{}) })
	switch n.rand.IntN(10) {
	case 0:
		return errLost
	case 1:
		_ = deliver(&fleetpb.Acknowledgement{})
		return errLost
	}
	err := deliver(out)
	switch {
	case status.Code(err) == codes.Aborted:
		n.seen["gap"]++
	case err == nil && method == fleetpb.RollUpChanges_ApplyDelta_FullMethodName:
		n.seen["delta"]++
	case err == nil && method == fleetpb.RollUpChanges_ApplyChange_FullMethodName:
		n.seen["change"]++
	case err != nil && method != updateNeeds:
		n.t.Errorf("%s: %v", method, err) // the complete roll-up that follows would hide this
	}
	if n.releasedManager {
		out.(*fleetpb.Acknowledgement).AcceptsDeltas = false
	}
	return err
}

// changingCluster has few IDs and values, so that its parts often return to an earlier state.
type changingCluster struct {
	rand     *rand.Rand
	rows     map[string]*fleetpb.CapacityNeed
	machines map[string]*fleetpb.MachinePods
	nodes    *fleetpb.NodeStates
	daemons  []*fleetpb.DaemonOverhead
}

func (c *changingCluster) next() *fleetpb.ClusterCapacityNeeds {
	for range c.rand.IntN(3) {
		c.edit()
	}
	rows := slices.SortedFunc(maps.Values(c.rows), func(a, b *fleetpb.CapacityNeed) int {
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(a.Id, b.Id))
	})
	survey := slices.SortedFunc(maps.Values(c.machines), func(a, b *fleetpb.MachinePods) int { return cmp.Compare(a.Machine, b.Machine) })
	return proto.CloneOf(&fleetpb.ClusterCapacityNeeds{ClusterId: "east", Needs: rows, Standing: survey, Nodes: c.nodes, Daemons: c.daemons})
}

func (c *changingCluster) edit() {
	row := fmt.Sprint("need-", c.rand.IntN(5))
	machine := fmt.Sprint("m-", c.rand.IntN(5))
	n := c.rand.Int32N(2)
	switch c.rand.IntN(8) {
	case 0:
		delete(c.rows, row)
	case 1:
		delete(c.machines, machine)
	case 2:
		c.nodes = []*fleetpb.NodeStates{nil, {}, {Managed: 1}}[c.rand.IntN(3)]
	case 3:
		c.daemons = slices.Repeat([]*fleetpb.DaemonOverhead{{Resources: map[string]string{"cpu": "1"}}}, int(n))
	case 4:
		c.machines[machine] = &fleetpb.MachinePods{Machine: machine, Pods: map[string]int32{row: 1 + n}}
	default:
		c.rows[row] = &fleetpb.CapacityNeed{Id: row, Count: 1 + n, Priority: c.rand.Int32N(2), Resources: map[string]string{"cpu": "1"}}
	}
}

// Each state that the manager gets is the one that the autoscaler had when it sent the message. After a lost message, the next one
// makes the manager subscribe again.
func TestBothSidesAgreeOnTheFeedAfterAnyFault(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	seen := map[string]int{}
	f := &faultyFeed{t: t, rand: random, sent: map[uint64]*fleetpb.FeedState{}, end: func() {}}
	f.restart()
	for step := range 2000 {
		switch random.IntN(40) {
		case 0:
			seen["restart"]++
			f.restart()
			continue
		case 1:
			seen["new leader"]++
			f.subscribe()
			continue
		case 2, 3, 4, 5, 6, 7, 8, 9:
			f.publish(fmt.Sprint("m-", step))
		default:
			f.clock.ticks <- time.Time{}
		}
		state, err := f.subscription.Recv()
		switch {
		case errors.Is(err, errLost):
			seen["lost"]++
		case err != nil:
			seen["gap"]++
			f.subscribe()
		default:
			seen[fmt.Sprint("heartbeat: ", f.delivered.Terminating == nil)]++
			f.check(state)
		}
	}
	for _, event := range []string{"restart", "new leader", "lost", "gap", "heartbeat: true", "heartbeat: false"} {
		if seen[event] < 20 {
			t.Errorf("only %d times: %s", seen[event], event)
		}
	}
}

// tickingClock ends the period of a feed when the test wants. It gives each message another sequence.
type tickingClock struct {
	clock.RealClock
	ticks   chan time.Time
	elapsed *atomic.Int64
}

func (c tickingClock) After(time.Duration) <-chan time.Time { return c.ticks }
func (c tickingClock) Since(time.Time) time.Duration        { return time.Duration(c.elapsed.Add(1)) }

// faultyFeed is the client of a feed, and its stream. It loses messages, or delivers an earlier one in their place.
type faultyFeed struct {
	fleetpb.CapacityFeedClient
	fleetpb.CapacityFeed_SubscribeClient
	t            *testing.T
	rand         *rand.Rand
	autoscaler   *single
	clock        tickingClock
	elapsed      atomic.Int64
	subscription *delta.Subscription
	end          func()
	// latest is the autoscaler's state, and sent has that of each message by its sequence.
	latest    *fleetpb.FeedState
	sent      map[uint64]*fleetpb.FeedState
	earlier   []*fleetpb.FeedState
	delivered *fleetpb.FeedState
}

func (f *faultyFeed) restart() {
	f.end()
	f.clock = tickingClock{ticks: make(chan time.Time), elapsed: &f.elapsed}
	f.autoscaler = newSingleOn(f.t, memblob.OpenBucket(nil), f.clock)
	f.autoscaler.runner.Hub.Subscribe("east") // the hub keeps a state only for a cluster with a subscriber
	f.publish("first")
	f.subscribe()
}

func (f *faultyFeed) publish(machine string) {
	f.latest = &fleetpb.FeedState{ClusterId: "east", Terminating: []string{machine}, Survey: f.rand.IntN(2) == 0,
		Verdicts: slices.Repeat([]*fleetpb.Verdict{{Met: f.rand.Int32N(2)}}, f.rand.IntN(3))}
	f.autoscaler.runner.Hub.Publish(f.latest)
}

func (f *faultyFeed) subscribe() {
	f.end()
	ctx, cancel := context.WithCancel(f.t.Context())
	hub := f.autoscaler.runner.Hub
	f.end = func() { // otherwise the old stream could take a tick
		cancel()
		polling.Poller{Interval: time.Millisecond, Timeout: time.Minute}.UntilTrue(f.t, "the stream has ended", func() bool { return hub.Subscribers() == 1 })
	}
	f.earlier = nil
	f.subscription = must(delta.Subscribe(ctx, f, "east"))
	f.check(must(f.subscription.Recv()))
}

func (f *faultyFeed) check(state *fleetpb.FeedState) {
	want := proto.CloneOf(f.sent[state.GetSequence()])
	want.Session = f.delivered.GetSession()
	want.Sequence = f.delivered.GetSequence()
	want.Timestamp = f.delivered.GetTimestamp()
	if !proto.Equal(state, want) {
		f.t.Fatalf("the manager has %v, and the autoscaler had %v", state, want)
	}
}

// Subscribe implements fleetpb.CapacityFeedClient.
func (f *faultyFeed) Subscribe(ctx context.Context, in *fleetpb.SubscribeRequest, _ ...grpc.CallOption) (fleetpb.CapacityFeed_SubscribeClient, error) {
	f.CapacityFeed_SubscribeClient = must(fleetpb.NewCapacityFeedClient(f.autoscaler.conn).Subscribe(ctx, in))
	return f, nil
}

// Recv implements fleetpb.CapacityFeed_SubscribeClient. The first message of a stream has no fault.
func (f *faultyFeed) Recv() (*fleetpb.FeedState, error) {
	f.delivered = must(f.CapacityFeed_SubscribeClient.Recv())
	f.sent[f.delivered.GetSequence()] = f.latest
	f.earlier = append(f.earlier, f.delivered)
	switch fault := f.rand.IntN(8); {
	case len(f.earlier) == 1:
	case fault == 0:
		return nil, errLost
	case fault == 1:
		f.delivered = f.earlier[f.rand.IntN(len(f.earlier))]
	}
	return f.delivered, nil
}

func TestOnlyASubscriberThatAcceptsDeltasGetsHeartbeats(t *testing.T) {
	for _, accepts := range []bool{false, true} {
		ticking := tickingClock{ticks: make(chan time.Time), elapsed: &atomic.Int64{}}
		s := newSingleOn(t, memblob.OpenBucket(nil), ticking)
		s.runner.Hub.Subscribe("east")
		s.runner.Hub.Publish(&fleetpb.FeedState{ClusterId: "east", Survey: true})
		stream := must(fleetpb.NewCapacityFeedClient(s.conn).Subscribe(t.Context(), &fleetpb.SubscribeRequest{ClusterId: "east", AcceptsDeltas: accepts}))
		first := must(stream.Recv())
		ticking.ticks <- time.Time{}
		second := must(stream.Recv())
		if !first.GetSurvey() || second.GetSurvey() == accepts || (second.Delta != nil) != accepts || second.GetSequence() <= first.GetSequence() {
			t.Errorf("accepts deltas: %t; got %v, and then %v", accepts, first, second)
		}
	}
}
