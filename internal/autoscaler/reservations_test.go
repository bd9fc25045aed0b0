package autoscaler

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"
	"google.golang.org/protobuf/types/known/durationpb"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	fleetpb "github.com/drover-sh/drover/api/rpc/fleet/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// byZone has machines of cpu-4 by domain.
type byZone = map[string]int32

func cpu4(stock byZone) provider.Offering { return offering("cpu-4", 4, 1, stock) }

// fleetOf returns a world in which the clusters east and west have no demand yet.
func fleetOf(t *testing.T, policy scope.Policy, offerings ...provider.Offering) *world {
	w := newWorld(t, policy, offerings...)
	w.demand("east")
	w.demand("west")
	w.advance(time.Second)
	return w
}

func reserveRequest(cluster, id string, machines byZone) *fleetpb.ReserveRequest {
	in := &fleetpb.ReserveRequest{ClusterId: cluster, Reservation: &fleetpb.Reservation{Id: id}, Ttl: durationpb.New(10 * time.Minute)}
	for domain, n := range machines {
		in.Reservation.Machines = append(in.Reservation.Machines, &fleetpb.PoolMachines{Offering: "cpu-4", Domain: domain, Count: n})
	}
	return in
}

func reservation(t testing.TB, cluster, id string, machines byZone) *rollups.Reservation {
	t.Helper()
	r, err := rollups.ReservationFromProto("main", reserveRequest(cluster, id, machines))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// reserve fails unless the reservation for ten minutes has this result.
func (w *world) reserve(cluster, id string, machines byZone, want error) {
	w.t.Helper()
	if err := w.engine().Dispatch().Reserve(w.clock.Now(), reservation(w.t, cluster, id, machines)); !errors.Is(err, want) {
		w.t.Fatalf("reserving %v as %s for %s: %v, want %v", machines, id, cluster, err, want)
	}
	w.decide()
}

func (w *world) view(cluster string) *fleetpb.ClusterView {
	return w.engine().Dispatch().Describe(w.clock.Now(), "main", cluster)
}

// wantReserved fails unless the reservations of a cluster are like "first a=2 b=1; second".
func (w *world) wantReserved(cluster, want string) {
	w.t.Helper()
	var all []string
	for _, r := range w.view(cluster).Reservations {
		text := r.Id
		for _, m := range r.Machines {
			text += fmt.Sprintf(" %s=%d", m.Domain, m.Count)
		}
		all = append(all, text)
	}
	if got := strings.Join(all, "; "); got != want {
		w.t.Fatalf("%s has the reservations %q, want %q", cluster, got, want)
	}
}

func (w *world) wantAvailable(cluster string, want int32) {
	w.t.Helper()
	if got := w.feed(cluster).Offerings[0].AvailableCount; got != want {
		w.t.Fatalf("the feed of %s shows %d available machines, want %d", cluster, got, want)
	}
}

func TestOnlyItsClusterLaunchesFromAReservation(t *testing.T) {
	policy := testPolicy()
	policy.Preemption = true
	w := fleetOf(t, policy, cpu4(byZone{"a": 8}))
	w.reserve("east", "job", byZone{"a": 5}, nil)
	w.reserve("west", "job", byZone{"a": 4}, engine.ErrNoStock)
	w.wantAvailable("east", 8)
	w.wantAvailable("west", 3)
	w.demand("west", nodes(1000, 8, false))
	w.advance(2 * time.Minute)
	w.want("west", states{machine.Active: 3})

	w.policy.Preemption = false
	w.runner.SetPolicy(w.policy)
	w.demand("east", nodes(0, 5, true))
	w.advance(time.Minute)
	w.want("east", states{machine.Active: 5})
	w.wantReserved("east", "job")
	w.wantReserved("west", "")
}

func TestALaunchIsSubtractedFromOneReservation(t *testing.T) {
	for _, test := range []struct {
		name          string
		first, second byZone
		launches      int32
		want          string
	}{
		{"the oldest", byZone{"a": 2}, byZone{"a": 2}, 3, "first; second a=1"},
		{"the same pool before the oldest", byZone{"b": 2}, byZone{"a": 2}, 1, "first b=2; second a=1"},
		{"then the same offering", byZone{"b": 2}, byZone{"a": 2}, 3, "first b=1; second"},
		{"more than is reserved", byZone{"b": 1}, byZone{"a": 1}, 4, "first; second"},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := fleetOf(t, testPolicy(), cpu4(byZone{"a": 8, "b": 8}), offering("cpu-64", 64, 99, byZone{"a": 8}))
			w.reserve("east", "first", test.first, nil)
			w.reserve("east", "second", test.second, nil)
			w.reserve("east", "first", test.first, nil) // it stays the oldest
			need := cpuNeed(4, test.launches)
			need.Profile.Requirements = []capacity.Requirement{{Key: "topology.kubernetes.io/zone", Operator: "In", Values: []string{"a"}}}
			need.ID = need.Profile.ID()
			w.demand("east", need, cpuNeed(64, 1))
			w.advance(time.Minute)
			w.want("east", states{machine.Active: int(test.launches) + 1})
			w.wantReserved("east", test.want)
			w.start()
			w.wantReserved("east", test.want)
		})
	}
}

func TestAReservationIsReplacedWholeOrNotAtAll(t *testing.T) {
	w := fleetOf(t, testPolicy(), cpu4(byZone{"a": 8, "b": 2}))
	w.reserve("east", "job", byZone{"a": 6}, nil)
	w.reserve("east", "job", byZone{"a": 8}, nil)
	w.reserve("east", "job", byZone{"a": 1, "b": 3}, engine.ErrNoStock)
	w.reserve("east", "job", byZone{"c": 1}, engine.ErrNoStock)
	w.reserve("east", "other", byZone{"a": 1}, engine.ErrNoStock)
	w.wantReserved("east", "job a=8")
	w.reserve("east", "job", byZone{"b": 2}, nil)
	w.reserve("west", "job", byZone{"a": 8}, nil)
}

func TestTheStockReturnsWhenAReservationEnds(t *testing.T) {
	for name, end := range map[string]func(*world){
		"released": func(w *world) { w.engine().Dispatch().Release(w.clock.Now(), "main", "east", "job") },
		"emptied":  func(w *world) { w.reserve("east", "job", nil, nil) },
		"expired":  func(w *world) { w.advance(time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			w := fleetOf(t, testPolicy(), cpu4(byZone{"a": 4}))
			w.reserve("east", "job", byZone{"a": 4}, nil)
			w.demand("west", nodes(0, 4, false))
			w.advance(4 * time.Minute)
			w.start()
			w.engine().Dispatch().Release(w.clock.Now(), "another dispatcher", "east", "job")
			w.advance(5 * time.Minute)
			w.want("west", states{})
			end(w)
			w.advance(5 * time.Second)
			w.want("west", states{machine.Active: 4})
			w.start()
			if len(w.view("east").Reservations) > 0 && len(w.view("east").Reservations[0].Machines) > 0 {
				t.Error("the reservation is back after a restart")
			}
		})
	}
}

func TestReservationsOfAStockThatHasShrunkLaunchNoMoreThanThereIs(t *testing.T) {
	w := fleetOf(t, testPolicy(), cpu4(byZone{"a": 8}))
	w.reserve("east", "job", byZone{"a": 4}, nil)
	w.reserve("west", "job", byZone{"a": 4}, nil)
	w.cloud.SetOfferings(cpu4(byZone{"a": 5}))
	w.demand("east", nodes(0, 4, false))
	w.demand("west", nodes(0, 4, false))
	w.advance(time.Minute)
	w.want("east", states{machine.Active: 4})
	w.want("west", states{machine.Active: 1})
	w.wantAvailable("west", 0)
}

// To a cluster, a reservation for another one looks like machines that the other one has launched, which its feed has always shown rounded.
func TestAFeedTellsNothingNewAboutOtherClusters(t *testing.T) {
	feedOfWest := func(reserved, launched int32) *fleetpb.FeedState {
		w := fleetOf(t, testPolicy(), cpu4(byZone{"a": 100}))
		w.reserve("west", "own", byZone{"a": 3}, nil)
		w.demand("east", nodes(0, launched, false))
		w.advance(5 * time.Second)
		w.reserve("east", "secret", byZone{"a": reserved}, nil)
		w.demand("west", nodes(0, 200, true))
		w.advance(5 * time.Second)
		return w.feed("west")
	}
	want := feedOfWest(0, 10)
	if got := want.Offerings[0].AvailableCount; got != 83 {
		t.Errorf("%d machines are available, want 87 rounded to 80, and the 3 reserved ones", got)
	}
	if diff := cmp.Diff(want, feedOfWest(9, 1), protocmp.Transform()); diff != "" {
		t.Errorf("the feed of west shows that east has reserved machines, and not launched them:\n%s", diff)
	}
	for _, reserved := range []int32{1, 16} {
		if diff := cmp.Diff(want.Offerings, feedOfWest(reserved, 1).Offerings, protocmp.Transform()); diff != "" {
			t.Errorf("the offerings of west show that east has reserved %d machines:\n%s", reserved, diff)
		}
	}
}

func TestReplicasCountEachOthersReservations(t *testing.T) {
	w := newWorld(t, testPolicy(), cpu4(byZone{"a": 8}))
	other := w.second()
	w.demand("east")
	other.demand("west")
	w.advance(time.Second)
	w.reserve("east", "job", byZone{"a": 5}, nil)
	w.exchange()
	other.reserve("west", "job", byZone{"a": 4}, engine.ErrNoStock)
	other.wantAvailable("west", 3)

	w.engine().Dispatch().Release(w.clock.Now(), "main", "east", "job")
	w.exchange()
	other.wantAvailable("west", 8)
}

func TestAReservationSurvivesAHandoff(t *testing.T) {
	s := newShift(t, "", 0)
	s.cloud.SetOfferings(cpu4(byZone{"a": 8}))
	s.demand("east")
	s.advance(time.Second)
	s.reserve("east", "job", byZone{"a": 5}, nil)
	for _, replica := range []string{"b", "a"} {
		s.give(replica)
		s.demand("west")
		s.advance(time.Second)
		s.wantReserved("east", "job a=5")
		s.wantAvailable("west", 3)
	}
}

func TestAViewHasWhatTheClusterMayLaunch(t *testing.T) {
	policy := testPolicy()
	policy.Limits = []configv1alpha1.Limit{{Cluster: "east", Cores: 28}, {LaunchesPerMinute: 2}}
	w := fleetOf(t, policy, cpu4(byZone{"a": 100}), restricted(offering("theirs", 8, 1, byZone{"a": 1}), "west"))
	w.operator("east").daemons = []podneeds.Daemon{{Resources: capacity.Resources{"cpu": 500, "pods": 1}}}
	w.demand("east", cpuNeed(3, 2))
	w.advance(time.Minute)
	w.reserve("east", "job", byZone{"a": 1}, nil)
	w.reserve("west", "job", byZone{"a": 10}, nil)
	want := []*fleetpb.Pool{{Offering: "cpu-4", Domain: "a", Total: 7, Free: 87, Available: 4, Cost: 1, ProvisioningTime: durationpb.New(time.Minute),
		Shape: &fleetpb.NodeShape{Resources: map[string]string{"cpu": "3500m", "pods": "109"},
			Labels: map[string]string{"node.kubernetes.io/instance-type": "cpu-4", "topology.kubernetes.io/zone": "a"}},
		Limits:      []*fleetpb.OfferingLimit{{Name: "cores 28", Resource: "cpu", Left: 16000, PerNode: 4000}},
		TotalLimits: []*fleetpb.OfferingLimit{{Name: "cores 28", Resource: "cpu", Left: 28000, PerNode: 4000}}}}
	if diff := cmp.Diff(want, w.view("east").Pools, protocmp.Transform()); diff != "" {
		t.Errorf("pools (-want +got):\n%s", diff)
	}
	if got := w.engine().Dispatch().Describe(w.clock.Now(), "another dispatcher", "east"); len(got.Reservations) > 0 || got.Problem != "" {
		t.Errorf("another dispatcher sees the reservations %v and the problem %q", got.Reservations, got.Problem)
	}

	w.cloud.Fail = func(provider.Request) string { return "sold out" }
	w.demand("west", cpuNeed(8, 1))
	w.advance(3 * time.Second)
	if got := w.view("west").Pools[1]; got.Free != 1 || got.Available != 0 {
		t.Errorf("after a failed launch the pool is %v, want one free machine that is not available", got)
	}
	w.operator("east").silent = true
	w.advance(6 * time.Minute)
	if got := w.view("east").Problem; !strings.Contains(got, "no demand report for 5m") {
		t.Errorf("a silent cluster has the problem %q", got)
	}
}

func TestAClusterReportsItsRoomWhileADispatcherAsks(t *testing.T) {
	w := fleetOf(t, testPolicy(), cpu4(byZone{"a": 8}))
	report := func(complete, want bool) {
		t.Helper()
		if got := w.engine().Dispatch().ReportRoom(w.clock.Now(), &fleetpb.RoomReport{ClusterId: "east", Complete: complete}); got != want {
			t.Fatalf("wanted is %v, want %v", got, want)
		}
	}
	report(false, false)
	if got := w.view("east").Room; got != nil {
		t.Errorf("the room is %v before a complete report", got)
	}
	report(true, true)
	w.clock.Step(7 * time.Second)
	report(false, true)
	if got := w.view("east"); !got.Room.GetComplete() || got.RoomAge.AsDuration() != 7*time.Second {
		t.Errorf("the room is %v, and %s old, want the complete report of 7s ago", got.Room, got.RoomAge.AsDuration())
	}
	w.clock.Step(5 * time.Minute)
	report(false, false)
	if got := w.view("east").Room; got != nil {
		t.Errorf("the room %v is kept although no dispatcher has asked for it", got)
	}
}

func TestCallsAboutAnUnknownClusterAddNoState(t *testing.T) {
	w := newWorld(t, testPolicy(), cpu4(byZone{"a": 8}))
	w.reserve("nowhere", "job", byZone{"a": 1}, engine.ErrUnknownCluster)
	w.engine().Dispatch().Release(w.clock.Now(), "main", "nowhere", "job")
	w.engine().Dispatch().ReportRoom(w.clock.Now(), &fleetpb.RoomReport{ClusterId: "nowhere", Complete: true})
	if got := w.view("nowhere"); got.Problem == "" || got.Room != nil || len(w.engine().Clusters()) > 0 {
		t.Errorf("the view is %v, and the engine has the clusters %v", got, w.engine().Clusters())
	}
}

func TestEmptyMachinesStayForAReservation(t *testing.T) {
	w := fleetOf(t, testPolicy(), cpu4(byZone{"a": 8}))
	w.demand("east", nodes(0, 5, false))
	w.advance(2 * time.Minute)
	request := reserveRequest("east", "job", nil)
	request.Keep = []*fleetpb.PoolMachines{{Offering: "cpu-4", Domain: "a", Count: 3}}
	r, err := rollups.ReservationFromProto("main", request)
	if err == nil {
		err = w.engine().Dispatch().Reserve(w.clock.Now(), r)
	}
	if err != nil {
		t.Fatal(err)
	}
	w.demand("east")
	w.advance(9 * time.Minute)
	w.want("east", states{machine.Active: 3})
	if retiring := w.feed("east").Retiring; len(retiring) > 0 {
		t.Errorf("machines that are kept for a job retire: %v", retiring)
	}
	w.engine().Dispatch().Release(w.clock.Now(), "main", "east", "job")
	w.decide()
	w.advance(10 * time.Second)
	w.want("east", states{})
}
