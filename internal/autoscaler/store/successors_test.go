package store

import (
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

// The decoder ignores unknown names, so a renamed field would end a stop of the drains during an upgrade.
func TestTheStoredSuccessorsKeepTheirNames(t *testing.T) {
	const stored = `{"clusterId": "east", "successors": {"stopReason": "three workloads fail", "awaited": [{"namespace": "shop",
		"kind": "StatefulSet", "name": "db", "missing": 1, "replicas": 3, "unavailable": 2, "evictedAt": "1970-01-01T00:01:00Z",
		"failsAt": "1970-01-01T00:02:00Z", "isolated": true, "protected": true}]}}`
	want := &fleetpb.Successors{StopReason: "three workloads fail", Awaited: []*fleetpb.AwaitedWorkload{{
		Namespace: "shop", Kind: "StatefulSet", Name: "db", Missing: 1, Replicas: 3, Unavailable: 2,
		EvictedAt: &timestamppb.Timestamp{Seconds: 60}, FailsAt: &timestamppb.Timestamp{Seconds: 120}, Isolated: true, Protected: true,
	}}}
	r, err := DecodeRollUp("east", []byte(stored))
	if err != nil {
		t.Fatal(err)
	}
	if got := (r).WithoutSurvey().GetSuccessors(); !proto.Equal(got, want) {
		t.Errorf("read %v, want %v", got, want)
	}
}
