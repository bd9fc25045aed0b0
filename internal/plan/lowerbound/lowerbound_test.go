package lowerbound

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/capacity/podneeds"
	"github.com/drover-sh/drover/internal/plan"
)

func need(millicores int64, count, headroom int32) podneeds.Need {
	return podneeds.Need{Profile: podneeds.Profile{Resources: capacity.Resources{"cpu": millicores}}, Count: count, Headroom: headroom}
}

func TestPerHour(t *testing.T) {
	prices := NewPrices([]capacity.Offering{{Cost: 2, Allocatable: capacity.Resources{"cpu": 4000, "pods": 10}}})
	for _, c := range []struct {
		rule  string
		needs []podneeds.Need
		want  float64
	}{
		{"no demand costs nothing", nil, 0},
		{"needs add up, and nodes can be divided", []podneeds.Need{need(1000, 3, 0), need(2000, 1, 0)}, 2.5},
		{"headroom does not count", []podneeds.Need{need(1000, 5, 4)}, 0.5},
		{"each pod takes one of a node's places for pods", []podneeds.Need{need(1, 20, 0)}, 4},
	} {
		if got := prices.PerHour(c.needs); math.Abs(got-c.want) > 1e-9 {
			t.Errorf("%s: got %v, want %v", c.rule, got, c.want)
		}
	}
	if got := prices.PerHour([]podneeds.Need{need(math.MaxInt64, math.MaxInt32, 0)}); got < 1e12 {
		t.Errorf("the largest demand costs %v: its sum has overflowed", got)
	}
}

func TestTheOfferingsThatAreLeftOutChangeNoBound(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	left := 0
	for range 500 {
		offerings := make([]capacity.Offering, 1+random.IntN(12))
		for i := range offerings {
			offerings[i] = capacity.Offering{Cost: float64(random.IntN(20)),
				Allocatable: capacity.Resources{"cpu": 1 + random.Int64N(8), "memory": random.Int64N(8), "gpu": random.Int64N(2)}}
		}
		requests := capacity.Resources{"cpu": random.Int64N(50), "memory": random.Int64N(50), "gpu": random.Int64N(5)}
		prices := NewPrices(offerings)
		left += len(offerings) - len(prices.offerings)
		got := prices.PerHour([]podneeds.Need{{Count: 1, Profile: podneeds.Profile{Resources: requests}}})
		want := plan.LowerBound(offerings, requests)
		if math.Abs(got-want) > 1e-3 { // the planner gives a free offering a tiny price
			t.Fatalf("the bound of %v is %v, want %v; the offerings are %v", requests, got, want, offerings)
		}
	}
	if left == 0 {
		t.Error("no offering was left out")
	}
}

// The autoscaler does this for each cluster when its metrics are read.
func BenchmarkPerHour(b *testing.B) {
	var offerings []capacity.Offering
	for i := range 600 {
		cores := int64(2 << (i % 6))
		perCore := int64(2 << (i / 6 % 3))
		gpus := int64(i % 50 / 48)
		offerings = append(offerings, capacity.Offering{Name: fmt.Sprint(i), Cost: float64(cores*(6+perCore))*(0.004+float64(i)/1e6) + float64(gpus),
			Allocatable: capacity.Resources{"cpu": cores * 1000, "memory": cores * perCore << 30, "pods": 110, "nvidia.com/gpu": gpus}})
	}
	needs := make([]podneeds.Need, 20)
	for i := range needs {
		needs[i] = podneeds.Need{Count: 50, Profile: podneeds.Profile{Resources: capacity.Resources{"cpu": 500, "memory": int64(i) << 28, "nvidia.com/gpu": int64(i / 19)}}}
	}
	prices := NewPrices(offerings)
	for b.Loop() {
		prices.PerHour(needs)
	}
}
