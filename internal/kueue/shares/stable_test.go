package shares

import (
	"testing"
	"time"
)

func TestSteadyFollowsOnlyChangesThatLast(t *testing.T) {
	// at and next are in seconds; next is 0 if no change is due.
	type step struct{ at, total, onNodes, want, next int64 }
	for name, steps := range map[string][]step{
		"a fall":                        {{1, 6, 4, 8, 6}, {5, 6, 4, 8, 6}, {6, 6, 4, 6, 0}},
		"a rise":                        {{1, 9, 4, 8, 6}, {6, 9, 4, 9, 0}},
		"a short fall":                  {{1, 6, 4, 8, 6}, {2, 8, 4, 8, 0}, {6, 6, 4, 8, 11}},
		"a change of the direction":     {{1, 6, 4, 8, 6}, {3, 9, 4, 8, 8}, {8, 9, 4, 9, 0}},
		"only the part that has lasted": {{1, 7, 4, 8, 6}, {4, 5, 4, 8, 6}, {6, 5, 4, 7, 9}, {9, 5, 4, 5, 0}},
		"a short step on the way":       {{1, 7, 4, 8, 6}, {2, 5, 4, 8, 6}, {7, 5, 4, 5, 0}},
		"a short way back":              {{1, 5, 4, 8, 6}, {3, 7, 4, 8, 6}, {4, 5, 4, 8, 6}, {6, 5, 4, 7, 9}},
		"a lost node":                   {{1, 7, 3, 8, 301}, {300, 7, 3, 8, 301}, {301, 7, 3, 7, 0}},
		"a lost node that returns":      {{1, 7, 3, 8, 301}, {30, 8, 3, 8, 0}},
	} {
		t.Run(name, func(t *testing.T) {
			steady := StableSupply{}
			for _, s := range append([]step{{0, 8, 4, 8, 0}}, steps...) {
				supply, due := steady.Update(map[Cell]Supply{gpus: {Total: s.total, OnNodes: s.onNodes}}, now.Add(time.Duration(s.at)*time.Second))
				var next int64
				if !due.IsZero() {
					next = int64(due.Sub(now) / time.Second)
				}
				if supply[gpus] != s.want || next != s.next {
					t.Fatalf("%+v: got %d, and a change at %d", s, supply[gpus], next)
				}
			}
		})
	}
}

func TestSteadyForgetsAnUnknownSupplyAtOnce(t *testing.T) {
	steady := StableSupply{}
	steady.Update(map[Cell]Supply{gpus: {Total: 8}}, now)
	if supply, next := steady.Update(nil, now); len(supply) > 0 || !next.IsZero() {
		t.Errorf("got %v until %s, want no supply", supply, next)
	}
	if supply, _ := steady.Update(map[Cell]Supply{gpus: {Total: 2}}, now); supply[gpus] != 2 {
		t.Errorf("got %v, want the new measurement", supply)
	}
}
