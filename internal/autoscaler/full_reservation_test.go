package autoscaler

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drover-sh/drover/autoscaler/provider"
)

// hiddenStock is a provider that shows all pools as available, as Karpenter 1.15 does with full reservations.
type hiddenStock struct{ provider.Interface }

func (h hiddenStock) Offerings(ctx context.Context) ([]provider.Offering, error) {
	all, err := h.Interface.Offerings(ctx)
	all = slices.Clone(all)
	for i := range all {
		all[i].StockUnknown = true
		all[i].Domains = slices.Clone(all[i].Domains)
		all[i].Domains[0].Available = 1_000_000
	}
	return all, err
}

func TestAFullReservationThatLooksAvailableMovesNoPod(t *testing.T) {
	reserved := offering("reserved", 8, 1e-7, map[string]int32{"a": 2})
	reserved.Prepaid = true
	p, e := filled(t, 6, reserved, offering("on-demand", 8, 1, map[string]int32{"a": 99}))
	e.Interface = hiddenStock{e.Interface}
	p.runner.Event(provider.Event{Type: provider.InventoryChanged})
	before := p.existing()
	p.run(time.Hour)
	p.wantLeft(before, 6)
	p.wantRunning("web")
	refused := strings.Count(strings.Join(p.notes, "\n"), "launch failed")
	if p.evictions > 0 || len(p.launched) != 6 || refused == 0 || refused > 30 {
		t.Errorf("%d evictions, %d machines and %d refused launches, want 0, 6 and 1 to 30:\n%s", p.evictions, len(p.launched), refused, strings.Join(p.notes, "\n"))
	}
}
