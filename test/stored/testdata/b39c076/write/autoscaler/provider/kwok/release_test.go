package kwok

import (
	"testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
	"github.com/drover-sh/drover/autoscaler/provider"
)

func releaseKinds() []configv1alpha1.Configuration { return nil }

func offeringsIn(t *testing.T, file string) []provider.Offering {
	_, offerings, err := readOfferings(file, "")
	must(t, err)
	return offerings
}
