package none

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"github.com/go-logr/logr"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
)

func TestItNeverSaysThatMachinesAreGone(t *testing.T) {
	p, err := New(&configv1alpha1.NoProvider{}, logr.Discard())
	if err != nil {
		t.Fatal(err)
	}
	_, listErr := p.List(t.Context(), "east")
	if listErr == nil || p.Terminate(t.Context(), provider.Ref{}) == nil || p.Launch(t.Context(), provider.Request{}) == nil {
		t.Error("a call about machines has succeeded")
	}
}

func TestTheOfferingsFollowTheFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		path := filepath.Join(t.TempDir(), "offerings.yaml")
		write := func(offerings string) {
			t.Helper()
			list := "{apiVersion: config.drover.sh/v1alpha1, kind: OfferingList, offerings: [" + offerings + "]}"
			if err := os.WriteFile(path, []byte(list), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		write("")
		p, err := New(&configv1alpha1.NoProvider{OfferingsFile: path}, logr.Discard())
		if err != nil {
			t.Fatal(err)
		}
		events := make(chan provider.Event)
		go func() { _ = p.Run(t.Context(), func(e provider.Event) { events <- e }) }()
		write("{name: small, allocatable: {cpu: '1'}, domains: [{name: a, stock: 1}]}")
		<-events
		if offerings, _ := p.Offerings(t.Context()); len(offerings) != 1 || offerings[0].Name != "small" {
			t.Errorf("the offerings are %v, want small", offerings)
		}
	})
}
