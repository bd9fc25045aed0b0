package rollups

import (
	"fmt"
	"strings"
	"testing"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
)

func TestReportedLabelsAreChecked(t *testing.T) {
	many := map[string]string{}
	for i := range 257 {
		many[fmt.Sprint(i)] = ""
	}
	for want, set := range map[string]map[string]string{"257 labels": many, `"a=b"`: {"a=b": ""}, `"a=xxx`: {"a": strings.Repeat("x", 400)}} {
		_, err := ObservationsFromProto(&fleetpb.MachineReport{ClusterId: "east", Machines: []*fleetpb.MachineObservation{{Id: "m", State: ObservedReady, Labels: set}}})
		if err == nil || !strings.Contains(err.Error(), "machines[0].labels: "+want) {
			t.Errorf("got %v, want an error with %s", err, want)
		}
	}
}
