package server

import (
	"context"
	"net"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/protocol/delta"
)

func surveyed(cluster string, sequence uint64) *fleetpb.ClusterCapacityNeeds {
	return &fleetpb.ClusterCapacityNeeds{ClusterId: cluster, Session: "s", Sequence: sequence, Standing: survey(int(sequence), 1)}
}

// sentAsChange sends a roll-up that has to be acknowledged.
func sentAsChange(t *testing.T, sender *delta.Sender, m *fleetpb.ClusterCapacityNeeds) bool {
	t.Helper()
	answer, sent, err := sender.Send(t.Context(), m)
	if !answer.GetAcknowledged() {
		t.Fatalf("roll-up %d: %v", m.GetSequence(), err)
	}
	_, is := sent.(*fleetpb.RollUpChange)
	return is
}

func TestChangesAreForwardedAndOnlyForTheCallersCluster(t *testing.T) {
	p := startPair(t, true)
	west := delta.NewSender(p.cluster("west"))
	east := delta.NewSender(p.cluster("east"))
	if sentAsChange(t, west, surveyed("west", 1)) || !sentAsChange(t, west, surveyed("west", 2)) {
		t.Error("the first roll-up has to be complete, and the second a change")
	}
	gap := &fleetpb.RollUpChange{ClusterId: "west", Base: 3, Rest: delta.Rest(surveyed("", 4))}
	for want, sender := range map[codes.Code]*delta.Sender{codes.Aborted: west, codes.PermissionDenied: east} {
		got := codeOf(sender.Changes.ApplyChange(t.Context(), gap))
		if got != want {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

// released has the services of an autoscaler that does not know changes.
type released struct {
	fleetpb.UnimplementedInfrastructureAutoscalerServer
	got chan *fleetpb.ClusterCapacityNeeds
	// answer accepts changes if the replica forwards the call to a newer one, as unknown fields are passed on.
	answer *fleetpb.Acknowledgement
}

func (r released) UpdateClusterNeeds(_ context.Context, m *fleetpb.ClusterCapacityNeeds) (*fleetpb.Acknowledgement, error) {
	r.got <- m
	return r.answer, nil
}

func TestAReleasedReplicaGetsOnlyCompleteRollUps(t *testing.T) {
	for name, answer := range map[string]*fleetpb.Acknowledgement{"owns": {Acknowledged: true}, "forwards": {Acknowledged: true, AcceptsChanges: true}} {
		t.Run(name, func(t *testing.T) {
			p := startPair(t, false)
			sender := delta.NewSender(p.cluster("west"))
			sentAsChange(t, sender, surveyed("west", 1))
			old := released{got: make(chan *fleetpb.ClusterCapacityNeeds, 1), answer: answer}
			g := grpc.NewServer()
			fleetpb.RegisterInfrastructureAutoscalerServer(g, old)
			listener := must(net.Listen("tcp", "127.0.0.1:0"))
			go func() { _ = g.Serve(listener) }()
			t.Cleanup(g.Stop)
			p.standIn.Store(listener.Addr().String())
			for _, m := range []*fleetpb.ClusterCapacityNeeds{surveyed("west", 2), surveyed("west", 3)} {
				if sentAsChange(t, sender, m) || !proto.Equal(<-old.got, m) {
					t.Errorf("roll-up %d has not arrived complete", m.GetSequence())
				}
			}
			p.standIn.Store("")
			if sentAsChange(t, sender, surveyed("west", 4)) || !sentAsChange(t, sender, surveyed("west", 5)) {
				t.Error("the first owner has missed roll-ups, so it needs a complete one before the next change")
			}
		})
	}
}
