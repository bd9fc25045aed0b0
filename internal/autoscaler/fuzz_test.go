package autoscaler

import (
	"encoding/json"
	"flag"
	"runtime"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/server"
	"github.com/drover-sh/drover/internal/autoscaler/store"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/harness/builders"
	"github.com/drover-sh/drover/internal/plan"
	"github.com/drover-sh/drover/internal/protocol/wire"
)

// bounded runs f, and fails if f allocates much more than the input needs. While fuzzing, it also ends a process that takes too long.
func bounded(t *testing.T, input int, f func()) {
	t.Helper()
	const (
		fixed   = 4 << 20
		perByte = 16 << 10
	)
	if fuzzing := flag.Lookup("test.fuzz"); fuzzing != nil && fuzzing.Value.String() != "" {
		defer time.AfterFunc(10*time.Second, func() { panic("the input keeps a processor busy") }).Stop()
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; used > fixed+perByte*uint64(input) {
		t.Errorf("an input of %d bytes made the program allocate %d", input, used)
	}
}

// fuzzed returns an engine with one cluster that has all it needs, and a small stock.
func fuzzed() *engine.Engine {
	e := engine.New(testPolicy(), plan.Fleet, server.RandomID)
	e.SetOfferings(time.Unix(0, 0), []provider.Offering{{Offering: capacity.Offering{Name: "cpu", Cost: 1,
		Allocatable: capacity.Resources{"cpu": 16000, "memory": 64 << 30, "nvidia.com/gpu": 8, "pods": 110},
		Domains:     []capacity.Domain{{Name: "a", Labels: map[string]string{"topology.kubernetes.io/zone": "a"}, Available: 10}}}}})
	return e
}

// A cluster's message is rejected or planned for, with a cost in proportion to its size.
func FuzzRollUp(f *testing.F) {
	for _, text := range []string{
		`{}`,
		`{"clusterId": "a", "needs": [{"resources": {"cpu": "1e999999999"}, "count": 1}]}`,
		`{"clusterId": "a", "needs": [{"resources": {"cpu": "1e-999999999", "memory": "9E999999999"}, "count": 2147483647}]}`,
		`{"clusterId": "a", "needs": [{"requirements": [{"key": "a", "operator": "Same", "values": ["b"]}], "count": 3,
			"group": {"name": "x", "minCount": 2147483647}, "spread": [{"topologyKey": "topology.kubernetes.io/zone", "maxSkew": 1,
			"whenUnsatisfiable": "DoNotSchedule", "minDomains": 2147483647}]}]}`,
		`{"clusterId": "a", "needs": [{"id": "x/full", "count": 1}, {"id": "x", "count": 1}, {"id": "x", "count": 1, "priority": 1}]}`,
		`{"clusterId": "a", "needs": [{"resources": {"cpu": "1"}, "count": 9, "antiAffinity": [{"topologyKey":
			"kubernetes.io/hostname", "set": "s"}]}], "daemons": [{"resources": {"cpu": "100000"}, "expected": true}]}`,
	} {
		message := &fleetpb.ClusterCapacityNeeds{}
		if err := protojson.Unmarshal([]byte(text), message); err != nil {
			f.Fatal(err)
		}
		data, err := proto.Marshal(message)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		bounded(t, len(data), func() {
			var message fleetpb.ClusterCapacityNeeds
			if proto.Unmarshal(data, &message) != nil {
				return
			}
			rollUp, err := rollups.RollUpFromProto(&message)
			if err != nil {
				return
			}
			e := fuzzed()
			now := time.Unix(1, 0)
			if err := e.Accept(now, rollUp); err != nil {
				t.Fatal(err)
			}
			e.SkipMachineList(now, rollUp.Cluster)
			e.Pass(now)
			e.Ready(now)
			if stored, err := protojson.Marshal(&message); err != nil {
				t.Errorf("what was accepted cannot be stored: %v", err)
			} else if _, err := store.DecodeRollUp(rollUp.Cluster, stored); err != nil {
				t.Errorf("what was stored cannot be read: %v", err)
			}
		})
	})
}

// For any CapacityRequest of one namespace, the autoscaler accepts the roll-up with the need of another namespace.
func FuzzCapacityRequest(f *testing.F) {
	for _, spec := range []string{
		`{}`,
		`{"resources": {"requests": {"cpu": "1e999999999", "memory": "1e-999999999", "a": null, "b": 5}}}`,
		`{"resources": {"requests": {"": "1"}}}`,
		`{"tolerations": [{"operator": "Like"}, {"key": "a", "effect": "Never"}]}`,
		`{"requirements": [{"key": "` + strings.Repeat("k", 2000) + `", "operator": "Exists"}]}`,
		`{"group": {"name": "` + strings.Repeat("🚀", 317) + `", "minCount": 2, "topologyKey": "rack"}}`,
		`{"group": {"name": "victim/train", "minCount": 64}}`,
		`{"alternatives": [{"requirements": [{"key": "a", "operator": "Gt", "values": ["x"]}]}], "priority": 2147483647}`,
		`{"topologySpread": [{"topologyKey": "z", "maxSkew": 0, "whenUnsatisfiable": "Perhaps"}]}`,
	} {
		f.Add([]byte(spec))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		bounded(t, len(data), func() {
			cr := builders.CapacityRequest("attacker", "cr").Obj()
			if json.Unmarshal(data, &cr.Spec) != nil {
				return
			}
			rollup := podneeds.NewRollup()
			victim := builders.CapacityRequest("victim", "cr").Requests("cpu", "7").Group("victim/train", 1, "").Obj()
			if err := rollup.UpsertRequest(victim); err != nil {
				t.Fatal(err)
			}
			invalid := rollup.UpsertRequest(cr)
			message := wire.SnapshotToProto(rollup.Snapshot())
			message.ClusterId = "a"
			encoded, err := proto.Marshal(message)
			if err != nil {
				t.Fatalf("the roll-up cannot be sent: %v", err)
			}
			if limit := 2 * podneeds.MaxNeedSize; len(encoded) > limit {
				t.Errorf("the roll-up has %d bytes, more than %d", len(encoded), limit)
			}
			var received fleetpb.ClusterCapacityNeeds
			if err := proto.Unmarshal(encoded, &received); err != nil {
				t.Fatal(err)
			}
			rollUp, err := rollups.RollUpFromProto(&received)
			if err != nil {
				t.Fatalf("the autoscaler refuses the whole roll-up: %v", err)
			}
			found := false
			for _, need := range rollUp.Needs {
				if g := need.Profile.Group; g != nil && g.Name == "victim/train" {
					found = need.Count == 1 && g.MinCount == 1
				}
			}
			if !found {
				t.Errorf("the other namespace's need has changed: %+v", rollUp.Needs)
			}
			if want := map[bool]int{true: 1, false: 2}[invalid != nil]; len(rollUp.Needs) != want {
				t.Errorf("%d rows, want %d (%v)", len(rollUp.Needs), want, invalid)
			}
		})
	})
}

// A report is rejected or processed.
func FuzzReport(f *testing.F) {
	for _, m := range []*fleetpb.MachineObservation{
		{}, {Id: "m", State: "Ready", Allocatable: map[string]string{"cpu": "1e999999999", "": "1"}},
		{Id: "m", State: "Kept", ReclaimId: "r", Message: strings.Repeat("x", 3000)},
	} {
		data, err := proto.Marshal(&fleetpb.MachineReport{ClusterId: "a", Machines: []*fleetpb.MachineObservation{m}})
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		bounded(t, len(data), func() {
			var report fleetpb.MachineReport
			if proto.Unmarshal(data, &report) != nil {
				return
			}
			observations, err := rollups.ObservationsFromProto(&report)
			if err != nil {
				return
			}
			e := fuzzed()
			e.Report(time.Unix(1, 0), report.GetClusterId(), observations)
			e.Pass(time.Unix(1, 0))
		})
	})
}
