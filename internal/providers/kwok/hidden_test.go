package kwok

import (
	"fmt"
	"testing"

	"github.com/drover-sh/drover/autoscaler/provider"
)

func TestLaunchesFailBeyondAHiddenStock(t *testing.T) {
	const file = `{apiVersion: config.drover.sh/v1alpha1, kind: OfferingList, offerings: [
  {name: small, stockUnknown: true, allocatable: {cpu: "2"}, domains: [{name: a, hiddenStock: %d}]}]}`
	o := options(t, 0)
	write(t, o.OfferingsFile, fmt.Sprintf(file, 0))
	p, events := run(t, o)
	launch := func(id string, want provider.EventType) {
		t.Helper()
		if err := p.Launch(t.Context(), request(p, id)); err != nil {
			t.Fatal(err)
		}
		events.Next(want, id)
	}
	launch("hidden-1", provider.LaunchFailed)
	write(t, o.OfferingsFile, fmt.Sprintf(file, 1))
	events.Next(provider.InventoryChanged, "")
	launch("hidden-2", provider.Launched)
	launch("hidden-3", provider.LaunchFailed)
	if offerings, _ := p.Offerings(t.Context()); !offerings[0].StockUnknown || offerings[0].Domains[0].Available <= 1 {
		t.Errorf("the offerings reveal the stock: %v", offerings)
	}
	// The tests share a cluster.
	if err := p.Terminate(t.Context(), request(p, "hidden-2").Ref); err != nil {
		t.Fatal(err)
	}
	events.Next(provider.Terminated, "hidden-2")
}
