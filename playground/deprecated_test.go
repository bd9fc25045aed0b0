package playground

import (
	"os"
	"path/filepath"
	"reflect"
	"testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/internal/harness/process"
)

func TestDeprecatedFunctionsReturnTheirStories(t *testing.T) {
	for name, story := range map[string]Story{
		"training": Training(), "packing": Packing(), "stockout": Stockout(), "withdrawal": Withdrawal(),
		"scale-from-zero": ScaleFromZero(), "kueue": KueueHint(), "sharding": Sharding(),
	} {
		if story.Name != name || story.Play == nil {
			t.Errorf("story %q, want %q with its steps", story.Name, name)
		}
	}
}

func TestDeprecatedNamesDescribeThePlayground(t *testing.T) {
	p := &Playground{Options: Options{Dir: t.TempDir(), Kueue: true}}
	if !p.HasKueue() || new(Playground).HasKueue() {
		t.Error("HasKueue differs from Options.Kueue")
	}
	group, err := process.NewGroup(p.Dir)
	if err != nil {
		t.Fatal(err)
	}
	defer group.Stop(0)
	if _, err := group.Start(process.Spec{Name: Manager, Path: "/bin/sh", Args: []string{"-c", "true"}}); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(p.LogDir(), Manager+".log")); err != nil {
		t.Error(err)
	}
}

func TestDeprecatedSetOfferingsReplacesTheProvidersFile(t *testing.T) {
	p := newPlayground(Options{Dir: t.TempDir()}, clusterID, "..")
	if err := p.provider.setRacks(); err != nil {
		t.Fatal(err)
	}
	all, err := p.provider.readOfferings()
	if err != nil {
		t.Fatal(err)
	}
	want := all.Offerings[1:2]
	if err := p.SetOfferings(want); err != nil {
		t.Fatal(err)
	}
	var got configv1alpha1.OfferingList
	if err := configv1alpha1.Load(p.provider.offerings(), &got); err != nil {
		t.Fatal(err)
	}
	if len(got.Offerings) != 1 || got.Offerings[0].Name != want[0].Name || !reflect.DeepEqual(got.Offerings[0].Domains, want[0].Domains) {
		t.Errorf("offerings: %+v, want %+v", got.Offerings, want)
	}
}
