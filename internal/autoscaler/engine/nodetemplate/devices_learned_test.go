package nodetemplate

import (
	"testing"
	"time"

	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

const gpus = "gpu.example.com/count"

// gpuCluster has two machines of an offering without a description, and has learned that it has four devices.
func gpuCluster(t *testing.T, now time.Time) *DeviceTemplates {
	t.Helper()
	s := newCluster(now, capacity.Resources{"cpu": 1000})
	s.report(t, now, "four", 4)
	return s
}

func newCluster(now time.Time, listed capacity.Resources) *DeviceTemplates {
	shared := scope.NewShared(scope.Policy{SettleTime: 30 * time.Second}, nil)
	shared.Stock.Set(time.Time{}, []provider.Offering{{Offering: capacity.Offering{Name: "gpu", Cost: 1, Allocatable: listed,
		Domains: []capacity.Domain{{Name: "a", Available: 10}}}}})
	own := scope.New(shared, "east")
	s := NewDeviceTemplates(own, rollups.NewDemand(own, now), &machine.Index{})
	for _, id := range []string{"a", "b"} {
		s.machines.Insert(&machine.Machine{Request: provider.Request{Ref: provider.Ref{ID: id}, Offering: "gpu", Domain: "a"}, State: machine.Active})
	}
	return s
}

// report gives both machines a number of devices, and returns how many a plan expects on a new node.
func (s *DeviceTemplates) report(t *testing.T, now time.Time, template string, count int32) int64 {
	t.Helper()
	supply := &fleetpb.DeviceSupply{Template: &fleetpb.DeviceTemplate{Id: template, Devices: count, Pools: []byte(template)},
		Machines: []string{"a", "b"}, Amounts: map[string]int64{gpus: int64(count)}}
	r, err := rollups.RollUpFromProto(&fleetpb.ClusterCapacityNeeds{ClusterId: "east", Devices: &fleetpb.ClusterDevices{Supplies: []*fleetpb.DeviceSupply{supply},
		Classes: []*fleetpb.DeviceClass{{Resource: gpus, Name: "gpu.example.com"}}}})
	if err != nil {
		t.Fatal(err)
	}
	s.demand.Update(now, r, false)
	s.Update(now)
	return s.offered("gpu").GetAmounts()[gpus]
}

func TestNewNodesHaveTimeToPublishAllOfTheirDevices(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		age     time.Duration
		devices int32
		want    int64
	}{{time.Second, 2, 4}, {publishTime, 2, 2}, {time.Second, 8, 8}} {
		s := gpuCluster(t, now.Add(-time.Hour))
		for _, m := range s.machines.Sorted() {
			m.RequestedAt = now.Add(-time.Minute)
			m.ReadyAt = now.Add(-test.age)
		}
		if got := s.report(t, now, "other", test.devices); got != test.want {
			t.Errorf("two nodes have %d devices %s after they became Ready: plans count with %d, want %d", test.devices, test.age, got, test.want)
		}
		if waits := test.want != int64(test.devices); waits && !s.QueueEntry.Deadline.Equal(now.Add(publishTime-test.age)) {
			t.Errorf("the next plan is due at %s, want it at the end of the wait", s.QueueEntry.Deadline)
		}
	}
}

func TestTheFirstNodesHaveTimeToPublishTheDevicesThatTheirOfferingLists(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, test := range []struct {
		age     time.Duration
		devices int32
		want    int64
	}{{time.Second, 1, 0}, {publishTime, 1, 1}, {time.Second, 4, 4}} {
		s := newCluster(now, capacity.Resources{gpus: 4})
		for _, m := range s.machines.Sorted() {
			m.ReadyAt = now.Add(-test.age)
		}
		if got := s.report(t, now, "first", test.devices); got != test.want {
			t.Errorf("%d of 4 devices after %s: plans count with %d, want %d", test.devices, test.age, got, test.want)
		}
		if !NewDeviceLearner(s).mayShowMore(&plan.Machine{ID: "a", Offering: "gpu"}, &podneeds.DeviceClaims{ID: gpus}) {
			t.Errorf("%d of 4 devices after %s: a further node is launched to learn them", test.devices, test.age)
		}
	}
}
