package kueuemanager

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestOptionsAddToTheConfiguration(t *testing.T) {
	got := configuration(Options{FeatureGates: map[string]bool{"ConcurrentAdmission": true}, DispatcherName: "example.com/dispatcher"}, "certs", 1, 2)
	for key, want := range map[string]any{
		"featureGates": map[string]bool{"ConcurrentAdmission": true, "VisibilityOnDemand": false},
		"multiKueue":   map[string]any{"dispatcherName": "example.com/dispatcher"},
	} {
		if diff := cmp.Diff(want, got[key]); diff != "" {
			t.Errorf("%s (-want +got):\n%s", key, diff)
		}
	}
}
