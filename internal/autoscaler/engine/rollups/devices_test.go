package rollups

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/prototext"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

func TestInvalidDevicesOfARollUpAreErrorsThatNameTheField(t *testing.T) {
	for text, want := range map[string]string{
		`devices {supplies {}}`: `devices.supplies[0].template.id: ""`,
		`devices {supplies {template {id: "t"} amounts {key: "k" value: -1}}}`:                 `devices.supplies[0].amounts["k"]: -1`,
		`devices {supplies {template {id: "t"} limits {capacity: 9000000000000}}}`:             `devices.supplies[0].limits[0].capacity: 9000000000000`,
		`devices {supplies {template {id: "t"} limits {uses {key: "k" value: -2}}}}`:           `devices.supplies[0].limits[0].uses["k"]: -2`,
		`devices {supplies {template {id: "t" pools: "` + strings.Repeat("x", 70_000) + `"}}}`: `devices.supplies[0].template.pools: 70000 bytes`,
		`needs {devices {}}`: `needs[0].devices.id: ""`,
		`needs {devices {id: "k" counts {key: "a/b" value: 0}}}`:                                   `needs[0].devices.counts: 0 of "a/b"`,
		`needs {resources {key: "cpu" value: "1"} devices {id: "k" counts {key: "cpu" value: 1}}}`: `needs[0].devices.counts: 1 of "cpu"`,
	} {
		message := &fleetpb.ClusterCapacityNeeds{}
		if err := prototext.Unmarshal([]byte(`cluster_id: "east" `+text), message); err != nil {
			t.Fatal(err)
		}
		if _, err := RollUpFromProto(message); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%.100s: got the error %v, want %s", text, err, want)
		}
	}
}
