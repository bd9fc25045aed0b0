package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	corev1 "k8s.io/api/core/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/protocol"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// countAndDecode decodes a message that has to be within the limits.
func countAndDecode(t *testing.T, data []byte, into proto.Message) {
	t.Helper()
	if _, err := protocol.CheckEncoded(into.ProtoReflect().Descriptor(), data); err != nil || len(data) > protocol.MaxMessage {
		t.Fatalf("%d bytes: %v", len(data), err)
	}
	if err := proto.Unmarshal(data, into); err != nil {
		t.Fatal(err)
	}
}

func TestTheLargestReportIsDecoded(t *testing.T) {
	report := &fleetpb.MachineReport{}
	for i := range rollups.MaxObservations {
		report.Machines = append(report.Machines, &fleetpb.MachineObservation{Id: fmt.Sprint(i),
			Allocatable: map[string]string{"cpu": "1", "memory": "1Gi", "pods": "1", "nvidia.com/gpu": "8"}})
	}
	countAndDecode(t, must(proto.Marshal(report)), &fleetpb.MachineReport{})
}

// A manager sends at most 256 observations in one report.
func TestTheLargestReportOfAManagerIsAccepted(t *testing.T) {
	node := &fleetpb.MachineObservation{Id: "m", State: "Ready", Labels: map[string]string{}, Allocatable: map[string]string{}}
	for i := range rollups.MaxNodeLabels {
		node.Labels[fmt.Sprintf("%0317d", i)] = strings.Repeat("v", 63)
		node.Allocatable[fmt.Sprint("example.com/r", i%rollups.MaxNodeResources)] = "1"
	}
	report := &fleetpb.MachineReport{ClusterId: "east", Machines: slices.Repeat([]*fleetpb.MachineObservation{node}, 256)}
	_, err := fleetpb.NewCapacityFeedClient(startSingle(t).conn).ReportMachines(t.Context(), report)
	if err != nil {
		t.Error(err)
	}
}

// The autoscaler accepts every roll-up that is within the namespaces' shares, together with the largest survey.
func TestTheLargestRollUpsAreAccepted(t *testing.T) {
	requirements := func(n int, key, operator string, values ...string) (out []fleetv1alpha1.NodeSelectorRequirement) {
		for i := range n {
			out = append(out, fleetv1alpha1.NodeSelectorRequirement{Key: fmt.Sprintf("%s%02d", key, i),
				Operator: corev1.NodeSelectorOperator(operator), Values: values})
		}
		return out
	}
	largest := survey(protocol.MaxMachines, protocol.MaxCounts/protocol.MaxMachines)
	var values []string
	for i := range 90 {
		values = append(values, fmt.Sprintf("%02d", i))
	}
	for name, spec := range map[string]fleetv1alpha1.CapacityRequestSpec{
		"short values": {Requirements: requirements(13, "", "In", values...)},
		"short keys":   {Requirements: requirements(63, "", "Exists"), Group: &fleetv1alpha1.Group{Name: "g", TopologyKey: "rack"}},
		"long keys": {Requirements: requirements(63, strings.Repeat("k", 315), "Exists"),
			Group: &fleetv1alpha1.Group{Name: "g", TopologyKey: strings.Repeat("t", 317)}},
	} {
		t.Run(name, func(t *testing.T) {
			rollup := podneeds.NewRollup()
			left := 0
			for i := 0; left == 0; i++ {
				for _, ns := range []string{"a", "b"} {
					for j := range 100 {
						cr := builders.CapacityRequest(ns, fmt.Sprint(i, "-", j)).Spec(spec).Requests("cpu", fmt.Sprint(100*i+j+1)).Obj()
						if err := rollup.UpsertRequest(cr); err != nil {
							t.Fatal(err)
						}
					}
				}
				left = len(rollup.Snapshot().Omitted)
			}
			sent := wire.SnapshotToProto(rollup.Snapshot())
			sent.ClusterId = "east"
			sent.Standing = largest
			var received fleetpb.ClusterCapacityNeeds
			countAndDecode(t, must(proto.Marshal(sent)), &received)
			if _, err := rollups.RollUpFromProto(&received); err != nil {
				t.Error(err)
			}
		})
	}
}
