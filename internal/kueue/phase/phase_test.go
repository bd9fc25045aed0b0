package phase

import (
	"slices"
	"testing"
)

func reachable(from Phase) []Phase {
	seen := []Phase{from}
	for i := 0; i < len(seen); i++ {
		for e := range QuotaReserved + 1 {
			if next := seen[i].After(e); !slices.Contains(seen, next) {
				seen = append(seen, next)
			}
		}
	}
	return seen
}

func TestEachPhaseIsOnAWayFromNewToPassed(t *testing.T) {
	for p := range Queued + 1 {
		if !slices.Contains(reachable(New), p) || !slices.Contains(reachable(p), Passed) {
			t.Errorf("phase %d cannot be reached, or is a dead end", p)
		}
		if p.HasQuota() != slices.Contains(pending, p) {
			t.Errorf("phase %d has quota and is not examined, or the reverse", p)
		}
	}
}

func TestNoWorkloadThatKeepsNodesTimesOut(t *testing.T) {
	for _, p := range pending {
		if (p.KeepsNodes() || p == Stuck) && p.After(TimeIsUp) != p {
			t.Errorf("phase %d ends at the timeout", p)
		}
	}
}

func TestUnconfirmedStockPreventsAReservationButEndsNoLaunchAndNoCollecting(t *testing.T) {
	for from, want := range map[Phase]Phase{New: Deferred, Waiting: Deferred, Collecting: CollectingDeferred} {
		if got := from.After(CapacityCertain, StockUnconfirmed); got != want {
			t.Errorf("phase %d becomes %d, want %d", from, got, want)
		}
	}
	if got := Launching.After(CapacityPossible, StockUnconfirmed); got != Launching {
		t.Errorf("a launch becomes phase %d", got)
	}
}
