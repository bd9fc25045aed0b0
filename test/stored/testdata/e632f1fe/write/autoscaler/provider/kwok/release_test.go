package kwok

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/go-logr/logr"
	"k8s.io/utils/clock"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
)

func releaseKinds() []configv1alpha1.Configuration {
	return []configv1alpha1.Configuration{&configv1alpha1.PlannedNodesArgs{}}
}

func offeringsIn(t *testing.T, file string) []provider.Offering {
	catalogue, err := provider.ReadCatalogue(file, clock.RealClock{}, logr.Discard())
	must(t, err)
	return catalogue.Offerings()
}

func TestWriteFixturesOfANodeWithDevices(t *testing.T) {
	o := offeringsIn(t, filepath.Join(os.Getenv("FIXTURES"), "config", "offerings-every-field.yaml"))[0]
	n := node(provider.Request{Ref: provider.Ref{ID: "gpu-1", Cluster: "east"}, Offering: o.Name, Domain: o.Domains[0].Name, Allocatable: o.Allocatable})
	must(t, addDevices(n, o.Devices))
	writeFixture(t, "node-with-devices.json", n)
}
