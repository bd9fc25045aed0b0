package podneeds

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	fleetv1alpha1 "github.com/drover-sh/drover/api/fleet/v1alpha1"
)

func TestSlowOfferingsAreAnExclusionWithinTheLimits(t *testing.T) {
	var names []string
	var exclusions []fleetv1alpha1.Exclusion
	for i := range maxRefusedOfferings {
		names = append(names, fmt.Sprintf("%063d", i))
		exclusions = append(exclusions, fleetv1alpha1.Exclusion{Offerings: []string{fmt.Sprint(i)}})
	}
	type spec = fleetv1alpha1.CapacityRequestSpec
	until := new(metav1.Unix(1, 0))
	for name, c := range map[string]struct {
		spec spec
		want int
	}{
		"with a wait":         {spec: spec{PreemptAfter: until, SlowOfferings: names[:1]}, want: 1},
		"without a wait":      {spec: spec{SlowOfferings: names[:1]}},
		"too many names":      {spec: spec{PreemptAfter: until, SlowOfferings: names}, want: 1},
		"too many exclusions": {spec: spec{PreemptAfter: until, SlowOfferings: names[:1], Exclusions: exclusions[:maxExclusions]}, want: maxExclusions},
	} {
		profile, err := ProfileOf(&fleetv1alpha1.CapacityRequest{Spec: c.spec})
		if err != nil || len(profile.Exclusions) != c.want {
			t.Errorf("%s: %d exclusions, want %d; error: %v", name, len(profile.Exclusions), c.want, err)
		}
	}
}
