package autoscaler

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	resourcev1 "k8s.io/api/resource/v1"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/internal/model/devices"
)

// TestWriteFixturesOfSituations writes a state of the cluster east for each situation that needs version 5 of the record.
func TestWriteFixturesOfSituations(t *testing.T) {
	for name, play := range map[string]func(*testing.T) *world{
		"found": playFound, "closed": playClosed, "outage": playOutage, "other-cluster": playOtherCluster, "devices": playDevices,
	} {
		t.Run(name, func(t *testing.T) {
			w := play(t)
			saved, err := w.store.Load(t.Context(), nil)
			must(t, err)
			if got := saved.Records[0].Version; got != 5 {
				t.Fatalf("the record has version %d, want 5\n%s", got, strings.Join(w.notes, "\n"))
			}
			writeBucket(t, filepath.Join("situations", name), w.bucket)
		})
	}
}

// sendChanged sends changed roll-ups of the cluster east for half a minute.
func sendChanged(t *testing.T, w *world, change func(*fleetpb.ClusterCapacityNeeds)) {
	east := w.operator("east")
	east.silent = true
	for range 3 {
		message := east.message()
		change(message)
		rollUp, err := RollUpFromProto(message)
		must(t, err)
		w.engine().RollUp(w.clock.Now(), rollUp)
		w.advance(10 * time.Second)
	}
}

func playFound(t *testing.T) *world {
	w := newWorld(t, testPolicy())
	w.longRunning(1)
	w.operator("east").joins = func(string) bool { return false }
	w.demand("east")
	w.advance(35 * time.Second)
	return w
}

// playClosed changes the template of a machine on which a Job runs.
func playClosed(t *testing.T) *world {
	o := small(9)
	o.Template = "image-1"
	w := newWorld(t, testPolicy(), o)
	w.active("east", 1)
	id := w.existing()[0]
	withJob := func(m *fleetpb.ClusterCapacityNeeds) {
		m.Standing = []*fleetpb.MachinePods{{Machine: id, Pods: map[string]int32{m.Needs[0].Id: 1, "": 1}, Unprotected: 1, Jobs: 1}}
	}
	sendChanged(t, w, withJob)
	o.Template = "image-2"
	w.cloud.SetOfferings(o)
	sendChanged(t, w, withJob)
	return w
}

func playOutage(t *testing.T) *world {
	w := newWorld(t, testPolicy(), small(9))
	w.active("east", 3)
	for _, id := range w.existing()[:2] {
		w.report(w.operator("east"), Observation{ID: id, State: ObservedRegistered, NodeName: id})
	}
	w.advance(time.Minute)
	return w
}

// playOtherCluster lets a cluster with Nodes take the ID from a clone, for which a machine is on its way.
func playOtherCluster(t *testing.T) *world {
	w := newWorld(t, testPolicy(), small(9))
	w.cloud.Latency = time.Hour
	w.demand("east", cpuNeed(16, 1))
	sendChanged(t, w, func(m *fleetpb.ClusterCapacityNeeds) { m.ClusterUid, m.Session = "clone", "manager-of-the-clone" })
	sendChanged(t, w, func(m *fleetpb.ClusterCapacityNeeds) {
		m.ClusterUid, m.Session = "original", "manager-of-the-original"
		m.Nodes = &fleetpb.NodeStates{Managed: 1}
	})
	return w
}

func playDevices(t *testing.T) *world {
	w := newWorld(t, testPolicy(), small(9))
	w.active("east", 2)
	template, err := devices.Pack([]devices.Pool{{Driver: "gpu.example.com", Devices: []resourcev1.Device{{Name: "gpu"}}}})
	must(t, err)
	sendChanged(t, w, func(m *fleetpb.ClusterCapacityNeeds) {
		m.Devices = &fleetpb.ClusterDevices{Supplies: []*fleetpb.DeviceSupply{{
			Template: &fleetpb.DeviceTemplate{Id: template.ID, Pools: template.Packed, Devices: template.Devices},
			Machines: w.existing(), Amounts: map[string]int64{"example.com/gpu": 1},
		}}}
	})
	return w
}
