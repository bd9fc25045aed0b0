package kwok

import (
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
