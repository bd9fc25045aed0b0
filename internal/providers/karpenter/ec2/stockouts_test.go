package ec2

import (
	"maps"
	"testing"
	"time"
)

func TestAnOldStockOutIsTriedAgain(t *testing.T) {
	market := marketOf(t, sold("m5.large", spot, zoneA, 1, 1)+sold("m5.large", onDemand, zoneA, 0, 1)+
		sold("m5.large", reserved, zoneA, 0, 1)+ // full
		sold("m5.large", onDemand, zoneB, 0, 1)+ // a zonal shift
		sold("a1.large", onDemand, zoneA, 0, 1)) // suits no node class
	var s StockOuts
	start := time.Unix(1, 0)
	for _, age := range []time.Duration{0, 3 * time.Minute, 4 * time.Minute} {
		want := maps.Clone(market.available)
		want[pool{"m5.large", onDemand, zoneA}] = age == 4*time.Minute
		if got := s.Retry(market, start.Add(age)).available; !maps.Equal(got, want) {
			t.Errorf("after %s: got %v, want %v", age, got, want)
		}
	}
}
