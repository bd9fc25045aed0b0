package engine

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/drover-sh/drover/autoscaler/provider"
	"github.com/drover-sh/drover/capacity"
	"github.com/drover-sh/drover/internal/autoscaler/engine/inventory"
)

func cloudOfferings(n int) (out []provider.Offering) {
	for i := range n {
		out = append(out, provider.Offering{StockUnknown: true, Offering: capacity.Offering{Name: fmt.Sprint("type-", i), Cost: 1,
			Domains: []capacity.Domain{{Name: "a", Available: 9}, {Name: "b", Available: 9}}}})
	}
	return out
}

func TestMetricsLeaveOutTheUnusedOfferingsOfALargeCloud(t *testing.T) {
	e := newEngine(testPolicy())
	offerings := cloudOfferings(10)
	offerings[0].StockUnknown = false
	e.SetOfferings(epoch, offerings)
	e.shared.Stock.Use(inventory.Pool{Offering: "type-5", Domain: "a"}, 1)
	if all, few := e.StockForMetrics(20), e.StockForMetrics(19); len(all) != 10 || len(few) != 2 || few[1].Domains[0].Available != 8 {
		t.Errorf("%d offerings within the limit, and above it %v", len(all), few)
	}
}

func TestAnOfferingWithAnInvalidPriceInADomainIsIgnored(t *testing.T) {
	for _, cost := range []float64{-1, math.NaN(), math.Inf(1)} {
		e := newEngine(testPolicy())
		offerings := cloudOfferings(2)
		offerings[0].Domains[1].Cost = cost
		e.SetOfferings(epoch, offerings)
		if notes := fmt.Sprint(e.Notes()); len(e.Stock()) != 1 || !strings.Contains(notes, fmt.Sprint("domains[1].cost: ", cost)) {
			t.Errorf("%v: %d offerings, and the notes %s", cost, len(e.Stock()), notes)
		}
	}
}
