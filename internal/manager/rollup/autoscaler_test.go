package rollup

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/test/bufconn"
	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

const testCluster = "cluster-1"

// fakeAutoscaler is an autoscaler whose messages and errors a test controls.
type fakeAutoscaler struct {
	fleetpb.UnimplementedInfrastructureAutoscalerServer
	fleetpb.UnimplementedCapacityFeedServer

	mu       sync.Mutex
	server   *grpc.Server // nil while it is stopped
	listener *bufconn.Listener
	feed     fleetpb.CapacityFeedServer // nil: the service is missing
	session  string
	sequence uint64
	state    *fleetpb.FeedState // for new subscribers
	streams  map[chan *fleetpb.FeedState]bool
	cut      chan struct{} // closed to end every stream

	rollups []*fleetpb.ClusterCapacityNeeds
	reports []*fleetpb.MachineObservation
	// onRollup and onReport may return an error instead of the acknowledgement.
	onRollup func(*fleetpb.ClusterCapacityNeeds) error
	onReport func(*fleetpb.MachineReport) error
}

func newFakeAutoscaler(t *testing.T) (*fakeAutoscaler, *grpc.ClientConn) {
	t.Helper()
	s := &fakeAutoscaler{session: "a", streams: map[chan *fleetpb.FeedState]bool{}, cut: make(chan struct{})}
	s.feed = s
	s.start()
	t.Cleanup(s.stop)
	conn, err := grpc.NewClient("passthrough:///scripted",
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithConnectParams(fastConnect),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			s.mu.Lock()
			l := s.listener
			s.mu.Unlock()
			if l == nil {
				return nil, errors.New("the autoscaler is down")
			}
			return l.DialContext(ctx)
		}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return s, conn
}

func (s *fakeAutoscaler) start() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listener = bufconn.Listen(1 << 20)
	s.server = grpc.NewServer()
	fleetpb.RegisterInfrastructureAutoscalerServer(s.server, s)
	if s.feed != nil {
		fleetpb.RegisterCapacityFeedServer(s.server, s.feed)
	}
	go s.server.Serve(s.listener)
}

// stop stops the server and closes all streams.
func (s *fakeAutoscaler) stop() {
	s.mu.Lock()
	server := s.server
	s.server = nil
	s.listener = nil
	s.mu.Unlock()
	if server != nil {
		server.Stop()
	}
}

// restart starts a new session, with sequence numbers from 1.
func (s *fakeAutoscaler) restart(session string) {
	s.stop()
	s.mu.Lock()
	s.session = session
	s.sequence = 0
	s.mu.Unlock()
	s.start()
}

// cutStreams closes all streams.
func (s *fakeAutoscaler) cutStreams() {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.cut)
	s.cut = make(chan struct{})
}

// sendState sends a state with the next sequence number to all subscribers, also new ones.
func (s *fakeAutoscaler) sendState(state *fleetpb.FeedState) *fleetpb.FeedState {
	s.mu.Lock()
	s.sequence++
	state = proto.Clone(state).(*fleetpb.FeedState)
	state.ClusterId = testCluster
	state.Session = s.session
	state.Sequence = s.sequence
	s.state = state
	s.mu.Unlock()
	s.send(state)
	return state
}

// send sends a message unchanged.
func (s *fakeAutoscaler) send(state *fleetpb.FeedState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for stream := range s.streams {
		stream <- state
	}
}

func (s *fakeAutoscaler) subscribers() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.streams)
}

func (s *fakeAutoscaler) UpdateClusterNeeds(_ context.Context, m *fleetpb.ClusterCapacityNeeds) (*fleetpb.Acknowledgement, error) {
	s.mu.Lock()
	hook := s.onRollup
	s.mu.Unlock()
	if hook != nil {
		if err := hook(m); err != nil {
			return nil, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rollups = append(s.rollups, m)
	return &fleetpb.Acknowledgement{Acknowledged: true}, nil
}

func (s *fakeAutoscaler) Subscribe(_ *fleetpb.SubscribeRequest, stream grpc.ServerStreamingServer[fleetpb.FeedState]) error {
	// Large enough that send does not block.
	states := make(chan *fleetpb.FeedState, 1000)
	s.mu.Lock()
	s.streams[states] = true
	cut := s.cut
	if s.state != nil {
		states <- s.state
	}
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		delete(s.streams, states)
		s.mu.Unlock()
	}()
	for {
		select {
		case <-stream.Context().Done():
			return stream.Context().Err()
		case <-cut:
			return nil
		case state := <-states:
			if err := stream.Send(state); err != nil {
				return err
			}
		}
	}
}

func (s *fakeAutoscaler) ReportMachines(_ context.Context, m *fleetpb.MachineReport) (*fleetpb.MachineReportAck, error) {
	s.mu.Lock()
	hook := s.onReport
	s.mu.Unlock()
	if hook != nil && len(m.Machines) > 0 {
		if err := hook(m); err != nil {
			return nil, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reports = append(s.reports, m.Machines...)
	return &fleetpb.MachineReportAck{Acknowledged: true}, nil
}

// reported returns the reported states of a machine, in order.
func (s *fakeAutoscaler) reported(machine string) (states []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range s.reports {
		if o.Id == machine {
			states = append(states, o.State)
		}
	}
	return states
}

func (s *fakeAutoscaler) hasReported(machine, state string) bool {
	return slices.Contains(s.reported(machine), state)
}

func (s *fakeAutoscaler) lastRollup() *fleetpb.ClusterCapacityNeeds {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.rollups) == 0 {
		return nil
	}
	return s.rollups[len(s.rollups)-1]
}

func (s *fakeAutoscaler) rollupCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.rollups)
}

func (s *fakeAutoscaler) set(change func(*fakeAutoscaler)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(s)
}
