package provider

import (
	"testing"

	configv1alpha1 "github.com/drover-sh/drover/api/config/v1alpha1"
)

func TestALabelOfACloudMakesASpotOffering(t *testing.T) {
	for _, test := range []struct {
		key, value string
		want       bool
	}{
		{"karpenter.sh/capacity-type", "spot", true},
		{"karpenter.sh/capacity-type", "on-demand", false},
		{"eks.amazonaws.com/capacityType", "SPOT", true},
		{"cloud.google.com/gke-spot", "true", true},
		{"cloud.google.com/gke-preemptible", "true", true},
		{"cloud.google.com/gke-preemptible", "false", false},
		{"kubernetes.azure.com/scalesetpriority", "spot", true},
		{"example.com/spot", "true", false},
	} {
		offering, err := OfferingFrom(&configv1alpha1.Offering{Name: "o", Labels: map[string]string{test.key: test.value}})
		if err != nil {
			t.Fatal(err)
		}
		if offering.Spot != test.want {
			t.Errorf("with the label %s=%s: Spot is %t, want %t", test.key, test.value, offering.Spot, test.want)
		}
	}
}
