package engine

import (
	"errors"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
)

func TestWhichManagerIsServed(t *testing.T) {
	type sent struct {
		second           int
		session, cluster string
		nodes            int32
		served           bool
	}
	for name, messages := range map[string][]sent{
		"the next leader, at once": {{0, "a", "x", 1, true}, {1, "b", "x", 1, true}, {2, "a", "x", 1, false}, {3, "b", "x", 1, true}},
		"the older one while both send": {{0, "a", "x", 1, true}, {1, "b", "x", 1, true}, {10, "a", "x", 1, false}, {11, "a", "x", 1, true},
			{12, "b", "x", 1, false}, {40, "b", "x", 1, false}, {42, "b", "x", 1, true}},
		"another cluster, when the first is gone": {{0, "a", "x", 0, true}, {1, "b", "y", 0, false}, {60, "b", "y", 0, true}},
		"the cluster that has the Nodes":          {{0, "b", "y", 0, true}, {1, "a", "x", 1, true}, {2, "b", "y", 0, false}, {3, "b", "y", 0, false}},
	} {
		e := New(scope.Policy{SilentAfter: time.Minute}, nil, nil)
		for i, m := range messages {
			r, err := rollups.RollUpFromProto(&fleetpb.ClusterCapacityNeeds{ClusterId: "east", Session: m.session, Sequence: uint64(i), ClusterUid: m.cluster,
				Period: durationpb.New(10 * time.Second), Nodes: &fleetpb.NodeStates{Managed: m.nodes}})
			if err != nil {
				t.Fatal(err)
			}
			if err := e.Accept(time.Unix(int64(m.second), 0), r); (err == nil) != m.served || (err != nil && !errors.Is(err, rollups.ErrOtherSender)) {
				t.Errorf("%s: %+v: got the error %v", name, m, err)
			}
		}
	}
}
