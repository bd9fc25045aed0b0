package autoscaler

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
	"github.com/drover-sh/drover/internal/autoscaler/engine/machine"
	"github.com/drover-sh/drover/internal/autoscaler/engine/rollups"
	"github.com/drover-sh/drover/internal/autoscaler/engine/scope"
	"github.com/drover-sh/drover/internal/autoscaler/percluster"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
)

// separate is a provider whose clusters have their own offerings.
type separate struct {
	provider.Interface
	offerings   map[string][]provider.Offering
	unreachable map[string]bool
}

func (s *separate) Clusters() []string        { return slices.Sorted(maps.Keys(s.offerings)) }
func (s *separate) Reservation(string) string { return "cr-1" }

func (s *separate) Offerings(context.Context) ([]provider.Offering, error) { return nil, nil }

func (s *separate) OfferingsOf(_ context.Context, cluster string) ([]provider.Offering, bool) {
	return s.offerings[cluster], !s.unreachable[cluster]
}

func (s *separate) List(ctx context.Context, cluster string) ([]provider.Instance, error) {
	if s.unreachable[cluster] {
		return nil, percluster.ErrUnreachable
	}
	return s.Interface.List(ctx, cluster)
}

func (s *separate) setUnreachable(w *world, cluster string, is bool) {
	s.unreachable[cluster] = is
	w.runner.Event(provider.Event{Type: provider.InventoryChanged, Ref: provider.Ref{Cluster: cluster}})
	w.advance(time.Second)
}

// sharingAReservation returns a world in which east, west and north each select one reservation with two NodePools, and each has another name
// for its zone. The cloud does not enforce the size, and the test fails if that is exceeded.
func sharingAReservation(t *testing.T, policy scope.Policy, size int32) (*world, *separate) {
	s := &separate{offerings: map[string][]provider.Offering{}, unreachable: map[string]bool{}}
	var all []provider.Offering
	for _, cluster := range []string{"east", "west", "north"} {
		for _, pool := range []string{"a", "b"} {
			o := offering(cluster+"-"+pool+"-cr-1", 4, 1, byZone{"zone-of-" + cluster: size})
			o.Prepaid = true
			o.StockUnknown = true
			o.Atomic = true
			o.Labels["pool"] = pool
			s.offerings[cluster] = append(s.offerings[cluster], o)
			all = append(all, o)
		}
	}
	w := newWorld(t, policy, all...)
	w.wrap = func(p provider.Interface) provider.Interface { s.Interface = p; return s }
	w.onTurn = func() {
		if n := len(w.cloud.Machines()); n > int(size) {
			t.Fatalf("%d machines exist in a reservation of %d:\n%s", n, size, strings.Join(w.notes, "\n"))
		}
	}
	w.start()
	return w, s
}

func inSecondPool(n podneeds.Need) podneeds.Need {
	n.Profile.Requirements = []capacity.Requirement{{Key: "pool", Operator: capacity.OperatorIn, Values: []string{"b"}}}
	n.ID = n.Profile.ID()
	return n
}

func TestAReservationIsOneStock(t *testing.T) {
	for _, test := range []struct {
		rule       string
		guaranteed int32
		asks       podneeds.Need
		gets       int
	}{
		{"an equal priority waits", 0, nodes(0, 4, false), 0},
		{"a higher priority gets what it needs", 0, nodes(1, 3, false), 3},
		{"but not more than there is", 0, nodes(1, 9, false), 4},
		{"in any NodePool", 0, inSecondPool(nodes(1, 3, false)), 3},
		{"a gang", 0, nodes(1, 4, true), 4},
		{"a gang that would need the stock twice takes nothing", 0, nodes(1, 6, true), 0},
		{"a guarantee counts once", 1, nodes(0, 4, false), 1},
		{"a guarantee for a gang", 3, inSecondPool(nodes(0, 3, true)), 3},
	} {
		for replicas := 1; replicas <= 2; replicas++ {
			t.Run(fmt.Sprint(test.rule, "/", replicas), func(t *testing.T) {
				w, _ := sharingAReservation(t, guaranteeing(true, map[string]int32{"west": test.guaranteed}), 4)
				later := w
				if replicas == 2 {
					later = w.second()
				}
				w.demand("east", nodes(0, 9, false))
				w.advance(10 * time.Second)
				later.demand("west", test.asks)
				w.advance(3 * time.Minute)
				w.wantActive("east", 4-test.gets)
				later.wantActive("west", test.gets)
				if launched := len(w.cloud.Launched()); launched != 4+test.gets {
					t.Errorf("%d machines were launched, want %d", launched, 4+test.gets)
				}
			})
		}
	}
}

func TestFreeMachinesOfAReservationAreDivided(t *testing.T) {
	w, _ := sharingAReservation(t, testPolicy(), 6)
	w.demand("north", nodes(0, 6, false))
	w.advance(time.Minute)
	w.demand("east", nodes(0, 9, false))
	w.demand("west", inSecondPool(nodes(0, 9, false)))
	w.demand("north")
	w.advance(5 * time.Minute)
	w.wantActive("east", 3)
	w.wantActive("west", 3)
	for _, row := range w.feed("east").GetOfferings() {
		if !strings.HasPrefix(row.GetName(), "east-") {
			t.Errorf("east sees the offering %s", row.GetName())
		}
	}
}

func TestADispatcherReservesAReservationOnce(t *testing.T) {
	w, _ := sharingAReservation(t, testPolicy(), 4)
	w.demand("east")
	w.demand("west")
	w.advance(time.Second)
	reserve := func(inA, inB int32) error {
		return w.engine().Dispatch().Reserve(w.clock.Now(), &rollups.Reservation{Cluster: "east", TTL: time.Hour, Machines: map[inventory.Pool]int32{
			{Offering: "east-a-cr-1", Domain: "zone-of-east"}: inA, {Offering: "east-b-cr-1", Domain: "zone-of-east"}: inB}})
	}
	if tooMany, enough := reserve(3, 3), reserve(1, 2); tooMany == nil || enough != nil {
		t.Fatalf("reserving 6 and 3 of 4 machines: %v and %v", tooMany, enough)
	}
	w.demand("west", nodes(0, 4, false))
	w.advance(time.Minute)
	w.demand("east", inSecondPool(nodes(0, 4, false)))
	w.advance(time.Minute)
	w.wantActive("west", 1)
	w.wantActive("east", 3)
}

func TestAnUnreachableClusterKeepsItsMachines(t *testing.T) {
	for _, restart := range []bool{false, true} {
		w, s := sharingAReservation(t, guaranteeing(true, nil), 4)
		w.demand("east", nodes(0, 2, false))
		w.demand("north", nodes(1, 2, false))
		w.advance(time.Minute)
		s.setUnreachable(w, "east", true)
		if restart {
			w.start()
		}
		w.demand("east")
		w.demand("west", nodes(2, 4, false))
		w.advance(10 * time.Minute)
		w.wantActive("east", 2)
		w.wantActive("west", 2)
		s.setUnreachable(w, "east", false)
		w.advance(3 * time.Minute)
		w.wantActive("west", 4)
	}
}

func TestAnUnreachableClusterTakesNothing(t *testing.T) {
	w, s := sharingAReservation(t, guaranteeing(true, map[string]int32{"east": 4}), 4)
	w.demand("west", nodes(0, 3, false))
	w.demand("east")
	w.advance(time.Minute)
	s.setUnreachable(w, "east", true)
	w.demand("east", nodes(1, 3, true))
	w.advance(5 * time.Second)
	if reason := w.feed("east").GetVerdicts()[0].GetReason(); !strings.Contains(reason, "cannot reach") {
		t.Errorf("the reason is %q", reason)
	}
	w.demand("west", nodes(0, 4, false))
	w.advance(5 * time.Second)
	w.wantActive("west", 4)
	w.advance(5 * time.Minute)
	w.wantActive("west", 4)
}

// Somebody else has one of the two machines, so launches have been refused.
func TestAFreedMachineEndsThePausesOfAllClusters(t *testing.T) {
	policy := testPolicy()
	policy.CollapseHold = 0
	w, _ := sharingAReservation(t, policy, 2)
	w.demand("east", nodes(0, 1, false))
	w.advance(time.Minute)
	w.cloud.Fail = func(provider.Request) string { return "full" }
	w.demand("west", nodes(1, 1, false))
	w.advance(6 * time.Minute)
	w.cloud.Fail = nil
	w.demand("east")
	w.advance(time.Minute)
	if got := w.states("west"); got[machine.Active] != 1 {
		t.Errorf("west has %v", got)
	}
}

// A NodePool that has fallen back to Karpenter has no stock.
func TestNoMachineIsPreemptedForAClusterThatCannotLaunchIt(t *testing.T) {
	w, s := sharingAReservation(t, guaranteeing(true, nil), 4)
	s.offerings["west"] = []provider.Offering{offering("west-a-cr-1", 4, 1, byZone{"zone-of-west": 0}), s.offerings["west"][1]}
	s.offerings["west"][0].Labels["pool"] = "b"
	s.offerings["west"][1].Labels["pool"] = "a"
	w.demand("east", nodes(0, 4, false))
	w.advance(time.Minute)
	w.demand("west", inSecondPool(nodes(1, 4, false)))
	w.advance(3 * time.Minute)
	if drained := len(w.operator("east").drainedAt); drained > 0 {
		t.Errorf("%d machines were drained", drained)
	}
}

func TestAReservationEndsWithTheHighestPriorities(t *testing.T) {
	const size = 6
	clusters := []string{"east", "west", "north"} // by descending priority
	for seed := range uint64(10) {
		random := rand.New(rand.NewPCG(seed, 0))
		w, s := sharingAReservation(t, guaranteeing(true, nil), size)
		wanted := make([]int32, len(clusters))
		for range 20 {
			switch i, step := random.IntN(len(clusters)), random.IntN(6); step {
			case 0:
				w.start()
			case 1:
				s.setUnreachable(w, clusters[i], !s.unreachable[clusters[i]])
			default:
				wanted[i] = 1 + random.Int32N(5)
				w.demand(clusters[i], nodes(int32(-i), wanted[i], false))
			}
			w.advance(time.Duration(random.IntN(20)) * time.Second)
		}
		for _, cluster := range clusters {
			s.setUnreachable(w, cluster, false)
		}
		w.advance(15 * time.Minute)
		left := int32(size)
		for i, cluster := range clusters {
			idle := len(w.feed(cluster).GetStaying()) // the reservation is prepaid
			w.wantActive(cluster, int(min(wanted[i], left))+idle)
			left -= min(wanted[i], left)
		}
	}
}
