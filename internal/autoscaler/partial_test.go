package autoscaler

import (
	"slices"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// cloudWith returns a world whose offering is not atomic and has an unknown stock. Launches fail while so many machines exist.
func cloudWith(t *testing.T, hidden *int) *world {
	o := cpu4(byZone{"a": 1000})
	o.StockUnknown = true
	w := newWorld(t, testPolicy(), o)
	w.cloud.Latency = 20 * time.Second
	exist := 0
	w.onTurn = func() { exist = len(w.cloud.Machines()) }
	w.cloud.Fail = func(provider.Request) string {
		exist++
		if exist > *hidden {
			return "insufficient capacity"
		}
		return ""
	}
	return w
}

func TestAGangIsLaunchedOnAnOfferingThatIsNotAtomic(t *testing.T) {
	hidden := 0
	w := cloudWith(t, &hidden)
	w.demand("east", nodes(0, 8, true))
	w.advance(23 * time.Second)
	w.wantOffering("east", supply{count: 0, availability: "None", stock: "Unknown"})
	hidden = 8
	w.advance(10 * time.Minute)
	w.wantActive("east", 8)
	w.wantOffering("east", supply{count: 992, availability: "Medium", stock: "Unknown"})
}

// The demand returns regularly, as that of a workload that Kueue requeues. This must not make the autoscaler keep the machines.
func TestAPartialLaunchIsReturnedSoonAfterItsDemand(t *testing.T) {
	for rule, gang := range map[string]bool{"a gang": true, "single pods that start together": false} {
		t.Run(rule, func(t *testing.T) {
			hidden := 5
			w := cloudWith(t, &hidden)
			w.operator("east").booked = true
			for round := range 6 {
				w.demand("east", nodes(0, 8, gang))
				for start := w.clock.Now(); len(w.cloud.Machines()) < 5; w.advance(time.Second) {
					if w.clock.Since(start) > 10*time.Minute {
						t.Fatalf("round %d: nothing is launched", round)
					}
				}
				w.advance(2 * time.Second)
				w.demand("east")
				w.advance(max(w.policy.CollapseHold, w.policy.ConsolidationDelay) + 5*time.Second)
				if left := len(w.cloud.Machines()); left > 0 {
					t.Fatalf("round %d: %d machines are left", round, left)
				}
				w.advance(time.Minute)
			}
		})
	}
}

// The first rack has only 5 of 8 machines, which is known when these are Ready.
func TestABookedGangLeavesARackThatIsSoldOut(t *testing.T) {
	w := newWorld(t, testPolicy(), cpu4(byZone{"a/r1": 1000, "a/r2": 1000}))
	inFirst := 0
	w.cloud.Fail = func(r provider.Request) string {
		inFirst++
		if r.Domain == "a/r1" && inFirst > 5 {
			return "insufficient capacity"
		}
		return ""
	}
	east := w.operator("east")
	east.booked = true
	gang := nodes(0, 8, true)
	gang.Profile.Group.TopologyKey = "topology.kubernetes.io/rack"
	gang.ID = gang.Profile.ID()
	w.demand("east", gang)
	w.advance(3 * time.Second)
	if !w.feed("east").Survey {
		t.Fatal("the autoscaler does not ask whether members run")
	}
	east.standing = map[string]map[string]int32{}
	for _, m := range w.cloud.Machines() {
		east.standing[m.ID] = map[string]int32{}
	}
	w.send("east")
	w.advance(2 * time.Minute)
	machines := w.cloud.Machines()
	if len(machines) != 8 || slices.ContainsFunc(machines, func(m provider.Request) bool { return m.Domain != "a/r2" }) {
		t.Errorf("the machines are %v, want 8 in the second rack", machines)
	}
}

func TestAnEmptyNodeIsNotKeptWhileAnotherClusterWaits(t *testing.T) {
	w := newWorld(t, testPolicy(), cpu4(byZone{"a": 1}))
	w.cloud.Latency = 30 * time.Second
	for range 4 {
		w.demand("east", nodes(0, 1, false))
		w.advance(time.Minute)
		w.demand("east")
		w.advance(4 * time.Minute)
	}
	w.wantActive("east", 1)
	w.demand("east", nodes(0, 1, false))
	w.advance(time.Minute)
	w.demand("east")
	w.advance(70 * time.Second)
	w.demand("west", nodes(0, 1, false))
	w.advance(100 * time.Second)
	w.wantActive("west", 1)
}

func TestAGangThatKeepsAskingDoesNotHoldAPartialLaunch(t *testing.T) {
	hidden := 5
	w := cloudWith(t, &hidden)
	w.demand("east", nodes(0, 8, true))
	w.advance(15 * time.Minute)
	held := 0
	for range 180 {
		w.advance(10 * time.Second)
		if len(w.cloud.Machines()) > 0 {
			held++
		}
	}
	if held == 0 || held > 30 {
		t.Errorf("it had machines at %d of 180 times, want a short attempt every five minutes", held)
	}
}
